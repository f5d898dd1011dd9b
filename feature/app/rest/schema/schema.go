// Package schema is the schema cache: tables, relationships and functions as the REST API sees them. It belongs to one version of
// the permanent definitions and is filled on demand, so there is nothing to reload. It keeps only what exists, never a name from a request.
package schema

import (
	"strings"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types"
)

// Schema is an exposed schema. It is safe for concurrent use.
type Schema struct {
	Name    string
	OID     types.OID // 0 if it does not exist
	Catalog catalog.Snapshot

	tables    sync.Map // OID → *Table
	views     func() map[types.OID][]*Table
	functions func() map[string][]*Function
	handlers  func() []*Function
}

type memoKey string

// Of returns the cache of a schema.
func Of(c catalog.Snapshot, name string) *Schema {
	return c.MemoDefinitions(memoKey(name), func() any {
		s := &Schema{Name: name, Catalog: c}
		if found, ok := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: name}).(*desc.Schema); ok {
			s.OID = found.OID
		}
		s.views, s.functions, s.handlers = sync.OnceValue(s.loadViews), sync.OnceValue(s.loadFunctions), sync.OnceValue(s.loadHandlers)
		return s
	}).(*Schema)
}

// Qualified returns the quoted name of an object in any schema.
func (s *Schema) Qualified(schema types.OID, name string) string {
	return ext.QuoteName(s.Catalog.Schema(schema).Name) + "." + ext.QuoteName(name)
}

// TypeSQL returns the quoted name of a type.
func (s *Schema) TypeSQL(t *types.Type) string { return s.Qualified(t.Schema, t.Name) }

// standardTypes are the names that SQL's grammar translates.
var standardTypes = [][2]string{
	{"int", "int4"}, {"integer", "int4"}, {"smallint", "int2"}, {"bigint", "int8"}, {"real", "float4"}, {"float", "float8"},
	{"double precision", "float8"}, {"decimal", "numeric"}, {"dec", "numeric"}, {"boolean", "bool"}, {"character varying", "varchar"},
	{"bit varying", "varbit"}, {"timestamp with time zone", "timestamptz"}, {"timestamp without time zone", "timestamp"},
	{"time with time zone", "timetz"}, {"time without time zone", "time"},
}

// Type finds the type of a cast among the built-in ones, in the schema, or on a search path. It returns nil if there is none.
func (s *Schema) Type(name string, path []string) *types.Type {
	name = strings.ToLower(name)
	for _, pair := range standardTypes {
		if pair[0] == name {
			name = pair[1]
		}
	}
	for _, schema := range append([]string{"pg_catalog", s.Name}, path...) {
		if t := s.Catalog.TypeNamed(Of(s.Catalog, schema).OID, name); t != nil {
			return t
		}
	}
	return nil
}

// Representation returns the quoted function of an implicit cast from or to a domain, or "". SQL ignores such casts, and the API
// uses them to format and parse values.
func (s *Schema) Representation(from, to *types.Type) string {
	if from.Base == nil && to.Base == nil {
		return ""
	}
	if c, ok := s.Catalog.Find(desc.CastBetween(from.OID, to.OID)).(*desc.Cast); ok && c.Context == types.Implicit {
		if f, ok := s.Catalog.Get(desc.ClassProc, c.Func).(*desc.Function); ok {
			return s.Qualified(f.Schema, f.Name)
		}
	}
	return ""
}
