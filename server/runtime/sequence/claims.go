package sequence

import (
	"cmp"
	"encoding/binary"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// span is an inclusive range of ordinals.
type span struct{ first, last int64 }

// claims are the sorted, disjoint spans that the branches of a database have drawn from a sequence.
type claims []span

// maxSpans is the number of spans beyond which the closest two are joined.
const maxSpans = 16

// distance returns to - from, which may exceed an int64.
func distance(from, to int64) uint64 { return uint64(to) - uint64(from) }

// with adds a span, and joins those that are at most one step apart.
func (c claims) with(added span, step uint64) (out claims) {
	all := append(slices.Clone(c), added)
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.first, b.first) })
	for _, s := range all {
		if n := len(out) - 1; n >= 0 && (s.first <= out[n].last || distance(out[n].last, s.first) <= step) {
			out[n].last = max(out[n].last, s.last)
		} else {
			out = append(out, s)
		}
	}
	for len(out) > maxSpans {
		closest := 1
		for i := 2; i < len(out); i++ {
			if distance(out[i-1].last, out[i].first) < distance(out[closest-1].last, out[closest].first) {
				closest = i
			}
		}
		out[closest-1].last = out[closest].last
		out = slices.Delete(out, closest, closest+1)
	}
	return out
}

func (c claims) without(removed span) (out claims) {
	for _, s := range c {
		if s.first < removed.first {
			out = append(out, span{s.first, min(s.last, removed.first-1)})
		}
		if s.last > removed.last {
			out = append(out, span{max(s.first, removed.last+1), s.last})
		}
	}
	return out
}

// overlapping returns the first span that overlaps another.
func (c claims) overlapping(other span) (span, bool) {
	return sliceutil.Find(c, func(s span) bool { return s.first <= other.last && other.first <= s.last })
}

func (c claims) covers(other span) bool {
	s, found := c.overlapping(other)
	return found && s.first <= other.first && other.last <= s.last
}

// encode returns a cell's value, which also names the newest branch of the time.
func (c claims) encode(newest types.OID) []byte {
	out := binary.BigEndian.AppendUint32(make([]byte, 0, 4+16*len(c)), uint32(newest))
	for _, s := range c {
		out = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(out, uint64(s.first)), uint64(s.last))
	}
	return out
}

func decodeClaims(value []byte) (c claims, newest types.OID) {
	if len(value) < 4 {
		return nil, 0
	}
	for rest := value[4:]; len(rest) >= 16; rest = rest[16:] {
		c = append(c, span{int64(binary.BigEndian.Uint64(rest)), int64(binary.BigEndian.Uint64(rest[8:]))})
	}
	return c, types.OID(binary.BigEndian.Uint32(value))
}
