package fragment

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

// Cut describes how a query is divided into fragments for parallel execution on several nodes: by ranges of one column
// of one table reference, one range for each fragment. It is sent to those nodes as JSON.
type Cut struct {
	Mention int // which reference to Table is divided, as numbered by refVisitor
	Table   types.OID
	Column  int16
	// Bounds are the ascending split points, so there is one more range than bounds. Nulls belong to the first range.
	Bounds *vector.Vector `json:"-"`
	N      int            // the number of Bounds
	// GroupsDisjoint reports that all rows of each GROUP BY group fall into the same range, so that the fragments
	// compute complete groups and no final aggregation is needed.
	GroupsDisjoint bool    `json:"-"`
	Rows           float64 `json:"-"` // the cardinality of the table

	same *equivalenceClass
}

// divisibleRef is a table reference whose rows may be divided among fragments, because each row contributes to the
// result independently of the others.
type divisibleRef struct {
	*logical.TableRef
	number int
	in     *logical.Query   // the query that has it in FROM
	within []*logical.Query // the grouped subqueries that enclose it
}

// refVisitor visits the table references by which a query could be divided into fragments (see divisibleRef). It
// returns a copy of the query, in which a callback may have changed the WHERE clause above each. Unchanged parts are
// shared with the original.
type refVisitor struct {
	// where is called for each divisible reference. It returns a new WHERE clause for the query block that has the
	// reference in its FROM clause, or nil to keep the old one.
	where func(divisibleRef) expr.Expr
	// plain and grouped are the counters that number the references for Cut.Mention. Ordinary ones count up from 0, and
	// those in grouped subqueries down from -1. A node of an older release, which does not divide grouped subqueries,
	// thus finds no reference with such a number instead of the wrong one.
	plain, grouped int
}

func (d *refVisitor) query(q *logical.Query, within []*logical.Query) *logical.Query {
	out := *q
	var visit func(logical.FromItem) logical.FromItem
	visit = func(item logical.FromItem) logical.FromItem {
		switch f := item.(type) {
		case *logical.TableRef:
			m := divisibleRef{f, d.plain, q, within}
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

// preservedSides returns a copy of a join in which the callback has replaced each non-nullable side.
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

// column returns the table's column with a number, or nil if the reference lacks it.
func (m divisibleRef) column(number int16) *expr.Column {
	for _, col := range m.Cols {
		if col.Number == number {
			return logical.ColumnExpr(col)
		}
	}
	return nil
}

// groupedBy reports whether a query groups by a column of an equivalence class.
func groupedBy(q *logical.Query, same *equivalenceClass) bool {
	return slices.ContainsFunc(q.GroupBy, func(key expr.Expr) bool {
		c, ok := key.(*expr.Column)
		return ok && same.columns[c.ID]
	})
}

// maxCuts limits the number of tables in a query for which Cuts proposes a division by ranges.
const maxCuts = 3

// Cuts proposes ways to divide a query into about n fragments by ranges of a column. It prefers columns by which large
// tables are clustered (stored in order), so that each node reads only its part, and skips a column that is joined to
// one already chosen. If every such cut would split GROUP BY groups, it adds one by a grouping key. Each node must then
// scan that key's whole table, but joins, groups and sorts only its own rows.
func Cuts(q *logical.Query, n int, f *Statistics) (cuts []*Cut) {
	ordered, byKey := f.candidates(q, n)
	slices.SortStableFunc(ordered, func(a, b *Cut) int { return cmp.Compare(b.Rows, a.Rows) })
	for _, cut := range ordered {
		if len(cuts) < maxCuts &&
			!slices.ContainsFunc(cuts, func(other *Cut) bool { return other.same.columns[cut.same.first.ID] }) {
			cuts = append(cuts, cut)
		}
	}
	if byKey != nil && !slices.ContainsFunc(cuts, func(cut *Cut) bool { return cut.GroupsDisjoint }) {
		cuts = append(cuts, byKey)
	}
	return cuts
}

// candidates returns the possible divisions of a query into n ranges. ordered has one for each table that is stored in
// the order of a column. byKey divides by a GROUP BY column, in the largest table that has one, and may be nil.
func (f *Statistics) candidates(q *logical.Query, n int) (ordered []*Cut, byKey *Cut) {
	d := refVisitor{where: func(m divisibleRef) expr.Expr {
		leaves, rows := f.leafTables(m.Relation)
		if len(leaves) == 0 {
			return nil
		}
		if i := slices.IndexFunc(m.Cols,
			func(col logical.Col) bool { return f.isClustered(m.Relation, leaves[0], col) }); i >= 0 {
			if cut := f.cut(q, m, m.Cols[i], n); cut != nil {
				ordered = append(ordered, cut)
			}
		}
		if i := slices.IndexFunc(m.Cols, func(col logical.Col) bool {
			return groupedBy(q, &equivalenceClass{columns: map[expr.ColumnID]bool{col.ID: true}}) &&
				f.hasEnoughValues(m.Relation, leaves[0], col, n)
		}); i >= 0 && (byKey == nil || rows > byKey.Rows) {
			byKey = cmp.Or(f.cut(q, m, m.Cols[i], n), byKey)
		}
		return nil
	}}
	d.query(q, nil)
	return ordered, byKey
}

// cut returns the division of a query into n ranges of column col of table reference m. It returns nil if m is inside a
// grouped subquery whose groups would then be spread over several fragments.
func (f *Statistics) cut(q *logical.Query, m divisibleRef, col logical.Col, n int) *Cut {
	column := logical.ColumnExpr(col)
	same := classOf(column, m.in, f.Env.Functions)
	if slices.ContainsFunc(m.within, func(around *logical.Query) bool { return !groupedBy(around, same) }) {
		return nil
	}
	leaves, rows := f.leafTables(m.Relation)
	return &Cut{Mention: m.number, Table: m.Relation.OID, Column: col.Number,
		Bounds: f.bounds(m, column, col.Number, leaves, n), N: n - 1,
		GroupsDisjoint: !q.Grouped || groupedBy(q, same), same: same, Rows: rows}
}

// hasOrder reports whether a type is built in, and has an order that does not depend on a collation.
func hasOrder(t *types.Type, functions *function.Registry) bool {
	return t.OID < desc.FirstUser && !t.Collatable() && functions.FindOperator("<", t, t) != nil &&
		functions.FindOperator(">=", t, t) != nil
}

// Range returns the query that the ith fragment runs: q with an added condition that restricts the cut's column to its
// ith range. It returns nil if q lacks the table reference that the cut names.
func (c *Cut) Range(q *logical.Query, i int, functions *function.Registry) *logical.Query {
	within := func(column *expr.Column) expr.Expr {
		var conds []expr.Expr
		for bound, sign := range []string{">=", "<"} {
			if bound += i - 1; bound >= 0 && bound < c.N {
				o := functions.FindOperator(sign, column.T, column.T)
				value := &expr.Const{Typing: expr.Of(column.T), Value: vector.NewConst(c.Bounds, bound)}
				conds = append(conds, &expr.Call{Typing: expr.Bool(), Func: o.Func, Operator: o.OID,
					Form: expr.AsOperator, Args: []expr.Expr{column, value}})
			}
		}
		return expr.Conjoin(conds)
	}
	found := false
	d := refVisitor{where: func(m divisibleRef) expr.Expr {
		divided := m.column(c.Column)
		if m.number != c.Mention || m.Relation.OID != c.Table || divided == nil {
			return nil
		}
		found = true
		cond := within(divided)
		if i == 0 && !m.Relation.Columns[c.Column-1].NotNull {
			cond = &expr.Or{Typing: expr.Bool(),
				Args: []expr.Expr{cond, &expr.IsNull{Typing: expr.Bool(), Arg: divided}}}
		}
		return expr.Conjoin(append([]expr.Expr{cond},
			classOf(divided, m.in, functions).restrictSubqueries(m.in.Where, within)...))
	}}
	if out := d.query(q, nil); found {
		return out
	}
	return nil
}
