package store

import (
	"bytes"
	"cmp"
	"errors"
	"iter"
	"math"

	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2/sstable"
)

// withFile opens the sstable t and calls read with the file, and with either its reader or the error from creating
// that.
func (v *salvager) withFile(t tableEntry, read func(*blockFile, *sstable.Reader, error)) error {
	file, size, err := openSized(v.fs, v.fs.dir, tablePath(t.file))
	if err != nil {
		return err
	}
	defer file.Close()
	listed := cmp.Or(v.sizes[t.file], size) // this ignores appended bytes
	if listed != size && (&inspection{fs: v.fs, dir: v.fs.dir}).opensAsTable(t.file) {
		return corrupt(tablePath(t.file), -1, "it is a different sstable than the MANIFEST lists")
	}
	f := &blockFile{name: tablePath(t.file), r: file, size: listed, correct: v.fs.correctBlock}
	reader, err := sstable.NewReader(v.ctx, f, readerOptions())
	if err != nil && v.fs.correctFooter(v.ctx, *f) {
		reader, err = sstable.NewReader(v.ctx, f, readerOptions())
	}
	if err == nil {
		defer reader.Close()
	}
	read(f, reader, f.classify(err))
	return nil
}

// lose records err as a lost part of the sstable t, if it is a corruption error. Any other non-nil error ends the
// salvage.
func (v *salvager) lose(t tableEntry, err error) {
	if damage, ok := errors.AsType[*kv.CorruptionError](err); ok {
		v.Blocks = append(v.Blocks, LostBlock{CorruptionError: t.clamp(damage)})
	}
	v.fail(err)
}

// survey prepares an sstable for the merge: it collects its range deletions, and reads its first key if the MANIFEST
// lacks that. A corrupt table that cannot be opened is not reported here, but later by tableEntries.
func (v *salvager) survey(t tableEntry) tableEntry {
	v.fail(v.withFile(t, func(f *blockFile, reader *sstable.Reader, err error) {
		if v.fail(err); err != nil {
			return
		}
		v.lose(t, f.classify(v.readDeletions(t, reader)))
		if t.smallest == nil {
			_ = newTableScan(v, t, f).from(reader, nil, func(e entry) bool { t.smallest = bytes.Clone(e.key); return false })
		}
	}))
	return t
}

func (v *salvager) readDeletions(t tableEntry, reader *sstable.Reader) error {
	it, err := reader.NewRawRangeDelIter(v.ctx, sstable.NoFragmentTransforms, sstable.NoReadEnv)
	if it == nil || err != nil {
		return err
	}
	defer it.Close()
	span, err := it.First()
	for ; span != nil; span, err = it.Next() {
		d := rangeDeletion{bytes.Clone(span.Start), bytes.Clone(span.End), cmp.Or(t.sequence, uint64(span.LargestSeqNum())), 0}
		if span.LargestSeqNum() == 0 { // the file is a Replacement, and writers of its span have waited until it had its number
			d.newerThan = t.file
		}
		// The rest of a virtual sstable's file may have been compacted since, which resets the sequence numbers of its rows.
		if t.virtual && compare(d.start, t.smallest) < 0 {
			d.start = t.smallest
		}
		if t.virtual && compare(d.end, t.largest) > 0 {
			d.end = t.largest
		}
		if d.sequence < v.cut { // else it was ingested after a loss in the WAL
			v.deletions = append(v.deletions, d)
		}
	}
	return err
}

// tableEntries returns the readable entries of a table in order.
func (v *salvager) tableEntries(t tableEntry) iter.Seq[entry] {
	return func(yield func(entry) bool) {
		v.lose(t, v.withFile(t, func(f *blockFile, reader *sstable.Reader, err error) {
			if damage, ok := errors.AsType[*kv.CorruptionError](err); ok {
				newTableScan(v, t, f).carve(damage, yield)
			} else if err == nil {
				newTableScan(v, t, f).run(reader, yield)
			}
			v.lose(t, err)
		}))
	}
}

// tableScan reads one table, and continues after each damaged data block.
type tableScan struct {
	*salvager
	table tableEntry
	file  *blockFile
	read  int64                // number of entries read
	last  []byte               // the key of the last of them
	lost  map[int64]*LostBlock // value blocks, by offset
}

func newTableScan(v *salvager, t tableEntry, f *blockFile) *tableScan {
	return &tableScan{salvager: v, table: t, file: f, lost: map[int64]*LostBlock{}}
}

// advance notes that the scan has reached key, and returns its entry without the value. within is false if the key lies
// beyond the end of a virtual sstable, which covers only part of its file.
func (s *tableScan) advance(key sstable.InternalKey) (e entry, within bool) {
	t := s.table
	e = entry{key: key.UserKey, sequence: cmp.Or(t.sequence, uint64(key.SeqNum())), deleted: !isSet(key.Kind())}
	if order := compare(e.key, t.largest); t.virtual && (order > 0 || order == 0 && t.exclusive) {
		return e, false
	}
	if e.deleted && e.sequence == 0 { // ingested at an unknown time; it can count as newest, as no version is set twice
		e.sequence = s.cut - 1
	}
	if _, _, versioned := Version(e.key); versioned {
		e.file, e.unordered = t.file, e.sequence == 0 && t.largest == nil
	}
	s.read, s.last = s.read+1, append(s.last[:0], e.key...)
	return e, true
}

func (s *tableScan) run(reader *sstable.Reader, yield func(entry) bool) {
	var blocks []LostBlock
	for from := s.table.smallest; ; {
		err := s.file.classify(s.from(reader, from, yield))
		damage, ok := errors.AsType[*kv.CorruptionError](err)
		if !ok {
			s.fail(err)
			break
		}
		separator := s.file.locate(s.ctx, damage)
		if s.last != nil {
			narrow(damage, UserKey(s.last), nil)
		}
		if blocks = append(blocks, LostBlock{CorruptionError: s.table.clamp(damage)}); separator == nil {
			s.carve(damage, yield) // the index is damaged
			break
		}
		if _, _, versioned := Version(separator); versioned {
			from = separator
			from[len(from)-2]++ // the next kind: the least key after it
		} else {
			from = AppendVersion(nil, UserKey(separator), math.MaxUint64, Committed)
		}
	}
	if p, err := reader.ReadPropertiesBlock(s.ctx, nil); err == nil && len(blocks) == 1 && !s.table.virtual {
		blocks[0].Entries = int64(p.NumEntries-p.NumRangeDeletions) - s.read
	}
	for _, b := range s.lost {
		blocks = append(blocks, *b)
	}
	s.Blocks = append(s.Blocks, blocks...)
}

// from yields the table's entries from the key start on, or from the beginning if that is nil. It returns an error at
// the first damaged data block.
func (s *tableScan) from(reader *sstable.Reader, start []byte, yield func(entry) bool) error {
	it, err := reader.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return err
	}
	defer it.Close()
	if start == nil {
		start = AppendBare(nil, nil)
	}
	for row := it.SeekGE(start, 0); row != nil; row = it.Next() {
		e, within := s.advance(row.K)
		if !within {
			return nil
		}
		if e.value, _, err = row.Value(nil); err != nil {
			s.loseValue(e.key, s.file.classify(err))
		} else if !yield(e) {
			return nil
		}
	}
	return it.Error()
}

// loseValue records the loss of a row version whose value is in a damaged value block, a part of an sstable in which
// earlier releases stored old versions.
func (s *tableScan) loseValue(key []byte, err error) {
	damage, ok := errors.AsType[*kv.CorruptionError](err)
	if s.fail(err); !ok {
		return
	}
	if s.lost[damage.Offset] == nil {
		damage.Start = bytes.Clone(UserKey(key))
		s.lost[damage.Offset] = &LostBlock{CorruptionError: damage}
	}
	b := s.lost[damage.Offset]
	b.End, b.Entries = bytes.Clone(UserKey(key)), b.Entries+1
}
