package store

import (
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/catalog/desc"
)

// amendments numbers the snapshots of Amend, whose versions have a range of their own.
var amendments atomic.Uint64

// Amend returns a copy of a snapshot in which some descriptors are added or replaced. Nothing is checked or stored.
func Amend(of catalog.Snapshot, objects ...desc.Object) catalog.Snapshot {
	amended := *of.(*snapshot)
	amended.own, amended.shared = amended.own.clone(), amended.shared.clone()
	amended.version = uncommitted | 1<<61 | amendments.Add(1)
	for _, o := range objects {
		amended.in(o.ID().Class).put(o)
	}
	return &amended
}
