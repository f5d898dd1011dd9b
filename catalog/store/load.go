package store

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// load brings a catalog into memory, or waits for another caller that does. It may be evicted again at once.
//
// A commit is applied to the key-value store before it is published. So the scan, which ignores snapshots, sees all that were
// published before it began. Those published later are applied to its result once more.
func (s *Store) load(database types.OID) error {
	s.mu.Lock()
	e := s.mu.databases[database]
	if e == nil && s.origin != nil {
		e = s.entryOf(database)
	}
	if e == nil {
		s.mu.Unlock()
		return pgerr.Newf(pgerr.UndefinedDatabase, "database %d does not exist", database)
	}
	if loading := e.loading; loading != nil || e.state != nil {
		if s.mu.Unlock(); loading != nil {
			<-loading
		}
		return nil
	}
	e.loading = make(chan struct{})
	s.mu.Unlock()

	var st *state
	err := pgerr.Guard(func() (err error) {
		st, err = s.read(database)
		return err
	})

	s.mu.Lock()
	if err == nil && s.mu.databases[database] == e {
		e.restoreTransient(st)
		for _, c := range e.pending {
			st.apply(c)
		}
		s.install(database, e, st)
	}
	close(e.loading)
	e.loading, e.pending = nil, nil
	s.mu.Unlock()
	s.trim()
	return err
}

// install makes st the catalog of a database. It gets a new version, since nothing that was derived from an earlier copy may be
// used with it: types are compared by address. The caller holds the mutex.
func (s *Store) install(database types.OID, e *entry, st *state) {
	s.advance()
	e.state, e.version, s.mu.loaded[database] = st, s.mu.version, e
	s.touch(e)
	for _, o := range st.objects.all() {
		s.setScope(database, o)
	}
}

// read returns the newest stored catalog of a database.
func (s *Store) read(database types.OID) (*state, error) {
	if s.origin != nil {
		return s.origin(database)
	}
	txn, end := kv.Begin(s.db, kv.TxnOptions{ReadOnly: true})
	defer end()
	st, err := s.readState(s.ctx, txn.LatestScan(spanOf(database), kv.ScanOptions{}), func(desc.Object) error { return nil })
	if err != nil {
		return nil, fmt.Errorf("reading the catalog of database %d: %w", database, err)
	}
	return st, nil
}

// newDatabaseState returns a state that has only the system objects.
func (s *Store) newDatabaseState() *state {
	st := s.initial.clone()
	st.known, st.types, st.definitions = &typeInterner{}, &sync.Map{}, &sync.Map{}
	st.epoch, st.bytes = stamps.Add(1), stateBytes
	return st
}

// readState builds a catalog from a scan of a database's descriptors, each of which must pass check.
func (s *Store) readState(ctx context.Context, scan kv.Scanner, check func(desc.Object) error) (*state, error) {
	st := s.newDatabaseState()
	return st, rows(ctx, scan, func(b *kv.Batch, i int) error {
		if len(b.Key(i)) != keyLen {
			return fmt.Errorf("%w: catalog key %x", kv.ErrCorrupt, b.Key(i))
		}
		o, err := s.addStored(st, types.OID(binary.BigEndian.Uint32(b.Key(i)[8:])), b.Value(i))
		if err != nil {
			return err
		}
		return check(o)
	})
}

// addStored decodes a descriptor, and adds it to a state. Of a system object only the privileges count.
func (s *Store) addStored(st *state, class types.OID, value []byte) (desc.Object, error) {
	o, err := s.relations.decode(class, value, st)
	if err != nil {
		return nil, err
	}
	if system := s.initial.objects.at(o.ID()); system == nil || o.ID() == builtinSchemaID {
		st.put(o)
	} else if r, ok := system.(*desc.Relation); ok {
		st.put(granted(r, o.(*desc.Relation)))
	}
	if system := s.initial.names.At(o.Lookup()); system != nil && system.ID() != o.ID() && system.ID() != builtinSchemaID {
		st.names.Set(o.Lookup(), st.objects.at(system.ID())) // a later release has taken the name
	}
	return o, nil
}
