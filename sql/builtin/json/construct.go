package json

import (
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

// documentText returns the text of a json, jsonb, string or bytea value, which may not be valid JSON.
func documentText(v *vector.Vector, i int) (string, error) {
	switch t := v.Type.Root(); {
	case t == types.JSONB:
		return string(jsonb.AppendText(nil, v.Bytes(i))), nil
	case t == types.Bytea && (!utf8.Valid(v.Bytes(i)) || slices.Contains(v.Bytes(i), 0)):
		return "", pgerr.New(pgerr.CharacterNotInRepertoire, `invalid byte sequence for encoding "UTF8"`)
	}
	return v.String(i), nil
}

// DuplicateKey returns the error for a key that violates WITH UNIQUE KEYS.
func DuplicateKey(key string, result *types.Type) error {
	if result == types.JSONB {
		return pgerr.New(pgerr.DuplicateJsonObjectKeyValue, "duplicate JSON object key value")
	}
	return pgerr.Newf(pgerr.DuplicateJsonObjectKeyValue, "duplicate JSON object key value: %s", jsonb.AppendQuoted(nil, key))
}

func hasDuplicateKeys(t *jsonb.Tree) bool {
	if t.Kind == jsonb.Object {
		keys := make(map[string]bool, len(t.Children))
		for _, c := range t.Children {
			keys[c.Key] = true
		}
		if len(keys) < len(t.Children) {
			return true
		}
	}
	return slices.ContainsFunc(t.Children, hasDuplicateKeys)
}

func validate(text string, uniqueKeys bool) error {
	if !uniqueKeys {
		return jsonb.Validate(text)
	}
	tree, err := jsonb.ParseTree(text, true)
	if err == nil && hasDuplicateKeys(tree) {
		return DuplicateKey("", types.JSONB)
	}
	return err
}

// Construct computes row i of a SQL/JSON constructor or of IS JSON.
func (w Writer) Construct(n *expr.JSON, args []*vector.Vector, i int, out *vector.Vector) (err error) {
	var text []byte
	switch {
	case n.Op == expr.JSONObject || n.Op == expr.JSONArray:
		text, err = w.container(n, args, i)
	case args[0].Null(i):
		return (&filler{env: w.Env}).field(n.T, n.M, nil, out, i)
	case n.Op == expr.IsJSON:
		vector.Of[bool](out)[i], err = isJSON(n, args[0], i)
		return err
	case n.Op == expr.JSONScalar:
		text, err = w.Append(nil, args[0], i)
	default:
		text, err = appendDocument(nil, args[0], i, n.UniqueKeys)
	}
	switch {
	case err != nil:
		return err
	case n.T == types.JSON:
		out.SetBytes(i, text)
		return nil
	case n.T.Root() == types.Bytea:
		return format.ParseText(w.context(), n.T, n.M, strings.ReplaceAll(string(text), `\`, `\\`), out, i)
	}
	return format.ParseText(w.context(), n.T, n.M, string(text), out, i)
}

func appendDocument(dst []byte, v *vector.Vector, i int, uniqueKeys bool) ([]byte, error) {
	text, err := documentText(v, i)
	if err != nil {
		return nil, err
	}
	return append(dst, text...), validate(text, uniqueKeys)
}

func isJSON(n *expr.JSON, v *vector.Vector, i int) (bool, error) {
	text, err := documentText(v, i)
	if err != nil {
		return false, err
	}
	if err := validate(text, n.UniqueKeys); err != nil {
		return false, hardError(err)
	}
	kind := "SCALAR"
	switch strings.TrimSpace(text)[0] {
	case '{':
		kind = "OBJECT"
	case '[':
		kind = "ARRAY"
	}
	return n.ItemType == "" || n.ItemType == kind, nil
}

// container returns the text of JSON_OBJECT or JSON_ARRAY.
func (w Writer) container(n *expr.JSON, args []*vector.Vector, i int) (dst []byte, err error) {
	object, brackets, key, seen := n.Op == expr.JSONObject, "[]", "", map[string]bool{}
	if object {
		brackets = "{}"
	}
	dst = append(dst, brackets[0])
	for k, v := range args {
		if object && k%2 == 0 {
			if key, err = w.objectKey(n, v, k, i); err != nil {
				return nil, err
			} else if seen[key] {
				return nil, DuplicateKey(key, n.T)
			}
			seen[key] = n.UniqueKeys
			continue
		}
		if n.AbsentOnNull && v.Null(i) {
			continue
		}
		if len(dst) > 1 {
			dst = append(dst, ", "...)
		}
		if object {
			dst = append(jsonb.AppendQuoted(dst, key), " : "...)
		}
		if n.Formatted[k] && !v.Null(i) {
			dst, err = appendDocument(dst, v, i, false)
		} else {
			dst, err = w.Append(dst, v, i)
		}
		if err != nil {
			return nil, err
		}
	}
	return append(dst, brackets[1]), nil
}

// objectKey returns the key that argument k of JSON_OBJECT gives.
func (w Writer) objectKey(n *expr.JSON, v *vector.Vector, k, i int) (string, error) {
	switch {
	case !v.Null(i):
		return w.Key(v, i)
	case n.T == types.JSONB:
		return "", pgerr.Newf(pgerr.InvalidParameterValue, "argument %d: key must not be null", k+1)
	}
	return "", pgerr.New(pgerr.NullValueNotAllowed, "null value not allowed for object key")
}
