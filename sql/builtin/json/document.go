package json

import (
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/array"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

func noArray(scalar bool) error {
	if scalar {
		return pgerr.New(pgerr.InvalidParameterValue, "cannot get array length of a scalar")
	}
	return pgerr.New(pgerr.InvalidParameterValue, "cannot get array length of a non-array")
}

// kindName is json_typeof's name of a kind.
func kindName(k jsonb.Kind) string { return jsonb.TypeName([]byte{byte(k)}) }

// stripTree writes a json without the null fields of its objects.
func stripTree(b *strings.Builder, t *jsonb.Tree, inArrays bool) {
	switch t.Kind {
	case jsonb.Object:
		b.WriteByte('{')
		first := true
		for _, c := range t.Children {
			if c.Kind == jsonb.Null {
				continue
			}
			if !first {
				b.WriteByte(',')
			}
			first = false
			b.Write(jsonb.AppendQuoted(nil, c.Key))
			b.WriteByte(':')
			stripTree(b, c, inArrays)
		}
		b.WriteByte('}')
	case jsonb.Array:
		b.WriteByte('[')
		if inArrays {
			t.Children = slices.DeleteFunc(t.Children, func(c *jsonb.Tree) bool { return c.Kind == jsonb.Null })
		}
		for k, c := range t.Children {
			if k > 0 {
				b.WriteByte(',')
			}
			stripTree(b, c, inArrays)
		}
		b.WriteByte(']')
	case jsonb.String:
		b.Write(jsonb.AppendQuoted(nil, t.Text))
	default:
		b.WriteString(t.Raw)
	}
}

func stripNulls(text string, inArrays bool) (string, error) {
	tree, err := jsonb.ParseTree(text, true)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	stripTree(&b, tree, inArrays)
	return b.String(), nil
}

// documents adds the functions that inspect a whole value.
func documents(t function.Table) {
	t["json_typeof"] = function.Map1E(func(s string) (string, error) {
		tree, err := jsonb.ParseTree(s, false)
		if err != nil {
			return "", err
		}
		return kindName(tree.Kind), nil
	})
	t["jsonb_typeof"] = function.Map1(func(b []byte) string { return jsonb.TypeName(b) })
	t["json_array_length"] = function.Map1E(func(s string) (int32, error) {
		tree, err := jsonb.ParseTree(s, false)
		if err != nil {
			return 0, err
		}
		if tree.Kind != jsonb.Array {
			return 0, noArray(tree.Kind < jsonb.Array)
		}
		return int32(len(tree.Children)), nil
	})
	t["jsonb_array_length"] = function.Map1E(func(b []byte) (int32, error) {
		if jsonb.KindOf(b) != jsonb.Array {
			return 0, noArray(jsonb.IsScalar(b))
		}
		return int32(jsonb.Len(b)), nil
	})
	t["json_strip_nulls"] = function.Map1E(func(s string) (string, error) { return stripNulls(s, false) })
	t["json_strip_nulls(json,bool)"] = function.Map2E(stripNulls)
	t["jsonb_strip_nulls(jsonb,bool)"] = function.Map2E(func(b []byte, inArrays bool) ([]byte, error) {
		text, err := stripNulls(string(jsonb.AppendText(nil, b)), inArrays)
		if err != nil {
			return nil, err
		}
		return jsonb.Parse(text)
	})
	t["jsonb_strip_nulls"] = function.Map1(jsonb.StripNulls)
	t["jsonb_pretty"] = function.Map1(func(b []byte) []byte { return jsonb.AppendPretty(nil, b) })
	t["jsonb_contains"] = function.Map2(jsonb.Contains)
	t["jsonb_contained"] = function.Map2(func(a, b []byte) bool { return jsonb.Contains(b, a) })
	t["jsonb_exists"] = function.Map2(func(b []byte, key string) bool { return jsonb.Exists(b, key) })
	exists := func(all bool) function.Impl {
		return function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			keys, _, err := array.Texts(args[1], i)
			if err != nil {
				return err
			}
			found := all
			for _, k := range keys {
				if k != nil && jsonb.Exists(args[0].Bytes(i), *k) != all {
					found = !all
					break
				}
			}
			vector.Of[bool](out)[i] = found
			return nil
		})
	}
	t["jsonb_exists_any"], t["jsonb_exists_all"] = exists(false), exists(true)
}
