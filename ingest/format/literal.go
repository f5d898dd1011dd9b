package format

import (
	"cmp"
	"strings"

	"datapunk/types"
	"datapunk/types/jsonb"
)

// Literal is a nested value (package jsonb's form) as PostgreSQL writes it for a type that a query gives: arrays in braces, the keys of
// an object as the fields of a composite type. For any other type it is the value's own text.
func Literal(t *types.Type, value []byte) string {
	root := t.BaseType()
	kind := jsonb.KindOf(value)
	switch {
	case kind == jsonb.String:
		return jsonb.Text(value)
	case kind == jsonb.Array && root.IsArray():
		var list []string
		jsonb.Each(value, func(_ int, _ string, element []byte) bool {
			if jsonb.KindOf(element) == jsonb.Null {
				list = append(list, "NULL")
				return true
			}
			nested := jsonb.KindOf(element) == jsonb.Array && !root.Elem.BaseType().IsArray() && !types.IsJSON(root.Elem)
			of := root.Elem
			if nested { // another dimension
				of = root
			}
			text := memberLiteral(of, element)
			if !nested {
				text = quote(text, `\"`)
			}
			list = append(list, text)
			return true
		})
		return "{" + strings.Join(list, string(cmp.Or(root.Elem.Delim, ','))) + "}"
	case kind == jsonb.Object && root.Name == "hstore":
		return hstoreLiteral(value)
	case kind == jsonb.Object && root.Kind == types.Composite:
		fields := make([]string, len(root.Fields))
		for i, f := range root.Fields {
			if member, ok := jsonb.Lookup(value, f.Name); ok && jsonb.KindOf(member) != jsonb.Null {
				fields[i] = quote(memberLiteral(f.Type, member), `""`)
			}
		}
		return "(" + strings.Join(fields, ",") + ")"
	}
	return string(jsonb.AppendText(nil, value))
}

// memberLiteral is Literal for an element or a field. One of type json keeps the quotes of a string.
func memberLiteral(t *types.Type, value []byte) string {
	if types.IsJSON(t) {
		return string(jsonb.AppendText(nil, value))
	}
	return Literal(t, value)
}

func hstoreLiteral(object []byte) string {
	var pairs []string
	jsonb.Each(object, func(_ int, key string, value []byte) bool {
		text := "NULL"
		if jsonb.KindOf(value) != jsonb.Null {
			text = quote(Literal(types.Text, value), `\"`)
		}
		pairs = append(pairs, quote(key, `\"`)+"=>"+text)
		return true
	})
	return strings.Join(pairs, ",")
}

// quote puts a text in quotes; those within become what is given.
func quote(text, quotes string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, quotes).Replace(text) + `"`
}
