// Package store implements the interfaces of package catalog on the key-value store.
//
// A descriptor's key is the catalog's storage ID followed by the database (0 for shared objects), class, OID and sub-ID, each
// as 4 big-endian bytes. Its value is JSON. All descriptors are also held in memory, in immutable states that snapshots share.
// A commit publishes the new state before it releases its locks, so a transaction that acquires a lock sees the catalog changes
// of the previous holder.
package store

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"sync"
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/collate"
)

// The fixed storages.
const (
	Storage     kv.StorageID = 1 // descriptors
	CellStorage kv.StorageID = 2 // the OID counter, sequences, row numbers
	// OriginStorage has the progress of each replication origin.
	OriginStorage kv.StorageID = 5
	// BuildStorage has the checkpoints of concurrent index builds.
	BuildStorage kv.StorageID = 9
	// HistoryStorage has the DDL history and the required lint rules.
	HistoryStorage kv.StorageID = 11
)

// Store holds the catalogs of all databases of a node. It implements catalog.Store.
type Store struct {
	db      kv.DB
	system  []desc.Object // in every database, never stored
	builtin builtin
	scopes  kv.ScopedDB // is informed of each storage's database; may be nil
	// OnSharedChange, if set before the store is used, is called when a role, database or other shared object changes. It must not
	// block or call the store.
	OnSharedChange func()
	// Gate, if set before the store is used, sees all changes.
	Gate Gate
	// Supported, if set before the store is used, fails for a descriptor that this binary cannot handle. It sees those that are
	// written, read from the past, or committed by a prepared transaction.
	Supported func(desc.Object) error

	mu struct {
		sync.RWMutex
		shared    *state
		databases map[types.OID]*state
		version   uint64
		changed   map[types.OID]uint64 // the version that last changed each database, and under 0 the shared objects
		advanced  chan struct{}        // closed by the next version
	}
	version atomic.Uint64 // mu.version, for LatestCached; 0 until a fork has changed
	drafts  atomic.Uint64 // counter for the versions of uncommitted snapshots
}

// builtin indexes the built-in types outside pg_catalog, which every database has.
type builtin struct {
	byOID  map[types.OID]*types.Type
	byName map[desc.Lookup]*types.Type
}

// Open loads the catalogs of all databases. system lists the built-in objects of every database, and domains the built-in types
// that types.Builtins lacks.
func Open(ctx context.Context, db kv.DB, system []desc.Object, domains ...*types.Type) (*Store, error) {
	s := &Store{db: db, system: system, builtin: builtin{map[types.OID]*types.Type{}, map[desc.Lookup]*types.Type{}}}
	for _, t := range domains {
		s.builtin.byOID[t.OID] = t
		s.builtin.byName[desc.Lookup{Class: desc.ClassType, Namespace: t.Schema, Name: t.Name}] = t
	}
	s.mu.shared = newState()
	s.mu.databases = map[types.OID]*state{}
	s.mu.version, s.mu.changed, s.mu.advanced = 1, map[types.OID]uint64{0: 1}, make(chan struct{})
	s.version.Store(s.mu.version)
	s.scopes, _ = kv.As[kv.ScopedDB](db)
	txn, end := kv.Begin(db, kv.TxnOptions{ReadOnly: true})
	defer end()
	prefix := kv.StoragePrefix(nil, Storage)
	scan := txn.LatestScan(kv.Span{Start: prefix, End: kv.StoragePrefix(nil, Storage+1)}, kv.ScanOptions{})
	defer scan.Close()
	var batch kv.Batch
	for {
		if err := scan.Next(ctx, &batch, 1024); err != nil {
			return nil, err
		}
		if batch.Len() == 0 {
			break
		}
		for i := range batch.Len() {
			key := batch.Key(i)
			if len(key) != keyLen {
				return nil, fmt.Errorf("%w: catalog key %x", kv.ErrCorrupt, key)
			}
			database := types.OID(binary.BigEndian.Uint32(key[4:]))
			object, err := decode(types.OID(binary.BigEndian.Uint32(key[8:])), batch.Value(i))
			if err != nil {
				return nil, err
			}
			st := s.mu.shared
			if database != 0 {
				if st = s.mu.databases[database]; st == nil {
					st = newState()
					s.mu.databases[database] = st
				}
			}
			desc.UpgradeWholeRows(object, st.relation)
			st.put(object)
		}
	}
	for database, st := range s.mu.databases {
		for _, o := range st.objects.all() {
			s.setScope(database, o)
		}
		st.addSystem(system)
	}
	for _, role := range desc.NewerRoles {
		if st := s.mu.shared; !st.objects.empty() && st.objects.at(role.ID()) == nil {
			st.put(role)
		}
	}
	return s, nil
}

// setScope puts the storage of a committed relation into the snapshot scope of its database. The caller holds the mutex.
func (s *Store) setScope(database types.OID, o desc.Object) {
	if r, ok := o.(*desc.Relation); ok && r.Storage != 0 && s.scopes != nil {
		s.scopes.SetScope(kv.StorageID(r.Storage), catalog.SnapshotScope(s.mu.shared.database(database)))
	}
}

// database returns a database among the shared objects, or nil.
func (st *state) database(oid types.OID) *desc.Database {
	d, _ := st.objects.at(desc.ID{Class: desc.ClassDatabase, OID: oid}).(*desc.Database)
	return d
}

// relation returns a relation of the state, or nil.
func (st *state) relation(oid types.OID) *desc.Relation {
	r, _ := st.objects.at(desc.ID{Class: desc.ClassRelation, OID: oid}).(*desc.Relation)
	return r
}

// Empty reports whether the catalog has not been bootstrapped yet.
func (s *Store) Empty() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.mu.shared.objects.empty()
}

// NewDescriptor returns an empty descriptor of a class, or nil if the class is not stored.
func NewDescriptor(class types.OID) (object desc.Object) {
	switch class {
	case desc.ClassRelation:
		object = &desc.Relation{}
	case desc.ClassType:
		object = &desc.Type{}
	case desc.ClassProc:
		object = &desc.Function{}
	case desc.ClassTrigger:
		object = &desc.TriggerDef{}
	case desc.ClassOperator:
		object = &desc.Operator{}
	case desc.ClassCast:
		object = &desc.Cast{}
	case desc.ClassOpClass:
		object = &desc.OperatorClass{}
	case desc.ClassOpFamily:
		object = &desc.OperatorFamily{}
	case desc.ClassSchema:
		object = &desc.Schema{}
	case desc.ClassRole:
		object = &desc.Role{}
	case desc.ClassDatabase:
		object = &desc.Database{}
	case desc.ClassExtension:
		object = &desc.Extension{}
	case desc.ClassDefaultGrants:
		object = &desc.DefaultGrants{}
	case desc.ClassStatisticsObject:
		object = &desc.StatisticsObject{}
	case desc.ClassPublication:
		object = &desc.Publication{}
	case desc.ClassPublicationTable:
		object = &desc.PublicationTable{}
	case desc.ClassPublicationSchema:
		object = &desc.PublicationSchema{}
	case desc.ClassSubscription:
		object = &desc.Subscription{}
	case desc.ClassSubscribedTable:
		object = &desc.SubscribedTable{}
	case desc.ClassOrigin:
		object = &desc.Origin{}
	case desc.ClassCollation:
		object = &desc.Collation{}
	case desc.ClassForeignWrapper:
		object = &desc.ForeignWrapper{}
	case desc.ClassForeignServer:
		object = &desc.ForeignServer{}
	case desc.ClassUserMapping:
		object = &desc.UserMapping{}
	case desc.ClassTSConfig:
		object = &desc.SearchConfig{}
	case desc.ClassTSDictionary:
		object = &desc.SearchDictionary{}
	case desc.ClassTSTemplate:
		object = &desc.SearchTemplate{}
	case desc.ClassTablespace:
		object = &desc.Tablespace{}
	case desc.ClassConversion:
		object = &desc.Conversion{}
	case desc.ClassTSParser:
		object = &desc.SearchParser{}
	case desc.ClassAccessMethod:
		object = &desc.AccessMethod{}
	case desc.ClassEventTrigger:
		object = &desc.EventTrigger{}
	case desc.ClassParameter:
		object = &desc.Parameter{}
	case desc.ClassStatistics:
		object = &desc.Statistics{}
	default:
		if desc.CommentedClass(class) != 0 {
			object = &desc.Comment{}
		} else if desc.GrantedClass(class) != 0 {
			object = &desc.ObjectGrants{}
		}
	}
	return object
}

// decode reads one descriptor.
func decode(class types.OID, value []byte) (desc.Object, error) {
	object := NewDescriptor(class)
	if object == nil {
		return nil, fmt.Errorf("%w: descriptor of unknown class %d", kv.ErrCorrupt, class)
	}
	if err := json.Unmarshal(value, object); err != nil {
		return nil, fmt.Errorf("%w: descriptor of class %d: %v", kv.ErrCorrupt, class, err)
	}
	if c, ok := object.(*desc.Collation); ok {
		collate.Register(uint32(c.OID), uint32(c.Like), cmp.Or(c.Locale, c.Ctype), c.Loose)
	}
	return object, nil
}

// Shared reports whether the objects of a class, and their names, belong to the cluster rather than to a database.
func Shared(class types.OID) bool {
	if of := desc.CommentedClass(class); of != 0 {
		class = of
	}
	if desc.GrantedClass(class) == desc.ClassTablespace {
		return true
	}
	return class == desc.ClassRole || class == desc.ClassDatabase || class == desc.ClassTablespace || class == desc.ClassSharedComment || class == desc.ClassParameter ||
		class == desc.ClassOrigin
}

func objectKey(database types.OID, id desc.ID) []byte {
	if Shared(id.Class) {
		database = 0
	}
	key := kv.StoragePrefix(make([]byte, 0, 20), Storage)
	for _, n := range []uint32{uint32(database), uint32(id.Class), uint32(id.OID), uint32(uint16(id.Sub))} {
		key = binary.BigEndian.AppendUint32(key, n)
	}
	return key
}

// Version changes with every committed change of any database.
func (s *Store) Version() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.mu.version
}

// advance increments the version and wakes the callers of Await. The caller holds the mutex.
func (s *Store) advance() {
	close(s.mu.advanced)
	s.mu.version, s.mu.advanced = s.mu.version+1, make(chan struct{})
	s.version.Store(s.mu.version)
}

// Await implements catalog.Store.
func (s *Store) Await(ctx context.Context, version uint64) error {
	s.mu.RLock()
	now, advanced := s.mu.version, s.mu.advanced
	s.mu.RUnlock()
	if now != version {
		return nil
	}
	select {
	case <-advanced:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Latest implements catalog.Store.
func (s *Store) Latest(database types.OID) (catalog.Snapshot, error) {
	return s.latest(database)
}

// LatestCache holds a result of LatestCached. Its zero value is empty, and it is safe for concurrent use.
type LatestCache struct {
	last atomic.Pointer[latestSnapshot]
}

// Clear releases the snapshot.
func (c *LatestCache) Clear() { c.last.Store(nil) }

// LatestCached is Latest for a frequent caller. It takes no lock unless the store has changed since the last call.
func (s *Store) LatestCached(c *LatestCache, database types.OID) (catalog.Snapshot, error) {
	last := c.last.Load()
	if last == nil || last.asOf != s.version.Load() || last.database != database {
		var err error
		if last, err = s.latestAsOf(database); err != nil {
			return (*snapshot)(nil), err
		}
		c.last.Store(last)
	}
	return last.snapshot, nil
}

func (s *Store) latest(database types.OID) (*snapshot, error) {
	last, err := s.latestAsOf(database)
	if err != nil {
		return nil, err
	}
	return last.snapshot, nil
}

func (s *Store) latestAsOf(database types.OID) (*latestSnapshot, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	own := s.mu.databases[database]
	if database == 0 {
		own = newState() // shared objects alone
	}
	if own == nil {
		return nil, pgerr.Newf(pgerr.UndefinedDatabase, "database %d does not exist", database)
	}
	kept := own.latest.Load()
	if kept != nil && kept.asOf == s.mu.version {
		return kept, nil
	}
	version := max(s.mu.changed[0], s.mu.changed[database])
	if d := s.mu.shared.database(database); d != nil {
		version = max(version, s.mu.changed[d.Root]) // the masks of a root apply to its branches
	}
	now := &latestSnapshot{asOf: s.mu.version}
	if kept != nil && kept.version == version {
		now.snapshot = kept.snapshot
	} else {
		now.snapshot = &snapshot{version: version, database: database, own: own, shared: s.mu.shared, builtin: s.builtin}
	}
	own.latest.Store(now)
	return now, nil
}

// latestSnapshot is the newest snapshot of a database as of a version of the store.
type latestSnapshot struct {
	*snapshot
	asOf uint64
}

// IsLatest reports whether a snapshot is the newest committed one of its database.
func (s *Store) IsLatest(of catalog.Snapshot) bool {
	latest, err := s.latest(of.Database())
	return err == nil && latest.version == of.Version()
}

// publish applies a change set to the committed states.
func (s *Store) publish(database types.OID, changes []change) {
	s.mu.Lock()
	defer s.mu.Unlock()
	own, all := s.mu.databases[database], s.mu.shared
	if database == 0 { // only shared objects
		own = newState()
		defer delete(s.mu.databases, 0)
	} else if own == nil {
		own = newState()
		own.addSystem(s.system)
	}
	own = own.clone()
	s.advance()
	if database != 0 {
		s.mu.changed[database] = s.mu.version
	}
	for _, c := range changes {
		st := own
		switch {
		case Shared(c.id.Class):
			if all == s.mu.shared { // only now, since a new state discards the memos of all databases
				all, s.mu.changed[0] = all.clone(), s.mu.version
			}
			if st = all; s.OnSharedChange != nil {
				s.OnSharedChange()
			}
		case c.database != database:
			st = s.mu.databases[c.database]
			if st == nil {
				st = newState()
				st.addSystem(s.system)
			} else {
				st = st.clone()
			}
			s.mu.databases[c.database], s.mu.changed[c.database] = st, s.mu.version
		}
		if c.object != nil {
			st.put(c.object)
		} else {
			st.remove(c.id)
		}
	}
	s.mu.databases[database], s.mu.shared = own, all
	for _, c := range changes {
		s.setScope(c.database, c.object)
	}
}

// state is one version of one database's objects, or of the shared ones.
type state struct {
	objects     layered[desc.ID, desc.Object]
	names       layered[desc.Lookup, desc.Object]
	dependents  layered[desc.ID, *dependents]          // keyed by the referenced object, with Sub 0
	typed       layered[types.OID, desc.Object]        // maps a type, row type or array of either to its descriptor
	types       *sync.Map                              // OID → *types.Type, built lazily; shared between states while typed is unchanged
	known       *typeInterner                          // interns types across all states of the database
	memos       sync.Map                               // key → *memo, built lazily; see snapshot.Memo
	lists       sync.Map                               // class → *listing, likewise
	holders     layered[types.OID, *desc.Relation]     // keyed by the OIDs of their constraints, defaults and rules
	stored      layered[uint32, *desc.Relation]        // tables by their storages
	constraints layered[desc.Lookup, int]              // number of constraints with each schema and name
	parting     []*desc.Relation                       // see noteParting
	counts      map[types.OID]int                      // of objects, by class
	latest      atomic.Pointer[latestSnapshot]         // caches the result of Store.latest
	stamps      layered[types.OID, uint64]             // of relations and types; see noteChange
	overloads   layered[routineName, overloads]        // likewise, of routines
	epoch       uint64                                 // the stamp of the last change that stamps does not track
	definitions *sync.Map                              // like memos, for snapshot.MemoDefinitions; shared between states while valid
	leveled     [compat.Count]atomic.Pointer[snapshot] // the last result of snapshot.At

	routinesAndTypes uint64 // the stamp of the last change to any routine or type
}

// dependents is the set of objects that depend on one object. States share it, copy-on-write.
type dependents = layered[desc.ID, bool]

func newState() *state {
	return &state{counts: map[types.OID]int{}, known: &typeInterner{}, types: &sync.Map{}, definitions: &sync.Map{}}
}

func (st *state) addSystem(system []desc.Object) {
	for _, o := range system {
		if o.ID() == builtinSchemaID && st.objects.at(builtinSchemaID) != nil {
			continue // stored with its privileges
		}
		if old, ok := st.objects.at(o.ID()).(*desc.Relation); ok {
			o = granted(o.(*desc.Relation), old)
		}
		st.put(o)
	}
}

// clone copies a state.
func (st *state) clone() *state {
	c := &state{objects: st.objects.clone(), names: st.names.clone(), dependents: st.dependents.clone(), typed: st.typed.clone(),
		holders: st.holders.clone(), stored: st.stored.clone(), constraints: st.constraints.clone(), parting: st.parting, counts: maps.Clone(st.counts), known: st.known, types: st.types,
		stamps: st.stamps.clone(), overloads: st.overloads.clone(), routinesAndTypes: st.routinesAndTypes, epoch: st.epoch, definitions: st.definitions}
	c.inherit(st)
	return c
}

// sequenceColumns are the columns of every sequence, which no descriptor repeats.
var sequenceColumns = []desc.Column{
	{Name: "last_value", Type: types.OIDInt8, Mod: -1, NotNull: true},
	{Name: "log_cnt", Type: types.OIDInt8, Mod: -1, NotNull: true},
	{Name: "is_called", Type: types.OIDBool, Mod: -1, NotNull: true},
}

func (st *state) put(o desc.Object) {
	if r, ok := o.(*desc.Relation); ok && r.Kind == desc.SequenceKind && r.Columns == nil {
		c := *r
		c.Columns = sequenceColumns
		o = &c
	}
	o = st.reshaped(o)
	id := o.ID()
	st.remove(id)
	st.objects.set(id, o)
	st.noteChange(o)
	st.relist(id)
	if name := o.Lookup(); name.Name != "" && id != builtinSchemaID {
		st.names.set(name, o)
	}
	st.nameBuiltinSchema(o)
	st.counts[id.Class]++
	st.countConstraints(o, 1)
	st.countOverloads(o, 1)
	for _, oid := range typesOf(o) {
		st.typed.set(oid, o)
		st.types = &sync.Map{}
	}
	if r, ok := o.(*desc.Relation); ok {
		for _, shape := range r.Shapes {
			for _, oid := range typesOf(shape) {
				st.typed.set(oid, shape)
			}
		}
		for oid := range parts(r) {
			st.holders.set(oid, r)
		}
		if r.Storage != 0 && r.Index == nil { // a primary key has that of its table
			st.stored.set(r.Storage, r)
		}
		st.noteParting(nil, r)
		r.MarkStored()
	}
	for _, n := range o.Needs() {
		on := n.On
		on.Sub = 0
		set := &dependents{}
		if old := st.dependents.at(on); old != nil {
			*set = old.clone()
		}
		set.set(id, true)
		st.dependents.set(on, set)
	}
}

// typesOf returns the OIDs of the type or row type that an object defines, and of its array type.
func typesOf(o desc.Object) []types.OID {
	switch o := o.(type) {
	case *desc.Relation:
		if o.RowType != 0 {
			return []types.OID{o.RowType, o.RowArray}
		}
	case *desc.Type:
		return []types.OID{o.OID, o.Array}
	}
	return nil
}

// parts iterates over the OIDs of a relation's subobjects, such as constraints and column defaults.
func parts(r *desc.Relation) iter.Seq[types.OID] {
	return func(yield func(types.OID) bool) {
		for i := range r.Columns {
			if oid := r.Columns[i].DefaultOID; oid != 0 && !yield(oid) {
				return
			}
			if oid := r.Columns[i].NotNullDef.OID; oid != 0 && !yield(oid) {
				return
			}
		}
		for i := range r.Checks {
			if !yield(r.Checks[i].OID) {
				return
			}
		}
		for i := range r.Uniques {
			if oid := r.Uniques[i].OID; oid != 0 && !yield(oid) {
				return
			}
		}
		for i := range r.ForeignKeys {
			if !yield(r.ForeignKeys[i].OID) {
				return
			}
		}
		for id := range r.Dependent() {
			if !yield(id.OID) {
				return
			}
		}
		if r.View != nil {
			yield(r.View.RuleOID)
		}
	}
}

func (st *state) remove(id desc.ID) {
	old := st.objects.at(id)
	if old == nil {
		return
	}
	st.objects.remove(id)
	if st.noteChange(old); id.Class == desc.ClassRelation || id.Class == desc.ClassType {
		st.stamps.remove(id.OID)
	}
	st.relist(id)
	if name := old.Lookup(); st.names.at(name) == old {
		st.names.remove(name)
	}
	st.nameBuiltinSchema(old)
	st.counts[id.Class]--
	st.countConstraints(old, -1)
	st.countOverloads(old, -1)
	for _, oid := range typesOf(old) {
		st.typed.remove(oid)
		st.types = &sync.Map{}
	}
	if r, ok := old.(*desc.Relation); ok {
		for oid := range parts(r) {
			st.holders.remove(oid)
		}
		if st.stored.at(r.Storage) == r {
			st.stored.remove(r.Storage)
		}
		st.noteParting(r, nil)
	}
	for _, n := range old.Needs() {
		on := n.On
		on.Sub = 0
		if old := st.dependents.at(on); old != nil {
			set := old.clone()
			if set.remove(id); set.empty() {
				st.dependents.remove(on)
			} else {
				st.dependents.set(on, &set)
			}
		}
	}
}
