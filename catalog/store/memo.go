package store

import (
	"cmp"
	"slices"
	"sync"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/hamt"
	"datapunk/types"
)

// memo is a cached value derived from a database's objects and the shared objects.
type memo struct {
	shared any // identifies the shared objects; nil if the value does not depend on them
	once   sync.Once
	value  any
}

// Memo implements catalog.Snapshot.
func (s *snapshot) Memo(key any, compute func() any) any {
	return s.memo(&s.own.memos, s.shared, key, compute)
}

// MemoLocal implements catalog.Snapshot.
func (s *snapshot) MemoLocal(key any, compute func() any) any {
	return s.memo(&s.own.memos, nil, key, compute)
}

// MemoDefinitions implements catalog.Snapshot.
func (s *snapshot) MemoDefinitions(key any, compute func() any) any {
	return s.memo(s.own.definitions, s.shared.definitions, key, compute)
}

// keyAtLevel separates the memos of compatibility levels.
func (s *snapshot) keyAtLevel(key any) any {
	if s.level != compat.PG15 {
		return levelKey{s.level, key}
	}
	return key
}

func (s *snapshot) memo(memos *sync.Map, shared, key any, compute func() any) any {
	key = s.keyAtLevel(key)
	if old, ok := memos.Load(key); ok && old.(*memo).shared == shared {
		return old.(*memo).get(s.reads, compute)
	}
	m := &memo{shared: shared}
	for {
		old, loaded := memos.LoadOrStore(key, m)
		if kept := old.(*memo); kept.shared == shared {
			m = kept
		} else if loaded && !memos.CompareAndSwap(key, old, m) {
			continue
		}
		return m.get(s.reads, compute)
	}
}

func (m *memo) get(reads *Reads, compute func() any) any {
	m.once.Do(func() { m.value = reads.unrecorded(compute) })
	return m.value
}

// unrecorded computes a memo. r may be nil.
func (r *Reads) unrecorded(compute func() any) any {
	if r.open() {
		r.enterMemo(1)
		defer r.enterMemo(-1)
	}
	return compute()
}

// incrementalMemo is a value with the objects from which it was derived, by class. It is immutable. A state inherits these from
// the one of which it is a clone, and brings each up to date when it is first used.
type incrementalMemo struct {
	inputs []hamt.Map[desc.ID, desc.Object]
	value  any
}

// MemoIncremental implements catalog.Snapshot.
func (s *snapshot) MemoIncremental(key any, classes []types.OID, update func(previous any, removed, added []desc.Object) any) any {
	return s.in(classes[0]).incremental(s.keyAtLevel(key), classes, func(previous any, removed, added []desc.Object) any {
		return s.reads.unrecorded(func() any { return update(previous, removed, added) })
	})
}

// incremental returns the value of an incremental memo. Concurrent callers may each run update, but all get the first result.
func (st *state) incremental(key any, classes []types.OID, update func(previous any, removed, added []desc.Object) any) any {
	old := st.incrementals.Load().At(key)
	if old != nil && slices.EqualFunc(old.inputs, classes, func(input hamt.Map[desc.ID, desc.Object], class types.OID) bool {
		return input.Same(st.objects.class(class))
	}) {
		return old.value
	}
	now := &incrementalMemo{inputs: make([]hamt.Map[desc.ID, desc.Object], len(classes))}
	if old != nil {
		now.value = old.value
		copy(now.inputs, old.inputs)
	}
	var removed, added []desc.Object
	for i, class := range classes {
		before, after := now.inputs[i], st.objects.class(class)
		removed, added, now.inputs[i] = appendMissing(removed, before, after), appendMissing(added, after, before), after
	}
	if old == nil || len(removed)+len(added) > 0 {
		slices.SortFunc(removed, compareObjects)
		slices.SortFunc(added, compareObjects)
		now.value = update(now.value, removed, added)
	}
	for {
		all := st.incrementals.Load()
		if first := all.At(key); first != old {
			return first.value
		}
		next := all.Clone()
		if next.Set(key, now); st.incrementals.CompareAndSwap(all, &next) {
			return now.value
		}
	}
}

func appendMissing(list []desc.Object, a, b hamt.Map[desc.ID, desc.Object]) []desc.Object {
	for _, o := range hamt.Missing(a, b) {
		list = append(list, o)
	}
	return list
}

// compareObjects orders by OID.
func compareObjects(a, b desc.Object) int {
	x, y := a.ID(), b.ID()
	return cmp.Or(cmp.Compare(x.OID, y.OID), cmp.Compare(x.Sub, y.Sub), cmp.Compare(x.Class, y.Class))
}
