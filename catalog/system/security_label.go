package system

import (
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/types"
)

// eachLabel visits the labels that are stored with the comments of a class.
func eachLabel(s *Source, class types.OID, visit func(on desc.ID, provider, label string)) {
	for o := range s.All(class) {
		c := o.(*desc.Comment)
		for _, provider := range slices.Sorted(maps.Keys(c.Labels)) {
			visit(c.On, provider, c.Labels[provider])
		}
	}
}

// securityLabels is pg_seclabel.
func securityLabels() Table {
	return Table{Name: "pg_seclabel", Fill: func(r *Rows, s *Source) {
		eachLabel(s, desc.ClassComment, func(on desc.ID, provider, label string) { r.Add(on.OID, on.Class, on.Sub, provider, label) })
	}}
}

// sharedSecurityLabels is pg_shseclabel.
func sharedSecurityLabels() Table {
	return Table{Name: "pg_shseclabel", Fill: func(r *Rows, s *Source) {
		eachLabel(s, desc.ClassSharedComment, func(on desc.ID, provider, label string) { r.Add(on.OID, on.Class, provider, label) })
	}}
}
