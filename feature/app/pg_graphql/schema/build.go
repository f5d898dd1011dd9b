package schema

import (
	"cmp"
	_ "embed" // for builtin.graphql
	"maps"
	"slices"
	"strings"

	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/parser"
)

//go:embed builtin.graphql
var builtinTypes string

type builder struct {
	*Schema
	sql       *model
	byOID     map[oid]*Table
	byRowType map[oid]*Table // only tables that have types
}

func build(m *model) *Schema {
	b := &builder{Schema: &Schema{Types: map[string]*Type{}}, sql: m, byOID: map[oid]*Table{}, byRowType: map[oid]*Table{}}
	b.addBuiltins()
	b.addScalarFilters()
	b.addEnums()
	b.addTables()
	b.addRelationships()
	for _, f := range m.Functions {
		b.addFunction(f)
	}
	for name := range m.Spaces {
		if !b.hidden(name) {
			b.Query.add(&Field{Name: "__schema", Type: required(b.Types["__Schema"]), Hidden: true},
				&Field{Name: "__type", Type: b.Types["__Type"], Hidden: true, Args: []*Field{field("name", required(b.Types["String"]))}})
		}
	}
	b.Query.sortFields()
	if b.Mutation.sortFields(); len(b.Mutation.Fields) == 0 {
		delete(b.Types, "Mutation")
		b.Mutation = nil
	}
	slices.SortFunc(b.Tables, func(x, y *Table) int { return cmp.Compare(x.Node.Name, y.Node.Name) })
	return b.Schema
}

func (b *builder) hidden(schema string) bool { return !b.sql.Spaces[schema].Directive.Introspection }

// define registers a type unless its name is taken.
func (b *builder) define(t *Type) *Type {
	if b.Types[t.Name] == nil {
		b.Types[t.Name] = t
	}
	return t
}

func (b *builder) addBuiltins() {
	document, err := parser.ParseSchema(&ast.Source{Input: builtinTypes})
	if err != nil {
		panic(err)
	}
	for _, d := range document.Definitions {
		b.define(&Type{Kind: Kind(d.Kind), Name: d.Name, Description: d.Description})
	}
	for _, d := range document.Definitions {
		for _, v := range d.EnumValues {
			b.Types[d.Name].add(&Field{Name: v.Name, Label: v.Name})
		}
		for _, f := range d.Fields {
			b.Types[d.Name].add(b.declaredField(f))
		}
	}
	b.Query, b.Mutation = b.Types["Query"], b.Types["Mutation"]
	condition := []*Field{field("if", required(b.Types["Boolean"]))}
	b.Directives = []*Field{{Name: "include", Args: condition}, {Name: "skip", Args: condition}}
}

func (b *builder) declaredField(d *ast.FieldDefinition) *Field {
	f := field(d.Name, b.declaredType(d.Type))
	for _, a := range d.Arguments {
		arg := field(a.Name, b.declaredType(a.Type))
		if a.DefaultValue != nil {
			arg.Default = a.DefaultValue.String()
		}
		f.Args = append(f.Args, arg)
	}
	return f
}

func (b *builder) declaredType(d *ast.Type) *Type {
	t := b.Types[d.NamedType]
	if d.Elem != nil {
		t = &Type{Kind: List, Of: b.declaredType(d.Elem)}
	}
	if d.NonNull {
		return required(t)
	}
	return t
}

func (b *builder) addScalarFilters() {
	const ordered = "eq gt gte in is lt lte neq"
	for name, operators := range map[string]string{
		"ID": "eq", "Opaque": "eq is", "Boolean": "eq is", "UUID": "eq in is neq", "String": ordered + " ilike iregex like regex startsWith",
		"Int": ordered, "Float": ordered, "BigInt": ordered, "BigFloat": ordered, "Date": ordered, "Time": ordered, "Datetime": ordered,
	} {
		b.addFilter(name, b.Types[name], operators)
		if name != "ID" && name != "Opaque" {
			b.addFilter(name+"List", listOf(b.Types[name]), "containedBy contains eq is overlaps")
		}
	}
}

func (b *builder) addFilter(name string, operand *Type, operators string) {
	t := b.define(&Type{Kind: Input, Name: name + "Filter", Hidden: operand.Hidden})
	for operator := range strings.FieldsSeq(operators) {
		switch operator {
		case "in":
			t.add(field(operator, listOf(operand)))
		case "is":
			t.add(field(operator, b.Types["FilterIs"]))
		default:
			t.add(field(operator, operand))
		}
	}
	t.sortFields()
}

func (b *builder) addEnums() {
	for _, id := range slices.Sorted(maps.Keys(b.sql.Types)) {
		t := b.sql.Types[id]
		if _, served := b.sql.Spaces[t.Schema]; !served || t.Kind != "e" || !t.Usable {
			continue
		}
		name := cmp.Or(t.Directive.Name, b.sql.typeName(t.Schema, t.Name))
		if !validName(name) || b.Types[name] != nil || b.Types[name+"Filter"] != nil {
			continue
		}
		t.enum = b.define(&Type{Kind: Enum, Name: name, Description: t.Directive.Description, Hidden: b.hidden(t.Schema)})
		for _, label := range t.Labels {
			t.enum.add(&Field{Name: cmp.Or(t.Directive.Mappings[label], label), Label: label})
		}
		b.addFilter(name, t.enum, "eq in is neq")
	}
}

// valueType returns the type for a SQL type, or nil for a composite or inaccessible one.
func (b *builder) valueType(id oid) *Type {
	switch t := b.sql.Types[id]; {
	case t == nil || t.Kind == "p" && t.Name != "void":
		return nil
	case t.Element != "":
		if element := b.valueType(t.Element); element != nil {
			return &Type{Kind: List, Of: element}
		}
		return nil
	case t.enum != nil:
		return t.enum
	case t.Schema != "pg_catalog" && t.Name != "citext":
		return b.Types["Opaque"]
	default:
		return b.Types[scalarName(t.Name)]
	}
}

func scalarName(sqlName string) string {
	switch sqlName {
	case "bool":
		return "Boolean"
	case "int2", "int4":
		return "Int"
	case "int8":
		return "BigInt"
	case "float4", "float8":
		return "Float"
	case "numeric":
		return "BigFloat"
	case "text", "varchar", "bpchar", "char", "citext":
		return "String"
	case "date":
		return "Date"
	case "time":
		return "Time"
	case "timestamp", "timestamptz":
		return "Datetime"
	case "uuid":
		return "UUID"
	case "json", "jsonb":
		return "JSON"
	}
	return "Opaque"
}
