package explain

import (
	"slices"
	"strconv"

	"datapunk/planner/plan"
)

// inputs are those of a node without the partitions that are left out before the statement runs.
func (m *maker) inputs(p plan.Node) []plan.Node {
	a, ok := p.(*plan.Append)
	if !ok || a.Prune == nil || m.options.Kept == nil {
		return p.Inputs()
	}
	kept := m.options.Kept(a)
	var list []plan.Node
	for i, in := range a.List {
		if !slices.Contains(kept, a.Leaves[i]) {
			continue
		}
		list = append(list, in)
		plan.Walk(in, func(n plan.Node) { // those that are left are numbered anew
			if scan, ok := n.(*plan.Scan); ok && scan.Of != nil && m.alias(scan, scan.Alias) == scan.Alias {
				m.aliases[scan] = scan.Of.Alias + "_" + strconv.Itoa(1+slices.Index(kept, a.Leaves[i]))
			}
		})
	}
	return list
}

// removed tells how many these are; the text form does not if there are none.
func (n *Node) removed(count int) {
	p := Property{Name: "Subplans Removed", Value: int64(count)}
	if count > 0 {
		p.text = strconv.Itoa(count)
	}
	n.Props = append(n.Props, p)
}
