package bind

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// StoreQuery returns the stored form of a query and its dependencies.
func (b *Binder) StoreQuery(q *logical.Query) (string, []desc.Need, error) {
	text, needs, err := deparse.StoredQuery(q)
	return text, b.existing(needs), err
}

// storedRule is like StoreQuery for a rule's condition and actions.
func (b *Binder) storedRule(cond expr.Expr, actions []*logical.Query, rows *deparse.RuleRows) (string, []string, []desc.Need, error) {
	text, list, needs, err := deparse.StoredRule(cond, actions, rows)
	return text, list, b.existing(needs), err
}

// existing removes dependencies on relations that do not exist, since a regclass constant may be any number.
func (b *Binder) existing(needs []desc.Need) []desc.Need {
	return slices.DeleteFunc(needs, func(n desc.Need) bool {
		return n.On.Class == desc.ClassRelation && b.Catalog.Relation(n.On.OID) == nil
	})
}

// uncheckedDomains reads the constants of stored definitions. They satisfied their domains when they were stored. A domain's
// checks are the only user code that the input of a value runs, so with this type binding a definition runs none (B4).
type uncheckedDomains struct{ format.Names }

func (uncheckedDomains) CheckDomain(*types.Type, *vector.Vector, []int32) error { return nil }

// StoreDefault binds a column's DEFAULT to stored form.
func (b *Binder) StoreDefault(c *desc.Column, node *pg.Node) (string, error) {
	q := &query{out: &logical.Query{}, outer: map[expr.ColumnID]bool{}, clause: inDefault}
	e, err := b.expr(&scope{q: q, noOuter: true, columnless: true}, node)
	if err != nil {
		return "", err
	}
	if expr.HasSubquery(e) {
		return "", b.Errorf(Location(node), pgerr.FeatureNotSupported, "cannot use subquery in DEFAULT expression")
	}
	t := b.Catalog.Type(c.Type)
	if !b.CanCoerce(e.Type(), t, types.Assignment) {
		return "", pgerr.Newf(pgerr.DatatypeMismatch, "column \"%s\" is of type %s but default expression is of type %s", c.Name, b.FormatType(t), b.FormatType(e.Type())).
			WithHint("You will need to rewrite or cast the expression.")
	}
	if e, err = b.convert(e, t, -1, types.Assignment, Location(node)); err != nil {
		return "", err
	}
	if expr.IsNullConst(e) && c.Mod < 0 { // equivalent to no default, unless a typmod adds a cast
		return "", nil
	}
	return deparse.Stored(e, func(expr.ColumnID) (int16, bool) { return 0, false })
}

// PartitionBoundValue binds a value of a partition bound and casts it to the type of key column i.
func (b *Binder) PartitionBoundValue(parent *desc.Relation, i int, node *pg.Node) (expr.Expr, error) {
	k := &parent.Partition.Keys[i]
	q := &query{out: &logical.Query{}, outer: map[expr.ColumnID]bool{}, clause: inPartitionBound}
	e, err := b.expr(&scope{q: q, noOuter: true}, node)
	if err != nil {
		if pe, ok := err.(*pgerr.Error); ok && (pe.Code == pgerr.UndefinedColumn || pe.Code == pgerr.UndefinedTable) {
			return nil, b.Errorf(Location(node), pgerr.FeatureNotSupported, "cannot use column reference in partition bound expression")
		}
		return nil, err
	}
	if expr.HasSubquery(e) {
		return nil, b.Errorf(Location(node), pgerr.FeatureNotSupported, "cannot use subquery in partition bound")
	}
	t := b.Catalog.Type(k.Type)
	name := "expression"
	if k.Column != 0 {
		name = parent.Columns[k.Column-1].Name
	}
	if !b.CanCoerce(e.Type(), t, types.Assignment) {
		return nil, b.Errorf(Location(node), pgerr.DatatypeMismatch, "specified value cannot be cast to type %s for column \"%s\"", b.FormatType(t), name)
	}
	mod := int32(-1)
	if k.Column != 0 {
		mod = parent.Columns[k.Column-1].Mod
	}
	return b.Coerce(e, t, mod, types.Assignment, Location(node))
}

// BeginDefinition declares that the statement stores its queries and does not run them, which takes fewer locks.
func (ac *accessTracker) BeginDefinition(node *pg.Node) {
	ac.defining, ac.definesQuery = true, false
	switch node.Node.(type) {
	case *pg.Node_ViewStmt, *pg.Node_CreateTableAsStmt, *pg.Node_RuleStmt, *pg.Node_CreateFunctionStmt, *pg.Node_CreatePolicyStmt:
		ac.definesQuery = true
	}
}

// ViewDefinition binds the query of a new view without expanding the views that it reads.
func (b *Binder) ViewDefinition(node *pg.Node) (*logical.Query, error) {
	b.outline = true
	defer func() { b.outline = false }()
	return b.Query(node)
}

// MaintainedQuery binds the query of an incremental view to be run, with the privileges that it needs.
func (b *Binder) MaintainedQuery(view *desc.Relation) (*logical.Query, error) {
	b.Inline, b.needs.query, b.StoredBuckets = true, true, true
	q, err := b.openView(view)
	if err == nil {
		q.Needs = b.needed()
	}
	return q, err
}
