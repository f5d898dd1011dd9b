package apply

import (
	"datapunk/executor/spill"
	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// changes are records of one operation, which the loader has converted to rows.
type changes struct {
	rows
	batch   *load.Batch
	records []*record.Record
}

func changesOf(b *load.Batch, selected []int32, input *ext.Input) changes {
	c := changes{rows: rows{input.Columns, len(selected), input.Scan}, batch: b}
	c.records = sliceutil.Map(selected, func(row int32) *record.Record { return b.Records[row] })
	return c
}

// write implements load.Options.Write.
func (t *table) write(b *load.Batch, selected []int32, input *ext.Input) (w load.Written, err error) {
	c := changesOf(b, selected, input)
	if err := t.checkDocumentKey(c); err != nil {
		return w, err
	}
	if err := t.checkReferencedColumns(c); err != nil {
		return w, err
	}
	switch m := t.mapping; {
	case b.Op == record.Truncate:
		w.Rows, err = t.deleteAll()
	case m.method == byValue:
		return t.writeByValue(c)
	case b.Op == record.Insert || !isChange(*c.records[0]):
		return t.Loader.Store(b, b.Op)
	case m.method == insertOnly:
		return t.insertOnly(c)
	case b.Op == record.Delete && m.method == byVersion && !t.Source.WholeOld && (t.Loader.Transform != "" || !subset(m.key, c.names())):
		err = pgerr.Newf(pgerr.NullValueNotAllowed, "the deletion does not say which version of a row to remove from \"%s\"", t.Loader.Target.Name).
			WithHint("To keep only the current versions, call datapunk.alter_pipeline with upsert => false.")
	case b.Op == record.Delete:
		if w.Rows, err = t.delete(c.rows, nil, nil); err == nil && w.Rows < int64(c.count) && t.Strict && !t.Source.Replays {
			err = t.errMissing()
		}
	case b.Op == record.Update:
		w.Rows, err = t.update(c)
	default:
		return t.upsertOrPostpone(c)
	}
	return w, err
}

func (t *table) errMissing() *pgerr.Error {
	return pgerr.Newf(pgerr.NoDataFound, "the target lacks a row of %s that the source has changed", t.Loader.Target.Name)
}

// locate returns a query for the located columns of the old rows in "batch".
func (t *table) locate(old rows) safesql.SQL {
	m := t.mapping
	if m.method == byKey {
		return safesql.Format("SELECT %s FROM %s q", safesql.Idents(m.key), old.limited())
	}
	return t.project(m.locator, m.located, m.located)
}

// hasKey reports whether rows have what locate needs.
func (t *table) hasKey(old rows) bool {
	return t.mapping.method == byOldRow || subset(t.mapping.sourceKey, old.names())
}

// delete removes what old rows have produced. Unless out is nil, it gets some columns of the removed rows.
func (t *table) delete(old rows, columns []string, out *spool) (int64, error) {
	if !t.hasKey(old) {
		return 0, t.errNoKey()
	}
	return t.remove(removal{safesql.Format("(%s) b", t.locate(old)), equal("t", "b", t.mapping.located), columns, out}, old)
}

// update applies changes that may lack columns, so that their rows have to exist.
func (t *table) update(c changes) (n int64, err error) {
	switch {
	case t.Loader.Transform != "":
		return 0, pgerr.Unsupported("a transform of partial rows").WithHint("Have the source log whole rows, as by REPLICA IDENTITY FULL.")
	case !t.hasKey(c.rows):
		return 0, t.errNoKey()
	case t.Source != nil && t.Source.Replays && t.Source.WholeOld:
		w, err := t.upsert(c)
		return w.Rows, err
	case t.alone(c.records[0]):
		n, err = t.updateOne(c)
	default:
		n, err = t.updateBy(t.mapping.located, c.rows)
	}
	if err == nil && n < int64(c.count) {
		err = t.errMissing()
	}
	return n, err
}

func (t *table) updateBy(key []string, fresh rows) (int64, error) {
	columns := without(fresh.names(), key)
	if len(columns) == 0 {
		columns = key
	}
	return t.run(safesql.Format("UPDATE %s t SET %s FROM %s b WHERE %s", t.name, assignments(columns), fresh.limited(), equal("t", "b", key)), fresh, nil)
}

// oldRows converts the old rows like the new ones. One that cannot be converted was rejected in its time, and is left out.
func (t *table) oldRows(c changes) rows {
	old, style := vector.NewBatch(typesOf(c.columns), c.count), t.s.Env().Format
	whole := t.mapping.method == byOldRow || t.mapping.method == byVersion || t.mapping.method == byValue
	old.N = 0
	for _, r := range c.records {
		valid := r.Old != nil
		for k := 0; valid && k < len(c.columns); k++ {
			if f := field(r.Old, c.columns[k].Name); f != nil && (whole || subset([]string{f.Name}, t.mapping.sourceKey)) {
				valid = f.Store(style, c.columns[k].Mod, old.Cols[k], old.N) == nil
			} else {
				old.Cols[k].SetNull(old.N)
			}
		}
		if valid {
			old.N++
		}
	}
	return rowsOf(c.columns, spill.RowsOf(old))
}

// updateOne applies a change that may alter the key by UPDATE, so that rows which refer to it follow. It returns 0 if the row is
// missing, or if the transform does not make one row of one.
func (t *table) updateOne(c changes) (int64, error) {
	var fresh, key spool
	defer fresh.close()
	defer key.close()
	m, old := t.mapping, t.oldRows(c)
	if t.Loader.Transform != "" && len(m.located) < len(m.key) {
		return 0, nil
	}
	if n, err := t.run(t.locate(old), old, &key); err != nil || n != 1 {
		return 0, err
	}
	if n, err := t.run(t.project(m.query, t.written(c.rows), t.written(c.rows)), c.rows, &fresh); err != nil || n != 1 {
		return 0, err
	}
	both, err := pair(fresh.rows(), key.rows())
	if err != nil {
		return 0, err
	}
	var conditions []safesql.SQL
	for i, name := range m.located {
		conditions = append(conditions, safesql.Format("%s = %s", safesql.Qualified("t", name), safesql.Qualified("b", oldName(i))))
	}
	return t.run(safesql.Format("UPDATE %s t SET %s FROM %s b WHERE %s",
		t.name, assignments(fresh.rows().names()), both.limited(), safesql.Join(conditions, " AND ")), both, nil)
}

// upsert writes whole rows, and removes what their earlier versions have produced beyond them.
func (t *table) upsert(c changes) (w load.Written, err error) {
	if t.alone(c.records[0]) {
		err := t.s.Try(func() (err error) { w.Rows, err = t.updateOne(c); return err })
		if w.Rows > 0 || err != nil && !pgerr.Is(err, pgerr.UniqueViolation) { // in a replay, the new key may be there already
			return w, err
		}
		if err := t.deleteObsolete(t.oldRows(c), c.rows, false); err != nil {
			return w, err
		}
	}
	if t.mapping.method == byLocator {
		if err := t.deleteObsolete(c.rows, c.rows, true); err != nil {
			return w, err
		}
	}
	return t.Loader.Store(c.batch, record.Upsert)
}

// deleteObsolete removes what old rows have produced and new rows do not. With check, the locator must find every new row (A2).
func (t *table) deleteObsolete(old, fresh rows, check bool) error {
	var keys spool
	defer keys.close()
	m := t.mapping
	if !t.hasKey(old) {
		return t.errNoKey()
	}
	_, err := t.run(safesql.Format(`SELECT *, false AS "is new" FROM (%s) q`, t.project(m.locator, m.key, m.located)), old, &keys)
	if err == nil {
		_, err = t.run(safesql.Format(`SELECT *, true AS "is new" FROM (%s) q`, t.project(m.query, m.key, m.key)), fresh, &keys)
	}
	if err != nil {
		return err
	}
	if check {
		strays, err := t.run(safesql.Format(`SELECT FROM batch n WHERE n."is new" AND n.* IS NOT NULL
			AND NOT EXISTS (SELECT FROM batch o WHERE NOT o."is new" AND %s)`, equal("n", "o", m.located)), keys.rows(), nil)
		if err != nil {
			return err
		} else if strays > 0 {
			return t.errNoKey()
		} else if t.KeepsVersions && t.Loader.Upsert {
			return nil
		}
	}
	_, err = t.remove(removal{using: safesql.Format("%s o", keys.rows().limited()), where: safesql.Format(
		`NOT o."is new" AND %s AND NOT EXISTS (SELECT FROM batch n WHERE n."is new" AND %s)`, equal("t", "o", m.located), equal("t", "n", m.key))}, keys.rows())
	return err
}
