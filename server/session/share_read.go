package session

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"io"
	"slices"
	"sync"

	"datapunk/catalog"
	"datapunk/executor/spill"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// shares is the rows of all shares of a query, as a format.Table of one part. All are asked for at once, and given one after
// another. No row of a share is given before it is whole: one that fails on another node is done again on this one.
type shares struct {
	s       *Session
	order   order
	types   []*types.Type
	catalog catalog.Snapshot
	ctx     context.Context
	stop    func()
	working sync.WaitGroup
	answers []*answer // by range

	next     int // range
	gathered int // so many ranges are read whole
	space    *spill.Space
	scan     *spill.Scan
	columns  []int
}

// openShares begins the shares of an order. given are the values of its subqueries. If one of these has failed there are none, and
// the shares run them: they raise the error only if a row gets so far.
func (s *Session) openShares(x *expr.FileRows, text []byte, given []*vector.Vector) (format.Table, error) {
	t := &shares{s: s}
	err := json.Unmarshal(text, &t.order)
	if err == nil {
		t.catalog, err = s.snapshot()
	}
	if err != nil {
		return nil, err
	}
	for _, v := range given {
		t.order.Query, t.order.Values = t.order.Given, append(t.order.Values, valuesOf(v, 1))
	}
	t.order.Given, t.order.Scaled, t.order.watch = "", true, s.explained.watch(string(text))
	for _, c := range x.Columns {
		t.types = append(t.types, c.Type)
	}
	t.ctx, t.stop = context.WithCancel(s.engine.Context)
	t.space = s.space()
	for i := range len(t.order.Nodes) + 1 {
		a := &answer{rows: t.space.NewRows(spill.Kept, t.types), batch: vector.NewBatch(t.types, 1)}
		if t.answers = append(t.answers, a); i > 0 {
			a.asking.Go(func() { t.ask(i, a) })
		}
	}
	return t, nil
}

// answer is the rows of one range, as far as they are read.
type answer struct {
	asking sync.WaitGroup
	from   io.Reader // nil while no other node answers
	done   func()
	rows   *spill.Rows
	whole  bool

	batch *vector.Batch
	block []byte
}

// ask has another node do a range. It reads the answer while that fits into memory, so that the node need not wait for its turn.
func (t *shares) ask(i int, a *answer) {
	defer func() { _ = recover() }() // the range is done again on this node
	o := t.order
	o.Range = i
	text, _ := json.Marshal(o)
	from, done, err := t.s.engine.Cluster.Member().Share(t.ctx, o.Nodes[i-1], text)
	for err == nil && !a.whole && !a.rows.Spilled() {
		err = a.take(from)
	}
	if err == nil {
		a.from, a.done = from, done
	}
}

// here does a range on this node.
func (t *shares) here(i int) io.Reader {
	o := t.order
	if o.Range = i; i > 0 {
		o.watch = nil
	}
	r, w := io.Pipe()
	context.AfterFunc(t.ctx, func() { r.Close() })
	t.working.Go(func() {
		defer w.Close()
		t.s.engine.answer(t.ctx, &o, w, func(s *Session) error { return s.standAt(t.ctx, o.At, t.catalog) }) // the statement's view keeps it
	})
	return r
}

// turn goes on to the next share. Those of an inner query are all read first: one may fail, and the statement can begin anew only
// while its client has no row.
func (t *shares) turn() error {
	if t.next > 0 {
		t.answers[t.next-1].close()
	}
	for ; t.gathered <= t.next || t.order.Inner && t.gathered < len(t.answers); t.gathered++ {
		if err := t.gather(t.gathered); err != nil {
			return err
		}
	}
	t.scan = t.answers[t.next].rows.Scan()
	t.next++
	return nil
}

// gather reads a share whole.
func (t *shares) gather(i int) error {
	statement, a := t.s.env.Context, t.answers[i]
	defer context.AfterFunc(function.Pinned(statement), t.stop)()
	a.asking.Wait()
	var err error
	if a.from != nil && a.takeAll(a.from) == nil {
		a.done()
		t.s.engine.shared.Add(1)
	} else if statement.Err() == nil {
		a.rows.Reset()
		a.whole = false
		err = a.takeAll(t.here(i))
	}
	return cmp.Or(statement.Err(), err)
}

func (a *answer) takeAll(r io.Reader) (err error) {
	for err == nil && !a.whole {
		err = a.take(r)
	}
	return err
}

// take reads one frame.
func (a *answer) take(r io.Reader) error {
	var head [8]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return err
	}
	rows, size := int(binary.BigEndian.Uint32(head[:])), int(binary.BigEndian.Uint32(head[4:]))
	a.block = slices.Grow(a.block[:0], size)[:size]
	if _, err := io.ReadFull(r, a.block); err != nil {
		return err
	}
	switch {
	case rows == 0 && size == 0:
		a.whole = true
		return a.rows.Finish()
	case rows == 0:
		failure := new(pgerr.Error)
		return cmp.Or(json.Unmarshal(a.block, failure), error(failure))
	}
	if err := spill.Decode(a.batch, rows, a.block); err != nil {
		return err
	}
	return a.rows.Add(a.batch.Cols, a.batch.Selection(nil))
}

// close forgets the rows.
func (a *answer) close() {
	if a.asking.Wait(); a.rows != nil {
		a.rows.Close()
		a.rows = nil
	}
}

func (t *shares) Columns() []format.Column { return nil }
func (t *shares) Rows() float64            { return 0 }
func (t *shares) Parts() int               { return 1 }

func (t *shares) Read(_ int, columns []int, _ []format.Condition) (format.Rows, error) {
	t.columns = columns
	return sharesPart{t}, nil
}

// Close stops what is still at work, and waits for it.
func (t *shares) Close() error {
	t.stop()
	t.working.Wait()
	for _, a := range t.answers {
		a.close()
	}
	t.space.Close()
	return nil
}

// sharesPart is the one part.
type sharesPart struct{ *shares }

func (t sharesPart) Next(out []*vector.Vector, max int) (int, error) {
	for {
		if t.scan != nil {
			b, err := t.scan.Next(max)
			if err != nil {
				return 0, err
			}
			if b != nil {
				rows := b.Selection(nil)
				for k, c := range t.columns {
					out[k].Gather(0, b.Cols[c], rows)
				}
				return b.Rows(), nil
			}
		}
		if t.scan = nil; t.next == len(t.answers) {
			return 0, nil
		}
		if err := t.turn(); err != nil {
			return 0, err
		}
	}
}

func (sharesPart) Close() {}

// Shared is how many shares other nodes have done for this one.
func (e *Engine) Shared() int64 { return e.shared.Load() }
