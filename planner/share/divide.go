package share

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Cut says how the rows of a share's query are divided: by ranges of a column of one mention of a table.
type Cut struct {
	Mention int // among those that may be divided, from left to right
	Table   types.OID
	Column  int16
	// Bounds are where the ranges meet, rising: there is one range more. Nulls belong to the first.
	Bounds *vector.Vector `json:"-"`
	N      int            // of Bounds
	// Apart says that no group of the query has rows of two ranges.
	Apart bool    `json:"-"`
	Rows  float64 `json:"-"` // of the table

	same *equal
}

// mention is a table that may be divided (H1).
type mention struct {
	*logical.TableRef
	number int
	in     *logical.Query   // whose FROM has it
	within []*logical.Query // the grouped subqueries around it
}

// dividing makes a query anew with a condition for some mentions. What is not changed is shared.
type dividing struct {
	// where gives the conditions for the query that has a mention, or nil to leave them.
	where func(mention) expr.Expr
	// The mentions within grouped subqueries are numbered from -1 down, so that a version which does not know them finds none.
	plain, grouped int
}

func (d *dividing) query(q *logical.Query, within []*logical.Query) *logical.Query {
	out := *q
	var visit func(logical.FromItem) logical.FromItem
	visit = func(item logical.FromItem) logical.FromItem {
		switch f := item.(type) {
		case *logical.TableRef:
			m := mention{f, d.plain, q, within}
			if len(within) == 0 {
				d.plain++
			} else {
				d.grouped--
				m.number = d.grouped
			}
			if where := d.where(m); where != nil {
				out.Where = where
			}
		case *logical.Join:
			return preservedSides(f, visit)
		case *logical.SubqueryRef:
			if in, s := f.Query, *f; in.Command == logical.Select && !in.Distinct && in.SetOp == nil && in.Sets == nil {
				if in.Grouped {
					s.Query = d.query(in, append(slices.Clip(within), in))
				} else {
					s.Query = d.query(in, within)
				}
				return &s
			}
		}
		return item
	}
	out.From = slices.Clone(q.From)
	for i, f := range out.From {
		out.From[i] = visit(f)
	}
	return &out
}

// preservedSides makes a join anew with others for the sides that it does not fill up with nulls.
func preservedSides(join *logical.Join, other func(logical.FromItem) logical.FromItem) *logical.Join {
	j := *join
	if j.Kind == logical.Inner || j.Kind == logical.Left {
		j.Left = other(j.Left)
	}
	if j.Kind == logical.Inner || j.Kind == logical.Right {
		j.Right = other(j.Right)
	}
	return &j
}

func columnOf(c logical.Col) *expr.Column {
	return &expr.Column{Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, ID: c.ID, Name: c.Name}
}

// column gives one of the table's by its number, or nil if the query does not read it.
func (m mention) column(number int16) *expr.Column {
	for _, col := range m.Cols {
		if col.Number == number {
			return columnOf(col)
		}
	}
	return nil
}

// groupedBy tells whether no group of a query has rows with different values of some columns, which are equal.
func groupedBy(q *logical.Query, same *equal) bool {
	return slices.ContainsFunc(q.GroupBy, func(key expr.Expr) bool {
		c, ok := key.(*expr.Column)
		return ok && same.columns[c.ID]
	})
}

// mostCuts is how many tables of a query are tried.
const mostCuts = 3

// Cuts gives ways to cut a query into about n ranges, one for each of its largest tables that can be cut. Of those that the query makes
// equal it gives the first. If none of them keeps the groups apart, the last is by a key of the groups: each node has to look at
// all rows of that key's table then, but joins, groups and sorts only its own.
func Cuts(q *logical.Query, n int, f *Facts) (cuts []*Cut) {
	ordered, byKey := f.candidates(q, n)
	slices.SortStableFunc(ordered, func(a, b *Cut) int { return cmp.Compare(b.Rows, a.Rows) })
	for _, cut := range ordered {
		if len(cuts) < mostCuts && !slices.ContainsFunc(cuts, func(other *Cut) bool { return other.same.columns[cut.same.first.ID] }) {
			cuts = append(cuts, cut)
		}
	}
	if byKey != nil && !slices.ContainsFunc(cuts, func(cut *Cut) bool { return cut.Apart }) {
		cuts = append(cuts, byKey)
	}
	return cuts
}

// candidates gives a cut for each table that lies in the order of a column, and one by a key of the groups, in the largest table that has one.
func (f *Facts) candidates(q *logical.Query, n int) (ordered []*Cut, byKey *Cut) {
	d := dividing{where: func(m mention) expr.Expr {
		holders, rows := f.holders(m.Relation)
		if len(holders) == 0 {
			return nil
		}
		if i := slices.IndexFunc(m.Cols, func(col logical.Col) bool { return f.cuttable(m.Relation, holders[0], col) }); i >= 0 {
			if cut := f.cut(q, m, m.Cols[i], n); cut != nil {
				ordered = append(ordered, cut)
			}
		}
		if i := slices.IndexFunc(m.Cols, func(col logical.Col) bool {
			return groupedBy(q, &equal{columns: map[expr.ColumnID]bool{col.ID: true}}) && f.varied(m.Relation, holders[0], col, n)
		}); i >= 0 && (byKey == nil || rows > byKey.Rows) {
			byKey = cmp.Or(f.cut(q, m, m.Cols[i], n), byKey)
		}
		return nil
	}}
	d.query(q, nil)
	return ordered, byKey
}

// cut divides a query by a column of a mention. It gives nil if that would tear the groups of a subquery apart.
func (f *Facts) cut(q *logical.Query, m mention, col logical.Col, n int) *Cut {
	column := columnOf(col)
	same := equalTo(column, m.in, f.Env.Functions)
	if slices.ContainsFunc(m.within, func(around *logical.Query) bool { return !groupedBy(around, same) }) {
		return nil
	}
	holders, rows := f.holders(m.Relation)
	return &Cut{Mention: m.number, Table: m.Relation.OID, Column: col.Number, Bounds: f.bounds(m, column, col.Number, holders, n), N: n - 1,
		Apart: !q.Grouped || groupedBy(q, same), same: same, Rows: rows}
}

// hasOrder tells the types that have PostgreSQL's own order, whatever a collation says.
func hasOrder(t *types.Type, functions *function.Registry) bool {
	return t.OID < desc.FirstUser && !t.Collatable() && functions.FindOperator("<", t, t) != nil && functions.FindOperator(">=", t, t) != nil
}

// Range is the query for the i-th range of a cut, or nil if the cut is not one of this query.
func (c *Cut) Range(q *logical.Query, i int, functions *function.Registry) *logical.Query {
	within := func(column *expr.Column) expr.Expr {
		var conds []expr.Expr
		for bound, sign := range []string{">=", "<"} {
			if bound += i - 1; bound >= 0 && bound < c.N {
				o := functions.FindOperator(sign, column.T, column.T)
				value := &expr.Const{Typing: expr.Of(column.T), Value: vector.NewConst(c.Bounds, bound)}
				conds = append(conds, &expr.Call{Typing: expr.Bool(), Func: o.Func, Operator: o.OID, Form: expr.AsOperator, Args: []expr.Expr{column, value}})
			}
		}
		return expr.Conjoin(conds)
	}
	found := false
	d := dividing{where: func(m mention) expr.Expr {
		divided := m.column(c.Column)
		if m.number != c.Mention || m.Relation.OID != c.Table || divided == nil {
			return nil
		}
		found = true
		cond := within(divided)
		if i == 0 && !m.Relation.Columns[c.Column-1].NotNull {
			cond = &expr.Or{Typing: expr.Bool(), Args: []expr.Expr{cond, &expr.IsNull{Typing: expr.Bool(), Arg: divided}}}
		}
		return expr.Conjoin(append([]expr.Expr{cond}, equalTo(divided, m.in, functions).narrow(m.in.Where, within)...))
	}}
	if out := d.query(q, nil); found {
		return out
	}
	return nil
}
