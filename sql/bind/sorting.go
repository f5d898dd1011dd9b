package bind

import (
	"slices"

	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/sortlabel"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// orderBy binds ORDER BY: output names and positions first, then expressions,
// which become hidden targets.
func (b *Binder) orderBy(s *scope, nodes []*pg.Node) error {
	q := s.q
	for _, node := range nodes {
		sort := node.GetSortBy()
		place, err := b.outputRef(s, sort.Node, inOrder, "ORDER BY")
		if err != nil {
			return err
		}
		e, err := b.ResolveUnknown(q.out.Targets[place].Expr)
		if err != nil {
			return err
		}
		q.out.Targets[place].Expr = e
		order, key, err := b.sortOf(e, sort)
		if err != nil {
			return err
		}
		switch {
		case key == e:
		case q.out.SetOp == nil:
			if place, err = b.keyTarget(q, place, key); err != nil {
				return err
			}
		case order.Using != 0:
			return pgerr.Unsupported("ORDER BY ... USING %s of a set operation", b.Functions.Operator(order.Using).Name).WithHint(sortOutside)
		default:
			labelColumn(q.out.SetOp, place, b.classOrder(e))
		}
		order.Target = place
		twice := false
		for _, o := range q.out.OrderBy {
			twice = twice || o.Target == place
		}
		if !twice {
			q.out.OrderBy, q.sorted = append(q.out.OrderBy, order), append(q.sorted, sort.Node)
		}
	}
	return nil
}

// sortOf reads ASC, DESC, USING and NULLS.
func (b *Binder) sortOf(e expr.Expr, sort *pg.SortBy) (out logical.Sort, key expr.Expr, err error) {
	if out, key, err = b.sortByClass(e, sort); key == nil && err == nil {
		if out, err = b.builtinSort(e, sort); out.Using != 0 {
			e = byBytes(e)
		}
		key = e
	}
	out.NullsFirst = sort.SortbyNulls == pg.SortByNulls_SORTBY_NULLS_FIRST || out.Desc && sort.SortbyNulls != pg.SortByNulls_SORTBY_NULLS_LAST
	return out, key, err
}

// builtinSort is sortOf for the built-in order of a type.
func (b *Binder) builtinSort(e expr.Expr, sort *pg.SortBy) (logical.Sort, error) {
	out := logical.Sort{Desc: sort.SortbyDir == pg.SortByDir_SORTBY_DESC}
	where := Location(sort.Node)
	if sort.SortbyDir == pg.SortByDir_SORTBY_USING {
		name, fixed, err := b.OperatorName(sort.UseOp, sort.Location)
		if err != nil {
			return out, err
		}
		if fixed == nil {
			if fixed, err = b.ResolveOperator(name, e.Type(), e.Type(), sort.Location); err != nil {
				return out, err
			}
		}
		switch fixed.Name {
		case "<":
		case ">":
			out.Desc = true
		default:
			const less, greater = 1, 5
			o := system.OrderingOf(fixed.OID)
			if o.Strategy != less && o.Strategy != greater || !e.Type().Collatable() { // only text has a second order
				return out, b.Errorf(sort.Location, pgerr.WrongObjectType, "operator %s is not a valid ordering operator", name).
					WithHint("Ordering operators must be \"<\" or \">\" members of btree operator families.")
			}
			out.Using, out.Desc = fixed.OID, o.Strategy == greater
		}
	}
	op, _, err := b.ordering(e.Type(), out.Desc, where)
	if err != nil {
		return out, err
	}
	if out.Using == 0 {
		if err := b.decided(e, where); err != nil {
			return out, err
		}
	}
	out.Operator = op
	return out, nil
}

// byBytes orders text as the operators of text_pattern_ops do.
func byBytes(e expr.Expr) expr.Expr {
	const c = 950
	return &expr.Cast{Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: c}, Arg: e, Method: expr.Relabel, Form: expr.AsSQL}
}

// ordering finds a type's default ordering and equality operators.
func (rs *overloadResolver) ordering(t *types.Type, desc bool, where int32) (order, equal types.OID, err error) {
	fail := func() (types.OID, types.OID, error) {
		return 0, 0, rs.Errorf(where, pgerr.UndefinedFunction, "could not identify an ordering operator for type %s", rs.FormatType(t)).
			WithHint("Use an explicit ordering operator or modify the query.")
	}
	if madeOf(t, unequal...) || madeOf(t, types.Unknown, types.Xid, types.Cid, types.Aclitem) {
		return fail()
	}
	name := "<"
	if desc {
		name = ">"
	}
	op, e := rs.ownOperator(name, t, where)
	if e != nil || op.Result != types.BoolType {
		return fail()
	}
	eq, e := rs.ownOperator("=", t, where)
	if e != nil {
		return fail()
	}
	return op.OID, eq.OID, nil
}

// orderList binds the ORDER BY of an aggregate or window.
func (b *Binder) orderList(s *scope, nodes []*pg.Node, c Clause) ([]expr.Order, error) {
	var out []expr.Order
	for _, node := range nodes {
		sort := node.GetSortBy()
		e, err := b.expr(s, sort.Node)
		if err != nil {
			return nil, err
		}
		if e, err = b.ResolveUnknown(e); err != nil {
			return nil, err
		}
		o, key, err := b.sortOf(e, sort)
		if err != nil {
			return nil, err
		}
		e = key
		_, equal, err := b.ordering(e.Type(), false, Location(sort.Node))
		if err != nil {
			return nil, err
		}
		out = append(out, expr.Order{Expr: e, Desc: o.Desc, NullsFirst: o.NullsFirst, Less: o.Operator, Equal: equal, Using: o.Using})
	}
	return out, nil
}

// outputRef finds the target that an item of ORDER BY, DISTINCT ON or GROUP BY refers to. It adds a junk target for a new
// expression.
func (b *Binder) outputRef(s *scope, node *pg.Node, c Clause, what string) (int, error) {
	q := s.q
	if ref := node.GetColumnRef(); ref != nil && len(ref.Fields) == 1 && ref.Fields[0].GetString_() != nil {
		name := ref.Fields[0].GetString_().Sval
		search := true
		if c == inGroup && s.reads(name) {
			// In GROUP BY, an input column takes precedence over an output name. A column of an outer query does not.
			if e, err := b.column(s, name, ref.Location); e != nil || err != nil {
				if err != nil {
					return 0, err
				}
				search = false
			}
		}
		if search {
			found := -1
			for i := range q.out.Targets {
				t := &q.out.Targets[i]
				if t.Junk || t.Name != name {
					continue
				}
				if found >= 0 && !expr.Equal(q.out.Targets[found].Expr, t.Expr) {
					return 0, b.Errorf(ref.Location, pgerr.AmbiguousColumn, "%s \"%s\" is ambiguous", what, name)
				}
				if found < 0 {
					found = i
				}
			}
			if found >= 0 {
				return found, nil
			}
		}
	}
	if k := node.GetAConst(); k != nil && !k.Isnull {
		i, ok := k.Val.(*pg.A_Const_Ival)
		if !ok {
			return 0, b.Errorf(k.Location, pgerr.SyntaxError, "non-integer constant in %s", what)
		}
		place := int(i.Ival.GetIval())
		visible := 0
		for t := range q.out.Targets {
			if !q.out.Targets[t].Junk {
				if visible++; visible == place {
					return t, nil
				}
			}
		}
		return 0, b.Errorf(k.Location, pgerr.InvalidColumnReference, "%s position %d is not in select list", what, place)
	}
	saved := q.clause
	q.clause = c
	e, err := b.expr(s, node)
	q.clause = saved
	if err != nil {
		return 0, err
	}
	for i := range q.out.Targets {
		if expr.Equal(q.out.Targets[i].Expr, e) {
			return i, nil
		}
	}
	if len(q.out.Targets) >= 2*mostTargets {
		return 0, errManyTargets()
	}
	q.out.Targets = append(q.out.Targets, logical.Target{ID: b.newColumn(q), Name: b.ColumnName(node), Expr: e, Junk: true})
	return len(q.out.Targets) - 1, nil
}

// distinctAll binds DISTINCT without ON. If a column compares by its label, that becomes DISTINCT ON all columns.
func (b *Binder) distinctAll(q *query, n *pg.SelectStmt) error {
	var places []int
	for i, t := range q.out.Targets {
		if t.Junk {
			continue
		}
		e, err := b.ResolveUnknown(t.Expr)
		if err != nil {
			return err
		}
		q.out.Targets[i].Expr = e
		at := int32(-1)
		if len(n.TargetList) == 1 || len(n.TargetList) == len(VisibleTargets(q.out)) { // otherwise a * has been expanded
			at = targetAt(n, min(i, len(n.TargetList)-1))
		}
		if err := b.groupable(e, at); err != nil {
			return err
		}
		place, err := b.distinctTarget(q, i)
		if err != nil {
			return err
		}
		places, q.out.OnAll = append(places, place), q.out.OnAll || place != i
	}
	for k, o := range q.out.OrderBy {
		if q.out.Targets[o.Target].Junk && !slices.Contains(places, o.Target) {
			return b.Errorf(Location(q.sorted[k]), pgerr.InvalidColumnReference, "for SELECT DISTINCT, ORDER BY expressions must appear in select list")
		}
	}
	if q.out.Distinct = !q.out.OnAll; q.out.OnAll {
		for _, p := range places {
			q.out.On = append(q.out.On, targetColumn(q.out.Targets[p]))
		}
	}
	return nil
}

func (b *Binder) distinct(s *scope, n *pg.SelectStmt) error {
	q := s.q
	if len(n.DistinctClause) == 0 {
		return nil
	}
	for _, o := range q.out.OrderBy {
		if o.Using != 0 && sortlabel.Source(q.out.Targets[o.Target].Expr) != nil {
			return errSortByClass("with DISTINCT")
		}
	}
	if n.DistinctClause[0] == nil || n.DistinctClause[0].Node == nil {
		return b.distinctAll(q, n)
	}
	var places []int
	for _, node := range n.DistinctClause {
		place, err := b.outputRef(s, node, inDistinct, "SELECT DISTINCT ON")
		if err == nil {
			place, err = b.distinctTarget(q, place)
		}
		if err != nil {
			return err
		}
		places = append(places, place)
	}
	// The ON expressions must be the first of ORDER BY, in any order.
	for i, o := range q.out.OrderBy {
		in := false
		for _, p := range places {
			in = in || p == o.Target
		}
		if !in && i < len(places) {
			rest := 0
			for _, p := range places {
				for _, o := range q.out.OrderBy[:i] {
					if o.Target == p {
						rest++
						break
					}
				}
			}
			if rest < len(places) {
				return b.Errorf(Location(n.DistinctClause[0]), pgerr.InvalidColumnReference, "SELECT DISTINCT ON expressions must match initial ORDER BY expressions")
			}
		}
	}
	for _, p := range places {
		e, err := b.ResolveUnknown(q.out.Targets[p].Expr)
		if err != nil {
			return err
		}
		q.out.Targets[p].Expr = e
		if err := b.groupable(e, Location(n.DistinctClause[0])); err != nil {
			return err
		}
		q.out.On = append(q.out.On, targetColumn(q.out.Targets[p]))
	}
	return nil
}

// unequal lists the types without a default equality operator, even if they have one named =.
var unequal = []*types.Type{types.JSON, types.Jsonpath, types.XML, types.Point, types.Lseg, types.Path, types.Box, types.Polygon, types.Line, types.Circle}

// madeOf reports whether a type, or any of its elements or fields, is one of the given types.
func madeOf(t *types.Type, some ...*types.Type) bool {
	t = t.BaseType()
	return slices.Contains(some, t) || t.IsArray() && madeOf(t.Elem, some...) ||
		slices.ContainsFunc(t.Fields, func(f types.Field) bool { return madeOf(f.Type, some...) })
}

// checkEquality returns an error if a type has no default equality operator.
func (b *Binder) checkEquality(t *types.Type, where int32) error {
	if !madeOf(t, unequal...) {
		if _, err := b.ownOperator("=", t, where); err == nil {
			return nil
		}
	}
	if b.ownComparison(t) != 0 {
		return nil
	}
	return b.Errorf(where, pgerr.UndefinedFunction, "could not identify an equality operator for type %s", b.FormatType(t))
}
