package resultcache

import (
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// Access is one execution's use of the cache. It replays a hit, or records the rows of a miss.
type Access struct {
	// Status is shown by EXPLAIN.
	Status string

	hit    bool
	pinned *result // nil once it has been read
	unread result

	cache           *Cache
	key             Digest
	recorded        *result // nil unless recording
	limit, reserved int64
}

// Hit reports whether Next replaces the query's operators. a may be nil.
func (a *Access) Hit() bool { return a != nil && a.hit }

// Next returns up to limit rows of a hit, or nil at the end.
func (a *Access) Next(limit int) (*vector.Batch, error) {
	r := &a.unread
	if limit = min(limit, r.rows); limit == 0 {
		return nil, nil
	}
	b := vector.NewBatch(r.columns, limit)
	for start := len(r.data); b.N < limit && start-len(r.data) < vector.MaxBytes; b.N++ {
		for _, v := range b.Cols {
			ok := len(r.data) > 0
			if ok && r.data[0] == 0 {
				v.SetNull(b.N)
				r.data = r.data[1:]
			} else if ok {
				r.data, ok = v.DecodeDatum(b.N, r.data[1:])
			}
			if !ok {
				return nil, pgerr.Internal("invalid value in the result cache")
			}
		}
	}
	if r.rows -= b.N; r.rows == 0 {
		a.Close()
	}
	return b, nil
}

// Record adds rows to the result of a miss. A nil batch completes and stores it.
func (a *Access) Record(b *vector.Batch) {
	r := a.recorded
	if r == nil {
		return
	}
	if b == nil {
		if a.reserve() {
			a.cache.put(a.key, r, a.reserved)
			a.recorded = nil
		}
		return
	}
	for _, v := range b.Cols[len(r.columns):] {
		r.columns = append(r.columns, v.Type)
	}
	for k := range b.Rows() {
		for _, v := range b.Cols {
			if int64(len(r.data)+valueSize(v, b.Row(k))) > a.limit {
				a.Abandon(resultTooLarge)
				return
			}
			r.data = appendValue(r.data, v, b.Row(k))
		}
	}
	r.rows += b.Rows()
	a.reserve()
}

const resultTooLarge = "the result is too large"

// reserve charges the recorded rows to the node's memory. If they do not fit, it abandons them and returns false.
func (a *Access) reserve() bool {
	if size := a.recorded.size(); size > a.limit {
		a.Abandon(resultTooLarge)
	} else if reason := a.cache.resize(a.reserved, size); reason != "" {
		a.Abandon(reason)
	} else {
		a.reserved = size
	}
	return a.recorded != nil
}

// Abandon stops recording.
func (a *Access) Abandon(reason string) {
	if a.recorded != nil {
		a.cache.resize(a.reserved, 0)
		a.recorded, a.Status = nil, statusMiss+", not stored ("+reason+")"
	}
}

// Suspend discards an incomplete recording. A hit stays readable.
func (a *Access) Suspend() { a.Abandon("the result is incomplete") }

// Close releases the memory of a recording or a hit. a may be nil or closed.
func (a *Access) Close() {
	if a == nil {
		return
	}
	if a.Suspend(); a.pinned != nil {
		a.cache.unpin(a.pinned)
		a.pinned, a.unread = nil, result{}
	}
}

// appendValue appends a null flag and the datum. It leaves the vector's representation alone.
func appendValue(dst []byte, v *vector.Vector, i int) []byte {
	switch {
	case v.Null(i):
		return append(dst, 0)
	case v.Phys() == types.Numeric:
		return v.Number(v.Index(i)).AppendStorage(append(dst, 1))
	}
	return vector.AppendDatum(append(dst, 1), v, i)
}

// valueSize returns the length of a value that may be long, and 0 for others.
func valueSize(v *vector.Vector, i int) int {
	if v.Phys() != types.Bytes || v.Null(i) {
		return 0
	}
	return v.Len(v.Index(i))
}
