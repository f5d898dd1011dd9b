package bind

import (
	"math"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// groupBy binds GROUP BY with its grouping sets.
func (b *Binder) groupBy(s *scope, n *pg.SelectStmt) error {
	q := s.q
	if len(n.GroupClause) == 0 {
		return nil
	}
	plain := !slices.ContainsFunc(n.GroupClause, func(n *pg.Node) bool { return n.GetGroupingSet() != nil })
	named := &outputKeys{apart: !plain}
	var items []logical.GroupItem
	for _, node := range n.GroupClause {
		item, err := b.groupItem(s, named, node)
		if err != nil {
			return err
		}
		items = append(items, item)
	}
	if named.separate(q.out); plain {
		return nil
	}
	if !b.stored && exceedsMaxSets(items) {
		return pgerr.Newf(pgerr.StatementTooComplex, "too many grouping sets present (maximum %d)", maxSets)
	}
	sets := expandGroups(items, len(q.out.GroupBy))
	if n.GroupDistinct {
		sets = distinctSets(sets, len(q.out.GroupBy))
	}
	if len(sets) > 1 || len(q.out.GroupBy) == 0 { // one set is all of GROUP BY
		q.out.Groups, q.out.Sets, q.out.GroupDistinct = items, sets, n.GroupDistinct
	}
	return nil
}

// groupItem binds one item of GROUP BY or GROUPING SETS.
func (b *Binder) groupItem(s *scope, named *outputKeys, node *pg.Node) (item logical.GroupItem, err error) {
	g := node.GetGroupingSet()
	if g == nil {
		item.Keys, err = b.groupKeys(s, named, node)
		return item, err
	}
	switch g.Kind {
	case pg.GroupingSetKind_GROUPING_SET_EMPTY:
	case pg.GroupingSetKind_GROUPING_SET_ROLLUP:
		item.Kind = logical.Rollup
	case pg.GroupingSetKind_GROUPING_SET_CUBE:
		item.Kind = logical.Cube
	case pg.GroupingSetKind_GROUPING_SET_SETS:
		item.Kind = logical.GroupingSets
	default:
		return item, pgerr.Internal("unknown grouping set %v", g.Kind)
	}
	for _, c := range g.Content {
		part, err := b.groupItem(s, named, c)
		if err != nil {
			return item, err
		}
		if part.Kind == logical.GroupingSets { // its sets are among these
			item.Parts = append(item.Parts, part.Parts...)
		} else {
			item.Parts = append(item.Parts, part)
		}
	}
	if item.Kind == logical.Cube && len(item.Parts) > maxCube {
		return item, b.Errorf(g.Location, pgerr.TooManyColumns, "CUBE is limited to %d elements", maxCube)
	}
	return item, nil
}

// groupKeys returns the keys of an expression, or of (a, b).
func (b *Binder) groupKeys(s *scope, named *outputKeys, node *pg.Node) ([]int, error) {
	if r := node.GetRowExpr(); r != nil && r.RowFormat == pg.CoercionForm_COERCE_IMPLICIT_CAST {
		var set []int
		for _, a := range r.Args {
			k, err := b.groupKeys(s, named, a)
			if err != nil {
				return nil, err
			}
			set = sliceutil.AppendUnique(set, k...)
		}
		return set, nil
	}
	if l := node.GetList(); l != nil {
		var set []int
		for _, a := range l.Items {
			k, err := b.groupKeys(s, named, a)
			if err != nil {
				return nil, err
			}
			set = sliceutil.AppendUnique(set, k...)
		}
		return set, nil
	}
	q := s.q
	before := len(q.out.Targets)
	place, err := b.outputRef(s, node, inGroup, "GROUP BY")
	if err != nil {
		return nil, err
	}
	e, err := b.ResolveUnknown(q.out.Targets[place].Expr)
	if err != nil {
		return nil, err
	}
	if len(q.out.Targets) > before {
		q.out.Targets = q.out.Targets[:before] // no junk target is needed
	} else {
		q.out.Targets[place].Expr = e
	}
	var bad error
	expr.Walk(e, func(e expr.Expr) bool {
		switch e.(type) {
		case *expr.Aggregate, *expr.Grouping:
			bad = b.Errorf(Location(node), pgerr.GroupingError, "aggregate functions are not allowed in GROUP BY")
		case *expr.Window:
			bad = b.Errorf(Location(node), pgerr.WindowingError, "window functions are not allowed in GROUP BY")
		}
		return bad == nil
	})
	if bad != nil {
		return nil, bad
	}
	if err := b.groupable(e, Location(node)); err != nil {
		return nil, err
	}
	if place >= before { // an expression refers to the first output that equals it
		place = slices.IndexFunc(q.out.Targets, func(t logical.Target) bool { return expr.Equal(t.Expr, e) })
	}
	for i, g := range q.out.GroupBy {
		if expr.Equal(g, e) && (!named.apart || named.places[i] == place) {
			return []int{i}, nil
		}
	}
	if len(q.out.GroupBy) >= mostTargets && !b.stored { // in PostgreSQL each key is a target
		return nil, errManyTargets()
	}
	q.out.GroupBy, named.places = append(q.out.GroupBy, e), append(named.places, place)
	return []int{len(q.out.GroupBy) - 1}, nil
}

// outputKeys has the output that each GROUP BY key names, or -1. With grouping sets, two equal outputs are distinct keys, since
// one may be null where the other is not.
type outputKeys struct {
	places []int
	apart  bool
}

// separate makes such keys distinct by wrapping them in no-op casts. The first output is unchanged, and is the one that the
// rest of the query references.
func (k *outputKeys) separate(q *logical.Query) {
	same := slices.Clone(q.GroupBy)
	for i, place := range k.places {
		for j, other := range k.places {
			if other < place && expr.Equal(same[i], same[j]) {
				q.GroupBy[i] = retyped(q.GroupBy[i], same[i].Mod())
				q.Targets[place].Expr = q.GroupBy[i]
			}
		}
	}
}

// checkGrouping verifies that a grouped query outputs only grouped or aggregated values, and adds the columns that a grouped
// primary key determines.
func (b *Binder) checkGrouping(q *query) error {
	q.shareGrouped()
	c := &groupCheck{b: b, q: q}
	for i := range q.out.Targets {
		if err := c.check(q.out.Targets[i].Expr); err != nil {
			return err
		}
	}
	if q.out.Having != nil {
		if err := c.check(q.out.Having); err != nil {
			return err
		}
	}
	for _, o := range q.out.Outward {
		if err := c.check(o.Aggregate); err != nil {
			return err
		}
	}
	for _, w := range q.out.Windows {
		for _, e := range w.Partition {
			if err := c.check(e); err != nil {
				return err
			}
		}
		for _, o := range w.Order {
			if err := c.check(o.Expr); err != nil {
				return err
			}
		}
	}
	return nil
}

// shareGrouped replaces each output that repeats a grouping expression with a subquery by that expression itself. Each was
// bound separately, and subqueries are equal only if they are the same object.
func (q *query) shareGrouped() {
	grouped, largest := map[string]expr.Expr{}, 0
	for _, g := range q.out.GroupBy {
		if _, plain := g.(*expr.Column); !plain && expr.HasSubquery(g) {
			grouped[deparse.Meaning(g)], largest = g, max(largest, nodes(g, math.MaxInt))
		}
	}
	if delete(grouped, ""); len(grouped) == 0 {
		return
	}
	var share func(e expr.Expr) expr.Expr
	share = func(e expr.Expr) expr.Expr {
		if nodes(e, largest+1) <= largest { // a larger output matches no grouping expression, and need not be printed
			if !expr.HasSubquery(e) {
				return e
			}
			if g := grouped[deparse.Meaning(e)]; g != nil {
				return g
			}
		}
		return expr.Map(e, share)
	}
	for i := range q.out.Targets {
		q.out.Targets[i].Expr = share(q.out.Targets[i].Expr)
	}
	if q.out.Having != nil {
		q.out.Having = share(q.out.Having)
	}
}

type groupCheck struct {
	b *Binder
	q *query
}

func (c *groupCheck) grouped(e expr.Expr) bool {
	if slices.ContainsFunc(c.q.out.GroupBy, func(g expr.Expr) bool { return expr.Equal(g, e) }) {
		return true
	}
	return slices.ContainsFunc(c.q.out.Dependent, func(g expr.Expr) bool { return expr.Equal(g, e) })
}

func (c *groupCheck) check(e expr.Expr) error {
	var bad error
	expr.Walk(e, func(e expr.Expr) bool {
		if bad != nil {
			return false
		}
		switch n := e.(type) {
		case *expr.Aggregate:
			for _, a := range n.Direct {
				if bad == nil {
					if bad = c.check(a); bad != nil && pgerr.Of(bad).Detail == "" {
						pgerr.Of(bad).WithDetail("Direct arguments of an ordered-set aggregate must use only grouped columns.")
					}
				}
			}
			return false
		case *expr.Grouping:
			for _, a := range n.Args {
				if !c.grouped(a) {
					bad = c.b.Errorf(n.Position-1, pgerr.GroupingError, "arguments to GROUPING must be grouping expressions of the associated query level")
				}
			}
			return false
		case *expr.Const, *expr.Param:
			return false
		}
		if c.grouped(e) {
			return false
		}
		switch n := e.(type) {
		case *expr.Column:
			if c.b.home.of(n.ID) == c.q && c.q.outward(n.ID) == nil && !c.dependent(n) {
				bad = c.b.At(c.ungrouped(n.ID, ""), n.Position-1)
			}
		case *expr.Subquery:
			for _, id := range n.Outer {
				if c.b.home.of(id) != c.q || c.q.outward(id) != nil {
					continue
				}
				col := &expr.Column{ID: id}
				found := false
				for _, g := range append(append([]expr.Expr(nil), c.q.out.GroupBy...), c.q.out.Dependent...) {
					if k, ok := g.(*expr.Column); ok && k.ID == id {
						found = true
					}
				}
				if !found && !c.dependent(c.typed(col)) {
					bad = c.b.At(c.ungrouped(id, "subquery uses ungrouped column \"%s\" from outer query"), c.b.outerAt[id]-1)
				}
			}
		}
		return true
	})
	return bad
}

// typed finds the column with an ID among the FROM items.
func (c *groupCheck) typed(col *expr.Column) *expr.Column {
	eachSource(c.q.out.From, func(_ logical.FromItem, cols []logical.Col) {
		for i := range cols {
			if cols[i].ID == col.ID {
				col = &expr.Column{Typing: expr.Typing{T: cols[i].Type, M: cols[i].Mod, C: cols[i].Collation}, ID: cols[i].ID, Name: cols[i].Name}
			}
		}
	})
	return col
}

// dependent reports whether a column is functionally dependent on a grouped primary key, and if so adds it to the query's
// Dependent columns.
func (c *groupCheck) dependent(col *expr.Column) bool {
	if col.T == nil {
		return false
	}
	found, constraint := false, types.OID(0)
	eachSource(c.q.out.From, func(item logical.FromItem, cols []logical.Col) {
		t, ok := c.b.beneathMasks(item).(*logical.TableRef)
		if !ok {
			return
		}
		mine := false
		for i := range cols {
			mine = mine || cols[i].ID == col.ID
		}
		if !mine {
			return
		}
		key := primaryKey(t.Relation)
		if key == nil {
			return
		}
		for _, number := range key.Columns {
			in := false
			for i := range cols {
				if cols[i].Number != number {
					continue
				}
				for at, g := range c.q.out.GroupBy {
					k, ok := g.(*expr.Column)
					lacks := func(set []int) bool { return !slices.Contains(set, at) }
					in = in || ok && k.ID == cols[i].ID && !slices.ContainsFunc(c.q.out.Sets, lacks)
				}
			}
			if !in {
				return
			}
		}
		found, constraint = true, key.OID
	})
	if found {
		c.q.out.Keys = sliceutil.AppendUnique(c.q.out.Keys, constraint)
		c.q.out.Dependent = append(c.q.out.Dependent, col)
	}
	return found
}

func primaryKey(r *desc.Relation) *desc.Unique {
	for i := range r.Uniques {
		if u := &r.Uniques[i]; u.Primary && !u.Deferrable {
			return u
		}
	}
	return nil
}

func (c *groupCheck) ungrouped(id expr.ColumnID, format string) error {
	name, table := "", ""
	eachSource(c.q.out.From, func(item logical.FromItem, cols []logical.Col) {
		for i := range cols {
			if cols[i].ID == id {
				name, table = cols[i].Name, aliasOf(item)
			}
		}
	})
	if table != "" {
		name = table + "." + name
	}
	if format != "" {
		return pgerr.Newf(pgerr.GroupingError, format, name)
	}
	return pgerr.Newf(pgerr.GroupingError, "column \"%s\" must appear in the GROUP BY clause or be used in an aggregate function", name)
}

func aliasOf(item logical.FromItem) string {
	switch f := item.(type) {
	case *logical.TableRef:
		return f.Alias
	case *logical.SubqueryRef:
		return f.Alias
	case *logical.CTERef:
		return f.Alias
	case *logical.FunctionRef:
		return f.Alias
	case *logical.ValuesRef:
		return f.Alias
	case *logical.Join:
		return f.Alias
	}
	return ""
}

// eachSource visits every item and its columns, within joins too.
func eachSource(items []logical.FromItem, fn func(logical.FromItem, []logical.Col)) {
	for _, item := range items {
		switch f := item.(type) {
		case *logical.TableRef:
			fn(f, f.Cols)
		case *logical.SubqueryRef:
			fn(f, f.Cols)
		case *logical.CTERef:
			fn(f, f.Cols)
		case *logical.FunctionRef:
			fn(f, f.Cols)
		case *logical.ValuesRef:
			fn(f, f.Cols)
		case *logical.Join:
			eachSource([]logical.FromItem{f.Left, f.Right}, fn)
			fn(f, f.Cols)
		}
	}
}

// nodes counts the nodes of an expression, and stops at most.
func nodes(e expr.Expr, most int) (n int) {
	expr.Walk(e, func(expr.Expr) bool {
		n++
		return n < most
	})
	return n
}
