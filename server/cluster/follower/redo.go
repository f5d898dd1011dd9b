package follower

import (
	"slices"
	"sync/atomic"

	"datapunk/catalog/note"
	"datapunk/catalog/store"
	"datapunk/index/column"
	"datapunk/kv"
	"datapunk/server/cluster/distsql"
	"datapunk/server/command/notify"
	"datapunk/server/maintenance"
	"datapunk/server/monitor/tablestats"
	"datapunk/types/datetime"
)

// Node is the state in memory that has to follow the commits of other nodes.
type Node struct {
	Catalog        *store.Store
	Rows           *tablestats.RowCounts
	DistSQL        *distsql.Node
	Maintenance    *maintenance.Node
	Notifications  *notify.Hub
	Follows        func() bool
	CatalogChanged *atomic.Uint64 // the last redone commit that changed the catalog
	LastReplay     *atomic.Int64  // the time of the last redone commit
}

// NewWatcher returns what applies redone commits to a Node.
func NewWatcher(n Node) kv.Watcher {
	return &redone{node: n, catalog: store.ReplayedChanges{Store: n.Catalog}, counts: map[kv.StorageID]tablestats.Delta{}}
}

// redone keeps the engine's memory up with the commits that a follower redoes (kv.Watcher).
type redone struct {
	node    Node
	catalog store.ReplayedChanges
	counts  map[kv.StorageID]tablestats.Delta
	moment  *distsql.Snapshot  // that the commit is, or nil
	written kv.StorageID       // by the last step
	forks   []uint32           // the new storages that are not empty
	unseen  []tablestats.Delta // of commits that readers do not see yet

	notified []note.Notification // by commits that readers do not see yet
	applied  int                 // how many of them belong to applied commits
}

func (r *redone) Step(step *kv.Step) (err error) {
	add := func(id kv.StorageID, n int64) {
		c := r.counts[id]
		r.counts[id] = tablestats.Delta{Storage: uint32(id), Rows: c.Rows + n, Changed: c.Changed + 1}
	}
	switch step.Kind {
	case kv.StepPut, kv.StepDelete:
		if r.written = step.Storage(); r.written == store.Storage {
			return r.catalog.Step(step)
		}
	case kv.StepFork:
		r.forks = append(r.forks, uint32(step.Storage()))
	case kv.StepLoad:
		if !kv.IsOverflow(step.Key) {
			add(step.Storage(), column.LoadedRows(step.Key, step.Value))
		}
	case kv.StepNote:
		switch kind, body := note.Split(step.Value); kind {
		case note.Moment:
			r.moment, err = r.node.DistSQL.PinSnapshot(body)
		case note.Notified:
			var n note.Notification
			n, err = note.ReadNotification(body)
			r.notified = append(r.notified, n)
		case note.Inserted:
			add(r.written, 1)
		case note.Updated:
			add(r.written, 0)
		case note.Deleted:
			add(r.written, -1)
		}
	}
	return err
}

func (r *redone) Applied(at kv.Timestamp) {
	e := r.node
	r.applied = len(r.notified)
	made := func(storage uint32) {
		if !slices.Contains(r.forks, storage) {
			e.Rows.Create(storage)
		}
	}
	defer func() { r.forks = nil }()
	r.catalog.Sizes(made, func(storage uint32, rows float64) {
		if r.counts[kv.StorageID(storage)].Changed == 0 { // else the commit may have written more after it counted
			e.Rows.Set(storage, int64(rows))
		}
	})
	for _, c := range r.counts {
		e.Rows.Replay(c.Storage, c.Rows, c.Changed)
		r.unseen = append(r.unseen, c)
	}
	clear(r.counts)
	if r.catalog.Dirty() {
		e.CatalogChanged.Store(uint64(at))
		r.catalog.Publish()
	}
	if r.moment != nil {
		e.DistSQL.PublishSnapshot(r.moment, at)
		r.moment = nil
	}
}

func (r *redone) Shown(last kv.Timestamp) {
	if r.node.Follows() {
		r.node.LastReplay.Store(int64(datetime.TimestampOf(last.Time())))
	}
	for _, c := range r.unseen { // segments that were made before now lack these rows
		r.node.Rows.AddWritten(c.Storage, c.Changed)
		r.node.Maintenance.NoteLoad(c.Rows)
	}
	r.unseen = r.unseen[:0]
	r.node.Notifications.Relay(r.notified, last, r.node.Follows())
	r.notified, r.applied = nil, 0
}

func (r *redone) Abandoned() {
	if r.moment != nil {
		r.moment.Abandon()
		r.moment = nil
	}
	r.notified = r.notified[:r.applied]
	r.catalog.Forget()
	clear(r.counts)
}
