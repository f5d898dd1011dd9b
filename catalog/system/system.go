// Package system implements pg_catalog and information_schema. Objects returns their descriptors, which are loaded from
// embedded data of PostgreSQL 15. This package computes the rows of the tables; the views are defined in SQL, in package views.
//
// A table's rows are computed from a catalog snapshot. A whole table is built once and cached in the snapshot
// (catalog.Snapshot.Memo), with hash indexes on the columns by which it is searched. The tables that grow with a schema answer
// a lookup by an OID or name from the descriptors (Table.Find), so that a query about one object does not rebuild them after DDL.
//
// Invariants:
//
//	Y1  A relation's OID and columns, with their order and types, are those in facts/*.tsv.
//	Y2  Rows depend only on the snapshot. A value that changes independently of it, such as a row count or a
//	    sequence's state, is a column of Live, or comes from a function that a view calls.
//	Y3  A lookup may return extra rows, but never omits one. The scan applies its filter again.
package system

import (
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/vector"
)

// Source is the input from which rows are computed.
type Source struct {
	catalog.Snapshot
	search search // zero while a whole table is built
}

// Table computes the rows of one relation.
type Table struct {
	Name string // of the relation, in pg_catalog or information_schema
	// Own adds the rows of built-in objects, which come first. They are computed once for all snapshots in which those objects
	// have their default privileges. It may be nil.
	Own func(r *Rows, s *Source)
	// Fill adds all other rows, in PostgreSQL's order where it has one.
	Fill func(r *Rows, s *Source)
	// Find, by the column of a lookup, adds at least the rows with a value in it.
	Find map[string]func(r *Rows, s *Source, key Key)
	// Finds, by the same column, reports whether Find knows all rows of a value. Otherwise the whole table is searched. A
	// column without an entry accepts any value.
	Finds map[string]func(s *Source, key Key) bool
}

// objects describes a table with rows for each object of a class, which is looked up by the column that holds the object's OID.
func objects[T desc.Object](name string, class types.OID, column string, add func(r *Rows, s *Source, object T)) Table {
	return Table{Name: name,
		Fill: func(r *Rows, s *Source) {
			for o := range s.All(class) {
				add(r, s, o.(T))
			}
		},
		Find: map[string]func(*Rows, *Source, Key){column: func(r *Rows, s *Source, key Key) {
			if o, ok := s.Get(class, key.OID()).(T); ok {
				add(r, s, o)
			}
		}}}
}

// relations is objects for a table with rows for each relation.
func relations(name, column string, add func(r *Rows, s *Source, rel *desc.Relation)) Table {
	return objects(name, desc.ClassRelation, column, add)
}

// parts is relations for a table of constraints or other parts of relations, which are also looked up by their own OIDs.
func parts(name, column string, add func(r *Rows, s *Source, rel *desc.Relation)) Table {
	t := relations(name, column, add)
	t.Find["oid"] = func(r *Rows, s *Source, key Key) { add(r, s, s.OwningRelation(key.OID())) }
	t.Finds = map[string]func(*Source, Key) bool{"oid": func(s *Source, key Key) bool { return ofUser(s.OwningRelation(key.OID())) }}
	return t
}

// ofUser reports whether a relation exists and is not built in.
func ofUser(rel *desc.Relation) bool { return rel != nil && rel.OID >= desc.FirstUser }

// globals is objects for a table of objects outside schemas, which are looked up by OID and by name.
func globals[T desc.Object](name string, class types.OID, nameColumn string, add func(r *Rows, s *Source, object T)) Table {
	t := objects(name, class, "oid", add)
	t.Find[nameColumn] = func(r *Rows, s *Source, key Key) {
		if o, ok := s.Find(desc.Lookup{Class: class, Name: key.Text}).(T); ok {
			add(r, s, o)
		}
	}
	return t
}

// Tables returns the tables that can be computed from the catalog alone. The caller supplies others, such as those of
// functions.
func Tables() []Table {
	list := []Table{classes(), attributes(), typesTable(), enums(), namespaces(), indexes(), constraints(), attrdefs(),
		sequences(), defaultGrants(), parameterGrants(), rewrites(), policies(), triggers(), eventTriggers(), publications(), publicationTables(), publicationSchemas(), subscriptions(), origins(), depends(), shdepends(), descriptions(), shdescriptions(), securityLabels(), sharedSecurityLabels(), roles(), members(),
		databases(), roleSettings(), extensions(), collations(), casts(), ranges(), statistics(), statisticsObjects(), extendedStatistics(), inherits(), partitioned()}
	return append(append(list, foreignTables()...), fixed()...)
}

// Catalog answers scans of the system's tables.
type Catalog struct {
	tables map[shapeID]*table
}

// shapeID names one shape of a table.
type shapeID struct {
	relation types.OID
	level    compat.Level
}

type table struct {
	Table
	rel    *desc.Relation
	cols   []*types.Type
	places []int // see valuePlaces
	width  int
	own    [compat.Count]atomic.Pointer[vector.Batch] // the rows that Own adds, by compatibility level
}

// newRows returns an empty row set with the given columns, or with all if numbers is nil.
func (t *table) newRows(numbers []int16) *Rows {
	r := newRows(t.cols, numbers)
	r.places, r.width = t.places, t.width
	return r
}

// begin starts the rows of a whole table with its own.
func (t *table) begin(s *Source) *Rows {
	r := t.newRows(nil)
	switch {
	case t.Own == nil:
		return r
	case len(GrantedOwn(s)) > 0:
		t.Own(r, s)
		return r
	}
	own := t.own[s.Level()].Load()
	if own == nil {
		first := t.newRows(nil)
		t.Own(first, s)
		own = first.batch()
		t.own[s.Level()].Store(own)
	}
	b := r.batch()
	b.AppendRows(own.Cols, vector.Sequence(nil, own.N))
	r.n = b.N
	return r
}

// New puts tables together; a relation without one is empty.
func New(tables ...Table) *Catalog {
	byName := map[string]Table{}
	for _, t := range tables {
		byName[t.Name] = t
	}
	c := &Catalog{tables: map[shapeID]*table{}}
	for _, rel := range Relations() {
		if rel.Kind != desc.Table {
			continue
		}
		for _, shape := range append([]*desc.Relation{rel}, rel.Shapes...) {
			t := &table{Table: byName[rel.Name], rel: shape}
			t.places, t.width = valuePlaces(rel, shape)
			t.cols = sliceutil.Map(shape.Columns, func(col desc.Column) *types.Type { return columnType(col.Type) })
			c.tables[shapeID{rel.OID, shape.Level}] = t
		}
	}
	return c
}

// Estimate returns the approximate number of rows in a table.
func (c *Catalog) Estimate(snapshot catalog.Snapshot, relation types.OID) float64 {
	e, ok := estimates[snapshot.Relation(relation).Name]
	own := snapshot.Count(relation) // a row for each object of the class that the table is
	switch {
	case e.each > 0:
		return e.fixed + e.each*float64(snapshot.Count(desc.ClassRelation))
	case !ok && own == 0:
		return 50
	}
	return e.fixed + float64(own)
}

// estimates are the rows that are always there, and those for each relation, where it is not one for each object.
var estimates = map[string]struct{ fixed, each float64 }{
	"pg_class": {0, 1}, "pg_attribute": {0, 8}, "pg_type": {200, 1}, "pg_index": {0, 0.5}, "pg_constraint": {0, 0.5}, "pg_attrdef": {0, 0.3},
	"pg_depend": {0, 5}, "pg_shdepend": {0, 0.1}, "pg_rewrite": {0, 0.3}, "pg_trigger": {0, 0.1}, "pg_sequence": {0, 0.1}, "pg_proc": {3200, 0},
	"pg_operator": {800, 0}, "pg_description": {5100, 0}, "pg_amop": {900, 0}, "pg_amproc": {700, 0}, "pg_cast": {230, 0},
	"pg_collation": {800, 0}, "pg_opclass": {180, 0}, "pg_opfamily": {150, 0}, "pg_aggregate": {150, 0}, "sql_features": {750, 0},
	"pg_ts_dict": {30, 0}, "pg_ts_config": {30, 0}, "pg_ts_config_map": {550, 0}, "pg_ts_template": {5, 0}, "pg_language": {4, 0}, "pg_range": {6, 0},
}

// Rows returns all rows of a table. The batch must not be changed.
func (c *Catalog) Rows(snapshot catalog.Snapshot, relation *desc.Relation) *vector.Batch {
	t := c.tables[shapeID{relation.OID, relation.Level}]
	return snapshot.Memo(t, func() any {
		s := &Source{Snapshot: snapshot}
		r := t.begin(s)
		if t.Fill != nil {
			t.Fill(r, s)
		}
		return r.batch()
	}).(*vector.Batch)
}

// Collect makes a batch of the rows of a table that the catalog does not know.
func (c *Catalog) Collect(relation types.OID, fill func(*Rows) error) (*vector.Batch, error) {
	r := c.tables[shapeID{relation: relation}].newRows(nil)
	err := fill(r)
	return r.batch(), err
}
