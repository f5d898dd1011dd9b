package bind

import (
	"strconv"
	"strings"

	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/format"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// TypeName resolves a type with its modifiers; mod is -1 if there are none.
func (b *Binder) TypeName(n *pg.TypeName) (*types.Type, int32, error) {
	t, mod, err := b.typeOrShell(n)
	if err == nil && t.Shell {
		return nil, 0, b.errorf(n.Location, pgerr.UndefinedObject, "type \"%s\" is only a shell", strings.Join(names(n.Names), "."))
	}
	return t, mod, err
}

// writtenType is a type's name as it is written.
func writtenType(n *pg.TypeName) string {
	name := strings.Join(names(n.Names), ".")
	if len(n.ArrayBounds) > 0 {
		name += "[]"
	}
	return name
}

// typeOrShell is TypeName for statements that may name a type which is still to be made.
func (b *Binder) typeOrShell(n *pg.TypeName) (*types.Type, int32, error) {
	if n.PctType {
		t, err := b.typeOfColumn(n)
		return t, -1, err
	}
	if n.Setof {
		return nil, 0, b.errorf(n.Location, pgerr.InvalidTableDefinition, "type \"%s\" cannot be SETOF here", strings.Join(names(n.Names), "."))
	}
	t, err := b.findType(names(n.Names), n.Location)
	if err != nil && len(n.ArrayBounds) > 0 && pgerr.Is(err, pgerr.UndefinedObject) {
		return nil, 0, b.errorf(n.Location, pgerr.UndefinedObject, "type \"%s\" does not exist", writtenType(n))
	}
	if err != nil {
		return nil, 0, err
	}
	mod := int32(-1)
	switch {
	case len(n.Typmods) == 0:
	case b.stored: // as it is, and not as it is written
		mod = n.Typmods[0].GetAConst().GetIval().GetIval()
	default:
		if mod, err = b.typmod(t, n.Typmods, n.Location); err != nil {
			return nil, 0, err
		}
	}
	if len(n.ArrayBounds) > 0 {
		array := b.Catalog.Type(t.Array)
		if t.Shell {
			return nil, 0, b.errorf(n.Location, pgerr.UndefinedObject, "type \"%s\" does not exist", writtenType(n))
		}
		if t.Array == 0 || array == nil {
			return nil, 0, b.errorf(n.Location, pgerr.UndefinedObject, "could not find array type for data type %s", format.TypeName(t, -1))
		}
		t = array
	}
	return t, mod, nil
}

// typeOfColumn is relation.column%TYPE of a function's parameter or result, which keeps the type alone.
func (b *Binder) typeOfColumn(n *pg.TypeName) (*types.Type, error) {
	parts := names(n.Names)
	name := strings.Join(parts, ".")
	switch {
	case len(parts) < 2:
		return nil, b.errorf(n.Location, pgerr.SyntaxError, "improper %%TYPE reference (too few dotted names): %s", name)
	case len(parts) > 4:
		return nil, pgerr.Newf(pgerr.SyntaxError, "improper %%TYPE reference (too many dotted names): %s", name)
	}
	of, column := parts[:len(parts)-1], parts[len(parts)-1]
	v := &pg.RangeVar{Relname: of[len(of)-1], Location: n.Location}
	if len(of) > 1 {
		v.Schemaname = of[len(of)-2]
	}
	if len(of) > 2 {
		v.Catalogname = of[0]
	}
	rel, err := b.Named(v)
	if err != nil {
		return nil, err
	}
	at, _ := rel.Column(column)
	if at == 0 {
		return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", column, rel.Name)
	}
	t := b.Catalog.Type(rel.Columns[at-1].Type)
	b.notice(pgerr.SuccessfulCompletion, "type reference %s%%TYPE converted to %s", name, b.typeName(t))
	return t, nil
}

// findType resolves a type's name along the search path.
func (b *Binder) findType(parts []string, location int32) (*types.Type, error) {
	name := parts[len(parts)-1]
	if b.stored {
		if oid, ok := token.Type.Read(name); ok {
			if t := b.Catalog.Type(oid); t != nil {
				return t, nil
			}
			return nil, pgerr.Internal("stored expression names type %d, which is gone", oid)
		}
	}
	switch len(parts) {
	case 1:
		for _, schema := range b.SearchPath {
			if t := b.Catalog.TypeNamed(schema, name); t != nil {
				return t, nil
			}
		}
	default:
		if err := b.here(parts, -1); err != nil {
			return nil, err
		}
		schema, err := b.schema(parts[len(parts)-2], location)
		if err != nil {
			return nil, err
		}
		if err := b.lookIn(schema); err != nil {
			return nil, b.at(err, location)
		}
		if t := b.Catalog.TypeNamed(schema, name); t != nil {
			return t, nil
		}
	}
	return nil, b.errorf(location, pgerr.UndefinedObject, "type \"%s\" does not exist", strings.Join(parts, "."))
}

// typmod turns (10, 2) into a type modifier.
func (b *Binder) typmod(t *types.Type, list []*pg.Node, location int32) (int32, error) {
	if err := format.Modifiable(t); err != nil {
		return 0, b.at(err, location)
	}
	args := make([]string, len(list))
	for i, n := range list {
		switch c := n.Node.(type) {
		case *pg.Node_AConst:
			switch v := c.AConst.Val.(type) {
			case *pg.A_Const_Ival:
				args[i] = strconv.Itoa(int(v.Ival.Ival))
			case *pg.A_Const_Fval:
				args[i] = v.Fval.Fval
			case *pg.A_Const_Sval:
				args[i] = v.Sval.Sval
			}
		case *pg.Node_ColumnRef:
			args[i] = names(c.ColumnRef.Fields)[0]
		case *pg.Node_AExpr: // a negative number
			if k := c.AExpr; k.Lexpr == nil && names(k.Name)[0] == "-" {
				args[i] = "-" + strconv.Itoa(int(k.Rexpr.GetAConst().GetIval().GetIval()))
			}
		}
		if args[i] == "" {
			return 0, b.errorf(location, pgerr.SyntaxError, "type modifiers must be simple constants or identifiers")
		}
	}
	mod, err := format.ParseMod(t, args)
	if reduced := format.ReducedPrecision(t, args); err == nil && reduced != "" {
		w := pgerr.Newf(pgerr.InvalidParameterValue, "%s precision reduced to maximum allowed, 6", reduced)
		b.at(w, location)
		b.say("WARNING", w)
	}
	return mod, b.at(err, location)
}

// schemaOf finds the schema that stands before a name, perhaps behind the database's.
func (b *Binder) schemaOf(parts []string, location int32) (types.OID, error) {
	if err := b.here(parts, location); err != nil {
		return 0, err
	}
	return b.schema(parts[len(parts)-2], location)
}

// searchedIn is schemaOf for what a statement looks for there.
func (b *Binder) searchedIn(parts []string, location int32) (types.OID, error) {
	if err := b.here(parts, location); err != nil {
		return 0, err
	}
	return b.searched(parts[len(parts)-2], location)
}

// here refuses names of other databases.
func (b *Binder) here(parts []string, location int32) error {
	switch {
	case len(parts) > 3:
		return b.errorf(location, pgerr.SyntaxError, "improper qualified name (too many dotted names): %s", strings.Join(parts, "."))
	case len(parts) == 3 && parts[0] != b.Database:
		return b.errorf(location, pgerr.FeatureNotSupported, "cross-database references are not implemented: %s", strings.Join(parts, "."))
	}
	return nil
}

// schema finds a schema by name.
func (b *Binder) schema(name string, location int32) (types.OID, error) {
	oid := b.findSchema(name)
	if oid == 0 {
		return 0, b.errorf(location, pgerr.InvalidSchemaName, "schema \"%s\" does not exist", name)
	}
	return oid, nil
}

// searched finds a schema in which a statement looks for something by name.
func (b *Binder) searched(name string, location int32) (types.OID, error) {
	oid, err := b.schema(name, location)
	if err == nil && !b.stored {
		err = b.at(b.lookIn(oid), location)
	}
	return oid, err
}
