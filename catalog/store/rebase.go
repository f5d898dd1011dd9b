package store

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

// A writer's view is its base with its changes. When the base moves or changes are rolled back, the view is either patched for
// the objects that differ, or built again from the base, whichever has fewer objects to apply.

// Refresh implements catalog.Writer.
func (w *writer) Refresh() error {
	base, err := w.store.latest(w.database)
	if err != nil || base == w.base {
		return err
	}
	old := w.base
	w.base, w.marked = base, markedView{}
	if ids, few := w.committedSince(old); few {
		w.view = w.patched(ids, len(w.changes))
	} else {
		w.view = w.replayed(len(w.changes))
	}
	return nil
}

// committedSince returns the objects that others have changed since an earlier base, and the writer has not. It gives up if they
// outnumber the writer's changes.
func (w *writer) committedSince(old *snapshot) (ids []desc.ID, few bool) {
	if len(w.changes) == 0 || old.own.known != w.base.own.known { // the catalog has been evicted and loaded again
		return nil, false
	}
	for _, states := range [][2]*state{{old.own, w.base.own}, {old.shared, w.base.shared}} {
		if states[0] == states[1] {
			continue
		}
		for id := range states[1].objects.differences(&states[0].objects) {
			if len(ids) == len(w.changes) {
				return nil, false
			} else if !w.wrote(id) {
				ids = append(ids, id)
			}
		}
	}
	return ids, true
}

// RollbackTo implements catalog.Writer.
func (w *writer) RollbackTo(mark int) {
	if mark >= len(w.changes) {
		return
	}
	w.view, w.marked = w.viewAt(mark), markedView{}
	for i := len(w.changes) - 1; i >= mark; i-- {
		if c := w.changes[i]; c.previous < 0 {
			delete(w.last, c.id)
		} else {
			w.last[c.id] = c.previous
		}
	}
	clear(w.changes[mark:])
	w.changes, w.hooked = w.changes[:mark], mark > 0 && w.hooked
}

// viewAt returns the view without the changes after a mark.
func (w *writer) viewAt(mark int) *snapshot {
	switch {
	case w.marked.view != nil && w.marked.mark == mark:
		return w.marked.view
	case mark <= len(w.changes)-mark:
		return w.replayed(mark)
	}
	return w.patched(w.changedSince(mark), mark)
}

// replayed returns the base with the changes before a mark.
func (w *writer) replayed(mark int) *snapshot {
	if mark == 0 {
		return w.base
	}
	d := w.store.edit(w.base)
	for _, c := range w.changes[:mark] {
		d.state(c.id.Class).apply(c)
	}
	return d.snapshot
}

// patched returns a copy of the view in which some objects are as in the base with the changes before a mark.
func (w *writer) patched(ids []desc.ID, mark int) *snapshot {
	d := w.store.edit(w.view)
	var names []desc.Lookup
	for _, id := range ids {
		st := d.state(id.Class)
		old := st.objects.at(id)
		if i := w.lastBefore(id, mark); i >= 0 {
			st.apply(w.changes[i])
		} else {
			st.replace(id, w.base.in(id.Class).objects.at(id))
		}
		for _, o := range []desc.Object{old, st.objects.at(id)} {
			if o != nil && o.Lookup().Name != "" {
				names = append(names, o.Lookup())
			}
		}
	}
	// Generated names are not locked, so two objects may have one. The writer's object keeps it, and otherwise the base's.
	for _, name := range names {
		st := d.state(name.Class)
		own := func(o desc.Object) bool {
			return o != nil && w.lastBefore(o.ID(), mark) >= 0 && st.objects.at(o.ID()) == o
		}
		was, committed := w.view.in(name.Class).names.At(name), w.base.in(name.Class).names.At(name)
		switch {
		case own(st.names.At(name)):
		case own(was):
			st.names.Set(name, was)
		case committed != nil && st.objects.at(committed.ID()) == committed:
			st.names.Set(name, committed)
		}
	}
	return d.snapshot
}

// lastBefore returns the index of the last change to an object before a mark, or -1.
func (w *writer) lastBefore(id desc.ID, mark int) int {
	i, ok := w.last[id]
	if !ok {
		return -1
	}
	for i >= mark {
		i = w.changes[i].previous
	}
	return i
}

// draftSnapshot is a snapshot that is being changed, and that nobody reads yet.
type draftSnapshot struct {
	*snapshot
	original *snapshot
}

// edit begins a new version of a snapshot.
func (s *Store) edit(original *snapshot) draftSnapshot {
	next := *original
	next.own, next.version = next.own.clone(), s.draft()
	return draftSnapshot{&next, original}
}

// state returns the state in which to change the objects of a class.
func (d draftSnapshot) state(class types.OID) *state {
	if Shared(class) && d.shared == d.original.shared {
		d.shared = d.shared.clone()
	}
	return d.in(class)
}
