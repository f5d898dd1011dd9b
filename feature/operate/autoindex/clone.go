package autoindex

import (
	"reflect"

	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// cloneQuery copies the nodes of a query and its expressions, since the planner rewrites subqueries in place and a session's cached plan
// refers to the original. Descriptors, types, functions and values are shared.
func cloneQuery(q *logical.Query) *logical.Query {
	cloner{}.detach(reflect.ValueOf(&q).Elem())
	return q
}

// cloner maps nodes to their copies, which preserves sharing and cycles.
type cloner map[any]reflect.Value

func isNode(t reflect.Type) bool {
	return t.PkgPath() == reflect.TypeFor[logical.Query]().PkgPath() || t.PkgPath() == reflect.TypeFor[expr.Column]().PkgPath()
}

// detach replaces what a variable refers to by a copy.
func (c cloner) detach(v reflect.Value) {
	if !v.CanSet() || v.IsZero() {
		return
	}
	switch v.Kind() {
	case reflect.Interface:
		v.Set(c.node(v.Elem()))
	case reflect.Pointer:
		v.Set(c.node(v))
	case reflect.Struct:
		for i := range v.NumField() {
			c.detach(v.Field(i))
		}
	case reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			c.detach(v.Index(i))
		}
	}
}

func (c cloner) node(p reflect.Value) reflect.Value {
	if p.Kind() != reflect.Pointer || p.IsNil() || !isNode(p.Type().Elem()) {
		return p
	}
	copied, known := c[p.Interface()]
	if !known {
		copied = reflect.New(p.Type().Elem())
		c[p.Interface()] = copied
		copied.Elem().Set(p.Elem())
		c.detach(copied.Elem())
	}
	return copied
}
