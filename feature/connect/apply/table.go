package apply

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

// table applies the changes of one source table.
type table struct {
	Target
	*Applier
	logged bool // the records come from a database's log

	catalog    catalog.Snapshot
	name       safesql.SQL
	mapping    *mapping // nil before the first change
	statements statements
	deletions  []*deletions
	postponed  postponed
	copying    bool
}

// describe prepares for the records of a source table. They may be older or newer than the last description.
func (t *table) describe(source *record.Table) (err error) {
	if t.mapping != nil && (source == t.Source || source == nil) {
		return nil
	}
	if err := t.flushDeletions(); err != nil {
		return err
	}
	if source != nil {
		if t.logged && len(source.Cascades)+len(t.Source.Cascades) > 0 && source != t.Source {
			t.constraints = nil
		}
		t.Source = source
	}
	if t.catalog, err = t.s.Catalog(); err != nil {
		return err
	}
	t.name = ext.RelationName(t.catalog, t.Loader.Target)
	if t.mapping, err = t.findMapping(); err == nil {
		t.Loader.Write, t.Loader.Key = t.write, t.mapping.key
	}
	return err
}

// field returns the field for a column, or nil.
func field(fields []record.Field, name string) (found *record.Field) {
	for i := range fields {
		if fields[i].Name == name {
			return &fields[i]
		} else if found == nil && strings.EqualFold(fields[i].Name, name) {
			found = &fields[i]
		}
	}
	return found
}

// keyOf returns the source's key in some fields as one string.
func (t *table) keyOf(fields []record.Field) (key string) {
	for _, name := range t.mapping.sourceKey {
		if f := field(fields, name); f != nil {
			key += f.Text + "\x00"
		}
	}
	return key
}

func (t *table) changesKey(r *record.Record) bool {
	return r.Old != nil && !t.documents() && t.keyOf(r.Old) != t.keyOf(r.Fields)
}

// alone reports whether a change needs statements of its own.
func (t *table) alone(r *record.Record) bool {
	switch m := t.mapping; {
	case r.Op == record.Truncate:
		return true
	case m.method == byValue:
		return (r.Old != nil || r.Op == record.Delete) && t.deletesAtOnce()
	case m.method == byOldRow:
		return r.Old != nil
	}
	return t.changesKey(r)
}

// runLength counts the first records that the loader may batch.
func (t *table) runLength(records []record.Record) int {
	first, seen := &records[0], map[string]bool{}
	for i := range records {
		r := &records[i]
		if r.Table != first.Table || r.Unchecked != first.Unchecked || t.alone(r) {
			return max(i, 1)
		}
		if t.mapping.method == insertOnly && isUpdate(r) != isUpdate(first) { // updates are checked against the rows before them
			return i
		}
		if t.mapping.method == byLocator || t.mapping.sourceKey != nil && t.postpones() {
			key := t.keyOf(r.Fields)
			if seen[key] {
				return i
			}
			seen[key] = true
		}
	}
	return len(records)
}

// apply applies a run of records.
func (t *table) apply(records []record.Record) error {
	for i := range records {
		r := &records[i]
		if err := t.supersede(r); err != nil {
			return err
		}
		switch m := t.mapping; {
		case r.Op == record.Truncate:
			t.dropDeletions()
			r.Fields = nil
		case r.Op == record.Delete && (m.method == byKey || m.method == byLocator): // a bad value elsewhere must not keep the row
			r.Fields = slices.DeleteFunc(slices.Clone(r.Fields), func(f record.Field) bool { return format.Find(m.sourceKey, f.Name) < 0 })
		case r.Op != record.Delete && m.method == byValue:
			r.Op = record.Upsert // a batch then has exactly the columns of its fields
		}
	}
	return t.Loader.Records(t.Declared, records)
}

func (t *table) finish() error {
	if err := t.flushDeletions(); err != nil {
		return err
	}
	return t.rejectConflicts()
}

// scope returns the condition on the target's rows that come from the source.
func (t *table) scope() (safesql.SQL, error) {
	if t.Scope != "" {
		return safesql.Format("(%s\n)", safesql.Unchecked(t.Scope)), nil
	} else if t.Shared || t.mapping.computed {
		return safesql.SQL{}, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot tell which rows of \"%s\" come from this source", t.Loader.Target.Name).
			WithDetail("The table has other sources, or the transform computes its key.").
			WithHint("Set a condition on those rows, or true, as scope in datapunk.alter_pipeline_table.")
	}
	return safesql.Text("true"), nil
}

func (t *table) deleteAll() (int64, error) {
	scope, err := t.scope()
	if err != nil {
		return 0, err
	}
	return t.remove(removal{where: scope}, rows{})
}
