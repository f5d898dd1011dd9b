package sort

import (
	"math"
	"slices"

	"datapunk/executor/spill"
	"datapunk/internal/sliceutil"
	"datapunk/internal/threshold"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// source is a sorted input of a merge. Next returns the next block of rows, or nil at the end. A block has no selection
// vector, and is valid until the next call.
type source interface {
	Next() (*vector.Batch, error)
}

func readers(runs []*spill.Run) []source {
	return sliceutil.Map(runs, func(r *spill.Run) source { return r.NewReader() })
}

// merge is a k-way merge of sorted sources by a tree of losers (Knuth, 5.4.1). Each node stores the loser of its match,
// so that the winner's successor plays only the matches on its path to the root. Among equal rows, those of the earlier
// source come first.
type merge struct {
	keys    []Key
	places  []int
	cursors []cursor
	losers  []player // the tree: node i has parent i/2, and node 0 holds the overall winner
	out     *vector.Batch
	types   []*types.Type
	from    []int32 // cursor of each row not yet copied
	rows    []int32 // and its position in that cursor's block
}

// player is an entry of the tree of losers: a cursor's index and the abbreviated key of its current row.
type player struct {
	prefix uint64
	cursor int32
}

// cursor is the merge's read position in one of its sorted inputs.
type cursor struct {
	source   source
	block    *vector.Batch // nil: the source is at its end
	keys     []*vector.Vector
	at       int
	prefixes []prefixes // abbreviated keys of the first sort key; later keys are added on ties
}

// prefixes holds the abbreviated keys of one sort key for all rows of a block.
type prefixes struct {
	of    []uint64 // by row
	exact bool     // if set for both blocks, equal abbreviated keys imply equal values
}

// addPrefixes computes the abbreviated keys of one more sort key for the cursor's block.
func (m *merge) addPrefixes(c *cursor) {
	k := len(c.prefixes)
	c.prefixes = slices.Grow(c.prefixes, 1)[:k+1]
	p := &c.prefixes[k]
	if p.of = slices.Grow(p.of[:0], c.block.N)[:c.block.N]; k < len(m.keys) {
		p.exact = m.keys[k].abbreviateColumn(p.of, c.keys[k])
	}
}

func newMerge(s *Sorter, sources []source) (*merge, error) {
	n := len(sources)
	m := &merge{keys: s.keys, places: s.positions, types: s.types, out: vector.NewBatch(s.types, 1), cursors: make([]cursor, n), losers: make([]player, n)}
	winners := make([]player, 2*n)
	for i, from := range sources {
		m.cursors[i] = cursor{source: from, keys: make([]*vector.Vector, len(s.positions))}
		if err := m.load(&m.cursors[i]); err != nil {
			return nil, err
		}
		winners[n+i] = m.player(int32(i))
	}
	for i := n - 1; i > 0; i-- {
		a, b := winners[2*i], winners[2*i+1]
		if b.prefix < a.prefix || b.prefix == a.prefix && m.before(b.cursor, a.cursor) {
			a, b = b, a
		}
		winners[i], m.losers[i] = a, b
	}
	m.losers[0] = winners[1]
	return m, nil
}

// load reads a cursor's next block.
func (m *merge) load(c *cursor) (err error) {
	if c.block, err = c.source.Next(); c.block == nil || err != nil {
		c.block = nil
		return err
	}
	for i, p := range m.places {
		c.keys[i] = c.block.Cols[p]
	}
	c.at, c.prefixes = 0, c.prefixes[:0]
	m.addPrefixes(c)
	return nil
}

func (m *merge) player(i int32) player {
	if c := &m.cursors[i]; c.block != nil {
		return player{c.prefixes[0].of[c.at], i}
	}
	return player{math.MaxUint64, i}
}

// before breaks a tie between cursors i and j, whose current rows have equal abbreviated first keys. It reports whether
// the row of i sorts first. An exhausted cursor sorts last.
func (m *merge) before(i, j int32) bool {
	a, b := &m.cursors[i], &m.cursors[j]
	if a.block == nil || b.block == nil {
		return a.block != nil
	}
	k := 0
	for k < len(m.keys) && a.prefixes[k].exact && b.prefixes[k].exact {
		if k++; k == len(m.keys) {
			break
		}
		if k == len(a.prefixes) {
			m.addPrefixes(a)
		}
		if k == len(b.prefixes) {
			m.addPrefixes(b)
		}
		if x, y := a.prefixes[k].of[a.at], b.prefixes[k].of[b.at]; x != y {
			return x < y
		}
	}
	for ; k < len(m.keys); k++ {
		if c := m.keys[k].Between(a.keys[k], a.at, b.keys[k], b.at); c != 0 {
			return c < 0
		}
	}
	return i < j
}

// replay updates the tree of losers after the previous winner's cursor has advanced.
func (m *merge) replay(cursor int32) {
	p := m.player(cursor)
	for i := (len(m.cursors) + int(cursor)) / 2; i > 0; i /= 2 {
		other := m.losers[i]
		loses := -uint64(below(other.prefix, p.prefix)) // a mask, to swap without an unpredictable branch
		if other.prefix == p.prefix && m.before(other.cursor, p.cursor) {
			loses = math.MaxUint64
		}
		short, cursor := (p.prefix^other.prefix)&loses, (p.cursor^other.cursor)&int32(loses)
		m.losers[i], p = player{other.prefix ^ short, other.cursor ^ cursor}, player{p.prefix ^ short, p.cursor ^ cursor}
	}
	m.losers[0] = p
}

// next returns up to n merged rows, or fewer if they are wide.
func (m *merge) next(n int) (*vector.Batch, error) {
	for k, c := range m.out.Cols {
		c.Init(m.types[k], n)
	}
	m.out.N = 0
	for wide := false; m.out.N+len(m.rows) < n && !wide; {
		i := m.losers[0].cursor
		c := &m.cursors[i]
		if c.block == nil {
			break
		}
		m.from, m.rows = append(m.from, i), append(m.rows, int32(c.at))
		if c.at++; c.at == c.block.N { // copy the chosen rows before the block is replaced
			m.flush()
			wide = m.out.HeapBytes() >= threshold.MergeBatchBytes
			if err := m.load(c); err != nil {
				return nil, err
			}
		}
		m.replay(i)
	}
	if m.flush(); m.out.N == 0 {
		return nil, nil
	}
	return m.out, nil
}

// flush copies the rows that the merge has picked since the last flush from their input blocks to m.out.
func (m *merge) flush() {
	for k, to := range m.out.Cols {
		for r, i := range m.from {
			if v := m.cursors[i].block.Cols[k]; len(v.Nulls) > 0 && v.Nulls.Get(int(m.rows[r])) {
				to.SetNull(m.out.N + r)
			}
		}
		switch to.Phys() {
		case types.Bool, types.Void:
			collect[bool](m, to, k)
		case types.Int16:
			collect[int16](m, to, k)
		case types.Int32, types.Float32:
			collect[int32](m, to, k)
		case types.Int64, types.Float64:
			collect[int64](m, to, k)
		case types.Numeric:
			m.collectNumbers(to, k)
		case types.Interval:
			collect[datetime.Interval](m, to, k)
		case types.TimeTZ:
			collect[datetime.TimeTZ](m, to, k)
		case types.Bytes:
			for r, i := range m.from {
				if at := m.out.N + r; !to.Null(at) {
					to.Set(at, m.cursors[i].block.Cols[k], int(m.rows[r]))
				}
			}
		}
	}
	m.out.N += len(m.rows)
	m.from, m.rows = m.from[:0], m.rows[:0]
}

// collect copies fixed-width column k of the rows that the merge has picked to the output vector to.
func collect[T any](m *merge, to *vector.Vector, k int) {
	out := vector.Of[T](to)[m.out.N:]
	for r, i := range m.from {
		out[r] = vector.Of[T](m.cursors[i].block.Cols[k])[m.rows[r]]
	}
}

// collectNumbers copies numeric column k of the rows that the merge has picked to the output vector to. The values keep
// their compact form as scaled integers as long as all have the same scale.
func (m *merge) collectNumbers(to *vector.Vector, k int) {
	for r, i := range m.from {
		at, v := m.out.N+r, m.cursors[i].block.Cols[k]
		if digits, scale, scaled := v.Scaled(); scaled {
			to.SetScaled(at, digits[m.rows[r]], scale)
		} else if !to.Null(at) {
			vector.Of[numeric.Decimal](to)[at] = v.Number(int(m.rows[r]))
		}
	}
}
