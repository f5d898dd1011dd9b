package store

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"weak"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/maputil"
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
		e = &entry{}
		s.mu.databases[database] = e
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
	st, err := s.readState(context.Background(), txn.LatestScan(spanOf(database), kv.ScanOptions{}), func(desc.Object) error { return nil })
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
		o, err := s.relations.decode(types.OID(binary.BigEndian.Uint32(b.Key(i)[8:])), b.Value(i), st)
		if err == nil {
			err = check(o)
		}
		if err != nil {
			return err
		}
		switch system := s.initial.objects.at(o.ID()).(type) {
		case nil, *desc.Schema: // the built-in schema is stored with its privileges
			if system == nil || o.ID() == builtinSchemaID {
				st.put(o)
			}
		case *desc.Relation:
			st.put(granted(system, o.(*desc.Relation)))
		}
		if system := s.initial.names.at(o.Lookup()); system != nil && system.ID() != o.ID() && system.ID() != builtinSchemaID {
			st.names.set(o.Lookup(), st.objects.at(system.ID())) // a later release has taken the name
		}
		return nil
	})
}

// relationInterner lets branches and copies of a database share the columns, constraints and other parts of the relations that
// they have not changed. It also saves decoding these. It is safe for concurrent use.
type relationInterner struct {
	mu       sync.Mutex
	byDigest map[[sha256.Size]byte]weak.Pointer[desc.Relation] // of the stored descriptor, without its storage
	live     int                                               // entries after the last sweep
}

// storageField begins the only field in which a copy of a relation differs from the original.
var storageField = []byte(`"storage":`)

// decode returns a stored descriptor, upgraded for the state to which it is being added.
func (in *relationInterner) decode(class types.OID, value []byte, st *state) (desc.Object, error) {
	var digest [sha256.Size]byte
	var storage uint64
	if class == desc.ClassRelation {
		before, after, _ := bytes.Cut(value, storageField)
		rest := bytes.TrimLeft(after, "0123456789")
		storage, _ = strconv.ParseUint(string(after[:len(after)-len(rest)]), 10, 32) // 0 if there is none
		hash := sha256.New()
		hash.Write(before)
		hash.Write(rest)
		hash.Sum(digest[:0])
		if r := in.copy(digest, uint32(storage)); r != nil {
			return r, nil
		}
	}
	o, err := decode(class, value)
	if err != nil {
		return nil, err
	}
	r, _ := o.(*desc.Relation)
	if r != nil && r.Storage == uint32(storage) && bytes.Count(value, storageField) <= 1 && !mayHaveWholeRows(r) {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.add(digest, r)
		return r, nil
	}
	desc.UpgradeWholeRows(o, st.relation)
	return o, nil
}

// mayHaveWholeRows reports whether desc.UpgradeWholeRows could change a relation.
func mayHaveWholeRows(r *desc.Relation) bool {
	has := func(stored string) bool {
		return token.ReplaceRows(stored, func(token.RowOfColumns) string { return token.ColumnText(0) }) != stored
	}
	return slices.ContainsFunc(r.Checks, func(c desc.Check) bool { return has(c.Expr) }) ||
		r.Index != nil && (has(r.Index.Predicate) || slices.ContainsFunc(r.Index.Keys, func(k desc.IndexKey) bool { return has(k.Expr) }))
}

// copy returns a shallow copy of a known relation with another storage, or nil.
func (in *relationInterner) copy(digest [sha256.Size]byte, storage uint32) *desc.Relation {
	in.mu.Lock()
	defer in.mu.Unlock()
	known := in.byDigest[digest].Value()
	if known == nil {
		return nil
	}
	r := new(*known)
	r.Storage = storage
	in.add(digest, r) // the newest copy is evicted last
	return r
}

// add needs the mutex. It removes the entries of evicted relations whenever their number has doubled.
func (in *relationInterner) add(digest [sha256.Size]byte, r *desc.Relation) {
	if maputil.Put(&in.byDigest, digest, weak.Make(r)); len(in.byDigest) > 2*in.live {
		maps.DeleteFunc(in.byDigest, func(_ [sha256.Size]byte, p weak.Pointer[desc.Relation]) bool { return p.Value() == nil })
		in.live = len(in.byDigest)
	}
}
