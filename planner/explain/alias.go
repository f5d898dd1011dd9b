package explain

import (
	"cmp"
	"slices"
	"strconv"

	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// named is a node that reads a relation, by the name that the query has for it.
type named struct {
	node  plan.Node
	alias string
	first expr.ColumnID // of its columns, 0 if none is read
}

// aliases gives names to relations that have the same one in different parts of a query: as in PostgreSQL, a number goes behind
// the name of each but the first.
func aliases(p *plan.Plan) map[plan.Node]string {
	var list []named
	for _, tree := range p.Trees() {
		plan.Walk(tree, func(n plan.Node) {
			x := named{node: n}
			switch n := n.(type) {
			case *plan.Scan:
				x.alias = n.Alias
			case *plan.SystemScan:
				x.alias = n.Alias
			case *plan.FunctionScan:
				x.alias = n.Alias
			case *plan.ForeignScan:
				x.alias = n.Alias
			case *plan.FileScan:
				x.alias = n.Alias
			case *plan.CTEScan:
				x.alias = n.Alias
			}
			if x.alias == "" {
				return
			}
			for _, c := range n.Output() {
				if x.first == 0 || c.ID < x.first {
					x.first = c.ID
				}
			}
			list = append(list, x)
		})
	}
	slices.SortStableFunc(list, func(a, b named) int { return cmp.Compare(a.first-1, b.first-1) }) // 0 is the last
	out, used, same := map[plan.Node]string{}, map[string]bool{}, map[named]string{}               // by alias and column
	for _, x := range list {
		relation := named{alias: x.alias, first: x.first}
		if name, again := same[relation]; again && x.first != 0 { // the relation is read in several ways
			out[x.node] = name
			continue
		}
		name := x.alias
		for i := 1; used[name]; i++ {
			name = x.alias + "_" + strconv.Itoa(i)
		}
		used[name], same[relation], out[x.node] = true, name, name
	}
	return out
}

// alias is the name of a relation in the plan.
func (m *maker) alias(n plan.Node, alias string) string {
	if name := m.aliases[n]; name != "" {
		return name
	}
	return alias
}
