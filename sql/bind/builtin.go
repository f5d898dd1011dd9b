package bind

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Name resolution for the built-in schema, whose name a user's schema may have taken (decision 029).

// mayShadow reports whether an owner's object may take the place of the built-in object of its name: only if the owner has all
// privileges of the caller anyway.
func (rs *overloadResolver) mayShadow(owner types.OID) bool {
	return owner == rs.caller || privilege.Superuser(rs.Catalog, owner)
}

// behindUserSchema returns the candidates for datapunk.NAME, given the functions of that name in a user's schema datapunk.
func (rs *overloadResolver) behindUserSchema(name string, found []*function.Func) []*function.Func {
	builtin := rs.Functions.NamedIn(catalog.BuiltinSchema, name)
	if builtin == nil {
		return found
	}
	found = slices.DeleteFunc(slices.Clone(found), func(f *function.Func) bool { return !rs.mayShadow(f.Owner) })
	if len(found) > 0 || rs.CheckSchemaUsage(catalog.BuiltinSchema) != nil {
		return found
	}
	return builtin
}

// reservedViews have always taken precedence over other roles' tables. Any other built-in view may be newer than a user's table of
// its name, and must not hide that table's rows.
var reservedViews = []string{"nodes", "quorum_status", "segments"}

// fromRelation is like Relation for a FROM item. There datapunk.NAME also finds a built-in view that a user's schema datapunk
// hides, and some built-in views need no schema.
func (b *Binder) fromRelation(n *pg.RangeVar) (*desc.Relation, error) {
	rel, err := b.Relation(n)
	unqualified := n.Schemaname == "" && err != nil && catalog.FoundUnqualified(n.Relname)
	if n.Schemaname != catalog.BuiltinName && !unqualified || pgerr.Is(err, pgerr.FeatureNotSupported) {
		return rel, err
	}
	view := b.Catalog.RelationNamed(catalog.BuiltinSchema, n.Relname)
	if view == nil || err == nil && (b.mayShadow(rel.Owner) || rel.HasRows() && !slices.Contains(reservedViews, rel.Name)) {
		return rel, err
	}
	return view, b.CheckSchemaUsage(catalog.BuiltinSchema)
}

// needBuiltinView requires SELECT on a built-in view for a call of the table function behind it. Besides the view itself, views
// and dumps of earlier versions have such calls, for which the privileges of the caller count.
func (b *Binder) needBuiltinView(name string) {
	view := b.Catalog.RelationNamed(catalog.BuiltinSchema, name)
	if slices.Contains(b.views, view.OID) {
		return
	}
	need := b.need(view, desc.Select)
	need.As, need.View = b.caller, true
	for i := range view.Columns {
		need.Columns = append(need.Columns, logical.ColumnNeed{Column: int16(i + 1), Privilege: desc.Select})
	}
}

// BuiltinProcedure returns the built-in procedure that a CALL names, or nil. It does not check the EXECUTE privilege.
func (b *Binder) BuiltinProcedure(n *pg.CallStmt) (*function.Func, error) {
	parts := Names(n.Funccall.Funcname)
	name := parts[len(parts)-1]
	found := b.Functions.NamedIn(catalog.BuiltinSchema, name)
	if found == nil {
		return nil, nil
	}
	if len(parts) == 1 {
		if !slices.Contains(b.LookupFunctions(name), found[0]) {
			return nil, nil
		}
		if call, err := b.CallStatement(n); err == nil && call.Func.OID != found[0].OID {
			return nil, nil // a better match elsewhere in the search path
		}
		return found[0], nil
	}
	schema, err := b.QualifierSchema(parts, n.Funccall.Location)
	if err != nil {
		return nil, err
	}
	if schema != catalog.BuiltinSchema {
		own := b.Functions.NamedIn(schema, name)
		shadowed := len(own) > 0 && !slices.ContainsFunc(own, func(f *function.Func) bool { return !b.mayShadow(f.Owner) })
		if shadowed || parts[len(parts)-2] != catalog.BuiltinName {
			return nil, nil
		}
	}
	return found[0], b.CheckSchemaUsage(catalog.BuiltinSchema)
}

// BuiltinArguments returns a query whose one row has the arguments of a call of a built-in procedure, in the order of its parameters
// and cast to their types. check is called for each argument that is a string literal.
func BuiltinArguments(f *function.Func, n *pg.CallStmt, check func(parameter int, literal string) error) (*pg.Node, error) {
	values := make([]*pg.Node, len(f.Args))
	for i, value := range n.Funccall.Args {
		if named := value.GetNamedArgExpr(); named != nil {
			i, value = slices.Index(f.ArgNames, named.Name), named.Arg
		}
		if i < 0 || i >= len(values) || values[i] != nil {
			return nil, pgerr.Newf(pgerr.UndefinedFunction, "procedure datapunk.%s does not take these arguments", f.Name).
				WithHint("Its parameters are %q.", f.ArgNames)
		}
		if literal := stringLiteral(value); literal != nil {
			if err := check(i, literal.Sval); err != nil {
				return nil, err
			}
		}
		values[i] = value
	}
	query := &pg.SelectStmt{Op: pg.SetOperation_SETOP_NONE, LimitOption: pg.LimitOption_LIMIT_OPTION_DEFAULT}
	for i, value := range values {
		if value == nil {
			value = &pg.Node{Node: &pg.Node_AConst{AConst: &pg.A_Const{Isnull: true}}}
		}
		to := &pg.TypeName{Names: []*pg.Node{pg.MakeStrNode("pg_catalog"), pg.MakeStrNode(f.Args[i].Name)}, Typemod: -1}
		cast := &pg.Node{Node: &pg.Node_TypeCast{TypeCast: &pg.TypeCast{Arg: value, TypeName: to}}}
		query.TargetList = append(query.TargetList, pg.MakeResTargetNodeWithVal(cast, 0))
	}
	return &pg.Node{Node: &pg.Node_SelectStmt{SelectStmt: query}}, nil
}

// stringLiteral returns the string of '7' or interval '7'. It returns nil for other expressions, including interval '7' day.
func stringLiteral(value *pg.Node) *pg.String {
	if cast := value.GetTypeCast(); cast != nil && len(cast.TypeName.Typmods) == 0 {
		return stringLiteral(cast.Arg)
	}
	return value.GetAConst().GetSval()
}
