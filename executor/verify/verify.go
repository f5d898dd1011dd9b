// Package verify checks that tables, their indexes, column segments and constraints agree, for `datapunk check`, the scrubber and
// amcheck. It recomputes index entries as an index build does, and writes nothing. The caller checks privileges and takes locks.
package verify

import (
	"bytes"
	"errors"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/backfill"
	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/index/inverted"
	"datapunk/index/ranked"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/types/vector"
)

// Checker runs checks in one transaction.
type Checker struct {
	*backfill.Runner
	// ValidateForeignKey returns an error if a row of r has no match in target.
	ValidateForeignKey func(r, target *desc.Relation, key *desc.ForeignKey) error
}

// Check compares a table with its indexes and checks its partition constraint and foreign keys. Each inconsistency is reported once; an error
// means that the check could not continue. With online, others may be writing, so foreign keys and exclusion
// constraints, which read past the snapshot, are skipped.
func (x *Checker) Check(r *desc.Relation, online bool, report func(format string, args ...any)) error {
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
	s, pointers, readable := newStoredRow(x.Txn, t), 0, true
	err = scan(t.Prefix, func(key, row []byte) error {
		for range t.Pointers(row) {
			pointers++
		}
		if ok, _ := s.decode(key[len(t.Prefix):], row); !ok {
			readable = false
			report("table %s: the row at %x cannot be read", x.QualifiedName(r), key)
			return nil
		}
		if !s.belongsAt(key) {
			report("table %s: the row at %x belongs at %x", x.QualifiedName(r), key[len(t.Prefix):], s.key)
		}
		for _, c := range checks {
			if c.failed {
				continue
			} else if err := c.row(x, view, s.cols, 0, s.key); err != nil && !c.giveUp(x, c.Index, err) {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if r.Bound != nil && r.Partition == nil && readable {
		if ctids, unroutable, err := x.MisplacedRows(view, r, 1); err != nil {
			return err
		} else if len(ctids)+unroutable > 0 {
			report("table %s has a row outside the bounds of the partition", x.QualifiedName(r))
		}
	}
	values := 0
	if err := x.ForEach(view.Scan(t.Storage().Overflow().Span(), kv.ScanOptions{KeysOnly: true}), func(_, _ []byte) error { values++; return nil }); err != nil {
		return err
	}
	if values != pointers {
		report("table %s has %d large values, and its rows point to %d", x.QualifiedName(r), values, pointers)
	}
	for _, c := range checks {
		entries := 0
		if c.structure != nil {
			entries, err = c.ranked(x, view).Count()
		} else if c.Index.Lists != nil {
			entries, err = c.countPostings(x, view)
		} else {
			err = scan(c.Index.Prefix, func([]byte, []byte) error { entries++; return nil })
		}
		if err != nil {
			return err
		}
		c.compareCount(x, entries)
	}
	if online {
		return nil
	}
	for i := range r.ForeignKeys {
		f := &r.ForeignKeys[i]
		target := x.Writer.Snapshot().Relation(f.Target)
		if target == nil {
			report("foreign key %s of %s points to a table that is gone", f.Name, x.QualifiedName(r))
		} else if err := x.ValidateForeignKey(r, target, f); err != nil && !f.NotValid {
			report("%v", err)
		}
	}
	return nil
}

// indexCheck checks one index while its table's rows are scanned.
type indexCheck struct {
	*backfill.Encoder
	excludes  *table.Exclusion
	structure ranked.Structure  // set for a ranked index, such as HNSW or BM25
	lists     *inverted.Checker // set at the first use for a GIN index with posting lists
	count     int               // the expected number of entries
	reported  bool
	failed    bool // its expressions have raised an error
	report    func(format string, args ...any)
}

func (x *Checker) indexChecks(t *table.Table, online bool, report func(string, ...any)) (list []*indexCheck, _ error) {
	for _, index := range t.Indexes {
		if index.Desc.Index.Invalid {
			continue
		}
		c, err := x.indexCheck(t, index, report)
		if err == nil && index.Excludes != nil && !online {
			c.excludes, err = table.NewExclusion(index, &eval.Env{Env: x.Env})
		}
		if err == nil {
			list = append(list, c)
		} else if !c.giveUp(x, index, err) {
			return nil, err
		}
	}
	return list, nil
}

// IsExpressionError reports whether an error may be that of an index's expressions, as opposed to a conflict, a cancel, a lack of
// resources or damage.
func IsExpressionError(err error) bool {
	e, ok := errors.AsType[*pgerr.Error](err)
	return ok && e.Code != pgerr.LockNotAvailable && !slices.Contains([]string{"08", "25", "40", "53", "57", "58", "XX"}, string(e.Code[:2]))
}

// giveUp reports an index whose expressions fail, and returns false for any other error.
func (c *indexCheck) giveUp(x *Checker, index *table.Index, err error) bool {
	if c.failed = IsExpressionError(err); c.failed {
		c.reported = true
		c.report("index %s could not be checked: %s", x.QualifiedName(index.Desc), pgerr.Of(err).Message)
	}
	return c.failed
}

func (x *Checker) indexCheck(t *table.Table, index *table.Index, report func(string, ...any)) (c *indexCheck, err error) {
	cols, layout := x.Columns(t)
	c = &indexCheck{report: report}
	if c.Encoder, err = x.Encoder(index, cols, layout); err == nil && index.Ranked != nil {
		c.structure, err = index.Ranked.Structure(x.RankedEnv())
	}
	return c, err
}

// compareCount checks that the index has no other entries than those that row has found.
func (c *indexCheck) compareCount(x *Checker, entries int) {
	if entries != c.count && !c.reported {
		c.report("index %s has %d entries, its table %d rows for it", x.QualifiedName(c.Index.Desc), entries, c.count)
	}
}

func (c *indexCheck) ranked(x *Checker, view kv.View) ranked.Checker {
	return ranked.Checker{Snapshot: c.Index.Ranked.At(x.Context, view), Structure: c.structure}
}

func (c *indexCheck) openLists(x *Checker, view kv.View) (err error) {
	if c.lists == nil {
		c.lists, err = c.Index.Lists.NewChecker(x.Context, view)
	}
	return err
}

func (c *indexCheck) countPostings(x *Checker, view kv.View) (int, error) {
	if err := c.openLists(x, view); err != nil {
		return 0, err
	}
	return c.lists.Count()
}

// holds looks up one key of the entry e that a row should have. correct reports whether the index agrees with e, and
// count is what the key adds to the expected number of entries. Posting lists count each term.
func (c *indexCheck) holds(x *Checker, view kv.View, key []byte, e index.Entry) (correct bool, count int, err error) {
	if c.Index.Lists != nil {
		if err := c.openLists(x, view); err != nil {
			return false, 0, err
		}
		return c.lists.Holds(e)
	} else if e.Pending {
		correct, indexed, err := c.ranked(x, view).Holds(e)
		if indexed {
			count = 1
		}
		return correct, count, err
	}
	value, found, err := view.Get(x.Context, key)
	return found && bytes.Equal(value, e.Value), 1, err
}

// row checks that the index has the entries of row i, and that the row violates no exclusion constraint.
func (c *indexCheck) row(x *Checker, view kv.View, cols []*vector.Vector, i int, rowKey []byte) error {
	e, ok, err := c.StoredEntry(x.Context, view, cols, i, rowKey)
	if err != nil || !ok {
		return err
	}
	err = e.Each(func(key []byte) error {
		correct, count, err := c.holds(x, view, key, e)
		c.count += count
		if err == nil && !c.reported && !correct {
			c.reported = true
			c.report("index %s lacks the entry of the row at %x of its table, or has another", x.QualifiedName(c.Index.Desc), rowKey)
		}
		return err
	})
	if c.excludes == nil || c.reported || err != nil {
		return err
	}
	other, err := c.excludes.Find(x.Context, x.Txn, e, c.Values, i, kv.Wait{Timeout: x.LockTimeout})
	if other != nil {
		c.reported = true
		c.report("constraint %s does not allow the rows at %x and %x of its table together", x.QualifiedName(c.Index.Desc), rowKey, other.RowKey)
	}
	return err
}
