package apply

import (
	"slices"

	"datapunk/feature/connect/load"
	"datapunk/ingest/record"
	"datapunk/types/safesql"
)

// If the target's key does not follow from the source's, and the log has no old rows, a change cannot find the row that it replaces.
// This file stops the pipeline before such a row is left behind.

func isUpdate(r *record.Record) bool { return r.Old != nil }

// documents reports whether the source is a log like MongoDB's. Its keys never change, but their field may be the whole document,
// of which an old row has only the ID.
func (t *table) documents() bool { return t.logged && t.Source.Replays && !t.Source.WholeOld }

// insertOnly also takes an update that adds a version, or keeps the target's key.
func (t *table) insertOnly(c changes) (w load.Written, err error) {
	m := t.mapping
	hasKey := subset(m.key, t.written(c.rows))
	switch {
	case c.batch.Op != record.Upsert || m.key == nil || slices.ContainsFunc(c.records, t.changesKey):
		err = t.errNoKey()
	case !slices.ContainsFunc(c.records, isUpdate):
	case t.Loader.Transform == "" && subset(m.sourceKey, m.key): // the further columns have defaults
	case t.KeepsVersions && (m.extendsKey || !hasKey && !t.generatesKey()):
	case hasKey && (t.KeepsVersions || t.documents()):
		err = t.checkKeyUnchanged(c.rows)
	default:
		err = t.errNoKey()
	}
	if err != nil {
		return w, err
	}
	return t.Loader.Store(c.batch, record.Upsert)
}

// checkKeyUnchanged fails unless the target has the keys of updated rows. If it also has the source's key, a scan tells a row whose
// key has changed from one that was rejected or overwritten.
func (t *table) checkKeyUnchanged(updated rows) error {
	m := t.mapping
	columns, identified := m.key, !slices.ContainsFunc(m.sourceKey, func(name string) bool {
		n, _ := t.Loader.Target.Column(name)
		return n == 0 || t.Loader.Transform != "" || !slices.Contains(updated.names(), name)
	})
	if identified {
		columns = slices.Concat(m.key, without(m.sourceKey, m.key))
	}
	fresh := safesql.Format("(%s) b", t.project(m.query, columns, columns))
	n, err := t.run(safesql.Format("SELECT FROM %s WHERE (SELECT true FROM %s t WHERE %s LIMIT 1) IS NULL", fresh, t.name, equal("t", "b", columns)), updated, nil)
	if err == nil && n > 0 && identified {
		n, err = t.run(safesql.Format("SELECT FROM %s JOIN %s t ON %s WHERE NOT (%s)", fresh, t.name, equal("t", "b", m.sourceKey), equal("t", "b", m.key)), updated, nil)
	}
	if err == nil && n > 0 {
		return t.errNoKey()
	}
	return err
}

// checkDocumentKey fails for an update or deletion if the transform takes the key from other parts of a document than its ID.
func (t *table) checkDocumentKey(c changes) error {
	if t.mapping.method != byLocator || !t.mapping.computed || !t.documents() {
		return nil
	}
	old, unknown := c.rows, safesql.Text("NOT (b.* IS NOT NULL)")
	if slices.ContainsFunc(c.records, isUpdate) {
		old = t.oldRows(c)
	} else if c.batch.Op != record.Delete || !t.hasKey(old) {
		return nil
	}
	if t.KeepsVersions && c.batch.Op != record.Delete { // a part of the key may be the version
		unknown = safesql.Text("b.* IS NULL")
	}
	n, err := t.run(safesql.Format("SELECT FROM (%s) b WHERE %s", t.locate(old), unknown), old, nil)
	if err == nil && n > 0 {
		return t.errNoKey()
	}
	return err
}
