package store

import (
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// This file decides whether a change of the catalog affects something that was derived from a snapshot, such as a plan
// (decision 089).
//
// Reads records the relations, types and routines that were looked up, and the names that were tried. Dependencies
// compares their stamps (see stamps.go), and the epoch, which stands for all other objects.
//
// Reads does not see what an earlier caller of Memo has read. So a memo that planning uses may depend only on what
// changes the epoch, or the stamp of a relation that its caller has looked up. Otherwise its user calls
// DependOnAll. The memo of routines, function.Registry, reports its lookups to a catalog.RoutineRecorder.

// Reads records what is read through some snapshots, until it is closed. Those snapshots stay usable afterwards, by
// any goroutine.
type Reads struct {
	closed atomic.Bool

	mu       sync.Mutex
	objects  []types.OID // relations and types
	routines []routineName
	names    []desc.Lookup
	all      bool // something was read that is not tracked
	// routinesAndTypes is set if the result may depend on any routine or type.
	routinesAndTypes bool
	inMemo           int
	// The last argument and result of Through.
	plain, recording *snapshot
}

// Through returns a copy of a snapshot that records its reads. It is for the goroutine that made r.
func (r *Reads) Through(of catalog.Snapshot) catalog.Snapshot {
	s, ok := of.(*snapshot)
	if !ok {
		return of
	}
	if s != r.plain {
		r.plain, r.recording = s, new(*s)
		r.recording.reads = r
	}
	return r.recording
}

// Close ends the recording.
func (r *Reads) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed.Store(true)
	r.objects, r.routines, r.names, r.plain, r.recording = nil, nil, nil, nil, nil
}

func (r *Reads) open() bool { return r != nil && !r.closed.Load() }

// recentReads is how many of the last entries are searched to avoid a duplicate.
const recentReads = 32

func appendNew[T comparable](list []T, x T) []T {
	if slices.Contains(list[max(len(list)-recentReads, 0):], x) {
		return list
	}
	return append(list, x)
}

// noteRelation records the lookup of a relation, or of its statistics. The rows of a system relation, and so the
// estimates for it, depend on the whole catalog.
func (r *Reads) noteRelation(oid types.OID) {
	if oid == 0 {
		return
	} else if oid < desc.FirstUser {
		r.noteAll()
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.objects = appendNew(r.objects, oid)
}

// record runs note under the lock, unless the recording has ended or a memo is being computed.
func (r *Reads) record(note func()) {
	if !r.open() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.inMemo == 0 {
		note()
	}
}

// NoteRoutines implements catalog.RoutineRecorder.
func (r *Reads) NoteRoutines(schema types.OID, name string) {
	r.record(func() { r.routines = appendNew(r.routines, routineName{schema, name}) })
}

// NoteAllRoutines implements catalog.RoutineRecorder.
func (r *Reads) NoteAllRoutines() { r.record(func() { r.routinesAndTypes = true }) }

// RoutineRecorder implements catalog.Snapshot.
func (s *snapshot) RoutineRecorder() catalog.RoutineRecorder {
	if !s.reads.open() {
		return nil
	}
	return s.reads
}

// noteType records the lookup of a type by its OID.
func (s *snapshot) noteType(oid types.OID) {
	if oid < desc.FirstUser {
		return
	}
	switch r := s.reads; o := s.own.typed.At(oid).(type) {
	case *desc.Relation:
		r.noteRelation(o.OID)
	case *desc.Type:
		r.record(func() { r.objects = appendNew(r.objects, o.OID) })
	default:
		r.NoteAllRoutines()
	}
}

// noteRoutine records the lookup of a routine by its OID.
func (s *snapshot) noteRoutine(oid types.OID) {
	if f, ok := s.own.objects.at(desc.ID{Class: desc.ClassProc, OID: oid}).(*desc.Function); ok {
		s.reads.NoteRoutines(f.Schema, f.Name)
	} else if oid >= desc.FirstUser {
		s.reads.NoteAllRoutines()
	}
}

// noteAll records a read that may depend on any change. Memos are exempt, since only their first caller is seen.
func (r *Reads) noteAll() { r.record(func() { r.all = true }) }

func (r *Reads) enterMemo(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.inMemo += n
}

// noteGet records the lookup of an object by its OID.
func (s *snapshot) noteGet(class, oid types.OID) {
	switch {
	case class == desc.ClassRelation || class == desc.ClassStatistics:
		s.reads.noteRelation(oid)
	case class == desc.ClassType:
		s.noteType(oid)
	case class == desc.ClassProc:
		s.noteRoutine(oid)
	case class == desc.ClassDatabase && oid != 0 && oid != s.database:
		s.reads.noteAll()
	}
}

// noteFind records the lookup of a name. found may be nil.
func (s *snapshot) noteFind(name desc.Lookup, found desc.Object) {
	r := s.reads
	switch name.Class {
	case desc.ClassRelation, desc.ClassSchema, desc.ClassType, desc.ClassProc:
		if name.Class != desc.ClassRelation || name.Namespace != types.PgCatalog { // whose relations never change
			r.mu.Lock()
			r.names = appendNew(r.names, name)
			r.mu.Unlock()
		}
		if found != nil {
			s.noteGet(name.Class, found.ID().OID)
		}
	case desc.ClassDatabase, desc.ClassTrigger, desc.ClassStatisticsObject:
		r.noteAll()
	}
}

// noteList records a read of all objects of a class.
func (s *snapshot) noteList(class types.OID) {
	switch class {
	case desc.ClassRelation, desc.ClassStatistics, desc.ClassSchema, desc.ClassDatabase, desc.ClassTrigger:
		s.noteUntracked()
	case desc.ClassType, desc.ClassProc:
		s.reads.NoteAllRoutines()
	}
}

// DependOnAll implements catalog.Snapshot.
func (s *snapshot) DependOnAll() {
	if r := s.reads; r.open() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.all = true
	}
}

// noteUntracked records a read that may depend on any change.
func (s *snapshot) noteUntracked() {
	if s.reads.open() {
		s.reads.noteAll()
	}
}

// Dependencies are the parts of a catalog from which something was derived. The zero value holds in no catalog. A copy
// may be used by another goroutine.
type Dependencies struct {
	version uint64        // the last catalog version in which they held
	parts   *dependedUpon // nil: they hold in that version only
}

// dependedUpon records the stamps and name resolutions that must stay the same. It is immutable.
type dependedUpon struct {
	epochs   [2]uint64
	database desc.Object
	objects  []stampedObject
	routines []stampedRoutines
	names    []resolvedName
	// routinesAndTypes is the stamp of the last change to any routine or type, or nil if the result does not depend on all of
	// them.
	routinesAndTypes *uint64
}

type stampedObject struct {
	oid   types.OID
	stamp uint64
}

type stampedRoutines struct {
	name  routineName
	stamp uint64
}

type resolvedName struct {
	name desc.Lookup
	oid  types.OID // 0 if the name was free
}

func (s *snapshot) epochs() [2]uint64 { return [2]uint64{s.own.epoch, s.shared.epoch} }

func (s *snapshot) descriptor() desc.Object {
	return s.shared.objects.at(desc.ID{Class: desc.ClassDatabase, OID: s.database})
}

func (s *snapshot) resolve(name desc.Lookup) types.OID {
	if o := s.own.names.At(name); o != nil {
		return o.ID().OID
	}
	return 0
}

// DependenciesOf returns what has been read so far of a snapshot from Reads.Through. For any other snapshot, that is
// everything.
func DependenciesOf(of catalog.Snapshot) Dependencies {
	d := Dependencies{version: of.Version()}
	s, ok := of.(*snapshot)
	if !ok || !s.reads.open() {
		return d
	}
	r := s.reads
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all {
		return d
	}
	slices.Sort(r.objects)
	r.objects = slices.Compact(r.objects)
	d.parts = &dependedUpon{epochs: s.epochs(), database: s.descriptor(), objects: make([]stampedObject, len(r.objects)),
		routines: make([]stampedRoutines, len(r.routines)), names: make([]resolvedName, len(r.names))}
	if r.routinesAndTypes {
		d.parts.routinesAndTypes = new(s.own.routinesAndTypes)
	}
	for i, oid := range r.objects {
		d.parts.objects[i] = stampedObject{oid, s.own.stamps.At(oid)}
	}
	for i, name := range r.routines {
		d.parts.routines[i] = stampedRoutines{name, s.own.overloads.At(name).stamp}
	}
	for i, name := range r.names {
		d.parts.names[i] = resolvedName{name, s.resolve(name)}
	}
	return d
}

// Hold reports whether the dependencies are unchanged in a snapshot of the same database and compatibility level. It
// compares them once for each version.
func (d *Dependencies) Hold(in catalog.Snapshot) bool {
	if in.Version() == d.version {
		return true
	}
	s, ok := in.(*snapshot)
	p := d.parts
	if !ok || p == nil || p.epochs != s.epochs() || p.database != s.descriptor() ||
		p.routinesAndTypes != nil && *p.routinesAndTypes != s.own.routinesAndTypes ||
		slices.ContainsFunc(p.objects, func(o stampedObject) bool { return s.own.stamps.At(o.oid) != o.stamp }) ||
		slices.ContainsFunc(p.routines, func(r stampedRoutines) bool { return s.own.overloads.At(r.name).stamp != r.stamp }) ||
		slices.ContainsFunc(p.names, func(n resolvedName) bool { return s.resolve(n.name) != n.oid }) {
		return false
	}
	d.version = s.version
	return true
}

// Version returns the last version of the catalog in which the dependencies were found to hold.
func (d *Dependencies) Version() uint64 { return d.version }
