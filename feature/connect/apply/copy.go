package apply

import (
	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/record"
	"datapunk/types/safesql"
)

// Rows returns the next rows of a table's snapshot, and none at its end.
type Rows func() ([]record.Record, error)

func (next Rows) each(fn func([]record.Record) error) error {
	for {
		records, err := next()
		if err != nil || len(records) == 0 {
			return err
		}
		if err := fn(records); err != nil {
			return err
		}
	}
}

// Copy writes all rows of a table. With prune, it removes the target's other rows within its scope. Rows that remain are updated in
// place, so they keep the values of the target's own columns.
func (a *Applier) Copy(source *record.Table, next Rows, prune bool) error {
	t := a.tables[source.Index]
	if err := t.describe(source); err != nil {
		return err
	}
	if err := a.setMode(replacing); err != nil {
		return err
	}
	t.copying = true
	defer func() { t.copying = false }()
	switch m := t.mapping.method; {
	case !prune:
	case m != byValue && m != insertOnly && source.Key != nil && !t.generatesKey():
		return t.replace(next)
	default:
		if _, err := t.deleteAll(); err != nil {
			return err
		}
	}
	if err := next.each(t.apply); err != nil {
		return err
	}
	return t.rejectConflicts()
}

// replace copies a table that has a key, and deletes the rows that it has not written.
func (t *table) replace(next Rows) error {
	scope, err := t.scope()
	if err != nil {
		return err
	}
	var keys spool
	defer keys.close()
	m := t.mapping
	t.Loader.Write = func(b *load.Batch, selected []int32, input *ext.Input) (load.Written, error) {
		w, err := t.write(b, selected, input)
		if err == nil {
			_, err = t.run(t.project(m.query, m.key, m.key), changesOf(b, selected, input).rows, &keys)
		}
		return w, err
	}
	err = next.each(t.apply)
	if t.Loader.Write = t.write; err == nil && keys.stored == nil {
		_, err = t.deleteAll()
	} else if err == nil {
		_, err = t.remove(removal{where: safesql.Format("%s AND NOT EXISTS (SELECT FROM batch b WHERE %s)", scope, equal("t", "b", m.key))}, keys.rows())
	}
	if err != nil {
		return err
	}
	return t.rejectConflicts()
}
