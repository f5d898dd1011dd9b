package stats

import (
	"sync"

	"datapunk/catalog/desc"
	"datapunk/executor/tally"
	"datapunk/kv"
)

// owners maps storages to relations.
type owners struct {
	mu struct {
		sync.Mutex
		now, before map[kv.StorageID]tally.ID // a table may have left its storage since it was read
	}
}

// find returns the relations of some storages. It omits the catalog and tables that were dropped before they were seen.
func (o *owners) find(e *Node, touched map[kv.StorageID]kv.Touched) map[kv.StorageID]tally.ID {
	o.mu.Lock()
	defer o.mu.Unlock()
	for id := range touched {
		if _, known := o.mu.now[id]; !known && id >= kv.FirstStorage {
			o.mu.now, o.mu.before = e.StorageOwners(), o.mu.now
			break
		}
	}
	found := map[kv.StorageID]tally.ID{}
	for id := range touched {
		if owner, ok := o.mu.now[id]; ok {
			found[id] = owner
		} else if owner, ok := o.mu.before[id]; ok {
			found[id] = owner
		}
	}
	return found
}

// StorageOwners maps the storages of the tables and indexes in the loaded catalogs to their relations.
func (e *Node) StorageOwners() map[kv.StorageID]tally.ID {
	all := map[kv.StorageID]tally.ID{}
	for _, d := range e.Catalog.Loaded() {
		snapshot, err := e.Catalog.Latest(d.OID)
		if err != nil {
			continue // dropped
		}
		for c := range snapshot.All(desc.ClassRelation) {
			r := c.(*desc.Relation)
			id := kv.StorageID(r.Storage)
			if _, shared := all[id]; id != 0 && (!shared || r.HasRows()) { // a table's rows are in its primary key
				all[id] = tally.ID{Database: d.OID, Relation: r.OID}
			}
		}
	}
	return all
}

// Collect adds what the store has read since the last time to the counts of tables and indexes.
func (e *Node) Collect() {
	touched := e.DB.Touched()
	if len(touched) == 0 {
		return
	}
	for id, owner := range e.owners.find(e, touched) {
		t := touched[id]
		e.Tally.Touch(owner, tally.Blocks{Touched: t.Bytes, Disk: t.Read, Time: t.Time.Microseconds()})
	}
}
