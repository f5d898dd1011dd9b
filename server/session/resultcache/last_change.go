package resultcache

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/types"
)

// LastChange returns an upper bound on the last commit that changed any of some relations.
func LastChange(view kv.View, snapshot catalog.Snapshot, relations map[types.OID]bool) (last kv.Timestamp) {
	versions, versioned := kv.As[kv.VersionedView](view)
	for oid := range relations {
		switch r := snapshot.Relation(oid); {
		case !versioned || r == nil || r.Kind == desc.ForeignTable:
			return ^kv.Timestamp(0)
		case r.Storage != 0:
			changed, _ := versions.StorageVersion(kv.StorageID(r.Storage))
			last = max(last, changed, kv.Timestamp(r.Since))
		}
	}
	return last
}
