package store

import (
	"context"
	"encoding/json"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/types"
)

// Clone copies the objects of one database to another.
func (s *Store) Clone(ctx context.Context, txn kv.Txn, from catalog.Snapshot, to types.OID, renew func(desc.Object) (desc.Object, error)) error {
	s.trim()
	st := s.newDatabaseState()
	for id, o := range from.(*snapshot).own.objects.all() {
		// A copy of a subscription would read the same slot as the original.
		if s.isSystem(o) || id.Class == desc.ClassSubscription || id.Class == desc.ClassSubscribedTable || desc.CommentedClass(id.Class) == desc.ClassSubscription {
			continue
		}
		o, err := renew(o)
		if err != nil {
			return err
		} else if o == nil {
			continue
		}
		value, err := json.Marshal(storedForm(o))
		if err != nil {
			return err
		}
		if err := write(ctx, txn, objectKey(to, id), value); err != nil {
			return err
		}
		if _, err := s.addStored(st, id.Class, value); err != nil { // which shares what other copies have
			return err
		}
	}
	txn.OnCommit(func(kv.Timestamp) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.noteCommit()
		e := s.entryOf(to)
		if e.committed = s.mu.version; e.state == nil && e.loading == nil { // else its first session has come already
			s.install(to, e, st)
		}
	})
	return nil
}

func (s *Store) isSystem(o desc.Object) bool {
	return s.initial.objects.at(o.ID()) == o
}

// DropDatabase removes a dropped database's objects.
func (s *Store) DropDatabase(ctx context.Context, txn kv.Txn, database types.OID) error {
	source, err := s.latest(database)
	if err != nil {
		return err
	}
	for id, o := range source.own.objects.all() {
		if s.isSystem(o) {
			continue
		}
		if err := write(ctx, txn, objectKey(database, id), nil); err != nil {
			return err
		}
	}
	txn.OnCommit(func(kv.Timestamp) { s.forget(database) })
	return nil
}

func (s *Store) forget(database types.OID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.databases, database)
	delete(s.mu.loaded, database)
	s.mu.dropped = append(s.mu.dropped, database)
	s.noteCommit()
}

// Bootstrap writes the initial objects of a new node, by database. Database 0 has the shared objects.
func (s *Store) Bootstrap(ctx context.Context, txn kv.Txn, objects map[types.OID][]desc.Object) error {
	for database, list := range objects {
		var changes []change
		for _, o := range list {
			value, err := json.Marshal(storedForm(o))
			if err != nil {
				return err
			}
			if err := write(ctx, txn, objectKey(database, o.ID()), value); err != nil {
				return err
			}
			changes = append(changes, change{database: database, id: o.ID(), object: o})
		}
		txn.OnCommit(func(kv.Timestamp) { s.publish(changes) })
	}
	return nil
}
