package plan

import (
	"math"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// ScanCost returns the total cost of the table scans in a tree.
func ScanCost(n Node) float64 {
	if s, ok := n.(*Scan); ok {
		return s.Est.Total
	}
	total := 0.0
	for _, in := range n.Inputs() {
		total += ScanCost(in)
	}
	return total
}

// HasLocks reports whether a tree locks rows.
func HasLocks(node Node) bool {
	_, locks := node.(*LockRows)
	return locks || slices.ContainsFunc(node.Inputs(), HasLocks)
}

// CompleteJoin fills in the output columns of a Join node, if they are not set yet. Join enumeration leaves them unset
// at first, because it discards most of the joins that it builds.
func CompleteJoin(node Node) {
	if j, ok := node.(*Join); ok && j.Out == nil {
		j.Out = j.Columns()
	}
}

// ColumnSet returns the IDs of a node's output columns.
func ColumnSet(n Node) map[expr.ColumnID]bool {
	set := make(map[expr.ColumnID]bool, len(n.Output()))
	for _, c := range n.Output() {
		set[c.ID] = true
	}
	return set
}

// ColumnIndex returns the index of a column in a list, or -1.
func ColumnIndex(columns []Column, id expr.ColumnID) int {
	return slices.IndexFunc(columns, func(c Column) bool { return c.ID == id })
}

// WithColumns projects a node to the given columns, unless they are its output already.
func WithColumns(node Node, out []Column) Node {
	same := func(a, b Column) bool { return a.ID == b.ID }
	if slices.EqualFunc(node.Output(), out, same) {
		return node
	}
	p := &Project{Unary: Unary{Input: node}}
	p.Out, p.Est = out, *node.Estimate()
	p.Exprs = sliceutil.Map(out, func(c Column) expr.Expr { return &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name} })
	return p
}

// fewRuns is a threshold for BreakEvenRuns: a hash table that costs less than this many runs of a correlated subplan is
// built at once.
const fewRuns = 3

// BreakEvenRuns returns how many times the correlated subplan root should run before the executor switches to its
// hashed form (see Set), whose build cost is set. That is the number of runs that cost as much as the build.
func BreakEvenRuns(set float64, root Node) int {
	runs := set / math.Max(root.Estimate().Total, 0.001)
	if runs < fewRuns {
		runs = 0
	}
	return int(math.Min(runs, 1<<30))
}

// HasColumn reports whether a node outputs a column.
func HasColumn(n Node, column expr.ColumnID) bool {
	return slices.ContainsFunc(n.Output(), func(c Column) bool { return c.ID == column })
}

// SwappedKind maps a join kind to the equivalent kind with the two inputs swapped, such as left join to right join.
var SwappedKind = map[logical.JoinKind]logical.JoinKind{logical.Left: logical.Right, logical.Semi: logical.RightSemi,
	logical.Anti: logical.RightAnti}

// ReadsOnlyCatalogs reports whether a tree reads system catalogs, and no stored table.
func ReadsOnlyCatalogs(root Node) bool {
	catalogs, tables := false, false
	Walk(root, func(n Node) {
		switch n.(type) {
		case *SystemScan:
			catalogs = true
		case *Scan:
			tables = true
		}
	})
	return catalogs && !tables
}

// Rescans reports whether a join runs its right side once for each left row.
func (j *Join) Rescans() bool { return len(j.Params) > 0 || j.Volatile }
