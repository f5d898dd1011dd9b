package pass

import (
	"slices"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
)

func (x *Context) skipScans() {
	if r := x.readOnly(); r.whole && !r.perGroup && len(x.Plan.Subplans) == 0 {
		return
	}
	for _, n := range x.Plan.Trees() {
		markSkipScans(n)
	}
}

// markSkipScans lets an index scan skip entries with the same key prefix when each prefix is needed once:
//
//	SELECT DISTINCT customer FROM orders ORDER BY customer LIMIT 10
func markSkipScans(root plan.Node) {
	plan.Walk(root, func(n plan.Node) {
		u, ok := n.(*plan.Unique)
		if !ok {
			return
		}
		in := u.Input
		if p, ok := in.(*plan.Project); ok && !p.Sets && !slices.ContainsFunc(p.Exprs, rewrite.HasEffects) {
			in = p.Input
		}
		scan, ok := in.(*plan.Scan)
		if !ok || scan.Index == nil || scan.FirstPerGroup != nil || scan.Index.OID == scan.Table.Primary ||
			!access.Ability(scan.Index.Index).Ordered || !scan.IndexOnly {
			return
		}
		// Skipping needs a scan without filters: the first entry of a key prefix might fail them while a later one
		// passes.
		if len(scan.Filter)+len(scan.EntryFilter)+len(scan.RuntimeFilters) > 0 || len(scan.Implied) > 0 || scan.RowMark ||
			scan.Bitmap != nil || scan.MaxRows > 0 || scan.Cursor != "" {
			return
		}
		most := 0
		for _, number := range scan.Numbers {
			at := slices.IndexFunc(scan.Index.Index.Keys,
				func(k desc.IndexKey) bool { return k.Column == number && number > 0 })
			if at < 0 {
				return
			}
			most = max(most, at+1)
		}
		if most < len(scan.Index.Index.Keys) || !scan.Index.Index.Unique {
			scan.DistinctPrefix = most
		}
	})
}
