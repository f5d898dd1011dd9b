package explain

import (
	"fmt"
	"slices"

	"datapunk/planner/plan"
)

// foreignScan describes the scan of a foreign table, with the lines that its wrapper adds.
func (m *maker) foreignScan(n *Node, x *plan.ForeignScan) {
	alias, several := m.alias(x, x.Alias), m.several
	m.on(n, "Foreign Scan", x.Table, alias)
	n.Fields = slices.Insert(n.Fields, 1, Property{Name: "Operation", Value: "Select"})
	m.several = m.options.Verbose // the scan's own filter has unqualified columns
	m.relation(x.Out, alias)
	m.several = several
	if len(x.Filter) > 0 {
		n.add("Filter", m.conds(x.Filter))
	}
	m.relation(x.Out, alias)
	if x.Explain == nil {
		return
	}
	for _, p := range x.Explain(x, m.options.Costs) {
		text := fmt.Sprint(p.Value)
		if p.Unit != "" {
			text += " " + p.Unit
		}
		n.Props = append(n.Props, Property{Name: p.Name, Value: p.Value, text: text})
	}
}
