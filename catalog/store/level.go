package store

import (
	"iter"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
)

// A state holds one descriptor for each system relation, with its shapes at later compatibility levels (desc.Relation.Shapes). A
// snapshot presents the shape of its level. All shapes share their privileges, so a session gains none by its level.

func (s *snapshot) Level() compat.Level { return s.level }

// levelKey separates the memos of levels.
type levelKey struct {
	level compat.Level
	key   any
}

func (s *snapshot) At(level compat.Level) catalog.Snapshot {
	if level == s.level {
		return s
	}
	if kept := s.own.leveled[level].Load(); kept != nil && kept.version == s.version && kept.shared == s.shared && s.reads == nil {
		return kept
	}
	at := *s
	if at.level = level; s.reads == nil {
		s.own.leveled[level].Store(&at)
	}
	return &at
}

// shaped returns an object as the snapshot's level presents it.
func (s *snapshot) shaped(o desc.Object) desc.Object {
	if r, ok := o.(*desc.Relation); ok && r.Shapes != nil {
		return r.ShapeAt(s.level)
	}
	return o
}

// listed is shaped, but returns nil for a relation that a later level added. Stored queries still find that by its OID.
func (s *snapshot) listed(o desc.Object) desc.Object {
	if r, ok := o.(*desc.Relation); ok && r.Level > s.level {
		return nil
	}
	return s.shaped(o)
}

// relations iterates over the relations of the snapshot's level.
func (s *snapshot) relations() iter.Seq[desc.Object] {
	return func(yield func(desc.Object) bool) {
		system := true // these come first; the others' descriptors are not touched
		for _, o := range s.own.list(desc.ClassRelation) {
			if system {
				system, o = o.ID().OID < desc.FirstUser, s.listed(o)
			}
			if o != nil && !yield(o) {
				return
			}
		}
	}
}

// granted returns a system relation with the privileges of its stored descriptor, of which nothing else counts.
func granted(system, stored *desc.Relation) *desc.Relation {
	r := system.Clone()
	r.Grants = stored.Grants
	for i := range r.Columns {
		if _, c := stored.Column(r.Columns[i].Name); c != nil {
			r.Columns[i].Grants = c.Grants
		}
	}
	r.Shapes = slices.Clone(r.Shapes)
	for i, shape := range r.Shapes {
		r.Shapes[i] = granted(shape, stored)
	}
	r.MarkStored()
	return r
}

// storedForm returns the descriptor that is written for an object. It has the privileges of all levels.
func storedForm(o desc.Object) desc.Object {
	if r, ok := o.(*desc.Relation); ok {
		return r.WithAllColumns()
	}
	return o
}

// reshaped takes a new version of a system relation, in any shape, and returns the state's descriptor with its privileges. It returns
// other objects unchanged.
func (st *state) reshaped(o desc.Object) desc.Object {
	changed, ok := o.(*desc.Relation)
	if !ok || changed.OID >= desc.FirstUser || changed.Shapes != nil && changed.Original() == nil {
		return o
	}
	if system := st.relation(changed.OID); system != nil && (system.Shapes != nil || system.Level != compat.PG15) {
		return granted(system, changed)
	}
	return o
}
