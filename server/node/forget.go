package node

import (
	"datapunk/catalog/desc"
	"datapunk/executor/tally"
)

// forgetDropped removes the counters of storages, relations and functions that are gone. Those of a storage that a transaction has
// just created may go too, and are then estimated again.
func (s *service) forgetDropped() {
	e := s.engine
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return
	}
	storages, relations, functions := map[uint32]bool{}, map[tally.ID]bool{}, map[tally.ID]bool{}
	for d := range shared.All(desc.ClassDatabase) {
		database := d.ID().OID
		snapshot, err := e.Catalog.Latest(database)
		if err != nil {
			return
		}
		for o := range snapshot.All(desc.ClassRelation) {
			storages[o.(*desc.Relation).Storage], relations[tally.ID{Database: database, Relation: o.ID().OID}] = true, true
		}
		for o := range snapshot.All(desc.ClassProc) {
			functions[tally.ID{Database: database, Relation: o.ID().OID}] = true
		}
	}
	e.RetainStorages(storages)
	e.Stats().Tally.Forget(func(id tally.ID) bool { return !relations[id] })
	e.Stats().Tally.ForgetCalls(func(id tally.ID) bool { return !functions[id] })
}
