package fulltext

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

// parts is the set of JSON value types that are indexed as text.
type parts uint8

const (
	stringParts parts = 1 << iota
	numericParts
	booleanParts
	keyParts
)

var partNames = map[string]parts{"string": stringParts, "numeric": numericParts, "boolean": booleanParts, "key": keyParts,
	"all": stringParts | numericParts | booleanParts | keyParts}

func invalid(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}

// chosen parses the filter argument, a name or an array of names.
func chosen(flags []byte) (which parts, err error) {
	const hint = `Possible values are: "string", "numeric", "boolean", "key", and "all".`
	elems := [][]byte{flags}
	switch jsonb.KindOf(flags) {
	case jsonb.Object:
		return 0, invalid("wrong flag type, only arrays and scalars are allowed")
	case jsonb.Array:
		elems = jsonb.Elems(flags)
	}
	for _, e := range elems {
		if jsonb.KindOf(e) != jsonb.String {
			return 0, invalid("flag array element is not a string").WithHint(hint)
		}
		p, ok := partNames[strings.ToLower(jsonb.Text(e))]
		if !ok {
			return 0, invalid("wrong flag in flag array: \"%s\"", jsonb.Text(e)).WithHint(hint)
		}
		which |= p
	}
	return which, nil
}

// documentTexts returns a function that extracts the texts of a json or jsonb value, in document order.
func documentTexts(binary bool) func(v *vector.Vector, i int, which parts) ([]string, error) {
	if binary {
		return func(v *vector.Vector, i int, which parts) ([]string, error) {
			return binaryTexts(nil, v.Bytes(i), which), nil
		}
	}
	return func(v *vector.Vector, i int, which parts) ([]string, error) {
		tree, err := jsonb.ParseTree(v.String(i), true)
		if err != nil {
			return nil, err
		}
		return treeTexts(nil, tree, which), nil
	}
}

// part returns the filter flag for a kind of scalar. Null has none.
func part(k jsonb.Kind) parts {
	switch k {
	case jsonb.String:
		return stringParts
	case jsonb.Number:
		return numericParts
	case jsonb.True, jsonb.False:
		return booleanParts
	}
	return 0
}

func binaryTexts(list []string, b []byte, which parts) []string {
	kind := jsonb.KindOf(b)
	if kind != jsonb.Array && kind != jsonb.Object {
		if part(kind)&which > 0 {
			text, _ := jsonb.AsText(nil, b)
			list = append(list, string(text))
		}
		return list
	}
	jsonb.Each(b, func(_ int, key string, value []byte) bool {
		if kind == jsonb.Object && which&keyParts > 0 {
			list = append(list, key)
		}
		list = binaryTexts(list, value, which)
		return true
	})
	return list
}

func treeTexts(list []string, t *jsonb.Tree, which parts) []string {
	if part(t.Kind)&which > 0 {
		list = append(list, t.Value())
	}
	for _, child := range t.Children {
		if t.Kind == jsonb.Object && which&keyParts > 0 {
			list = append(list, child.Key)
		}
		list = treeTexts(list, child, which)
	}
	return list
}

// replaceTexts replaces each string of a jsonb value.
func replaceTexts(b []byte, by func(string) (string, error)) ([]byte, error) {
	switch jsonb.KindOf(b) {
	case jsonb.String:
		text, err := by(jsonb.Text(b))
		return jsonb.NewString(text), err
	case jsonb.Array:
		elems := jsonb.Elems(b)
		for i := range elems {
			var err error
			if elems[i], err = replaceTexts(elems[i], by); err != nil {
				return nil, err
			}
		}
		return jsonb.NewArray(elems), nil
	case jsonb.Object:
		pairs := jsonb.Pairs(b)
		for i := range pairs {
			var err error
			if pairs[i].Value, err = replaceTexts(pairs[i].Value, by); err != nil {
				return nil, err
			}
		}
		return jsonb.NewObject(pairs), nil
	}
	return b, nil
}

// appendReplaced does the same for json, which it writes without white space.
func appendReplaced(dst []byte, t *jsonb.Tree, by func(string) (string, error)) ([]byte, error) {
	switch t.Kind {
	case jsonb.String:
		text, err := by(t.Text)
		return jsonb.AppendQuoted(dst, text), err
	case jsonb.Array, jsonb.Object:
	default:
		return append(dst, t.Raw...), nil
	}
	brackets := "[]"
	if t.Kind == jsonb.Object {
		brackets = "{}"
	}
	dst = append(dst, brackets[0])
	for i, child := range t.Children {
		if i > 0 {
			dst = append(dst, ',')
		}
		if t.Kind == jsonb.Object {
			dst = append(jsonb.AppendQuoted(dst, child.Key), ':')
		}
		var err error
		if dst, err = appendReplaced(dst, child, by); err != nil {
			return nil, err
		}
	}
	return append(dst, brackets[1]), nil
}
