package bind

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// references walks a parse tree, and calls found for each table name that refers to a WITH query outside the tree. within names
// the construct that contains it (see the constants), or is "".
type references struct {
	hidden []string // names of the enclosing WITH queries
	within string
	found  func(r *pg.RangeVar, within string) error
}

// Where a recursive query may not refer to itself.
const (
	itsFirstTerm = "its non-recursive term"
	aSubquery    = "a subquery"
	anOuterJoin  = "an outer join"
	anIntersect  = "INTERSECT"
	anExcept     = "EXCEPT"
)

// in walks a subtree inside the named construct. An enclosing construct takes precedence.
func (r *references) in(what string, parts ...protoreflect.Message) error {
	saved := r.within
	defer func() { r.within = saved }()
	if r.within == "" || what == aSubquery {
		r.within = what
	}
	for _, p := range parts {
		if err := r.walk(p); err != nil {
			return err
		}
	}
	return nil
}

func (r *references) walk(m protoreflect.Message) error {
	if !m.IsValid() {
		return nil
	}
	switch n := m.Interface().(type) {
	case *pg.RangeVar:
		if n.Schemaname != "" || slices.Contains(r.hidden, n.Relname) {
			return nil
		}
		return r.found(n, r.within)
	case *pg.Node: // a generic walk over all variants would be slow
		if inner := n.ProtoReflect().WhichOneof(m.Descriptor().Oneofs().Get(0)); inner != nil && n.GetAConst() == nil {
			return r.walk(m.Get(inner).Message())
		}
		return nil
	case *pg.WithClause:
		return nil // walked with its statement
	case *pg.SubLink:
		if err := r.in(aSubquery, n.Subselect.ProtoReflect()); err != nil {
			return err
		}
		return r.walk(n.Testexpr.ProtoReflect())
	case *pg.JoinExpr:
		left, right := "", ""
		switch n.Jointype {
		case pg.JoinType_JOIN_LEFT:
			right = anOuterJoin
		case pg.JoinType_JOIN_RIGHT:
			left = anOuterJoin
		case pg.JoinType_JOIN_FULL:
			left, right = anOuterJoin, anOuterJoin
		}
		if err := r.in(left, n.Larg.ProtoReflect()); err != nil {
			return err
		}
		if err := r.in(right, n.Rarg.ProtoReflect()); err != nil {
			return err
		}
		return r.walk(n.Quals.ProtoReflect())
	case *pg.SelectStmt:
		return r.selectStmt(n)
	}
	return r.descend(m)
}

func (r *references) descend(m protoreflect.Message) error {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		if f.Kind() != protoreflect.MessageKind || !m.Has(f) {
			continue
		}
		if !f.IsList() {
			if err := r.walk(m.Get(f).Message()); err != nil {
				return err
			}
			continue
		}
		for list, k := m.Get(f).List(), 0; k < list.Len(); k++ {
			if err := r.walk(list.Get(k).Message()); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *references) selectStmt(n *pg.SelectStmt) error {
	hidden := r.hidden
	defer func() { r.hidden = hidden }()
	if w := n.WithClause; w != nil {
		name := func(c *pg.Node) {
			r.hidden = append(r.hidden[:len(r.hidden):len(r.hidden)], c.GetCommonTableExpr().Ctename)
		}
		if w.Recursive {
			for _, c := range w.Ctes {
				name(c)
			}
		}
		for _, c := range w.Ctes {
			if err := r.walk(c.GetCommonTableExpr().Ctequery.ProtoReflect()); err != nil {
				return err
			}
			if !w.Recursive {
				name(c)
			}
		}
	}
	left, right := "", ""
	switch n.Op {
	case pg.SetOperation_SETOP_INTERSECT:
		if n.All {
			left, right = anIntersect, anIntersect
		}
	case pg.SetOperation_SETOP_EXCEPT:
		if right = anExcept; n.All {
			left = anExcept
		}
	default:
		return r.descend(n.ProtoReflect())
	}
	if err := r.in(left, n.Larg.ProtoReflect()); err != nil {
		return err
	}
	return r.in(right, n.Rarg.ProtoReflect())
}

// dependencyOrder sorts the queries of WITH RECURSIVE topologically, and reports which of them reference themselves.
func (b *Binder) dependencyOrder(list []*pg.CommonTableExpr) ([]*pg.CommonTableExpr, map[*pg.CommonTableExpr]bool, error) {
	recursive := map[*pg.CommonTableExpr]bool{}
	needs := map[*pg.CommonTableExpr]map[*pg.CommonTableExpr]bool{}
	for _, c := range list {
		needs[c] = map[*pg.CommonTableExpr]bool{}
		r := references{found: func(v *pg.RangeVar, _ string) error {
			for _, other := range list {
				switch {
				case other.Ctename != v.Relname:
				case other == c:
					recursive[c] = true
				default:
					needs[c][other] = true
				}
			}
			return nil
		}}
		if err := r.walk(c.Ctequery.ProtoReflect()); err != nil {
			return nil, nil, err
		}
	}
	list = slices.Clone(list)
	for i := range list {
		k := i
		for k < len(list) && len(needs[list[k]]) > 0 {
			k++
		}
		if k == len(list) {
			return nil, nil, b.Errorf(list[i].Location, pgerr.FeatureNotSupported, "mutual recursion between WITH items is not implemented")
		}
		list[i], list[k] = list[k], list[i]
		for _, later := range list[i+1:] {
			delete(needs[later], list[i])
		}
	}
	return list, recursive, nil
}

// wellFormed checks the position of a recursive query's self-reference, and the clauses around its UNION.
func (b *Binder) wellFormed(c *pg.CommonTableExpr) error {
	n := c.Ctequery.GetSelectStmt()
	if n == nil {
		return b.Errorf(c.Location, pgerr.InvalidRecursion, "recursive query \"%s\" must not contain data-modifying statements", c.Ctename)
	}
	if n.Op != pg.SetOperation_SETOP_UNION {
		return b.Errorf(c.Location, pgerr.InvalidRecursion, "recursive query \"%s\" does not have the form non-recursive-term UNION [ALL] recursive-term", c.Ctename)
	}
	for _, x := range []struct {
		clause string
		at     *pg.Node
	}{{"ORDER BY", first(n.SortClause).GetSortBy().GetNode()}, {"OFFSET", n.LimitOffset}, {"LIMIT", n.LimitCount}, {"FOR UPDATE/SHARE", first(n.LockingClause)}} {
		if x.at != nil {
			return b.Errorf(Location(x.at), pgerr.FeatureNotSupported, "%s in a recursive query is not implemented", x.clause)
		}
	}
	count := 0
	r := references{found: func(v *pg.RangeVar, within string) error {
		if v.Relname != c.Ctename {
			return nil
		}
		if within != "" {
			return b.Errorf(v.Location, pgerr.InvalidRecursion, "recursive reference to query \"%s\" must not appear within %s", c.Ctename, within)
		}
		if count++; count > 1 {
			return b.Errorf(v.Location, pgerr.InvalidRecursion, "recursive reference to query \"%s\" must not appear more than once", c.Ctename)
		}
		return nil
	}}
	if err := r.in(itsFirstTerm, n.Larg.ProtoReflect()); err != nil {
		return err
	}
	if err := r.walk(n.Rarg.ProtoReflect()); err != nil {
		return err
	}
	for _, w := range n.WithClause.GetCtes() {
		if err := r.in(aSubquery, w.ProtoReflect()); err != nil {
			return err
		}
	}
	return nil
}

func first(list []*pg.Node) *pg.Node {
	if len(list) == 0 {
		return nil
	}
	return list[0]
}

// noRecursion refuses aggregates in a query that references the enclosing recursive query.
func (b *Binder) noRecursion(q *query) error {
	found := false
	var visit func(logical.FromItem)
	visit = func(item logical.FromItem) {
		switch f := item.(type) {
		case *logical.CTERef:
			found = found || f.Recursive
		case *logical.Join:
			visit(f.Left)
			visit(f.Right)
		}
	}
	for _, item := range q.out.From {
		visit(item)
	}
	if !found {
		return nil
	}
	at := int32(0)
	list := []expr.Expr{q.out.Having}
	for _, t := range q.out.Targets {
		list = append(list, t.Expr)
	}
	for _, e := range list {
		expr.Walk(e, func(e expr.Expr) bool {
			if a, ok := e.(*expr.Aggregate); ok && at == 0 {
				at = a.Position
			}
			return at == 0
		})
	}
	return b.Errorf(at-1, pgerr.InvalidRecursion, "aggregate functions are not allowed in a recursive query's recursive term")
}
