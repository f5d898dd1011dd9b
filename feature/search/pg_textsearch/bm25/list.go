package bm25

import (
	"cmp"
	"slices"
	"sort"

	"datapunk/index/ranked"
)

// impact is what a term's score in a document depends on.
type impact struct{ count, length uint32 }

type posting struct {
	id uint64
	impact
}

// blockSize is the number of postings in a full block.
const blockSize = 256

// block is a piece of a posting list.
type block struct {
	first, last uint64    // bounds of its ids; deletions leave them
	impacts     []byte    // those that no other beats in both count and length, encoded
	postings    []posting // nil until they are read
	best        float32   // the greatest score, during a search
}

func newBlock(postings []posting) block {
	var frontier []impact
	for _, p := range postings {
		if !slices.ContainsFunc(frontier, func(i impact) bool { return i.dominates(p.impact) }) {
			frontier = append(slices.DeleteFunc(frontier, p.dominates), p.impact)
		}
	}
	b := block{first: postings[0].id, last: postings[len(postings)-1].id, postings: postings}
	for _, i := range frontier {
		b.impacts = appendNumbers(b.impacts, uint64(i.count), uint64(i.length))
	}
	return b
}

func (i impact) dominates(j impact) bool { return i.count >= j.count && i.length <= j.length }

// list is the postings of a term. Those that fill no block yet are stored with the directory of blocks, so a rare term takes one key.
type list struct {
	index     *Index
	reader    ranked.Reader
	lexeme    string
	documents uint64
	blocks    []block
	tail      []posting
}

func (x *Index) list(r ranked.Reader, lexeme string) (*list, error) {
	l, in := &list{index: x, reader: r, lexeme: lexeme}, read(r, x.termKey(lexeme))
	if !in.more() {
		return l, in.err
	}
	l.documents = in.number()
	l.blocks = make([]block, min(in.number(), uint64(len(in.rest))))
	var previous uint64
	for i := range l.blocks {
		b := &l.blocks[i]
		b.first = previous + in.number()
		b.last = b.first + in.number()
		b.impacts, previous = in.bytes(), b.last
	}
	l.tail = in.postings()
	return l, in.err
}

func (l *list) encode() []byte {
	dst, previous := appendNumbers(nil, l.documents, uint64(len(l.blocks))), uint64(0)
	for _, b := range l.blocks {
		dst, previous = appendBytes(appendNumbers(dst, b.first-previous, b.last-b.first), b.impacts), b.last
	}
	return appendPostings(dst, l.tail)
}

func (l *list) key(b *block) []byte { return l.index.blockKey(l.lexeme, b.last) }

func (l *list) load(b *block) error {
	if b.postings != nil {
		return nil
	}
	in := read(l.reader, l.key(b))
	if b.postings = in.postings(); len(b.postings) == 0 {
		in.corrupt()
	}
	return in.err
}

// overlapping returns the blocks that may have ids from one up to another, which is excluded.
func (l *list) overlapping(from, to uint64) []block {
	rest := l.blocks[sort.Search(len(l.blocks), func(i int) bool { return l.blocks[i].last >= from }):]
	n := 0
	for n < len(rest) && rest[n].first < to {
		n++
	}
	return rest[:n]
}

func between(postings []posting, from, to uint64) []posting {
	at := func(id uint64) int {
		return sort.Search(len(postings), func(i int) bool { return postings[i].id >= id })
	}
	return postings[at(from):at(to)]
}

// appendRange appends the postings of those ids.
func (l *list) appendRange(dst []posting, from, to uint64) ([]posting, error) {
	blocks := l.overlapping(from, to)
	for i := range blocks {
		if err := l.load(&blocks[i]); err != nil {
			return nil, err
		}
		dst = append(dst, between(blocks[i].postings, from, to)...)
	}
	return append(dst, between(l.tail, from, to)...), nil
}

// remove takes out the postings of ascending ids, and writes the blocks that change.
func (l *list) remove(store ranked.Store, ids []uint64) error {
	removed := func(p posting) bool {
		_, found := slices.BinarySearch(ids, p.id)
		return found
	}
	l.documents -= uint64(len(ids))
	l.tail = slices.DeleteFunc(l.tail, removed)
	kept := l.blocks[:0]
	for _, b := range l.blocks {
		if i, _ := slices.BinarySearch(ids, b.first); i == len(ids) || ids[i] > b.last {
			kept = append(kept, b)
			continue
		}
		err := l.load(&b)
		if b.postings = slices.DeleteFunc(b.postings, removed); len(b.postings) == 0 {
			err = cmp.Or(err, store.Delete(l.key(&b)))
		} else {
			b.impacts = newBlock(b.postings).impacts
			kept, err = append(kept, b), cmp.Or(err, store.Put(l.key(&b), appendPostings(nil, b.postings)))
		}
		if err != nil {
			return err
		}
	}
	l.blocks = kept
	return nil
}

// add appends postings, and writes the blocks that they fill.
func (l *list) add(store ranked.Store, postings []posting) error {
	l.documents += uint64(len(postings))
	for l.tail = append(l.tail, postings...); len(l.tail) >= blockSize; l.tail = l.tail[blockSize:] {
		b := newBlock(l.tail[:blockSize])
		if err := store.Put(l.key(&b), appendPostings(nil, b.postings)); err != nil {
			return err
		}
		l.blocks = append(l.blocks, b)
	}
	return nil
}
