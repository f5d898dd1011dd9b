// Package schema derives a GraphQL schema from the catalog and a role's privileges, with the names that pg_graphql uses.
package schema

import (
	"cmp"
	"slices"
)

// Schema is immutable, and shared by sessions.
type Schema struct {
	Types map[string]*Type
	// Mutation is nil if the role can change nothing.
	Query, Mutation *Type
	Tables          []*Table
	Directives      []*Field
}

// Kind is a value of __TypeKind.
type Kind string

// The kinds of types.
const (
	Scalar    Kind = "SCALAR"
	Object    Kind = "OBJECT"
	Interface Kind = "INTERFACE"
	Enum      Kind = "ENUM"
	Input     Kind = "INPUT_OBJECT"
	List      Kind = "LIST"
	NonNull   Kind = "NON_NULL"
)

// Type is a GraphQL type.
type Type struct {
	Kind              Kind
	Name, Description string
	// Of is what a List or NonNull wraps.
	Of *Type
	// Fields are also the values of an Enum.
	Fields []*Field
	// Table is what it was derived from, or nil.
	Table *Table
	// MaxLength limits a String if it is positive.
	MaxLength int
	// Hidden types are left out of introspection.
	Hidden bool

	byName map[string]*Field
}

// Action says what a field of Query or Mutation does with its table.
type Action uint8

// The actions.
const (
	Read Action = iota
	ReadByKey
	Insert
	Update
	Delete
)

// Field is a field, an argument, a directive or an enum value.
type Field struct {
	Name, Description string
	Type              *Type
	Args              []*Field
	// Default is an argument's default as GraphQL text.
	Default string
	// Label is an enum value in SQL.
	Label  string
	Hidden bool

	// At most one of these says what it stands for.
	Action   Action
	Column   *Column
	Function *Function
	Join     *Join
}

// Join equates columns of a row with those of related rows.
type Join struct{ Outer, Inner []*Column }

// Field returns the field of a name, or nil.
func (t *Type) Field(name string) *Field { return t.byName[name] }

// Named returns the type without List and NonNull.
func (t *Type) Named() *Type {
	for t.Of != nil {
		t = t.Of
	}
	return t
}

// IsList reports whether it is a list, nullable or not.
func (t *Type) IsList() bool { return t.Kind == List || t.Kind == NonNull && t.Of.Kind == List }

// IsNode reports whether it is the type of a table's rows.
func (t *Type) IsNode() bool { return t.Table != nil && t.Table.Node == t }

// HasNodeID reports whether it implements the interface Node.
func (t *Type) HasNodeID() bool { return t.IsNode() && t.Table.Key != nil }

// IsConnection reports whether it is the type of a page of rows.
func (t *Type) IsConnection() bool { return t.Table != nil && t.Table.connection == t }

// add appends the fields whose names are valid and free.
func (t *Type) add(fields ...*Field) *Type {
	if t.byName == nil {
		t.byName = map[string]*Field{}
	}
	for _, f := range fields {
		if t.byName[f.Name] == nil && (validName(f.Name) || t.Kind == Enum) {
			t.byName[f.Name], t.Fields = f, append(t.Fields, f)
		}
	}
	return t
}

func (t *Type) sortFields() {
	slices.SortFunc(t.Fields, func(a, b *Field) int { return cmp.Compare(a.Name, b.Name) })
}

func field(name string, t *Type) *Field { return &Field{Name: name, Type: t} }
func required(t *Type) *Type            { return &Type{Kind: NonNull, Of: t} }

// listOf returns a list without nulls.
func listOf(t *Type) *Type { return &Type{Kind: List, Of: required(t)} }
