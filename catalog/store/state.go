package store

import (
	"iter"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/hamt"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// state is one version of one database's objects, or of the shared ones. Its maps are persistent, so a clone takes constant time
// and a change logarithmic time.
type state struct {
	objects     objectMap
	names       hamt.Map[desc.Lookup, desc.Object]
	namesakes   hamt.Groups[string, desc.ID, types.OID] // the schemas of relations, types and routines, by name
	dependents  hamt.Groups[desc.ID, desc.ID, int32]    // counts the dependencies on an object, with Sub 0, by dependent
	roles       hamt.Groups[types.OID, desc.ID, int32]  // counts the mentions of a role, by object
	typed       hamt.Map[types.OID, desc.Object]        // maps a type, row type or array of either to its descriptor
	holders     hamt.Map[types.OID, types.OID]          // the relations of constraints, defaults and rules
	stored      hamt.Map[uint32, *desc.Relation]        // tables by their storages
	constraints hamt.Map[desc.Lookup, int]              // number of constraints with each schema and name
	parting     []*desc.Relation                        // see noteParting
	bytes       int64                                   // the estimated memory of the objects that are not built in

	stamps           hamt.Map[types.OID, uint64]      // of relations and types; see noteChange
	overloads        hamt.Map[routineName, overloads] // likewise, of routines
	routinesAndTypes uint64                           // the stamp of the last change to any routine or type
	epoch            uint64                           // the stamp of the last change that stamps does not track

	// The caches, which readers fill.
	types        *sync.Map                                       // OID → *types.Type; shared between states while typed is unchanged
	known        *typeInterner                                   // interns types across all states of the database
	memos        sync.Map                                        // key → *memo; see snapshot.Memo
	definitions  *sync.Map                                       // likewise for snapshot.MemoDefinitions; shared between states while valid
	incrementals atomic.Pointer[hamt.Map[any, *incrementalMemo]] // see snapshot.MemoIncremental
	latest       atomic.Pointer[latestSnapshot]                  // the result of Store.latest
	leveled      [compat.Count]atomic.Pointer[snapshot]          // the last result of snapshot.At
}

func newState() *state {
	st := &state{known: &typeInterner{}, types: &sync.Map{}, definitions: &sync.Map{}}
	st.incrementals.Store(new(hamt.Map[any, *incrementalMemo]))
	return st
}

// clone copies a state.
func (st *state) clone() *state {
	c := &state{objects: st.objects.clone(), names: st.names.Clone(), namesakes: st.namesakes.Clone(), dependents: st.dependents.Clone(),
		roles: st.roles.Clone(), typed: st.typed.Clone(), holders: st.holders.Clone(), stored: st.stored.Clone(), constraints: st.constraints.Clone(),
		parting: st.parting, bytes: st.bytes,
		stamps: st.stamps.Clone(), overloads: st.overloads.Clone(), routinesAndTypes: st.routinesAndTypes, epoch: st.epoch,
		types: st.types, known: st.known, definitions: st.definitions}
	c.incrementals.Store(st.incrementals.Load())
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
	st.replace(o.ID(), st.reshaped(o))
}

func (st *state) remove(id desc.ID) { st.replace(id, nil) }

// replace stores a descriptor as it is, or removes the object if o is nil.
func (st *state) replace(id desc.ID, o desc.Object) {
	old := st.objects.at(id)
	if old != nil {
		st.unindex(old)
	}
	if o != nil {
		st.objects.set(id, o)
		st.index(o)
	} else if old != nil {
		st.objects.remove(id)
	}
	st.nameBuiltinSchema(old)
	st.nameBuiltinSchema(o)

	if was, now := nameInSchema(old), nameInSchema(o); was != now {
		if st.namesakes.Delete(was.Name, id); now.Name != "" {
			st.namesakes.Set(now.Name, id, now.Namespace)
		}
	}

	// A relation may have thousands of these, of which a change affects few.
	eachChange(dependenciesOf(old), dependenciesOf(o), func(on desc.ID, by int) { count(&st.dependents, on, id, by) })
	eachChange(desc.MentionedRoles(old), desc.MentionedRoles(o), func(role types.OID, by int) { count(&st.roles, role, id, by) })
	eachChange(constraintsOf(old), constraintsOf(o), st.countConstraint)
	st.indexParts(id.OID, partsOf(old), partsOf(o))
}

func (st *state) index(o desc.Object) {
	st.noteChange(o)
	if name := o.Lookup(); name.Name != "" && o.ID() != builtinSchemaID {
		st.names.Set(name, o)
	}
	st.bytes += memoryOf(o)
	st.countOverloads(o, 1)
	for _, oid := range typesOf(o) {
		st.typed.Set(oid, o)
		st.types = &sync.Map{}
	}
	if r, ok := o.(*desc.Relation); ok {
		for _, shape := range r.Shapes {
			for _, oid := range typesOf(shape) {
				st.typed.Set(oid, shape)
			}
		}
		if r.Storage != 0 && r.Index == nil { // a primary key has that of its table
			st.stored.Set(r.Storage, r)
		}
		st.noteParting(nil, r)
		r.MarkStored()
	}
}

func (st *state) unindex(old desc.Object) {
	st.noteChange(old)
	if id := old.ID(); id.Class == desc.ClassRelation || id.Class == desc.ClassType {
		st.stamps.Delete(id.OID)
	}
	if name := old.Lookup(); st.names.At(name) == old {
		st.names.Delete(name)
	}
	st.bytes -= memoryOf(old)
	st.countOverloads(old, -1)
	for _, oid := range typesOf(old) {
		st.typed.Delete(oid)
		st.types = &sync.Map{}
	}
	if r, ok := old.(*desc.Relation); ok {
		if st.stored.At(r.Storage) == r {
			st.stored.Delete(r.Storage)
		}
		st.noteParting(r, nil)
	}
}

// nameInSchema returns the schema and name of a relation, type or routine, and zero for anything else.
func nameInSchema(o desc.Object) desc.Lookup {
	switch o := o.(type) {
	case *desc.Relation, *desc.Type:
		return o.Lookup()
	case *desc.Function:
		return desc.Lookup{Namespace: o.Schema, Name: o.Name}
	}
	return desc.Lookup{}
}

// eachChange calls fn with -1 for the elements of old and with 1 for those of now, except for their common prefix and suffix.
func eachChange[T comparable](old, now []T, fn func(element T, by int)) {
	for len(old) > 0 && len(now) > 0 && old[0] == now[0] {
		old, now = old[1:], now[1:]
	}
	for len(old) > 0 && len(now) > 0 && old[len(old)-1] == now[len(now)-1] {
		old, now = old[:len(old)-1], now[:len(now)-1]
	}
	for _, element := range now {
		fn(element, 1)
	}
	for _, element := range old {
		fn(element, -1)
	}
}

// count changes the number of an object's references to something.
func count[G comparable](counts *hamt.Groups[G, desc.ID, int32], to G, from desc.ID, by int) {
	if n := counts.At(to, from) + int32(by); n > 0 {
		counts.Set(to, from, n)
	} else {
		counts.Delete(to, from)
	}
}

// dependenciesOf lists what an object depends on, with Sub 0. o may be nil.
func dependenciesOf(o desc.Object) []desc.ID {
	if o == nil {
		return nil
	}
	return sliceutil.Map(o.Needs(), func(n desc.Need) desc.ID { return desc.ID{Class: n.On.Class, OID: n.On.OID} })
}

// indexParts replaces the parts that a relation holds. It may take them over from a copy of it.
func (st *state) indexParts(relation types.OID, old, now []types.OID) {
	eachChange(old, now, func(part types.OID, by int) {
		if by < 0 && st.holders.At(part) == relation {
			st.holders.Delete(part)
		}
	})
	for _, part := range now {
		if st.holders.At(part) != relation {
			st.holders.Set(part, relation)
		}
	}
}

func partsOf(o desc.Object) []types.OID {
	if r, ok := o.(*desc.Relation); ok {
		return slices.Collect(parts(r))
	}
	return nil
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
