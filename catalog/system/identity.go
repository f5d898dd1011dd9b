package system

import (
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
)

// withSharedIdentity returns column n of a relation as pg_attribute shows it.
func withSharedIdentity(s *Source, r *desc.Relation, n int16) *desc.Column {
	if r.Bound != nil && compat.PartitionIdentity.In(s.Level()) {
		if shared := r.SharedIdentity(n, s.Relation); shared != nil {
			c := r.Columns[n-1]
			c.Identity = shared.Identity
			return &c
		}
	}
	return &r.Columns[n-1]
}
