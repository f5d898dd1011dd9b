package system

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/types"
)

// Migration tools read pg_depend after each DDL statement. A lookup of a user's relation or routine therefore computes only the
// rows of the objects around it. For other reads the table is maintained incrementally: the rows of a relation are computed once for
// each version of its descriptor, and the first lookups scan them without building a hash table.

// dependency is a row of pg_depend.
type dependency struct {
	from, on desc.ID
	kind     byte
}

type dependencies []dependency

// relationDependencies are the rows of one relation. They also depend on the table of an index or an owned sequence.
type relationDependencies struct {
	relation *desc.Relation
	table    types.OID
	rows     dependencies
}

// dependTable computes pg_depend.
type dependTable struct {
	ofRelation func(*dependencies, *Source, *desc.Relation)
	ofOther    func(*dependencies, *Source, desc.Object)
	ofOthers   func(*dependencies, *Source)
	last       atomic.Pointer[relationCache] // of the snapshot that was read last
}

// relationCache has the rows of the users' relations, in order of OID.
type relationCache struct {
	level compat.Level
	list  []*relationDependencies
}

func (t *dependTable) table() Table {
	find := func(side int, near func(*Source, types.OID) (dependencies, bool)) func(*Rows, *Source, Key) {
		return func(r *Rows, s *Source, key Key) {
			if rows, ok := near(s, key.OID()); ok {
				slices.DeleteFunc(rows, func(d dependency) bool { return d.oid(side) != key.OID() }).addTo(r)
			} else {
				t.of(s).find(side, key.OID()).addTo(r)
			}
		}
	}
	return Table{Name: "pg_depend", Find: map[string]func(*Rows, *Source, Key){"objid": find(0, t.from), "refobjid": find(1, t.on)},
		Fill: func(r *Rows, s *Source) {
			for _, part := range t.of(s).parts {
				part.addTo(r)
			}
		}}
}

// from returns at least the rows whose objid is a user's relation, part of a relation, or routine. It reports false for other objects.
func (t *dependTable) from(s *Source, oid types.OID) (rows dependencies, ok bool) {
	if rel := cmp.Or(s.Relation(oid), s.OwningRelation(oid)); ofUser(rel) {
		if rel.Index != nil && constraintIndex(s, rel) {
			t.ofRelation(&rows, s, s.Relation(rel.Index.Table))
		}
		t.ofRelation(&rows, s, rel)
	} else if f := s.Get(desc.ClassProc, oid); f != nil && oid >= desc.FirstUser {
		t.ofOther(&rows, s, f)
	} else {
		return nil, false
	}
	for o := range s.All(desc.ClassExtension) {
		e := o.(*desc.Extension)
		for _, id := range e.Members {
			if id.OID == oid && e.OID >= desc.FirstUser {
				rows = append(rows, extensionMember(s, e, id))
			}
		}
	}
	return rows, true
}

// on returns at least the rows whose refobjid is a user's relation. It reports false for other objects.
func (t *dependTable) on(s *Source, oid types.OID) (rows dependencies, ok bool) {
	rel := s.Relation(oid)
	if !ofUser(rel) {
		return nil, false
	}
	ids := append(s.Dependents(rel.ID()), rel.ID())
	slices.SortFunc(ids, func(a, b desc.ID) int { return cmp.Or(cmp.Compare(a.OID, b.OID), cmp.Compare(a.Class, b.Class)) })
	for _, id := range slices.CompactFunc(ids, func(a, b desc.ID) bool { return a.OID == b.OID && a.Class == b.Class }) {
		switch o := s.Get(id.Class, id.OID).(type) {
		case nil:
		case *desc.Relation:
			t.ofRelation(&rows, s, o)
		default:
			t.ofOther(&rows, s, o)
		}
	}
	return rows, true
}

// of returns the rows of a snapshot.
func (t *dependTable) of(s *Source) *dependIndex {
	return s.Memo(t, func() any {
		relations := t.relations(s)
		x := &dependIndex{parts: make([]dependencies, len(relations)+1)}
		for i := range relations {
			x.parts[i] = relations[i].rows
		}
		t.ofOthers(&x.parts[len(relations)], s)
		return x
	}).(*dependIndex)
}

// relations merges the snapshot's relations with the cache, and computes the rows of those that have changed.
func (t *dependTable) relations(s *Source) []*relationDependencies {
	var cached []*relationDependencies
	if last := t.last.Load(); last != nil && last.level == s.Level() {
		cached = last.list
	}
	list, changed := make([]*relationDependencies, 0, s.Count(desc.ClassRelation)), map[types.OID]bool{}
	for o := range s.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		for len(cached) > 0 && cached[0].relation != r && cached[0].relation.OID <= r.OID {
			cached = cached[1:]
		}
		if len(cached) > 0 && cached[0].relation == r {
			list, cached = append(list, cached[0]), cached[1:]
		} else if r.OID >= desc.FirstUser {
			list, changed[r.OID] = append(list, t.compute(s, r)), true
		}
	}
	for i, d := range list {
		if changed[d.table] && !changed[d.relation.OID] {
			list[i] = t.compute(s, d.relation)
		}
	}
	t.last.Store(&relationCache{s.Level(), list})
	return list
}

func (t *dependTable) compute(s *Source, r *desc.Relation) *relationDependencies {
	d := &relationDependencies{relation: r}
	switch {
	case r.Index != nil:
		d.table = r.Index.Table
	case r.Owned != nil:
		d.table = r.Owned.OID
	}
	t.ofRelation(&d.rows, s, r)
	return d
}

// dependIndex looks up the rows of one snapshot by objid (side 0) or refobjid (side 1).
type dependIndex struct {
	parts []dependencies
	sides [2]struct {
		scans  atomic.Int64
		once   sync.Once
		hashed map[types.OID]dependencies
	}
}

// maxScans is the number of scans that cost about as much as building a hash table.
const maxScans = 32

func (d *dependency) oid(side int) types.OID {
	if side == 0 {
		return d.from.OID
	}
	return d.on.OID
}

func (x *dependIndex) find(side int, oid types.OID) (found dependencies) {
	by := &x.sides[side]
	if by.scans.Add(1) > maxScans {
		by.once.Do(func() { by.hashed = x.hash(side) })
		return by.hashed[oid]
	}
	for _, part := range x.parts {
		for i := range part {
			if part[i].oid(side) == oid {
				found = append(found, part[i])
			}
		}
	}
	return found
}

func (x *dependIndex) hash(side int) map[types.OID]dependencies {
	hashed := map[types.OID]dependencies{}
	for _, part := range x.parts {
		for _, d := range part {
			hashed[d.oid(side)] = append(hashed[d.oid(side)], d)
		}
	}
	return hashed
}

func (list dependencies) addTo(r *Rows) {
	for _, d := range list {
		r.addNumbers(int64(d.from.Class), int64(d.from.OID), int64(d.from.Sub), int64(d.on.Class), int64(d.on.OID), int64(d.on.Sub), int64(d.kind))
	}
}
