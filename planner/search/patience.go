package search

import (
	"slices"

	"datapunk/catalog/access"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/types/collate"
	"datapunk/types/kernel"
)

// A nested loop that looks rows up by an index is a bet on their number. Where values are skewed it can be lost a hundredfold. So a
// scan that has read far more than expected reads its table's segments once, and answers from memory (plan.Scan.Whole).

// patience is how many times the expected lookups and entries a scan waits for.
const patience = 4

// patient gives the right sides of the nested loops in a plan that other way, where it gives the same rows in the same order.
func (s *Search) patient(root plan.Node) {
	if s.opts.Columnar == nil || s.opts.NoSeqScan || s.opts.NoHashJoin || s.opts.Hints != nil {
		return
	}
	plan.Walk(root, func(n plan.Node) {
		j, ok := n.(*plan.Join)
		if !ok || j.Method != plan.NestLoop || len(j.Params) == 0 {
			return
		}
		if scan, ok := j.Right.(*plan.Scan); ok && byOneValue(scan) && s.opts.Columnar(scan.Table) {
			scan.Whole, scan.Patience = s.allOf(scan), patience*j.Left.Estimate().Rows*(1+scan.Est.Rows)
		}
	})
}

// byOneValue tells a scan that gives the rows with one value of a column, as they lie in the table.
func byOneValue(n *plan.Scan) bool {
	if n.Index == nil || n.Index == plan.ByPlace || n.Ranges != nil || n.Found != nil || n.Reverse || n.RowMark || n.Bare || n.Heads > 0 || n.Most > 0 ||
		n.Fixed != nil || n.Entries != nil || slices.ContainsFunc(n.Numbers, func(number int16) bool { return number <= 0 }) {
		return false
	}
	r, def := &n.Range, n.Index.Index
	if len(r.Keys) != 1 || r.Keys[0] == nil || r.In != nil || r.Then != nil || r.Low != nil || r.High != nil || r.Present {
		return false
	}
	lying := n.Index.OID == n.Table.Primary || len(def.Keys) == 1 && access.Ability(def).Ordered
	return lying && def.Predicate == "" && def.Keys[0].Column > 0 && def.Keys[0].As == 0 && !collate.Loose(uint32(def.Keys[0].Collation))
}

// allOf is a scan of all rows that meet the other conditions, with the index's key behind their columns; nil if these depend on the
// left row.
func (s *Search) allOf(n *plan.Scan) *plan.Scan {
	mentioned := map[expr.ColumnID]bool{}
	for _, e := range n.Filter {
		expr.Columns(e, mentioned)
	}
	for _, c := range n.Out {
		delete(mentioned, c.ID)
	}
	key := n.Index.Index.Keys[0]
	t := s.catalog.Type(key.Type)
	if len(mentioned) > 0 || !anywhere(n.Filter) || !kernel.Bytewise(t) {
		return nil
	}
	all := &plan.Scan{Table: n.Table, Numbers: append(slices.Clone(n.Numbers), key.Column), Filter: n.Filter}
	all.Out = append(slices.Clone(n.Out), plan.Column{ID: s.newID(), Typing: expr.Of(t)})
	all.Est.Rows = s.rows(n.Table)
	return all
}
