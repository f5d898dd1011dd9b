package session

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/knob"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types/datetime"
	"datapunk/types/format"
)

// reading is the settings by which the text of a prepared statement was understood. It is bound again for each plan, and has
// to mean the same. As in PostgreSQL, that ends when search_path or one of its relations changes.
type reading struct {
	epoch      int
	path       string
	relations  []*desc.Relation
	style      datetime.Style
	format     format.Context
	nullEquals bool
}

// newReading notes the settings of now, for a statement that uses some relations.
func (s *Session) newReading(snapshot catalog.Snapshot, uses []logical.Use) *reading {
	r := &reading{}
	for _, u := range uses {
		if rel := snapshot.Relation(u.Relation); rel != nil {
			r.relations = append(r.relations, rel)
		}
	}
	r.note(s)
	return r
}

func (r *reading) note(s *Session) {
	r.epoch, r.path, r.nullEquals = s.vars.Epoch(), knob.SearchPath.In(s), s.current().nullEquals
	r.style, r.format = s.style, s.format
	r.format.Datetime = &r.style
}

// resume lets a binder understand the statement as before. r may be nil.
func (r *reading) resume(s *Session, b *bind.Binder) {
	if r == nil {
		return
	}
	stale := r.epoch != s.vars.Epoch() && r.path != knob.SearchPath.In(s)
	for i, rel := range r.relations {
		if now := b.Catalog.Relation(rel.OID); now != rel {
			r.relations[i], stale = now, true
		}
	}
	if stale {
		r.relations = slices.DeleteFunc(r.relations, func(rel *desc.Relation) bool { return rel == nil })
		r.note(s)
	}
	if r.epoch != s.vars.Epoch() {
		b.Format, b.NullEquals = &r.format, r.nullEquals
	}
}
