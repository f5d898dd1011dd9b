package object

// The views of this file tell a client which objects it can create, and what to ask its user for.

import (
	"datapunk/ext"
	"datapunk/types"
	"datapunk/types/format"
)

var kindsView = ext.View{OID: 15888, Name: "object_kinds", Grantee: ext.Public, Comment: "The kinds that datapunk.objects can list.",
	Columns: []ext.Column{
		{Name: "kind", Type: types.Text, Comment: "As in datapunk.objects."},
		{Name: "extension", Type: types.Text, Comment: "The extension that has it, which need not be installed."},
		{Name: "pausable", Type: types.BoolType, Comment: "Whether datapunk.pause_object takes it."}},
	Rows: func(ext.Session, func(string) bool) (rows []ext.Row, _ error) {
		for _, e := range ext.All() {
			for _, k := range e.Kinds {
				if !k.Internal {
					rows = append(rows, ext.Row{k.Name, e.Name, k.Work != nil})
				}
			}
		}
		return rows, nil
	}}

var parametersView = ext.View{OID: 15892, Name: "function_parameters", Grantee: ext.Public, Comment: "The parameters of the functions in this schema.",
	Columns: []ext.Column{
		{Name: "function_name", Type: types.Text, Comment: "The function."},
		{Name: "position", Type: types.Int8, Comment: "From 1."},
		{Name: "name", Type: types.Text, Comment: "The parameter."},
		{Name: "type", Type: types.Text, Comment: "Its type."},
		{Name: "required", Type: types.BoolType, Comment: "Whether it needs a value."},
		{Name: "description", Type: types.Text, Comment: "As in this reference."}},
	Rows: func(ext.Session, func(string) bool) (rows []ext.Row, _ error) {
		for _, e := range ext.All() {
			for _, f := range e.BuiltinFunctions {
				for i, p := range f.Parameters {
					rows = append(rows, ext.Row{f.Name, int64(i + 1), p.Name, format.TypeName(p.Type, -1), p.Required, p.Comment})
				}
			}
		}
		return rows, nil
	}}
