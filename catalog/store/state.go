package store

import (
	"iter"
	"maps"
	"sync"
	"sync/atomic"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/types"
)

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
	bytes            int64  // the estimated memory of the objects that are not built in
}

// dependents is the set of objects that depend on one object. States share it, copy-on-write.
type dependents = layered[desc.ID, bool]

func newState() *state {
	return &state{counts: map[types.OID]int{}, known: &typeInterner{}, types: &sync.Map{}, definitions: &sync.Map{}}
}

// clone copies a state.
func (st *state) clone() *state {
	c := &state{objects: st.objects.clone(), names: st.names.clone(), dependents: st.dependents.clone(), typed: st.typed.clone(),
		holders: st.holders.clone(), stored: st.stored.clone(), constraints: st.constraints.clone(), parting: st.parting, counts: maps.Clone(st.counts), known: st.known, types: st.types,
		stamps: st.stamps.clone(), overloads: st.overloads.clone(), routinesAndTypes: st.routinesAndTypes, epoch: st.epoch, definitions: st.definitions, bytes: st.bytes}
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
	st.bytes += memoryOf(o)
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
	st.bytes -= memoryOf(old)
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
