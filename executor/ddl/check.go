package ddl

import (
	"bytes"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// Check compares a table with its indexes, and its rows with the rows they point to.
// What does not agree is reported, each thing once; an error means that the check could
// not go on. online: others may be writing, so foreign keys and exclusion constraints, which read past the snapshot, are left out.
func (x *Executor) Check(r *desc.Relation, online bool, report func(format string, args ...any)) error {
	t, err := table.Open(r, x.Writer.Snapshot())
	if err != nil {
		return err
	}
	checks, err := x.indexChecks(t, online, report)
	if err != nil {
		return err
	}
	view, err := x.Txn.View(x.Context)
	if err != nil {
		return err
	}
	defer view.Close()
	scan := (&comparison{x: x, view: view}).scan
	s := newStored(t)
	err = scan(t.Prefix, func(key, row []byte) error {
		if ok, _ := s.read(row); !ok {
			report("table %s: the row at %x cannot be read", x.qualified(r), key)
			return nil
		}
		if !s.at(key) {
			report("table %s: the row at %x belongs at %x", x.qualified(r), key[len(t.Prefix):], s.key)
		}
		for _, c := range checks {
			if err := c.row(x, view, s.cols, s.key); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, c := range checks {
		entries := 0
		if err := scan(c.index.Prefix, func([]byte, []byte) error { entries++; return nil }); err != nil {
			return err
		}
		if entries != c.count && !c.reported {
			report("index %s has %d entries, its table %d rows for it", x.qualified(c.index.Desc), entries, c.count)
		}
	}
	if online {
		return nil
	}
	for i := range r.ForeignKeys {
		f := &r.ForeignKeys[i]
		target := x.Writer.Snapshot().Relation(f.Target)
		if target == nil {
			report("foreign key %s of %s points to a table that is gone", f.Name, x.qualified(r))
		} else if err := x.validateForeign(r, target, f); err != nil && !f.NotValid {
			report("%v", err)
		}
	}
	return nil
}

// scan reads a storage as it was last committed.
func (x *Executor) scan(prefix []byte, fn func(key, value []byte) error) error {
	return x.each(x.Txn.LatestScan(kv.Span{Start: prefix, End: keycodec.Successor(prefix)}, kv.ScanOptions{}), fn)
}

func (x *Executor) each(scan kv.Scanner, fn func(key, value []byte) error) error {
	defer scan.Close()
	var batch kv.Batch
	for {
		if err := scan.Next(x.Context, &batch, 1024); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			if err := fn(batch.Key(i), batch.Value(i)); err != nil {
				return err
			}
		}
	}
}

// indexCheck follows one index through the rows of its table.
type indexCheck struct {
	*entries
	excludes *table.Exclusion
	count    int // of entries, as there should be
	reported bool
	report   func(format string, args ...any)
}

func (x *Executor) indexChecks(t *table.Table, online bool, report func(string, ...any)) ([]*indexCheck, error) {
	cols, layout := x.storedColumns(t)
	var list []*indexCheck
	for _, index := range t.Indexes {
		if index.Desc.Index.Invalid {
			continue
		}
		e, err := x.entriesOf(index, cols, layout)
		if err != nil {
			return nil, err
		}
		c := &indexCheck{entries: e, report: report}
		if index.Excludes != nil && !online {
			if c.excludes, err = table.NewExclusion(index, &eval.Env{Env: x.Env}); err != nil {
				return nil, err
			}
		}
		list = append(list, c)
	}
	return list, nil
}

// row looks for the entry of one row.
func (c *indexCheck) row(x *Executor, view kv.View, cols []*vector.Vector, rowKey []byte) error {
	e, ok, err := c.of(cols, 0, rowKey)
	if err != nil || !ok {
		return err
	}
	err = e.Each(func(key []byte) error {
		c.count++
		value, found, err := view.Get(x.Context, key)
		if err == nil && !c.reported && (!found || !bytes.Equal(value, e.Value)) {
			c.reported = true
			c.report("index %s lacks the entry of the row at %x of its table, or has another", x.qualified(c.index.Desc), rowKey)
		}
		return err
	})
	if c.excludes == nil || c.reported || err != nil {
		return err
	}
	other, err := c.excludes.Find(x.Context, x.Txn, e, c.values, 0, kv.Wait{Timeout: x.LockTimeout})
	if other != nil {
		c.reported = true
		c.report("constraint %s does not allow the rows at %x and %x of its table together", x.qualified(c.index.Desc), rowKey, other.RowKey)
	}
	return err
}
