// Package rebind keeps the meaning of a prepared statement that is bound again after settings or types have changed.
package rebind

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/setting"
	"datapunk/server/settings/guc"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Settings *guc.Values
}

// Settings is the settings by which the text of a prepared statement was understood. It is bound again for each plan, and has
// to mean the same. As in PostgreSQL, that ends when search_path or one of its relations changes.
type Settings struct {
	epoch      int
	path       string
	relations  []*desc.Relation
	style      datetime.Style
	format     format.Context
	nullEquals bool
}

// Capture notes the settings of now, for a statement that uses some relations.
func Capture(env *Env, snapshot catalog.Snapshot, uses []logical.Use) *Settings {
	r := &Settings{}
	for _, u := range uses {
		if rel := snapshot.Relation(u.Relation); rel != nil {
			r.relations = append(r.relations, rel)
		}
	}
	r.note(env)
	return r
}

func (r *Settings) note(env *Env) {
	r.epoch, r.path, r.nullEquals = env.Settings.Epoch(), setting.SearchPath.In(env), setting.TransformNullEquals.In(env)
	r.style, r.format = *env.Format().Datetime, *env.Format()
	r.format.Datetime = &r.style
}

// Resume lets a binder understand the statement as before. r may be nil.
func (r *Settings) Resume(env *Env, b *bind.Binder) {
	if r == nil {
		return
	}
	stale := r.epoch != env.Settings.Epoch() && r.path != setting.SearchPath.In(env)
	for i, rel := range r.relations {
		if now := b.Catalog.Relation(rel.OID); now != rel {
			r.relations[i], stale = now, true
		}
	}
	if stale {
		r.relations = slices.DeleteFunc(r.relations, func(rel *desc.Relation) bool { return rel == nil })
		r.note(env)
	}
	if r.epoch != env.Settings.Epoch() {
		b.Format, b.NullEquals = &r.format, r.nullEquals
	}
}

// Routine is a function with its types as they are in a snapshot: another session may have changed the catalog since the
// statement that calls it was bound.
func Routine(snapshot catalog.Snapshot, r *bind.Routine) *bind.Routine {
	if r == nil {
		return nil
	}
	stale := func(t *types.Type) bool { return Type(snapshot, t) != t }
	if !stale(r.Return) && !slices.ContainsFunc(r.Args, stale) && !slices.ContainsFunc(r.Columns, func(f types.Field) bool { return stale(f.Type) }) {
		return r
	}
	now := *r
	now.Return, now.Args, now.Columns = Type(snapshot, r.Return), slices.Clone(r.Args), slices.Clone(r.Columns)
	for i, t := range now.Args {
		now.Args[i] = Type(snapshot, t)
	}
	for i := range now.Columns {
		now.Columns[i].Type = Type(snapshot, now.Columns[i].Type)
	}
	return &now
}

// Type is a type as it is in a snapshot: a statement may have been prepared before the
// type was changed.
func Type(snapshot catalog.Snapshot, t *types.Type) *types.Type {
	if t != nil && t.OID >= desc.FirstUser {
		if now := snapshot.Type(t.OID); now != nil {
			return now
		}
	}
	return t
}
