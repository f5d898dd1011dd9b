package mvcc

import (
	"bytes"
	"context"
	"errors"

	"datapunk/kv"
)

// Segments returns the segments of a compressed storage, or nil.
func (r *Retention) Segments(id kv.StorageID) kv.Segments {
	if !r.compressed.Load() {
		return nil
	}
	found, _ := r.segments.Load(id)
	s, _ := found.(kv.Segments)
	return s
}

// SetSegments registers the columnar segments of a compressed storage, from which readers then get the rows that have
// no MVCC version.
func (r *Retention) SetSegments(id kv.StorageID, s kv.Segments) {
	r.segments.Store(id, s)
	r.compressed.Store(true)
}

// ForgetSegments drops the segments of a removed storage, and reports whether it had any.
func (r *Retention) ForgetSegments(id kv.StorageID) bool {
	_, was := r.segments.LoadAndDelete(id)
	return was
}

// belowSegments cuts a span of a compressed storage off before the keys under which the encoded segments are stored, so
// that a scan meets only rows.
func belowSegments(span kv.Span) kv.Span {
	end := kv.SegmentPrefix(nil, storageOf(span.Start))
	if bytes.Compare(span.Start, end) > 0 {
		span.Start = end
	}
	if span.End == nil || bytes.Compare(span.End, end) > 0 {
		span.End = end
	}
	return span
}

// Finder is an optional interface of a kv.SegmentCursor, for point lookups. It can report that a key is absent faster
// than Search, which must also work out where the key would be.
type Finder interface {
	// Find returns the row number of a key. Unlike that of Search, the number is valid only if the key is found.
	Find(key []byte) (row int64, found bool, err error)
}

// getCompressed looks up a key in a storage's segments.
func getCompressed(s kv.Segments, key []byte) (f Found, err error) {
	c, err := s.NewCursor()
	if err != nil {
		return f, err
	}
	search := c.Search
	if finder, ok := c.(Finder); ok {
		search = finder.Find
	}
	row, found, err := search(key[kv.StorageLen:])
	if found {
		f.Value, err = c.Value(row)
	}
	if err != nil || !found {
		return Found{}, err
	}
	return Found{OK: true, Value: f.Value, TS: Inherited}, nil
}

// segmentIter iterates over the rows in a compressed storage's segments.
type segmentIter struct {
	cursor    kv.SegmentCursor
	storage   kv.StorageID
	reverse   bool
	span      kv.Span
	placed    bool
	low, high int64 // the row numbers that remain to be read are [low, high)
	passed    int
	key       []byte
	row       Found
}

func newSegmentIter(s kv.Segments, span kv.Span, reverse bool) (*segmentIter, error) {
	c, err := s.NewCursor()
	i := &segmentIter{cursor: c, storage: storageOf(span.Start), reverse: reverse}
	i.Again(span)
	return i, err
}

func (i *segmentIter) Again(span kv.Span) {
	span = belowSegments(span)
	i.span.Start, i.span.End, i.placed = append(i.span.Start[:0], span.Start...), append(i.span.End[:0], span.End...), false
}

func (i *segmentIter) SeekAfter(key []byte) {
	if i.placed = false; i.reverse {
		i.span.End = append(i.span.End[:0], key...)
	} else {
		i.span.Start = append(append(i.span.Start[:0], key...), 0)
	}
}

// locate converts the iterator's key span to a range of row numbers in the segments, i.low to i.high.
func (i *segmentIter) locate() (err error) {
	if i.placed, i.low, i.high = true, 0, 0; bytes.Compare(i.span.Start, i.span.End) >= 0 {
		return nil
	}
	var also error
	i.low, _, err = i.cursor.Search(i.span.Start[kv.StorageLen:])
	i.high, _, also = i.cursor.Search(i.span.End[kv.StorageLen:])
	i.placed = err == nil && also == nil
	return errors.Join(err, also)
}

// nextKey moves to the next row without reading its value, and returns the row's number.
func (i *segmentIter) nextKey() (row int64, ok bool, err error) {
	if !i.placed {
		err = i.locate()
	}
	if err != nil || i.low >= i.high {
		return 0, false, err
	}
	if i.passed++; i.reverse {
		i.high--
		row = i.high
	} else {
		row = i.low
		i.low++
	}
	i.key, err = i.cursor.AppendKey(kv.StoragePrefix(i.key[:0], i.storage), row)
	return row, err == nil, err
}

func (i *segmentIter) Next() (bool, error) {
	row, ok, err := i.nextKey()
	if ok {
		i.row = Found{OK: true, TS: Inherited}
		i.row.Value, err = i.cursor.Value(row)
	}
	return ok && err == nil, err
}

func (i *segmentIter) Fill(b *kv.Batch, limit int) (end bool, err error) {
	for !b.Full(limit) {
		if ok, err := i.Next(); !ok {
			return err == nil, err
		}
		b.Append(i.key, i.row.Value)
	}
	return false, nil
}

func (i *segmentIter) Row() ([]byte, *Found)    { return i.key, &i.row }
func (i *segmentIter) Passed() int              { return i.passed }
func (*segmentIter) UpdateMeter()               {}
func (*segmentIter) Close() error               { return nil }
func (*segmentIter) SetContext(context.Context) {}
