package bm25

import (
	"bytes"
	"cmp"
	"container/heap"
	"math"

	"datapunk/index/ranked"
	"datapunk/internal/budget"
)

// search is a best-first variant of block-max top-k retrieval (Ding and Suel, 2011) that need not know k. The ids are cut into windows,
// each with an upper bound from the impacts of its blocks. One queue holds windows by their bounds and documents by their scores. A
// document at its head is the next result, and a window there is replaced by its documents or gets a tighter bound.
type search struct {
	*Index
	reader Snapshot
	scorer *Scorer
	lists  []*list // by term of the scorer
	width  uint64  // of a window
	queue  queue

	lastID     uint64
	pending    [][]byte // row keys of the ids after lastID
	overridden map[string]bool

	bounds    []float32
	found     [][]posting
	positions []int // in found
	scored    []item
}

type item struct {
	id    uint64 // of the document, or the window's first
	score float32
	state uint8
}

// The states of an item.
const (
	document = iota
	window
	scoredWindow // its score is that of its best document
)

// queue has the highest score first, and of equal ones the lowest id.
type queue []item

func (q queue) Len() int { return len(q) }
func (q queue) Less(i, j int) bool {
	return q[i].score > q[j].score || q[i].score == q[j].score && q[i].id < q[j].id
}
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (*queue) Push(any)       {} // push has appended it, which saves an allocation
func (q *queue) Pop() any     { *q = (*q)[:len(*q)-1]; return nil }

func (q *queue) push(i item) {
	*q = append(*q, i)
	heap.Push(q, nil)
}

const postingsPerWindow, maxWindows = 64, 1 << 14

// Top returns the rows that have a term of the query, by descending score.
func (x *Index) Top(r Snapshot, scorer *Scorer) (ranked.Cursor, error) {
	h, err := x.header(r)
	if err != nil {
		return nil, err
	}
	s := &search{Index: x, reader: r, scorer: scorer, lastID: h.lastID, overridden: map[string]bool{},
		bounds: make([]float32, len(scorer.terms)), positions: make([]int, len(scorer.terms)), found: make([][]posting, len(scorer.terms))}
	var postings uint64
	for _, term := range scorer.terms {
		l, err := x.list(r, term.lexeme)
		if err != nil {
			return nil, err
		}
		if len(l.tail) > 0 {
			l.blocks, l.tail = append(l.blocks, newBlock(l.tail)), nil
		}
		s.lists, postings = append(s.lists, l), postings+l.documents
	}
	s.addWindows(min(postings/postingsPerWindow+1, maxWindows))
	return s, r.Pending(s.addPending)
}

func (s *search) addWindows(n uint64) {
	s.width = s.lastID/n + 1
	total, best := make([]float32, n), make([]float32, n)
	for t, l := range s.lists {
		clear(best)
		for i := range l.blocks {
			b := &l.blocks[i]
			for in := (decoder{rest: b.impacts}); in.more(); {
				b.best = max(b.best, s.scorer.term(t, in.impact()))
			}
			for w := b.first / s.width; w <= min(b.last/s.width, n-1); w++ {
				best[w] = max(best[w], b.best)
			}
		}
		for w, score := range best {
			total[w] += score
		}
	}
	s.queue = make(queue, 0, n)
	for w, bound := range total {
		if bound > 0 {
			s.queue = append(s.queue, item{uint64(w) * s.width, bound, window})
		}
	}
	heap.Init(&s.queue)
}

func (s *search) addPending(rowKey, value []byte, live bool) error {
	if s.overridden[string(rowKey)] = true; !live {
		return nil
	}
	if score := s.scorer.Score(s.Analyze(value)); score > 0 {
		s.pending = append(s.pending, bytes.Clone(rowKey))
		s.queue.push(item{s.lastID + uint64(len(s.pending)), score, document})
	}
	return nil
}

func (s *search) Next() ([]byte, error) {
	for len(s.queue) > 0 {
		head := s.queue[0]
		heap.Pop(&s.queue)
		switch {
		case head.state != document:
			if err := cmp.Or(s.open(head), s.Env.Context.Err()); err != nil {
				return nil, err
			}
		case head.id > s.lastID:
			return s.pending[head.id-s.lastID-1], nil
		default:
			in := read(s.reader, s.documentKey(head.id))
			if rowKey := in.bytes(); in.err != nil || !s.overridden[string(rowKey)] {
				return rowKey, in.err
			}
		}
	}
	return nil, nil
}

// open reads a window's postings, rare terms first. If they lower its bound enough, the blocks of common terms stay unread.
func (s *search) open(w item) (err error) {
	const maxTightenings = 8
	for t, l := range s.lists {
		s.bounds[t] = 0
		for _, b := range l.overlapping(w.id, w.id+s.width) {
			s.bounds[t] = max(s.bounds[t], b.best)
		}
	}
	for t, l := range s.lists {
		if s.found[t], err = l.appendRange(s.found[t][:0], w.id, w.id+s.width); err != nil {
			return err
		}
		if t >= maxTightenings || w.state == scoredWindow || len(s.queue) == 0 {
			continue
		}
		if bound := s.tighten(t); bound < s.queue[0].score {
			s.queue.push(item{w.id, bound, window})
			return nil
		}
	}
	return s.enqueue(w)
}

// tighten replaces a term's bound by its greatest score in the window, and returns the sum of the bounds.
func (s *search) tighten(t int) (sum float32) {
	s.bounds[t] = 0
	for _, p := range s.found[t] {
		s.bounds[t] = max(s.bounds[t], s.scorer.term(t, p.impact))
	}
	for _, bound := range s.bounds {
		sum += bound
	}
	return sum
}

// score merges the postings that were found, document at a time, and returns the highest score.
func (s *search) score() (best float32) {
	s.scored = s.scored[:0]
	clear(s.positions)
	for id := uint64(0); id != math.MaxUint64; {
		next, score := uint64(math.MaxUint64), float32(0)
		for t, postings := range s.found {
			at := s.positions[t]
			if at < len(postings) && postings[at].id == id {
				score += s.scorer.term(t, postings[at].impact)
				at++
			}
			if s.positions[t] = at; at < len(postings) {
				next = min(next, postings[at].id)
			}
		}
		if score > 0 {
			s.scored, best = append(s.scored, item{id, score, document}), max(best, score)
		}
		id = next
	}
	return best
}

// enqueue replaces a window by its documents. If none of them is the next result, one item stands for all: most are never needed.
func (s *search) enqueue(w item) error {
	if best := s.score(); len(s.scored) > 1 && len(s.queue) > 0 && best < s.queue[0].score {
		s.queue.push(item{w.id, best, scoredWindow})
		return nil
	}
	if n := len(s.queue) + len(s.scored); n > cap(s.queue) {
		if err := budget.Check(int64(n) * postingBytes); err != nil {
			return err
		}
	}
	for _, d := range s.scored {
		s.queue.push(d)
	}
	return nil
}
