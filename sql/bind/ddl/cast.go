package ddl

import (
	"cmp"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// createCast binds CREATE CAST.
func (b *Binder) createCast(n *pg.CreateCastStmt) (logical.Utility, error) {
	source, target, err := b.castTypes(n.Sourcetype, n.Targettype)
	if err != nil {
		return nil, err
	}
	for _, side := range []struct {
		what string
		t    *types.Type
	}{{"source", source}, {"target", target}} {
		if side.t.Kind == types.Pseudo {
			return nil, pgerr.Newf(pgerr.WrongObjectType, "%s data type %s is a pseudo-type", side.what, b.FormatType(side.t))
		}
	}
	if err := cmp.Or(b.ownsEither(source, target), b.checkTypeUsage(source, target)); err != nil {
		return nil, err
	}
	switch {
	case source.Kind == types.Domain:
		b.warning(pgerr.WrongObjectType, "cast will be ignored because the source data type is a domain")
	case target.Kind == types.Domain:
		b.warning(pgerr.WrongObjectType, "cast will be ignored because the target data type is a domain")
	}
	c := &logical.CreateCast{Source: b.FormatType(source), Target: b.FormatType(target)}
	c.Cast = desc.Cast{Source: source.OID, Target: target.OID, Method: types.Binary, Context: map[pg.CoercionContext]types.CastContext{
		pg.CoercionContext_COERCION_IMPLICIT: types.Implicit, pg.CoercionContext_COERCION_ASSIGNMENT: types.Assignment}[n.Context]}
	if c.Cast.Context == 0 {
		c.Cast.Context = types.Explicit
	}
	params := 0
	switch {
	case n.Func != nil:
		fn, err := b.functionNamed(n.Func, "function", nil)
		if err != nil {
			return nil, err
		}
		if err := b.castFunction(fn, source, target); err != nil {
			return nil, err
		}
		c.Cast.Method, c.Cast.Func, params = types.ByFunction, fn.OID, len(fn.Args)
	case n.Inout:
		c.Cast.Method = types.ByIO
	default:
		if err := b.checkBinaryCompatible(source, target); err != nil {
			return nil, err
		}
	}
	if source == target && params < 2 {
		return nil, invalidObject("source data type and target data type are the same")
	}
	if types.FindCast(source.OID, target.OID) != nil {
		return nil, pgerr.Newf(pgerr.DuplicateObject, "cast from type %s to type %s already exists", c.Source, c.Target)
	}
	if c.Cast.Method == types.Binary && source.Phys != target.Phys && !(fixedWidth(source.Phys) && fixedWidth(target.Phys)) {
		return nil, pgerr.Unsupported("a cast WITHOUT FUNCTION from %s to %s", c.Source, c.Target)
	}
	return c, nil
}

// fixedWidth reports whether a layout's bits can be reinterpreted as another's.
func fixedWidth(p types.Phys) bool { return p >= types.Int16 && p <= types.Float64 }

func invalidObject(message string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidObjectDefinition, message, args...)
}

func (b *Binder) castTypes(from, to *pg.TypeName) (source, target *types.Type, err error) {
	if source, _, err = b.TypeName(from); err == nil {
		target, _, err = b.TypeName(to)
	}
	if err != nil {
		pgerr.Of(err).Position = 0
	}
	return source, target, err
}

// ownsEither checks that the user is the owner of one of two types.
func (b *Binder) ownsEither(source, target *types.Type) error {
	for _, t := range []*types.Type{source, target} {
		if privilege.Inherits(b.Catalog, b.User, t.Owner) {
			return nil
		}
	}
	return pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of type %s or type %s", b.FormatType(source), b.FormatType(target))
}

// castFunction checks that a function's signature fits a cast.
func (b *Binder) castFunction(fn *function.Func, source, target *types.Type) error {
	switch {
	case len(fn.Args) < 1 || len(fn.Args) > 3:
		return invalidObject("cast function must take one to three arguments")
	case !b.BinaryCoercible(source, fn.Args[0]):
		return invalidObject("argument of cast function must match or be binary-coercible from source data type")
	case len(fn.Args) > 1 && fn.Args[1] != types.Int4:
		return invalidObject("second argument of cast function must be type %s", "integer")
	case len(fn.Args) > 2 && fn.Args[2] != types.BoolType:
		return invalidObject("third argument of cast function must be type %s", "boolean")
	case !b.BinaryCoercible(fn.Return, target):
		return invalidObject("return data type of cast function must match or be binary-coercible to target data type")
	case fn.Kind != function.Scalar:
		return invalidObject("cast function must be a normal function")
	case fn.ReturnsSet:
		return invalidObject("cast function must not return a set")
	}
	return b.CheckExecute(fn)
}

// checkBinaryCompatible checks that the values of one type can be reinterpreted as another's.
func (b *Binder) checkBinaryCompatible(source, target *types.Type) error {
	if !privilege.Superuser(b.Catalog, b.User) {
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create a cast WITHOUT FUNCTION")
	}
	if source.Len != target.Len || source.ByVal != target.ByVal || source.Align != target.Align {
		return invalidObject("source and target data types are not physically compatible")
	}
	for _, t := range []*types.Type{source, target} {
		switch {
		case t.Kind == types.Composite:
			return invalidObject("composite data types are not binary-compatible")
		case t.IsArray():
			return invalidObject("array data types are not binary-compatible")
		case t.Kind == types.Enum:
			return invalidObject("enum data types are not binary-compatible")
		case t.Kind == types.Domain:
			return invalidObject("domain data types must not be marked binary-compatible")
		}
	}
	return nil
}

// castObject finds the cast that a statement names, by its two types.
func (b *Binder) castObject(n *pg.Node) (types.OID, error) {
	list := n.GetList().GetItems()
	source, target, err := b.castTypes(list[0].GetTypeName(), list[1].GetTypeName())
	if err != nil {
		return 0, err
	}
	c := b.Functions.Cast(source.OID, target.OID)
	if c == nil {
		return 0, pgerr.Newf(pgerr.UndefinedObject, "cast from type %s to type %s does not exist", b.FormatType(source), b.FormatType(target))
	}
	return c.OID, nil
}

// dropCasts binds DROP CAST.
func (b *Binder) dropCasts(d *logical.Drop, n *pg.DropStmt) (logical.Utility, error) {
	d.What = "CAST"
	for _, o := range n.Objects {
		oid, err := b.castObject(o)
		if err != nil && n.MissingOk {
			missing := strings.TrimSuffix(pgerr.Of(err).Message, " does not exist")
			if strings.HasPrefix(missing, "cast") {
				list := o.GetList().GetItems()
				missing = "cast from type " + strings.Join(bind.Names(list[0].GetTypeName().Names), ".") + " to type " + strings.Join(bind.Names(list[1].GetTypeName().Names), ".")
			}
			d.Missing = append(d.Missing, missing)
			continue
		}
		if err != nil {
			return nil, err
		}
		list := o.GetList().GetItems()
		source, target, _ := b.castTypes(list[0].GetTypeName(), list[1].GetTypeName())
		if err := b.ownsEither(source, target); err != nil {
			return nil, err
		}
		if oid < desc.FirstUser {
			return nil, pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop cast from %s to %s because it is required by the database system", b.FormatType(source), b.FormatType(target))
		}
		d.Objects = append(d.Objects, desc.ID{Class: desc.ClassCast, OID: oid})
	}
	return d, nil
}
