package txn

import (
	"bytes"
	"encoding/binary"

	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// Parts implements kv.View. It chooses the split points by linear interpolation between the span's first and last key,
// so it has to read only these two rows.
func (v *view) Parts(span kv.Span, n int) ([]kv.Span, error) {
	if n < 2 {
		return nil, nil
	}
	if peers := v.t.db().peers.Load(); peers != nil && (*peers).Wanted(span) { // the search for its edges would fetch the files
		return nil, nil
	}
	first, err := v.edge(span, false)
	if err != nil || first == nil {
		return nil, err
	}
	last, err := v.edge(span, true)
	if err != nil || bytes.Compare(first, last) >= 0 {
		return nil, err
	}
	common := 0
	for common < len(first) && first[common] == last[common] {
		common++
	}
	low, high := after(first, common), after(last, common)
	step := (high - low) / uint64(n)
	if step == 0 {
		return nil, nil
	}
	parts, start := make([]kv.Span, 0, n), span.Start
	for i := 1; i < n; i++ {
		cut := binary.BigEndian.AppendUint64(bytes.Clone(last[:common]), low+uint64(i)*step)
		parts = append(parts, kv.Span{Start: start, End: cut})
		start = cut
	}
	return append(parts, kv.Span{Start: start, End: span.End}), nil
}

// after returns the eight bytes of key that start at offset from, padded with zeros, as a big-endian integer.
func after(key []byte, from int) uint64 {
	var b [8]byte
	copy(b[:], key[from:])
	return binary.BigEndian.Uint64(b[:])
}

// edge returns the first or the last key of a span.
func (v *view) edge(span kv.Span, last bool) ([]byte, error) {
	it, err := v.t.s.db.pipeline.Reader.NewIter(span, mvcc.Visibility{Snapshot: v.snap, Command: v.command}, last)
	if err != nil {
		return nil, err
	}
	defer it.Close()
	if ok, err := it.Next(); err != nil || !ok {
		return nil, err
	}
	key, _ := it.Row()
	return bytes.Clone(key), nil
}

// Shared implements kv.View. A large write buffer rules out concurrent readers, because reading it sorts its keys and
// builds hash tables on demand. Reading a small one changes nothing.
func (v *view) Shared(still bool) bool {
	t := v.t
	return t.serial == nil && !t.spilling && len(t.runs) == 0 && (len(t.buf.nodes) == 0 || still && !t.buf.large)
}
