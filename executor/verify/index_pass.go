package verify

import (
	"bytes"
	"fmt"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/kv"
	"datapunk/types/vector"
)

// IndexPass is a comparison of an index with its table in short steps, each in a snapshot of its own. It first looks up the entries of
// all rows. Other entries are then found by counting if the table has not changed meanwhile, and else by looking up the row of each.
type IndexPass struct {
	// Began is the snapshot of the first step.
	Began kv.Timestamp
	Done  bool
	// Fault describes the difference that has ended the pass, or is "".
	Fault string

	inEntries bool   // all rows have been read
	looksUp   bool   // the table has changed, so entries are not counted
	next      []byte // the key at which to go on, or nil for the first
	expected  int
	entries   int
}

// countedPerRow is how many entries can be counted in the time of one lookup.
const countedPerRow = 16

// Step continues a pass over about so many rows. The index must be valid in the view.
func (x *Checker) Step(view kv.View, r, of *desc.Relation, p *IndexPass, rows int) error {
	t, err := table.Open(r, x.Writer.Snapshot())
	if err != nil {
		return err
	}
	s := &indexStep{x: x, view: view, table: t, IndexPass: *p}
	at := slices.IndexFunc(t.Indexes, func(i *table.Index) bool { return i.Desc.OID == of.OID })
	s.check, err = x.indexCheck(t, t.Indexes[at], func(format string, args ...any) { s.Fault = fmt.Sprintf(format, args...) })
	if err != nil {
		return err
	}
	if s.check.count = s.expected; s.Began == 0 {
		s.Began = view.Snapshot()
	}
	if !s.looksUp && s.changed() {
		if s.looksUp = true; s.inEntries {
			s.next = nil
		}
	}
	s.chooseColumns()
	if !s.inEntries {
		s.inEntries, err = s.read(t.Storage(), rows, s.checkRows)
	}
	if s.inEntries && s.Fault == "" && err == nil {
		s.Done, err = s.findOthers(rows)
	}
	if err == nil {
		s.expected, s.Done = s.check.count, s.Done || s.Fault != ""
		*p = s.IndexPass
	}
	return err
}

type indexStep struct {
	IndexPass
	x       *Checker
	view    kv.View
	table   *table.Table
	check   *indexCheck
	numbers []int16          // the columns that entries need
	decoded []*vector.Vector // their values
	cols    []*vector.Vector // the same by column number
}

// changed reports whether the table may have changed since the pass began.
func (s *indexStep) changed() bool {
	versions, ok := kv.As[kv.VersionedView](s.view)
	if !ok || s.view.Snapshot() == s.Began {
		return s.view.Snapshot() != s.Began
	}
	last, _ := versions.StorageVersion(s.table.Storage())
	return last > s.Began
}

func (s *indexStep) chooseColumns() {
	x := s.check.Index
	all := x.Desc.Index.Predicate != "" || slices.ContainsFunc(x.Keys, func(k table.KeyColumn) bool { return k.Number == 0 })
	cols, numbers := s.table.Row()
	for _, n := range numbers {
		if all || slices.Contains(x.Include, n) || slices.ContainsFunc(x.Keys, func(k table.KeyColumn) bool { return k.Number == n }) {
			s.numbers, s.decoded = append(s.numbers, n), append(s.decoded, cols[n-1])
		}
	}
	s.cols = cols
}

// read passes the next keys of a storage to fn, and reports whether these were the last.
func (s *indexStep) read(storage kv.StorageID, limit int, fn func(*kv.Batch) error) (last bool, err error) {
	span := storage.Span()
	if s.next != nil {
		span.Start = s.next
	}
	scan := s.view.Scan(span, kv.ScanOptions{})
	defer scan.Close()
	var batch kv.Batch
	if storage == s.table.Storage() {
		batch.Expansion = s.table.Expansion(s.numbers)
	}
	for limit > 0 && s.Fault == "" {
		if err := scan.Next(s.x.Context, &batch, vector.Size); err != nil {
			return false, err
		} else if batch.Len() == 0 {
			s.next = nil
			return true, nil
		} else if err := fn(&batch); err != nil {
			return false, err
		}
		const bytesPerRow = 1 << 10 // a larger row counts as several
		s.next, limit = append(bytes.Clone(batch.Key(batch.Len()-1)), 0), limit-max(batch.Len(), batch.Size()/bytesPerRow)
	}
	return false, nil
}

func (s *indexStep) decode(row []byte) error {
	for _, v := range s.decoded {
		v.Init(v.Type, 1)
	}
	return s.table.Decode(s.x.Txn, row, s.numbers, s.decoded, 0)
}

func (s *indexStep) checkRows(b *kv.Batch) (err error) {
	for i := 0; i < b.Len() && err == nil; i++ {
		if err = s.decode(b.Value(i)); err == nil {
			err = s.check.row(s.x, s.view, s.cols, 0, b.Key(i)[kv.StorageLen:])
		}
	}
	return err
}

// findOthers looks for entries that belong to no row, and reports whether it has come to the end.
func (s *indexStep) findOthers(rows int) (done bool, err error) {
	storage := kv.StorageID(s.check.Index.Desc.Storage)
	switch {
	case s.looksUp && (s.check.structure != nil || s.check.Index.Lists != nil): // its entries cannot be read in parts
		return true, nil
	case s.looksUp:
		return s.read(storage, rows, s.checkEntries)
	case s.check.structure != nil:
		done = true
		s.entries, err = s.check.ranked(s.x, s.view).Count()
	case s.check.Index.Lists != nil:
		done = true
		s.entries, err = s.check.countPostings(s.x, s.view)
	default:
		done, err = s.read(storage, countedPerRow*rows, func(b *kv.Batch) error { s.entries += b.Len(); return nil })
	}
	if done && err == nil {
		s.check.compareCount(s.x, s.entries)
	}
	return done, err
}

func (s *indexStep) checkEntries(b *kv.Batch) error {
	for i := range b.Len() {
		if belongs, err := s.belongs(b.Key(i), b.Value(i)); err != nil {
			return err
		} else if !belongs {
			s.check.report("index %s has an entry that belongs to no row of its table", s.x.QualifiedName(s.check.Index.Desc))
			break
		}
	}
	return nil
}

// belongs reports whether an entry is that of a row. For an inverted index it is enough that the row exists, since computing all its
// terms for each of them would take quadratic time.
func (s *indexStep) belongs(key, value []byte) (bool, error) {
	rowKey, _, ok := index.RowKeyOf(value)
	if !ok {
		return false, nil
	}
	row, found, err := s.view.Get(s.x.Context, append(bytes.Clone(s.table.Prefix), rowKey...))
	if !found || err != nil || s.check.Index.Several {
		return found, err
	} else if err := s.decode(row); err != nil {
		return false, err
	}
	e, ok, err := s.check.StoredEntry(s.x.Context, s.view, s.cols, 0, rowKey)
	return ok && bytes.Equal(e.Key, key) && bytes.Equal(e.Value, value), err
}
