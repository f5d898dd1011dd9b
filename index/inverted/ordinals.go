package inverted

import (
	"bytes"
	"math"
	"math/bits"
	"slices"

	"datapunk/types/keycodec"
	"datapunk/types/term"
)

// predicate is a condition on the terms of a row, each of which begins with the place of its key column.
type predicate struct {
	term  []byte // if not nil, the row must have it,
	until []byte // or any term from it up to this one, if that is not nil
	least int    // otherwise so many of the parts must hold
	parts []predicate
}

func predicateOf(key int, q term.Query) predicate {
	placed := func(t []byte) []byte { return append(append(make([]byte, 0, 1+len(t)), byte(key)), t...) }
	switch {
	case q.Start:
		return predicate{term: placed(q.Term), until: keycodec.Successor(placed(q.Term))}
	case q.Until != nil:
		return predicate{term: placed(q.Term), until: placed(q.Until)}
	case q.Term != nil:
		return predicate{term: placed(q.Term)}
	}
	p, asked := predicate{parts: make([]predicate, 0, len(q.Of))}, map[string]bool{}
	for _, part := range q.Of {
		if plain := part.Term != nil && !part.Start && part.Until == nil; plain && q.Least <= 1 && len(q.Of) > 1 {
			if asked[string(part.Term)] {
				continue
			}
			asked[string(part.Term)] = true
		}
		p.parts = append(p.parts, predicateOf(key, part))
	}
	if p.least = len(p.parts); q.Any || q.Least > 1 {
		p.least = max(q.Least, 1)
	}
	return p
}

func (q *request) predicate() predicate {
	root := predicate{least: 1}
	for _, c := range q.Any {
		all := predicate{least: len(c.All)}
		for _, d := range c.All {
			all.parts = append(all.parts, predicateOf(d.Key, *d.Query))
		}
		root.parts = append(root.parts, all)
	}
	return root
}

// holds evaluates the predicate for a row's sorted terms.
func (p *predicate) holds(terms [][]byte) bool {
	if p.term != nil {
		i, found := slices.BinarySearchFunc(terms, p.term, bytes.Compare)
		if p.until == nil {
			return found
		}
		return i < len(terms) && bytes.Compare(terms[i], p.until) < 0
	}
	missing := p.least
	for i := 0; missing > 0 && missing <= len(p.parts)-i; i++ {
		if p.parts[i].holds(terms) {
			missing--
		}
	}
	return missing == 0
}

// ranks iterates over a set of a segment's rows. The rank of a row is its ordinal, counted from the end in a backward scan.
type ranks interface {
	// seek returns the lowest rank from n on, or noRank. n never decreases. It may be below the last result.
	seek(n int32) int32
}

const noRank = math.MaxInt32

// segmentScan reads a segment in one direction.
type segmentScan struct {
	*segmentReader
	back bool
}

// flip converts between ordinals and ranks.
func (s segmentScan) flip(n int32) int32 {
	if s.back {
		return int32(s.rows) - 1 - n
	}
	return n
}

// ranksOf returns the rows for which a predicate holds, deleted or not.
func (s segmentScan) ranksOf(p *predicate) ranks {
	switch {
	case p.until != nil:
		return s.gather(p.term, p.until)
	case p.term != nil:
		return &termRanks{segmentScan: s, term: p.term}
	case p.least == 0:
		return allRanks(s.rows)
	case p.least > len(p.parts):
		return allRanks(0)
	case len(p.parts) == 1:
		return s.ranksOf(&p.parts[0])
	}
	parts := make([]ranks, len(p.parts))
	for i := range parts {
		parts[i] = s.ranksOf(&p.parts[i])
	}
	switch p.least {
	case 1:
		return &union{parts: parts, heads: slices.Repeat([]int32{-1}, len(parts))}
	case len(parts):
		return &intersection{parts: parts, head: -1}
	}
	return &quorum{parts: parts, heads: make([]int32, len(parts)), least: p.least, head: -1}
}

// allRanks are those below a number.
type allRanks int32

func (a allRanks) seek(n int32) int32 {
	if n < int32(a) {
		return n
	}
	return noRank
}

// termRanks reads the posting list of a term.
type termRanks struct {
	segmentScan
	term          []byte
	buffer, chunk []int32 // chunk is the rest of buffer
	ended         bool
}

func (t *termRanks) seek(n int32) int32 {
	if len(t.chunk) == 0 || t.chunk[len(t.chunk)-1] < n {
		if t.ended = t.ended || int(n) >= t.rows || !t.load(t.flip(n)); t.ended {
			return noRank
		}
	}
	for t.chunk[0] < n {
		t.chunk = t.chunk[1:]
	}
	return t.chunk[0]
}

// load reads the first chunk that reaches an ordinal in the direction of the scan.
func (t *termRanks) load(ordinal int32) bool {
	read := func(p position) bool {
		if t.buffer = t.buffer[:0]; bytes.Equal(t.termAt(p), t.term) {
			t.buffer = t.appendChunk(t.buffer, p)
		}
		return len(t.buffer) > 0 && t.err == nil
	}
	p := t.seekChunk(t.term, int(ordinal))
	found := read(p)
	if !t.back {
		slices.Reverse(t.buffer)
	} else {
		if !found || t.buffer[len(t.buffer)-1] > ordinal {
			found = read(t.postings.before(p))
		}
		for i, n := range t.buffer {
			t.buffer[i] = t.flip(n)
		}
	}
	if t.chunk = t.buffer; !found {
		t.chunk = nil
	}
	return found
}

// gather returns the rows of all terms in a range.
func (s segmentScan) gather(from, until []byte) ranks {
	var list sortedRanks
	var bitmap rankBitmap
	for p := s.postings.seek(from); ; p = s.postings.after(p) {
		if t := s.termAt(p); t == nil || bytes.Compare(t, until) >= 0 {
			break
		} else if bytes.Compare(t, from) >= 0 {
			list = s.appendChunk(list, p)
		}
		if bitmap == nil && len(list) > s.rows/32 {
			bitmap = make(rankBitmap, ceilDiv(s.rows, 64))
		}
		if bitmap != nil {
			for _, ordinal := range list {
				n := s.flip(ordinal)
				bitmap[n/64] |= 1 << (n % 64)
			}
			list = list[:0]
		}
	}
	if bitmap != nil {
		return bitmap
	}
	for i, ordinal := range list {
		list[i] = s.flip(ordinal)
	}
	slices.Sort(list)
	return &list
}

type sortedRanks []int32

func (s *sortedRanks) seek(n int32) int32 {
	for ; len(*s) > 0; *s = (*s)[1:] {
		if (*s)[0] >= n {
			return (*s)[0]
		}
	}
	return noRank
}

type rankBitmap []uint64

func (b rankBitmap) seek(n int32) int32 {
	for i := int(n); i/64 < len(b); i += 64 - i%64 {
		if word := b[i/64] >> (i % 64); word != 0 {
			return int32(i + bits.TrailingZeros64(word))
		}
	}
	return noRank
}

type union struct {
	parts []ranks
	heads []int32
}

func (u *union) seek(n int32) int32 {
	first := int32(noRank)
	for i := range u.heads {
		if u.heads[i] < n {
			u.heads[i] = u.parts[i].seek(n)
		}
		first = min(first, u.heads[i])
	}
	return first
}

// intersection asks first the part that has last skipped rows. The sparse lists thus come to decide where the others are read.
type intersection struct {
	parts []ranks
	head  int32 // the last result
}

func (x *intersection) seek(n int32) int32 {
	if n <= x.head {
		return x.head
	}
	parts := x.parts
	for i := 0; i < len(parts) && n != noRank; i++ {
		if next := parts[i].seek(n); next != n {
			sparse := parts[i]
			copy(parts[1:], parts[:i])
			parts[0], n, i = sparse, next, 0
		}
	}
	x.head = n
	return n
}

// quorum has the rows that are in so many of its parts.
type quorum struct {
	parts []ranks
	heads []int32
	least int
	head  int32 // the last result
}

func (q *quorum) seek(n int32) int32 {
	if n <= q.head {
		return q.head
	}
	for n != noRank {
		for i, part := range q.parts {
			q.heads[i] = part.seek(n)
		}
		slices.Sort(q.heads)
		if n = q.heads[q.least-1]; n == q.heads[0] {
			break
		}
	}
	q.head = n
	return n
}
