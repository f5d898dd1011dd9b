package bind

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Variables resolves the variables of a procedural language that are in scope of a statement.
type Variables interface {
	// Variable resolves a name to an expression over parameters, or to a Row for a record. It returns nil if the name is not a
	// variable. If strict is set, a missing field of a record is an error.
	Variable(parts []string, strict bool) (expr.Expr, error)
	// First returns how a name that is both a variable and a column is resolved: 'v' as the variable, 'c' as the column, and
	// otherwise as neither.
	First() byte
	// Part optimizes an expression that needs only an element or the length of a variable. It returns other expressions
	// unchanged.
	Part(e expr.Expr) expr.Expr
}

// Target describes the left side of an assignment: the variable, the path to the assigned part, and its name.
type Target interface {
	Variables
	Target() (whole expr.Expr, path []*pg.Node, name string, err error)
}

// Statement binds a query, or the query of an assignment to a variable.
func (b *Binder) Statement(node *pg.Node) (*logical.Query, error) {
	t, ok := b.Variables.(Target)
	if !ok {
		return b.Query(node)
	}
	whole, path, name, err := t.Target()
	if err != nil {
		return nil, err
	}
	return b.assigned(node, whole, path, name)
}

// named finds a column or a variable.
func (b *Binder) named(s *scope, n *pg.ColumnRef) (expr.Expr, error) {
	if b.Variables == nil {
		return b.columnRef(s, n)
	}
	parts := Names(n.Fields)
	if n.Fields[len(n.Fields)-1].GetAStar() != nil {
		parts = parts[:len(parts)-1]
	}
	if b.Variables.First() == 'v' {
		if v, err := b.Variables.Variable(parts, false); v != nil || err != nil {
			return v, err
		}
	}
	e, err := b.columnRef(s, n)
	if err != nil {
		if c := pgerr.Of(err).Code; c != pgerr.UndefinedColumn && c != pgerr.UndefinedTable {
			return nil, err
		}
		v, wrong := b.Variables.Variable(parts, true)
		if v != nil || wrong != nil {
			return v, wrong
		}
		return nil, err
	}
	if b.Variables.First() == 'c' {
		return e, nil
	}
	if v, _ := b.Variables.Variable(parts, false); v != nil {
		return nil, b.Errorf(n.Location, pgerr.AmbiguousColumn, "column reference \"%s\" is ambiguous", strings.Join(parts, ".")).
			WithDetail("It could refer to either a PL/pgSQL variable or a table column.")
	}
	return e, nil
}

// partly applies Variables.Part to a bound expression.
func (b *Binder) partly(e expr.Expr, err error) (expr.Expr, error) {
	if err == nil && b.Variables != nil {
		e = b.Variables.Part(e)
	}
	return e, err
}

// assigned binds the query of an assignment: one column of the variable's type.
func (b *Binder) assigned(node *pg.Node, whole expr.Expr, path []*pg.Node, name string) (*logical.Query, error) {
	b.keepUnknown++ // a literal is of the variable's type
	q, err := b.Query(node)
	b.keepUnknown--
	if err != nil {
		return nil, err
	}
	list := VisibleTargets(q)
	if len(list) != 1 {
		return nil, pgerr.Newf(pgerr.SyntaxError, "assignment source returned %d columns", len(list))
	}
	if q.SetOp != nil || len(q.Rows) > 0 {
		return q, nil
	}
	value := list[0].Expr
	if len(path) > 0 {
		p, err := b.partOf(&desc.Column{Name: name, Type: whole.Type().OID, Mod: whole.Mod()}, path, -1)
		if err != nil {
			return nil, err
		}
		if !b.CanCoerce(value.Type(), p.t, types.Assignment) && !b.byText(value.Type(), p.t) {
			_, err := b.fitPart(value, p, -1)
			return nil, err
		}
		if value, err = b.Converted(value, p.t, p.mod); err != nil {
			return nil, err
		}
		s := &scope{q: b.newQuery(nil), noOuter: true}
		value, err = b.storePart(s, whole, path, value, -1)
		if err != nil {
			return nil, err
		}
	} else if t := whole.Type(); row(t) && row(value.Type()) {
		return q, nil // the fields are converted one by one
	} else if row(t) != row(value.Type()) && value.Type() != types.Unknown && row(t) {
		return nil, b.Errorf(-1, pgerr.DatatypeMismatch, "cannot assign non-composite value to a record variable")
	} else if value, err = b.Converted(value, t, whole.Mod()); err != nil {
		return nil, err
	}
	for i := range q.Targets {
		if !q.Targets[i].Junk {
			q.Targets[i].Expr = value
		}
	}
	return q, nil
}

func row(t *types.Type) bool { return t == types.Record || t.BaseType().Kind == types.Composite }

// byText reports whether a value can be converted through its text, as PL/pgSQL does where there is no cast.
func (b *Binder) byText(from, to *types.Type) bool {
	return to.Kind != types.Pseudo && (from.Kind != types.Pseudo || from == types.Record || from == types.Unknown)
}

// Converted coerces the value of an assignment to a type.
func (co *coercer) Converted(e expr.Expr, t *types.Type, mod int32) (expr.Expr, error) {
	if t == types.Record {
		return e, nil
	}
	if co.CanCoerce(e.Type(), t, types.Assignment) {
		return co.Coerce(e, t, mod, types.Assignment, -1)
	}
	if t.Kind != types.Domain {
		return &expr.Cast{Typing: expr.Typing{T: t, M: mod, C: t.Collation}, Arg: e, Method: expr.ByIO}, nil
	}
	root, under := underDomains(t)
	e, err := co.Converted(e, root, under)
	return &expr.Cast{Typing: expr.Of(t), Arg: e, Method: expr.ToDomain}, err
}

// Bare returns the expression of a query of the form SELECT expression, without other clauses. It returns nil for other
// queries.
func Bare(q *logical.Query) expr.Expr {
	if q.Command != logical.Select || len(q.Targets) != 1 || q.From != nil || q.Where != nil || q.Grouped || q.Sets != nil || q.Having != nil || q.Windows != nil ||
		q.Distinct || q.On != nil || q.OrderBy != nil || q.Limit != nil || q.Offset != nil || q.SetOp != nil || q.CTEs != nil || q.SetReturning || q.Aggregates ||
		q.Locks != nil || expr.HasSubquery(q.Targets[0].Expr) {
		return nil
	}
	return q.Targets[0].Expr
}

// ColumnType resolves name%TYPE for a name that is not a variable. If it is not a column either, the compatibility level
// decides between nil and an error.
func (ns *namespace) ColumnType(parts []string) (*types.Type, int32, types.OID, error) {
	table, name := parts[:len(parts)-1], parts[len(parts)-1]
	var missing error
	if len(table) == 0 {
		missing = pgerr.Newf(pgerr.UndefinedObject, "variable \"%s\" does not exist", name)
	} else if rel := ns.relationOf(table); rel == nil {
		missing = ns.missingRelation(table)
	} else if _, c := rel.Column(name); c == nil {
		missing = pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, rel.Name)
	} else {
		return ns.Catalog.Type(c.Type), c.Mod, c.Collation, nil
	}
	if !compat.TypeReferenceErrors.In(ns.Catalog.Level()) {
		missing = nil
	}
	return nil, 0, 0, missing
}

// missingRelation returns the error for a name that relationOf does not find.
func (ns *namespace) missingRelation(parts []string) error {
	if n := len(parts); n > 1 && ns.FindSchema(parts[n-2]) == 0 {
		return pgerr.Newf(pgerr.UndefinedSchema, "schema \"%s\" does not exist", parts[n-2])
	}
	return pgerr.Newf(pgerr.UndefinedTable, "relation \"%s\" does not exist", strings.Join(parts, "."))
}

// RowType resolves name%ROWTYPE.
func (ns *namespace) RowType(parts []string) (*types.Type, error) {
	rel := ns.relationOf(parts)
	if rel == nil {
		return nil, ns.missingRelation(parts)
	}
	t := ns.Catalog.Type(rel.RowType)
	if t == nil {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "relation \"%s\" does not have a composite type", rel.Name)
	}
	return t, nil
}

func (ns *namespace) relationOf(parts []string) *desc.Relation {
	schemas := ns.SearchPath
	if len(parts) > 1 {
		schemas = []types.OID{ns.FindSchema(parts[len(parts)-2])}
	}
	for _, schema := range schemas {
		if r, ok := ns.Catalog.Find(desc.Lookup{Class: desc.ClassRelation, Namespace: schema, Name: parts[len(parts)-1]}).(*desc.Relation); ok {
			return r
		}
	}
	return nil
}

// ArrayType returns the array type of elem, or elem if it is an array.
func (ns *namespace) ArrayType(elem *types.Type) (*types.Type, error) {
	switch {
	case elem.Array != 0:
		return ns.Catalog.Type(elem.Array), nil
	case elem.Elem != nil:
		return elem, nil
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "could not find array type for data type %s", ns.FormatType(elem))
}
