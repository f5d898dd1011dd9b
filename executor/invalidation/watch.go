package invalidation

import (
	"math/rand/v2"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/kv"
)

// Watch finds the changes of writers that do not know a new log, by the versions of the storages that its aggregate reads. It is
// coarser than the queue: any commit in a chunk invalidates all of the chunk.
type Watch struct {
	// Since is the snapshot up to which changes are accounted for.
	Since kv.Timestamp `json:"since"`
	// Process identifies the run of the server that has taken the snapshot, because storage versions are not durable.
	Process uint64 `json:"process"`
}

var process = rand.Uint64() | 1

// NewWatch starts a watch.
func (l Log) NewWatch() (Watch, error) {
	view, err := l.Txn.Newest(l.Context)
	if err != nil {
		return Watch{}, err
	}
	defer view.Close()
	return Watch{view.Snapshot(), process}, nil
}

// Unlogged returns the times that may have changed during a watch, and the watch that continues it.
func (l Log) Unlogged(view kv.View, c catalog.Snapshot, w Watch) (changed partition.Ranges, next Watch) {
	if w == (Watch{}) {
		return nil, w
	}
	versions, versioned := kv.As[kv.VersionedView](view)
	source := l.Relation.Dataflow.Feeds[0].Table
	for _, r := range l.Inputs(c) {
		if r.Storage == 0 || r.Partition != nil {
			continue
		}
		if versioned && w.Process == process {
			if last, _ := versions.StorageVersion(kv.StorageID(r.Storage)); last <= w.Since {
				continue
			}
		}
		if partition.Descends(c, r, source) {
			changed = append(changed, partition.RangeWithin(c, r, source))
		} else {
			changed = append(changed, partition.AllKeys)
		}
	}
	return changed.Union(), Watch{view.Snapshot(), process}
}

// Inputs returns the tables whose writers append to the log, with their partitions.
func (l Log) Inputs(c catalog.Snapshot) []*desc.Relation {
	tables := c.Relation(l.Relation.Dataflow.Feeds[0].Table).Family(c)
	for _, j := range joinsOf(c) {
		if j.log.OID == l.Relation.OID {
			tables = append(tables, j.table.Family(c)...)
		}
	}
	return tables
}
