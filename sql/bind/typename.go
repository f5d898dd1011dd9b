package bind

import (
	"strconv"
	"strings"

	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// TypeName resolves a type with its modifiers; mod is -1 if there are none.
func (ns *namespace) TypeName(n *pg.TypeName) (*types.Type, int32, error) {
	t, mod, err := ns.TypeOrShell(n)
	if err == nil && t.Shell {
		return nil, 0, ns.Errorf(n.Location, pgerr.UndefinedObject, "type \"%s\" is only a shell", strings.Join(Names(n.Names), "."))
	}
	return t, mod, err
}

// WrittenType returns a type's name as the statement spells it.
func WrittenType(n *pg.TypeName) string {
	name := strings.Join(Names(n.Names), ".")
	if len(n.ArrayBounds) > 0 {
		name += "[]"
	}
	return name
}

// TypeOrShell is like TypeName for statements that may name a type that is not defined yet.
func (ns *namespace) TypeOrShell(n *pg.TypeName) (*types.Type, int32, error) {
	if n.PctType {
		t, err := ns.typeOfColumn(n)
		return t, -1, err
	}
	if n.Setof {
		return nil, 0, ns.Errorf(n.Location, pgerr.InvalidTableDefinition, "type \"%s\" cannot be SETOF here", strings.Join(Names(n.Names), "."))
	}
	t, err := ns.LookupType(Names(n.Names), n.Location)
	if err != nil && len(n.ArrayBounds) > 0 && pgerr.Is(err, pgerr.UndefinedObject) {
		return nil, 0, ns.Errorf(n.Location, pgerr.UndefinedObject, "type \"%s\" does not exist", WrittenType(n))
	}
	if err != nil {
		return nil, 0, err
	}
	mod := int32(-1)
	switch {
	case len(n.Typmods) == 0:
	case ns.stored: // the stored modifier is already in its internal form
		mod = n.Typmods[0].GetAConst().GetIval().GetIval()
	default:
		if mod, err = ns.typmod(t, n.Typmods, n.Location); err != nil {
			return nil, 0, err
		}
	}
	if len(n.ArrayBounds) > 0 {
		array := ns.Catalog.Type(t.Array)
		if t.Shell {
			return nil, 0, ns.Errorf(n.Location, pgerr.UndefinedObject, "type \"%s\" does not exist", WrittenType(n))
		}
		if t.Array == 0 || array == nil {
			return nil, 0, ns.Errorf(n.Location, pgerr.UndefinedObject, "could not find array type for data type %s", format.TypeName(t, -1))
		}
		t = array
	}
	return t, mod, nil
}

// typeOfColumn resolves relation.column%TYPE in a function's parameter or result. Only the type is kept.
func (ns *namespace) typeOfColumn(n *pg.TypeName) (*types.Type, error) {
	parts := Names(n.Names)
	name := strings.Join(parts, ".")
	switch {
	case len(parts) < 2:
		return nil, ns.Errorf(n.Location, pgerr.SyntaxError, "improper %%TYPE reference (too few dotted names): %s", name)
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
	rel, err := ns.Named(v)
	if err != nil {
		return nil, err
	}
	at, _ := rel.Column(column)
	if at == 0 {
		return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", column, rel.Name)
	}
	t := ns.Catalog.Type(rel.Columns[at-1].Type)
	ns.Noticef(pgerr.SuccessfulCompletion, "type reference %s%%TYPE converted to %s", name, ns.FormatType(t))
	return t, nil
}

// LookupType resolves a type's name along the search path.
func (ns *namespace) LookupType(parts []string, location int32) (*types.Type, error) {
	name := parts[len(parts)-1]
	if ns.stored {
		if oid, ok := token.Type.Read(name); ok {
			if t := ns.Catalog.Type(oid); t != nil {
				return t, nil
			}
			return nil, pgerr.Internal("stored expression names type %d, which is gone", oid)
		}
	}
	switch len(parts) {
	case 1:
		for _, schema := range ns.SearchPath {
			if t := ns.Catalog.TypeNamed(schema, name); t != nil {
				return ns.unshadowType(t), nil
			}
		}
	default:
		if err := ns.here(parts, -1); err != nil {
			return nil, err
		}
		schema, err := ns.LookupSchema(parts[len(parts)-2], location)
		if err != nil {
			return nil, err
		}
		if err := ns.CheckSchemaUsage(schema); err != nil {
			return nil, ns.At(err, location)
		}
		if t := ns.Catalog.TypeNamed(schema, name); t != nil {
			return t, nil
		}
	}
	return nil, ns.Errorf(location, pgerr.UndefinedObject, "type \"%s\" does not exist", strings.Join(parts, "."))
}

// typmod turns (10, 2) into a type modifier.
func (ns *namespace) typmod(t *types.Type, list []*pg.Node, location int32) (int32, error) {
	if err := format.CheckModifierAllowed(t); err != nil {
		return 0, ns.At(err, location)
	}
	args := make([]string, len(list))
	for i, n := range list {
		switch c := n.Node.(type) {
		case *pg.Node_AConst:
			switch v := c.AConst.Val.(type) {
			case *pg.A_Const_Ival:
				args[i] = strconv.Itoa(int(v.Ival.Ival))
			case *pg.A_Const_Fval:
				args[i] = parser.DecimalText(v.Fval)
			case *pg.A_Const_Sval:
				args[i] = v.Sval.Sval
			}
		case *pg.Node_ColumnRef:
			args[i] = Names(c.ColumnRef.Fields)[0]
		case *pg.Node_AExpr: // a negative number
			if k := c.AExpr; k.Lexpr == nil && Names(k.Name)[0] == "-" {
				args[i] = "-" + strconv.Itoa(int(k.Rexpr.GetAConst().GetIval().GetIval()))
			}
		}
		if args[i] == "" {
			return 0, ns.Errorf(location, pgerr.SyntaxError, "type modifiers must be simple constants or identifiers")
		}
	}
	mod, err := format.ParseMod(t, args)
	if reduced := format.ReducedPrecision(t, args); err == nil && reduced != "" {
		w := pgerr.Newf(pgerr.InvalidParameterValue, "%s precision reduced to maximum allowed, 6", reduced)
		ns.At(w, location)
		ns.Report("WARNING", w)
	}
	return mod, ns.At(err, location)
}

// QualifierSchema resolves the schema of a qualified name, which may be preceded by the database.
func (ns *namespace) QualifierSchema(parts []string, location int32) (types.OID, error) {
	if err := ns.here(parts, location); err != nil {
		return 0, err
	}
	return ns.LookupSchema(parts[len(parts)-2], location)
}

// UsableQualifierSchema is QualifierSchema with a check of the USAGE privilege.
func (ns *namespace) UsableQualifierSchema(parts []string, location int32) (types.OID, error) {
	if err := ns.here(parts, location); err != nil {
		return 0, err
	}
	return ns.UsableSchema(parts[len(parts)-2], location)
}

// here refuses a name that is qualified by another database.
func (ns *namespace) here(parts []string, location int32) error {
	switch {
	case len(parts) > 3:
		return ns.Errorf(location, pgerr.SyntaxError, "improper qualified name (too many dotted names): %s", strings.Join(parts, "."))
	case len(parts) == 3 && parts[0] != ns.Database:
		return ns.Errorf(location, pgerr.FeatureNotSupported, "cross-database references are not implemented: %s", strings.Join(parts, "."))
	}
	return nil
}

// LookupSchema finds a schema by name.
func (ns *namespace) LookupSchema(name string, location int32) (types.OID, error) {
	oid := ns.FindSchema(name)
	if oid == 0 {
		return 0, ns.Errorf(location, pgerr.InvalidSchemaName, "schema \"%s\" does not exist", name)
	}
	return oid, nil
}

// UsableSchema is LookupSchema with a check of the USAGE privilege.
func (ns *namespace) UsableSchema(name string, location int32) (types.OID, error) {
	oid, err := ns.LookupSchema(name, location)
	if err == nil && !ns.stored {
		err = ns.At(ns.CheckSchemaUsage(oid), location)
	}
	return oid, err
}

// quoted returns a name in quotes, as in PostgreSQL's messages.
func quoted(parts []string) string { return `"` + strings.Join(parts, ".") + `"` }
