package search

import (
	"maps"
	"slices"

	"datapunk/catalog/access"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// mayHide tells the nodes without which hide has nothing to do.
func mayHide(n plan.Node) bool {
	switch n := n.(type) {
	case *plan.Join:
		return true
	case *plan.Scan:
		return n.Index != nil && access.Ability(n.Index.Index).ByRow
	}
	return false
}

// hide keeps the columns that only a scan's own conditions look at from the joins above it, which would
// copy them, hold them in memory and write them to disk.
func (s *Search) hide(p *plan.Plan) {
	users := make(map[expr.ColumnID]int, len(s.needed)) // nodes that mention a column
	var tops []plan.Node
	keys := spentKeys{lent: map[expr.ColumnID]bool{}, parents: map[*plan.Join]int{}}
	count := func(ids []expr.ColumnID) {
		for _, id := range ids {
			users[id]++
			keys.lent[id] = true
		}
	}
	own := map[expr.ColumnID]bool{}
	note := func(e expr.Expr) { expr.Columns(e, own) }
	visit := func(n plan.Node) {
		clear(own)
		plan.Expressions(n, note)
		for id := range own {
			users[id]++
		}
		switch n := n.(type) {
		case *plan.Join:
			count(n.Params)
			keys.parents[n]++
		case *plan.CTEScan:
			count(n.CTE.Outer)
		case *plan.Aggregate, *plan.Project: // what they give is made of expressions
			tops = append(tops, n)
		}
	}
	plan.Walk(p.Root, visit)
	for _, c := range p.CTEs {
		plan.Walk(c.Root, visit)
	}
	for _, sub := range p.Subplans {
		count(sub.Outer)
		plan.Walk(sub.Root, visit)
		if sub.Set != nil {
			for _, e := range sub.Set.Left {
				set := map[expr.ColumnID]bool{}
				expr.Columns(e, set)
				count(slices.Collect(maps.Keys(set)))
			}
			plan.Walk(sub.Set.Root, visit)
			if sub.Set.None != nil {
				plan.Walk(sub.Set.None, visit)
			}
		}
	}
	for _, n := range tops {
		s.answered(n.Inputs()[0], users)
		if j, ok := n.Inputs()[0].(*plan.Join); ok {
			hideBelow(j, users)
		}
	}
	for _, n := range tops {
		keys.dropBelow(n, nil)
	}
}

// spentKeys takes the columns from the rows of hash joins that no node above looks at. Most are keys by which rows were joined.
type spentKeys struct {
	lent    map[expr.ColumnID]bool // to subqueries and to the right sides of loops
	parents map[*plan.Join]int     // a join that stands in several trees stays as it is
}

// dropBelow does so for the joins below a node. above has what each node above that one mentions.
func (k spentKeys) dropBelow(n plan.Node, above []map[expr.ColumnID]bool) {
	for _, in := range n.Inputs() {
		j, ok := in.(*plan.Join)
		if !ok || k.parents[j] > 1 {
			continue
		}
		wanted := append(above, mentioned(n))
		k.dropBelow(j, wanted)
		if j.Out = j.Columns(); j.Method == plan.HashJoin {
			j.Out = slices.DeleteFunc(slices.Clone(j.Out), func(c plan.Column) bool {
				return !k.lent[c.ID] && !slices.ContainsFunc(wanted, func(set map[expr.ColumnID]bool) bool { return set[c.ID] })
			})
		}
	}
}

// answered takes the columns from scans by indexes that tell the rows alone, and that nobody looks at, since the index has answered all that was
// asked of them. Often the entries alone tell the rest.
func (s *Search) answered(n plan.Node, users map[expr.ColumnID]int) {
	switch n := n.(type) {
	case *plan.Scan:
		if n.Index == nil || !access.Ability(n.Index.Index).ByRow || n.RowMark || len(n.Numbers) != len(n.Out) {
			return
		}
		var out []plan.Column
		var numbers []int16
		for i, c := range n.Out {
			if users[c.ID] > 0 {
				out, numbers = append(out, c), append(numbers, n.Numbers[i])
			}
		}
		n.Out, n.Numbers = out, numbers
		n.IndexOnly = !s.opts.NoIndexOnlyScan && s.covers(n.Table, n.Index, numbers)
	case *plan.Sort:
		s.answered(n.Input, users)
		n.Out = n.Input.Output()
	case *plan.Limit:
		s.answered(n.Input, users)
		n.Out = n.Input.Output()
	case *plan.Join:
		s.answered(n.Left, users)
		s.answered(n.Right, users)
		n.Out = nil
		complete(n)
	}
}

func hideBelow(j *plan.Join, users map[expr.ColumnID]int) {
	for _, in := range j.Inputs() {
		switch n := in.(type) {
		case *plan.Join:
			hideBelow(n, users)
		case *plan.Scan:
			hideColumns(n, users)
		}
	}
	j.Out = nil
	complete(j)
}

// hideColumns puts the columns that nobody else mentions behind the others.
func hideColumns(n *plan.Scan, users map[expr.ColumnID]int) {
	if n.RowMark || n.Hidden > 0 || len(n.Numbers) != len(n.Out) || !slices.ContainsFunc(n.Out, func(c plan.Column) bool { return users[c.ID] == 1 }) {
		return
	}
	own := mentioned(n)
	var out, last []plan.Column
	var numbers, lastNumbers []int16
	for i, c := range n.Out {
		if users[c.ID] == 1 && own[c.ID] {
			last, lastNumbers = append(last, c), append(lastNumbers, n.Numbers[i])
		} else {
			out, numbers = append(out, c), append(numbers, n.Numbers[i])
		}
	}
	n.Out, n.Numbers, n.Hidden = slices.Concat(out, last), slices.Concat(numbers, lastNumbers), len(last)
}

func mentioned(n plan.Node) map[expr.ColumnID]bool {
	set := map[expr.ColumnID]bool{}
	plan.Expressions(n, func(e expr.Expr) { expr.Columns(e, set) })
	return set
}
