package verify

import (
	"bytes"

	"datapunk/catalog/desc"
	"datapunk/executor/backfill"
	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/types/keycodec"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// This file implements the checks of the extension amcheck. Each reads one snapshot, so writers are not blocked.

// storedRow is a decoded row of a table.
type storedRow struct {
	*table.Table
	txn     kv.Txn
	cols    []*vector.Vector
	numbers []int16
	header  rowcodec.Header
	key     []byte // the row key that the values imply
}

func newStoredRow(txn kv.Txn, t *table.Table) *storedRow {
	s := &storedRow{Table: t, txn: txn}
	s.cols, s.numbers = t.Row()
	return s
}

// decode reports whether a row, stored under rowKey, can be decoded. If not, column is the damaged column, or 0 for the
// header.
func (s *storedRow) decode(rowKey, row []byte) (ok bool, column int16) {
	if s.header, ok = rowcodec.ReadHeader(row); !ok {
		return false, 0
	}
	for i, typ := range s.Types {
		s.cols[i].Init(typ, 1)
		if s.Decode(s.txn, row, s.numbers[i:i+1], s.cols[i:i+1], 0) != nil {
			return false, s.numbers[i]
		}
	}
	s.key = s.KeyOfVersion(s.key[:0], rowKey, s.cols, 0, s.header.Number)
	return true, 0
}

// belongsAt reports whether key is the correct storage key of the row.
func (s *storedRow) belongsAt(key []byte) bool { return bytes.Equal(key[len(s.Prefix):], s.key) }

// ctid returns the block and offset of the row's ctid.
func (s *storedRow) ctid() (block, row int64) {
	ctid := table.CTID(s.header.Number)
	return ctid >> 16, ctid & (1<<16 - 1)
}

// CheckIndex compares an index with its table and returns the first inconsistency, as bt_index_check and gin_index_check do.
func (x *Checker) CheckIndex(r *desc.Relation, index *desc.Relation, how function.CheckIndex) error {
	t, err := table.Open(r, x.Writer.Snapshot())
	if err != nil {
		return err
	}
	view, err := x.Txn.Newest(x.Context)
	if err != nil {
		return err
	}
	defer view.Close()
	c := &comparison{x: x, view: view, row: newStoredRow(x.Txn, t), index: index}
	for _, i := range t.Indexes {
		if i.Desc.OID == index.OID {
			cols, layout := x.Columns(t)
			if c.entries, err = x.Encoder(i, cols, layout); err != nil {
				return err
			}
		}
	}
	if c.entries == nil { // the primary key, which is the table itself
		return c.scan(t.Prefix, c.checkKey)
	}
	if how.GIN {
		return c.checkTerms()
	}
	if err := c.scan(c.entries.Index.Prefix, func(key, value []byte) error { return c.checkEntry(key, value, how.Search) }); err != nil || !how.Rows {
		return err
	}
	return c.scan(t.Prefix, c.checkIndexed)
}

// comparison compares an index with its table in one snapshot.
type comparison struct {
	x       *Checker
	view    kv.View
	row     *storedRow
	index   *desc.Relation
	entries *backfill.Encoder
}

func (c *comparison) scan(prefix []byte, fn func(key, value []byte) error) error {
	return c.x.ForEach(c.view.Scan(kv.Span{Start: prefix, End: keycodec.Successor(prefix)}, kv.ScanOptions{}), fn)
}

func (c *comparison) corrupt(format string, args ...any) error {
	return pgerr.Newf(pgerr.IndexCorrupted, format, args...)
}

func (c *comparison) read(rowKey, row []byte) error {
	if ok, _ := c.row.decode(rowKey, row); !ok {
		return pgerr.Newf(pgerr.DataCorrupted, "row of table \"%s\" is corrupt", c.row.Desc.Name)
	}
	return nil
}

// checkKey checks that a row is stored under its primary key.
func (c *comparison) checkKey(key, value []byte) error {
	if err := c.read(key[len(c.row.Prefix):], value); err != nil {
		return err
	}
	if !c.row.belongsAt(key) {
		block, n := c.row.ctid()
		return c.corrupt("row (%d,%d) of table \"%s\" has another key than index \"%s\" has for it", block, n, c.row.Desc.Name, c.index.Name)
	}
	return nil
}

// checkEntry checks that an entry matches a row.
func (c *comparison) checkEntry(key, value []byte, search bool) error {
	rowKey, _, ok := index.RowKeyOf(value)
	if !ok {
		return c.corrupt("index \"%s\" has an entry that cannot be read", c.index.Name)
	}
	row, found, err := c.view.Get(c.x.Context, append(bytes.Clone(c.row.Prefix), rowKey...))
	switch {
	case err != nil:
		return err
	case !found:
		return c.corrupt("index \"%s\" has an entry for a row that table \"%s\" has not", c.index.Name, c.row.Desc.Name)
	}
	if err := c.read(rowKey, row); err != nil {
		return err
	}
	e, ok, err := c.entries.StoredEntry(c.x.Context, c.view, c.row.cols, 0, c.row.key)
	if err != nil {
		return err
	}
	block, n := c.row.ctid()
	if !ok || !bytes.Equal(e.Key, key) || !bytes.Equal(e.Value, value) {
		return c.corrupt("index \"%s\" has an entry for row (%d,%d) of table \"%s\" that does not fit it", c.index.Name, block, n, c.row.Desc.Name)
	}
	if !search {
		return nil
	}
	if _, found, err = c.view.Get(c.x.Context, key); err == nil && !found {
		err = c.corrupt("index \"%s\" does not find its entry for row (%d,%d) of table \"%s\"", c.index.Name, block, n, c.row.Desc.Name)
	}
	return err
}

// checkIndexed checks that a row has its entry.
func (c *comparison) checkIndexed(key, value []byte) error {
	if err := c.read(key[len(c.row.Prefix):], value); err != nil {
		return err
	}
	e, ok, err := c.entries.StoredEntry(c.x.Context, c.view, c.row.cols, 0, c.row.key)
	if err != nil || !ok {
		return err
	}
	if stored, found, err := c.view.Get(c.x.Context, e.Key); found && !bytes.Equal(stored, e.Value) {
		// The row's key is in the index, but points to another row.
		return c.corrupt("index uniqueness is violated for index \"%s\"", c.index.Name)
	} else if err != nil || found {
		return err
	}
	block, n := c.row.ctid()
	return pgerr.Newf(pgerr.DataCorrupted, "heap tuple (%d,%d) from table \"%s\" lacks matching index tuple within index \"%s\"", block, n, c.row.Desc.Name, c.index.Name)
}

// checkTerms checks that an index with several entries for a row has those of all rows, and no others.
func (c *comparison) checkTerms() error {
	var fault error
	check := &indexCheck{Encoder: c.entries, report: func(format string, args ...any) { fault = c.corrupt(format, args...) }}
	err := c.scan(c.row.Prefix, func(key, value []byte) error {
		if err := c.read(key[len(c.row.Prefix):], value); err != nil {
			return err
		}
		if err := check.row(c.x, c.view, c.row.cols, 0, c.row.key); err != nil {
			return err
		}
		return fault
	})
	if err != nil {
		return err
	}
	entries := 0
	if c.entries.Index.Lists != nil {
		entries, err = check.countPostings(c.x, c.view)
	} else {
		err = c.scan(c.entries.Index.Prefix, func(_, _ []byte) error { entries++; return nil })
	}
	if err != nil || entries == check.count {
		return err
	}
	return c.corrupt("index \"%s\" has %d entries instead of %d", c.index.Name, entries, check.count)
}

// CheckTable returns the block, offset, column and a message for each damaged row, as verify_heapam does.
func (x *Checker) CheckTable(r *desc.Relation, how function.CheckTable) ([][]any, error) {
	t, err := table.Open(r, x.Writer.Snapshot())
	if err != nil {
		return nil, err
	}
	view, err := x.Txn.Newest(x.Context)
	if err != nil {
		return nil, err
	}
	defer view.Close()
	c := &comparison{x: x, view: view, row: newStoredRow(x.Txn, t)}
	if how.First != nil || how.Last != nil {
		last := int64(-1)
		err := c.scan(t.Prefix, func(_, value []byte) error {
			if h, ok := rowcodec.ReadHeader(value); ok {
				last = max(last, table.CTID(h.Number)>>16)
			}
			return nil
		})
		if err != nil || last < 0 {
			return nil, err
		}
		for name, limit := range map[string]*int64{"starting": how.First, "ending": how.Last} {
			if limit != nil && (*limit < 0 || *limit > last) {
				return nil, pgerr.Newf(pgerr.InvalidParameterValue, "%s block number must be between 0 and %d", name, last)
			}
		}
	}
	var faults [][]any
	err = c.scan(t.Prefix, func(key, value []byte) error {
		ok, column := c.row.decode(key[len(t.Prefix):], value)
		if ok && c.row.belongsAt(key) || how.Stop && faults != nil {
			return nil
		}
		block, n := c.row.ctid()
		switch {
		case how.First != nil && block < *how.First, how.Last != nil && block > *how.Last:
		case ok:
			faults = append(faults, []any{block, n, nil, "the row is stored under another key than its own"})
		case column == 0:
			faults = append(faults, []any{nil, nil, nil, "the row has no header that can be read"})
		default:
			faults = append(faults, []any{block, n, int64(column - 1), "the column cannot be read"})
		}
		return nil
	})
	return faults, err
}
