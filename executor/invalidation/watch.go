package invalidation

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/types/datetime"
)

// Watch finds the changes of writers that do not know a new log, by the versions of the storages that its aggregate reads. It is
// coarser than the queue: any commit in a chunk invalidates all of the chunk.
type Watch struct {
	// Since is the snapshot up to which changes are accounted for.
	Since kv.Timestamp `json:"since"`
	// Started is the start of the node that has taken the snapshot. Storage versions count only the commits since then.
	Started datetime.Timestamp `json:"started"`
	// Storages has the text of the set of storages that were read then. A table can be attached or truncated without a write.
	Storages string `json:"storages"`
}

// Storages returns the field of a watch that starts now.
func (l Log) Storages(c catalog.Snapshot) string {
	var set partition.Ranges = sliceutil.Map(l.Inputs(c), storageOf)
	return set.Union().String()
}

func storageOf(r *desc.Relation) partition.Range {
	return partition.Range{First: int64(r.Storage), Last: int64(r.Storage)}
}

// Unlogged returns the times that may have changed during a watch. started is the start of this node.
func (l Log) Unlogged(view kv.View, c catalog.Snapshot, w Watch, started datetime.Timestamp) (changed partition.Ranges) {
	versions, versioned := kv.As[kv.VersionedView](view)
	source := l.Relation.Dataflow.Feeds[0].Table
	known, _ := partition.ParseRanges(w.Storages)
	for _, r := range l.Inputs(c) {
		if r.Storage == 0 || r.Partition != nil {
			continue
		}
		if versioned && w.Started == started && known.Intersect(partition.Ranges{storageOf(r)}) != nil {
			if last, _ := versions.StorageVersion(kv.StorageID(r.Storage)); last <= w.Since {
				continue
			}
		}
		if partition.Descends(c, r, source) && !slices.ContainsFunc(JoinedLogs(c, r), func(log *desc.Relation) bool { return log.OID == l.Relation.OID }) {
			changed = append(changed, partition.RangeWithin(c, r, source))
		} else {
			changed = append(changed, partition.AllKeys)
		}
	}
	return changed.Union()
}

// Inputs returns the tables whose writers append to the log, with their partitions.
func (l Log) Inputs(c catalog.Snapshot) []*desc.Relation {
	tables := c.Relation(l.Relation.Dataflow.Feeds[0].Table).InheritanceTree(c)
	for _, j := range joinsOf(c) {
		if j.log.OID == l.Relation.OID && !j.denied {
			tables = append(tables, j.table.InheritanceTree(c)...)
		}
	}
	return tables
}
