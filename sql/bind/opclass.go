package bind

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/extent"
	"datapunk/types/term"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Keys are stored in an order-preserving encoding. A user's operator class shares it if its operators are those of a built-in
// class. For any other B-tree or hash class, the index stores keys that its support function derives (index/opclass).

// MethodLimits has the maximum numbers of operators and functions in a class of each access method. 0 operators means no limit.
var MethodLimits = map[string][2]int32{"btree": {5, 5}, "hash": {1, 3}, "gist": {0, 11}, "gin": {0, 7}, "spgist": {0, 7}, "brin": {0, 15}}

// HasClasses reports whether users may define operator classes for an access method.
func (ns *namespace) HasClasses(method string) bool {
	return MethodLimits[method] != [2]int32{} || access.OfExtension(method) && system.IndexMethod(ns.Catalog, method) != 0
}

var OpClassWords = map[pg.ObjectType]string{pg.ObjectType_OBJECT_OPCLASS: "operator class", pg.ObjectType_OBJECT_OPFAMILY: "operator family"}

// LookupOperatorFamily finds an operator class or family by name. For a built-in one, only the OID is set.
func (ns *namespace) LookupOperatorFamily(kind pg.ObjectType, method string, parts []string) (*desc.OperatorFamily, error) {
	if !ns.HasClasses(method) {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "access method \"%s\" does not exist", method)
	}
	name, path := parts[len(parts)-1], ns.SearchPath
	if len(parts) > 1 {
		schema, err := ns.UsableQualifierSchema(parts, -1)
		if err != nil {
			return nil, err
		}
		path = []types.OID{schema}
	}
	class := map[pg.ObjectType]types.OID{pg.ObjectType_OBJECT_OPCLASS: desc.ClassOpClass, pg.ObjectType_OBJECT_OPFAMILY: desc.ClassOpFamily}[kind]
	for _, schema := range path {
		if schema == types.PgCatalog {
			if oid := system.MethodsOwn(class, system.AccessMethod(method), name); oid != 0 && system.Provided(ns.Catalog, oid) {
				return &desc.OperatorFamily{OID: oid, Name: name, Method: method}, nil
			}
		}
		switch o := ns.Catalog.Find(desc.OpClassLookup(class, method, schema, name)).(type) {
		case *desc.OperatorClass:
			return &o.OperatorFamily, nil
		case *desc.OperatorFamily:
			return o, nil
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "%s \"%s\" does not exist for access method \"%s\"", OpClassWords[kind], strings.Join(parts, "."), method)
}

// SetOperatorClass assigns a user-defined operator class to an index key.
func (rs *overloadResolver) SetOperatorClass(k *desc.IndexKey, c *desc.OperatorClass) error {
	t, input := rs.Catalog.Type(k.Type), rs.Catalog.Type(c.Input)
	if !rs.BinaryCoercible(t, input) || input == types.AnyEnum && t.BaseType().Kind != types.Enum {
		return pgerr.Newf(pgerr.DatatypeMismatch, "operator class \"%s\" does not accept data type %s", c.Name, rs.FormatType(t))
	}
	name := c.Name
	if system.OwnDefault(rs.Catalog, c.Method, t) == c {
		name = ""
	}
	if access.Ranked(c.Method) != nil {
		k.OpClass, k.OpClassName, k.Support = c.OID, name, c.Name
		return nil
	}
	if m := access.Custom(c.Method); m != nil && m.HashesKeys {
		return rs.deriveKey(k, c, name)
	} else if m != nil || rs.formed(c) {
		k.OpClass, k.OpClassName = c.OID, name
		return nil
	}
	if fn := rs.Functions.Func(c.Function(1)); (c.Method == "gist" || c.Method == "spgist" || c.Method == "brin") && fn != nil && extent.Registered(fn.Source) {
		k.OpClass, k.OpClassName, k.Space = c.OID, name, fn.Source
		return nil
	}
	for _, number := range map[string][]int16{"gin": {2, 3}, "gist": {1}}[c.Method] {
		if fn := rs.Functions.Func(c.Function(number)); fn != nil && term.Registered(fn.Source) {
			k.OpClass, k.OpClassName, k.Support = c.OID, name, fn.Source
			k.Variant = term.Variant(fn.Source, catalog.Ctype(rs.Catalog).Ctype)
			return nil
		}
	}
	of := rs.builtinOf(c)
	if of == 0 && (c.Method == "btree" || c.Method == "hash") {
		return rs.deriveKey(k, c, name)
	} else if of == 0 {
		return UnsupportedClass(c.Name)
	}
	k.OpClass, k.OpClassName, k.As = c.OID, name, system.OrderedAs(system.AccessMethod(c.Method), t, of)
	return nil
}

// UnsupportedClass returns the error for an index key that needs the operators of a built-in class.
func UnsupportedClass(name string) error {
	return pgerr.Unsupported("a key by operator class \"%s\", whose operators are those of no built-in one,", name)
}

// deriveKey makes an index store the keys that support function 1 of its class derives. name is IndexKey.OpClassName.
func (rs *overloadResolver) deriveKey(k *desc.IndexKey, c *desc.OperatorClass, name string) error {
	oid := c.FunctionFor(1, c.Input)
	if family, ok := rs.Catalog.Get(desc.ClassOpFamily, c.Family).(*desc.OperatorFamily); ok && oid == 0 {
		oid = family.FunctionFor(1, c.Input)
	}
	f, args := rs.Functions.Func(oid), 1
	if c.Method == "btree" {
		args = 2
	}
	switch t := rs.Catalog.Type(k.Type); {
	case f == nil:
		return pgerr.Newf(pgerr.InvalidObjectDefinition, "operator class \"%s\" of access method %s is missing support function 1 for type %s",
			c.Name, c.Method, rs.FormatType(t))
	case len(f.Args) != args || f.Return != types.Int4 || slices.ContainsFunc(f.Args, func(arg *types.Type) bool { return !rs.BinaryCoercible(t, arg) }):
		return pgerr.Newf(pgerr.InvalidObjectDefinition, "support function 1 of operator class \"%s\" must take type %s and return integer", c.Name, rs.FormatType(t))
	}
	k.OpClass, k.OpClassName, k.Function = c.OID, name, oid
	return nil
}

// formed reports whether the operators of an extension's class compare as its type's Form does. An index is not searched by
// operators that do not declare their comparison. But = must declare it, except in the default B-tree class of a Form with a
// key (inexactKey).
func (rs *overloadResolver) formed(c *desc.OperatorClass) bool {
	strategies := map[string][]string{"btree": {1: "<", 2: "<=", 3: "=", 4: ">=", 5: ">"}, "hash": {1: "="}}[c.Method]
	if c.Method == "btree" && strings.HasSuffix(c.Name, "_pattern_ops") { // see desc.IndexKey.Order
		strategies = []string{1: "~<~", 2: "~<=~", 3: "=", 4: "~>=~", 5: "~>~"}
	}
	t := rs.Catalog.Type(c.Input)
	if t == nil || t.Root().Form == nil || strategies == nil || len(c.Operators) == 0 {
		return false
	}
	if t.Root().Form.Number() {
		return rs.builtinOf(c) == types.OIDInt8
	}
	mayBeInexact := c.Default && c.Method == "btree" && t.Root().Form.Key != nil
	return !slices.ContainsFunc(c.Operators, func(m desc.FamilyMember) bool {
		o := rs.Functions.Operator(m.Object)
		if o == nil || o.Func == nil || o.Func.Impl == nil {
			return true
		}
		means := o.Func.Impl.Compares
		return means != strategies[m.Number] && (means != "" || strategies[m.Number] == "=" && !mayBeInexact)
	})
}

// builtinOf returns the type whose built-in operator class has the same operators as a user-defined class, or 0.
func (rs *overloadResolver) builtinOf(c *desc.OperatorClass) (of types.OID) {
	system.Classes(system.AccessMethod(c.Method), func(class, input types.OID, operators []system.Member) bool {
		some := false
		for _, m := range c.Operators {
			if m.Left != c.Input || m.Right != c.Input {
				continue
			}
			some = true
			if !slices.ContainsFunc(operators, func(o system.Member) bool {
				return o.Strategy == int(m.Number) && rs.sameOperator(o.Operator, m.Object)
			}) {
				return true
			}
		}
		if some && !desc.Bytewise(class) {
			of = input
		}
		return of == 0
	})
	return of
}

// classOperator returns the sort or grouping operator of a user-defined base type, from its default operator class.
func (rs *overloadResolver) classOperator(name string, t *types.Type) (*function.Operator, error) {
	strategy := map[string]int16{"<": 1, "<=": 2, "=": 3, ">=": 4, ">": 5}[name]
	if c := system.OwnDefault(rs.Catalog, "btree", t); c != nil && (rs.formed(c) || system.OrderedAs(system.AccessMethod("btree"), t, rs.builtinOf(c)) == 0) {
		for _, m := range c.Operators {
			if m.Number == strategy && m.Left == t.OID && m.Right == t.OID {
				return rs.Functions.Operator(m.Object), nil
			}
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedFunction, "operator does not exist: %s", rs.operatorText(name, t, t))
}

// sameOperator reports whether two operators have the same implementation.
func (rs *overloadResolver) sameOperator(x, y types.OID) bool {
	p, q := rs.Functions.Operator(x), rs.Functions.Operator(y)
	return x == y || p != nil && q != nil && p.Func != nil && q.Func != nil && p.Func.Source == q.Func.Source
}

// OrdersAsType reports whether c is the default operator class of t, an extension's type, and sorts as the type's Form does.
func (rs *overloadResolver) OrdersAsType(c *desc.OperatorClass, t *types.Type) bool {
	return c.Default && c.Input == t.BaseType().OID && rs.formed(c)
}
