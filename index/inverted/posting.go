package inverted

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"

	"datapunk/index"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/types/keycodec"
	"datapunk/types/term"
	"datapunk/types/vector"
)

// posting gives the keys of rows in their order, or backwards.
type posting interface {
	// next is the first one from a place on (course), nil behind the last. It is good until the next call, which does not
	// ask for an earlier place.
	next(ctx context.Context, from []byte) ([]byte, error)
	close()
}

// course is the way through the keys of rows. A place lies between two keys; nil is the one before all of them.
type course struct{ back bool }

// at is the place before a row.
func (c course) at(dst, row []byte) []byte { return c.place(dst, row, c.back) }

// behind is the place behind it.
func (c course) behind(dst, row []byte) []byte { return c.place(dst, row, !c.back) }

func (c course) place(dst, row []byte, above bool) []byte {
	if dst = append(dst[:0], row...); above {
		dst = append(dst, 0)
	}
	return dst
}

// reached tells whether a row lies behind a place.
func (c course) reached(row, from []byte) bool {
	return from == nil || bytes.Compare(row, from) >= 0 != c.back
}

// before tells whether one row comes before another.
func (c course) before(a, b []byte) bool { return bytes.Compare(a, b) < 0 != c.back }

// search reads the rows that may meet any of several lists of conditions.
type search struct {
	postings
	root posting
	from []byte
	done bool
}

// postings is what all parts of one reading share.
type postings struct {
	course
	open func(kv.Span, kv.ScanOptions) kv.Scanner
	*terms
	table []byte // prefix of the rows
	read  int    // entries that were looked at
}

// Search is that of index.Searched. Where a condition demands no term, it takes the rows of the table.
func (x *terms) Search(r index.Reading, lists [][]index.Condition) kv.Scanner {
	q := x.request(r, lists)
	if q.Any == nil {
		return nil
	} else if s := q.inGroups(r.Groups); s != nil {
		return s
	}
	return q.search(r.Open)
}

// request turns conditions into queries on terms.
func (x *terms) request(r index.Reading, lists [][]index.Condition) request {
	q := request{Index: x.prefix, Rows: r.Rows, Back: r.Back}
	for _, conds := range lists {
		if slices.ContainsFunc(conds, func(c index.Condition) bool { return c.Value.Null(0) }) {
			continue
		}
		var queries []demand
		exact := false
		for _, c := range conds {
			var q term.Query
			if c.Within != nil {
				q = x.kinds[c.Key].Near(c.Strategy, c.Value, 0, vector.Of[float64](c.Within)[0])
			} else {
				q = x.kinds[c.Key].Query(c.Strategy, c.Value, 0, r.Setting)
			}
			if !slices.ContainsFunc(queries, func(d demand) bool { return d.Key == c.Key && d.Query.Narrow(q) }) {
				queries = append(queries, demand{c.Key, c.Exact, &q})
			}
			exact = exact || c.Exact
		}
		q.Any = append(q.Any, conjunction{queries, exact})
	}
	return q
}

func (q *request) search(open func(kv.Span, kv.ScanOptions) kv.Scanner) *search {
	s := &search{postings: postings{course: course{q.Back}, open: open, terms: &terms{prefix: q.Index}, table: q.Rows}}
	var any []posting
	for _, c := range q.Any {
		var all []posting
		for _, d := range c.All {
			all = append(all, s.of(d, *d.Query))
		}
		any = append(any, s.together(all, c.Exact))
	}
	s.root = s.either(any)
	return s
}

// demand is what a condition, or several of the same key, ask of the terms.
type demand struct {
	Key   int
	Exact bool
	Query *term.Query
}

// of are the rows that a condition demands.
func (p *postings) of(c demand, q term.Query) posting {
	switch {
	case q.Start:
		prefix := p.posted(c.Key, q.Term)
		return &gathered{postings: p, span: kv.Span{Start: prefix, End: keycodec.Successor(prefix)}}
	case q.Until != nil:
		return &gathered{postings: p, span: kv.Span{Start: p.posted(c.Key, q.Term), End: p.posted(c.Key, q.Until)}}
	case q.Term != nil:
		return &posts{postings: p, prefix: p.posted(c.Key, q.Term)}
	case len(q.Of) == 0 && !q.Any:
		return &posts{postings: p, prefix: p.table}
	}
	var of []posting
	asked := map[string]bool{}
	for _, part := range q.Of {
		if plain := part.Term != nil && !part.Start && part.Until == nil; plain && q.Least <= 1 { // a repeated term is read once
			if asked[string(part.Term)] {
				continue
			}
			asked[string(part.Term)] = true
		}
		of = append(of, p.of(c, part))
	}
	if q.Least > 1 {
		return &several{course: p.course, of: of, least: q.Least}
	}
	if q.Any {
		return p.either(of)
	}
	return p.together(of, c.Exact)
}

func (p *postings) either(of []posting) posting {
	if len(of) == 1 {
		return of[0]
	}
	return &either{course: p.course, of: of}
}

func (p *postings) together(of []posting, exact bool) posting {
	if len(of) == 1 {
		return of[0]
	}
	return &together{postings: p, of: of, exact: exact}
}

// fewest rows are read where it is not known whether they are wanted.
const fewest = 4

// Next is that of kv.Scanner. The entries that it gives have values alone, or the keys of one list.
func (p *search) Next(ctx context.Context, batch *kv.Batch, limit int) error {
	if one, ok := p.root.(*posts); ok && one.in == nil && !bytes.Equal(one.prefix, p.table) {
		one.start(nil)
		p.root = &whole{one}
	}
	if one, ok := p.root.(*whole); ok {
		return one.in.Next(ctx, batch, limit)
	}
	batch.Reset()
	var value []byte
	for !p.done && batch.Len() < limit {
		key, err := p.root.next(ctx, p.from)
		if err != nil {
			return err
		}
		if key == nil {
			p.done = true
			break
		}
		value = append(binary.AppendUvarint(value[:0], uint64(len(key))), key...)
		batch.Append(nil, value)
		p.from = p.behind(p.from, key)
	}
	return nil
}

// Again declines.
func (p *search) Again(kv.Span) bool { return false }

// Close ends the reading.
func (p *search) Close() { p.root.close() }

// whole is the one list of a reading, whose entries are passed on as they are.
type whole struct{ *posts }

// posts are the entries of one term, or the rows of the table.
type posts struct {
	*postings
	prefix []byte
	in     kv.Scanner
	rows   kv.Batch
	at     int
	few    int // rows to be read at once
	passed int // since the last row that was wanted
	ended  bool
}

// passable is how many rows are sooner read than another place is looked for.
const passable = 16

func (p *posts) next(ctx context.Context, from []byte) ([]byte, error) {
	for {
		for ; p.at < p.rows.Len(); p.at++ {
			p.read++
			if key := p.rows.Key(p.at)[len(p.prefix):]; p.reached(key, from) {
				p.passed = 0
				return key, nil
			}
			p.passed++
		}
		if p.ended {
			return nil, nil
		}
		switch {
		case p.in == nil || p.passed > passable: // what lies before the wanted row is passed over
			p.start(from)
			p.few, p.passed = fewest, 0
		case p.passed > 1: // the last one may be that which was wanted before
			p.few = passable
		}
		if err := p.in.Next(ctx, &p.rows, p.few); err != nil {
			return nil, err
		}
		p.at, p.ended, p.few = 0, p.rows.Len() == 0, min(4*p.few, vector.Size)
	}
}

// start reads from a place on.
func (p *posts) start(from []byte) {
	span := kv.Span{Start: p.prefix, End: keycodec.Successor(p.prefix)}
	if place := append(bytes.Clone(p.prefix), from...); p.back && from != nil {
		span.End = place
	} else if !p.back {
		span.Start = place
	}
	if p.in == nil || !p.in.Again(span) {
		p.close()
		p.in = p.open(span, kv.ScanOptions{Reverse: p.back})
	}
}

func (p *posts) close() {
	if p.in != nil {
		p.in.Close()
		p.in = nil
	}
}

// gathered are the rows of all terms within a span, which are in another order. If they are many, all
// rows of the table take their place.
type gathered struct {
	*postings
	span kv.Span
	keys [][]byte
	read bool
	all  *posts
}

func (g *gathered) next(ctx context.Context, from []byte) ([]byte, error) {
	if !g.read {
		if err := g.gather(ctx); err != nil {
			return nil, err
		}
	}
	if g.all != nil {
		return g.all.next(ctx, from)
	}
	for len(g.keys) > 0 && !g.reached(g.keys[0], from) {
		g.keys = g.keys[1:]
	}
	if len(g.keys) == 0 {
		return nil, nil
	}
	return g.keys[0], nil
}

func (g *gathered) gather(ctx context.Context) error {
	in := g.open(g.span, kv.ScanOptions{})
	defer in.Close()
	var rows kv.Batch
	for g.read = true; ; {
		if err := in.Next(ctx, &rows, vector.Size); err != nil {
			return err
		}
		for i := range rows.Len() {
			value := rows.Value(i)
			_, n := binary.Uvarint(value)
			g.keys = append(g.keys, bytes.Clone(value[n:]))
		}
		switch {
		case len(g.keys) > threshold.MaxGatheredKeys:
			g.keys, g.all = nil, &posts{postings: g.postings, prefix: g.table}
			return nil
		case rows.Len() == 0:
			if slices.SortFunc(g.keys, bytes.Compare); g.back {
				slices.Reverse(g.keys)
			}
			return nil
		}
	}
}

func (g *gathered) close() {
	if g.all != nil {
		g.all.close()
	}
}

// together gives what is in all of several postings. Who passes over most is asked first. Who passes over few rows for the
// entries that this takes is asked no more, if the conditions are tested all the same: the rows are sooner read.
type together struct {
	*postings
	of    []posting
	exact bool // they are not
	asked []effort
	first int
	row   []byte
	place []byte // before row
}

// effort is what it took to ask a posting whether it has a row that others have, and how often it had not.
type effort struct{ entries, passed int }

const (
	worthAsking = 5 // entries for a row that need not be read
	askedLong   = 100
)

func (t *together) next(ctx context.Context, from []byte) ([]byte, error) {
	if t.asked == nil {
		t.asked = make([]effort, len(t.of))
	}
	for agree, i := 0, t.first; agree < len(t.of); i = (i + 1) % len(t.of) {
		before := t.read
		key, err := t.of[i].next(ctx, from)
		if key == nil || err != nil {
			return nil, err
		}
		if agree > 0 {
			t.asked[i].entries += t.read - before
			if bytes.Equal(key, t.row) {
				agree++
				continue
			}
			t.asked[i].passed++
		}
		t.row = append(t.row[:0], key...)
		t.place = t.at(t.place, key)
		from, agree, t.first = t.place, 1, i
	}
	if !t.exact {
		t.dismiss()
	}
	return t.row, nil
}

// dismiss lets one go that is not worth asking. The first one stays.
func (t *together) dismiss() {
	for i, a := range t.asked {
		if i != t.first && a.entries > askedLong+worthAsking*a.passed {
			t.of[i].close()
			t.of, t.asked = slices.Delete(t.of, i, i+1), slices.Delete(t.asked, i, i+1)
			if t.first > i {
				t.first--
			}
			return
		}
	}
}

func (t *together) close() { closeAll(t.of) }

// either gives what is in any of several postings.
type either struct {
	course
	of []posting
}

func (e *either) next(ctx context.Context, from []byte) ([]byte, error) {
	var first []byte
	for _, p := range e.of {
		key, err := p.next(ctx, from)
		if err != nil {
			return nil, err
		}
		if key != nil && (first == nil || e.before(key, first)) {
			first = key
		}
	}
	return first, nil
}

func (e *either) close() { closeAll(e.of) }

// several gives what is in so many of several postings.
type several struct {
	course
	of    []posting
	least int
	heads [][]byte // the next row of each
	place []byte   // before the row that may be next
}

func (s *several) next(ctx context.Context, from []byte) ([]byte, error) {
	for {
		s.heads = s.heads[:0]
		for i := 0; i < len(s.of); i++ {
			key, err := s.of[i].next(ctx, from)
			if err != nil {
				return nil, err
			}
			if key == nil { // it has no more
				s.of[i].close()
				s.of = slices.Delete(s.of, i, i+1)
				i--
				continue
			}
			s.heads = append(s.heads, key)
		}
		if len(s.heads) < s.least {
			return nil, nil
		}
		slices.SortFunc(s.heads, bytes.Compare)
		if s.back {
			slices.Reverse(s.heads)
		}
		// No row before this one is in so many.
		row := s.heads[s.least-1]
		if bytes.Equal(s.heads[0], row) {
			return row, nil
		}
		s.place = s.at(s.place, row)
		from = s.place
	}
}

func (s *several) close() { closeAll(s.of) }

func closeAll(of []posting) {
	for _, p := range of {
		p.close()
	}
}
