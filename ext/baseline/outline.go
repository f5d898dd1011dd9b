package baseline

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/planner/hint"
	"datapunk/planner/plan"
	"datapunk/types/format"
)

// outline is the access paths, join methods and join order of a plan, in the language of pg_hint_plan.
type outline string

// outliner collects the hints of a plan.
type outliner struct {
	catalog catalog.Snapshot
	scans   map[string][]*plan.Scan // by reference; several for partitions, and for an alias that subqueries repeat
	hints   []string
}

func outlineOf(p *plan.Plan, c catalog.Snapshot) outline {
	o := outliner{catalog: c, scans: map[string][]*plan.Scan{}}
	for _, tree := range p.Trees() {
		o.addLeading(o.visit(tree))
	}
	for reference, scans := range o.scans {
		o.addScan(reference, scans)
	}
	slices.Sort(o.hints)
	return outline(strings.Join(slices.Compact(o.hints), " "))
}

func (o *outliner) add(keyword string, names ...string) {
	for i, name := range names {
		names[i] = format.QuoteIdent(name)
	}
	o.hints = append(o.hints, keyword+"("+strings.Join(names, " ")+")")
}

func (o *outliner) addLeading(order string) {
	if strings.HasPrefix(order, "(") {
		o.hints = append(o.hints, "Leading("+order+")")
	}
}

var joinKeywords = [...]string{plan.HashJoin: "HashJoin", plan.NestLoop: "NestLoop", plan.MergeJoin: "MergeJoin"}

// visit returns a tree's join order as Leading writes it, or "" if the tree is more than a join of distinctly named tables.
func (o *outliner) visit(n plan.Node) string {
	switch n := n.(type) {
	case *plan.Scan:
		o.scans[n.Reference()] = append(o.scans[n.Reference()], n)
		return format.QuoteIdent(n.Reference())
	case *plan.Join:
		left, right, references := o.visit(n.Left), o.visit(n.Right), plan.References(n)
		if left == "" || right == "" || len(references) < len(plan.References(n.Left))+len(plan.References(n.Right)) {
			o.addLeading(left)
			o.addLeading(right)
			return ""
		}
		o.add(joinKeywords[n.Method], references...)
		return "(" + left + " " + right + ")"
	}
	var orders []string
	for _, input := range n.Inputs() {
		orders = append(orders, o.visit(input))
	}
	if orders = slices.Compact(orders); len(orders) == 1 {
		return orders[0]
	}
	for _, order := range orders {
		o.addLeading(order)
	}
	return ""
}

// addScan adds the method of the most expensive among the scans of a reference, and the indexes of them all.
func (o *outliner) addScan(reference string, scans []*plan.Scan) {
	var indexes []string
	main := scans[0]
	for _, scan := range scans {
		if scan.Est.Total > main.Est.Total {
			main = scan
		}
		plan.Walk(scan, func(n plan.Node) {
			if s, ok := n.(*plan.Scan); ok && s.Index != nil && s.Index != plan.ByPlace {
				indexes = append(indexes, o.rootIndex(s.Index).Name)
			}
		})
	}
	slices.Sort(indexes)
	names := append([]string{reference}, slices.Compact(indexes)...)
	switch {
	case main.Found != nil:
		o.add("BitmapScan", names...)
	case main.Index == nil:
		o.add("SeqScan", reference)
	case main.Index == plan.ByPlace:
		o.add("TidScan", reference)
	case main.IndexOnly:
		o.add("IndexOnlyScan", names...)
	default:
		o.add("IndexScan", names...)
	}
}

// rootIndex returns the partitioned index that an index belongs to, so that partition pruning does not change an outline.
func (o *outliner) rootIndex(index *desc.Relation) *desc.Relation {
	if parent := o.catalog.Relation(index.Index.Parent); parent != nil {
		return o.rootIndex(parent)
	}
	return index
}

// hints parses an outline. A hint list has one valid Leading, so that one gets the steps of all the plan's join trees.
func (o outline) hints() *hint.List {
	list := hint.Read(string(o))
	order := list.Order()
	for _, h := range list.Hints {
		if h.Kind == hint.Leading && h.State == hint.Overruled {
			order.Steps = append(order.Steps, h.Steps...)
		}
	}
	return list
}

func hasJoin(p *plan.Plan) (found bool) {
	for _, tree := range p.Trees() {
		plan.Walk(tree, func(n plan.Node) {
			_, join := n.(*plan.Join)
			found = found || join
		})
	}
	return found
}
