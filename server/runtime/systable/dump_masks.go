package systable

import (
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/mask"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/types/vector"
)

// dumpsLabels reports whether pg_dump reads pg_seclabel, which it does after it has locked the tables that it dumps.
func (t Tables) dumpsLabels(rel *desc.Relation) bool {
	if rel.Name != "pg_seclabel" || !t.dumping() {
		return false
	}
	for o := range t.snapshot.All(desc.ClassRelation) {
		if t.dumps(o.ID().OID) {
			return true
		}
	}
	return false
}

// withSeparatedMasks adds a label that masks with null to each column whose mask is defined outside a partial dump: by a policy for
// its tag, or on a parent table.
func (t Tables) withSeparatedMasks(rel *desc.Relation, labels *vector.Batch) *vector.Batch {
	policy := mask.Policy{Catalog: t.snapshot}
	if !policy.Any() {
		return labels
	}
	_, byTag := label.Policies(t.snapshot)
	added, _ := t.env.System.Collect(rel.OID, func(rows *system.Rows) error { // it returns only this function's error
		for o := range t.snapshot.All(desc.ClassRelation) {
			r := o.(*desc.Relation)
			if r.OID < desc.FirstUser {
				continue
			}
			rules := policy.Of(r)
			for _, n := range slices.Sorted(maps.Keys(rules)) {
				rule, on := rules[n], desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: n}
				_, labelled := label.Of(t.snapshot, privilege.MaskProvider, on)
				inherited := rule.Expression != "" && rule.Table.OID != r.OID && len(r.Parents) > 0
				if !labelled && (inherited && !t.dumps(rule.Table.OID) || rule.Origin == mask.Tagged && !t.dumps(byTag.OID)) {
					rows.Add(on.OID, on.Class, on.Sub, privilege.MaskProvider, "MASKED WITH VALUE NULL")
				}
			}
		}
		return nil
	})
	return joined(labels, added)
}

func joined(a, b *vector.Batch) *vector.Batch {
	all := a.Like()
	all.AppendRows(a.Cols, vector.Sequence(nil, a.N))
	all.AppendRows(b.Cols, vector.Sequence(nil, b.N))
	return all
}
