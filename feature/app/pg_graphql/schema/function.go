package schema

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"datapunk/internal/textutil"
)

// addFunction adds a computed field, or a field of Query or Mutation, if the signature allows it.
func (b *builder) addFunction(fn *Function) {
	f := &Field{Name: cmp.Or(fn.Directive.Name, b.sql.fieldName(fn.Schema, strings.TrimPrefix(fn.Name, "_"))),
		Description: fn.Directive.Description, Function: fn, Hidden: b.hidden(fn.Schema)}
	computed := len(fn.ArgTypes) == 1 && b.byRowType[fn.ArgTypes[0]] != nil
	switch t := b.byRowType[fn.Result]; {
	case t != nil && fn.Many:
		f.Type, f.Args = t.connection, b.pageArguments(t)
	case t != nil:
		f.Type = t.Node
	case !fn.Many:
		if f.Type = b.valueType(fn.Result); f.Type == nil && computed {
			f.Type = b.keylessNode(fn.Result)
		}
	}
	if f.Type == nil {
		return
	}
	if computed {
		if t := b.byRowType[fn.ArgTypes[0]]; selectable(t.Columns) {
			t.Node.override(f)
		}
		return
	}
	reserved := slices.Contains([]string{"graphql", "graphql_public", "auth", "extensions"}, fn.Schema) // by Supabase
	if reserved || fn.Overloaded || fn.Variadic || b.isEnum(fn.Result) || !b.addParameters(f) {
		return
	}
	if fn.Volatile {
		b.Mutation.add(f)
	} else {
		b.Query.add(f)
	}
}

// keylessNode returns the type for a relation without a primary key, which only a computed field can return; or nil.
func (b *builder) keylessNode(rowType oid) *Type {
	for _, t := range b.sql.Tables {
		if t.RowType == rowType && (t.Node != nil || b.addNode(t)) {
			return t.Node
		}
	}
	return nil
}

// isEnum reports whether a SQL type is an enum or an array of one.
func (b *builder) isEnum(id oid) bool {
	t := b.sql.Types[id]
	return t != nil && (t.Kind == "e" || b.isEnum(t.Element))
}

// addParameters reports whether all inputs of the field's function have usable names and types.
func (b *builder) addParameters(f *Field) bool {
	fn, inputs := f.Function, 0
	for i, name := range fn.ArgNames {
		if fn.ArgModes != nil && fn.ArgModes[i] != "i" && fn.ArgModes[i] != "b" {
			continue
		}
		id := fn.ArgTypes[inputs]
		arg := field(b.sql.fieldName(fn.Schema, name), b.valueType(id))
		taken := slices.ContainsFunc(f.Args, func(other *Field) bool { return other.Name == arg.Name })
		if taken || !validName(arg.Name) || arg.Type == nil || b.isEnum(id) {
			return false
		}
		arg.Column, arg.Default = &Column{Name: name, Cast: b.sql.cast(id)}, defaultValue(fn.Defaults[i], arg.Type)
		if fn.Defaults[i] == "" {
			arg.Type = required(arg.Type)
		}
		f.Args = slices.Insert(f.Args, inputs, arg)
		inputs++
	}
	return inputs == len(fn.ArgTypes)
}

// defaultValue converts a simple SQL constant, and returns "" for any other expression.
func defaultValue(sql string, t *Type) string {
	switch t.Name {
	case "Int", "Float", "Boolean":
		if json.Valid([]byte(sql)) {
			return sql
		}
	case "String":
		if text, found := strings.CutSuffix(sql, "'::text"); found && strings.HasPrefix(text, "'") {
			return textutil.JSON(strings.ReplaceAll(text[1:], "''", "'"))
		}
	}
	return ""
}
