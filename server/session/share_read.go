package session

import (
	"bufio"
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

// shares is the rows of all shares of a query, as a format.Table of one part. All are asked for at once, and read one after
// another. No row of a share is given before it is whole: one that fails on another node is done again on this one.
type shares struct {
	s       *Session
	order   order
	types   []*types.Type
	catalog catalog.Snapshot
	ctx     context.Context
	stop    func()
	working sync.WaitGroup
	answers []func() reply // by range; nil for this node's

	next    int // range
	space   *spill.Space
	rows    *spill.Rows
	scan    *spill.Scan
	columns []int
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
	t.order.Given = ""
	for _, c := range x.Columns {
		t.types = append(t.types, c.Type)
	}
	t.ctx, t.stop = context.WithCancel(s.engine.Context)
	t.space = s.space()
	t.rows = t.space.NewRows(spill.Kept, t.types)
	t.answers = append(t.answers, nil)
	for i, node := range t.order.Nodes {
		t.answers = append(t.answers, t.ask(node, i+1))
	}
	return t, nil
}

// reply is what another node has begun to answer. from is nil if it could not be asked.
type reply struct {
	from *bufio.Reader
	done func()
}

// ask has another node do a range.
func (t *shares) ask(node uint64, i int) func() reply {
	o := t.order
	o.Range = i
	answer := sync.OnceValue(func() (r reply) {
		text, _ := json.Marshal(o)
		r.from, r.done, _ = t.s.engine.Cluster.Member().Share(t.ctx, node, text)
		return r
	})
	t.working.Go(func() { answer() })
	return answer
}

// here does a range on this node.
func (t *shares) here(i int) io.Reader {
	o := t.order
	o.Range = i
	r, w := io.Pipe()
	context.AfterFunc(t.ctx, func() { r.Close() })
	t.working.Go(func() {
		defer w.Close()
		t.s.engine.answer(t.ctx, &o, w, func(s *Session) error { return s.standAt(t.ctx, o.At, t.catalog) }) // the statement's view keeps it
	})
	return r
}

// gather reads the next share whole.
func (t *shares) gather() error {
	statement := t.s.env.Context
	defer context.AfterFunc(function.Pinned(statement), t.stop)()
	i := t.next
	t.next++
	var err error
	if ask := t.answers[i]; ask != nil {
		if r := ask(); r.from != nil {
			if err = t.take(r.from); err == nil {
				r.done()
				t.s.engine.shared.Add(1)
				return nil
			}
		}
	}
	if statement.Err() == nil {
		err = t.take(t.here(i))
	}
	return cmp.Or(statement.Err(), err)
}

// take reads an answer.
func (t *shares) take(r io.Reader) error {
	t.rows.Reset()
	b := vector.NewBatch(t.types, 1)
	for block := []byte(nil); ; {
		var head [8]byte
		if _, err := io.ReadFull(r, head[:]); err != nil {
			return err
		}
		rows, size := int(binary.BigEndian.Uint32(head[:])), int(binary.BigEndian.Uint32(head[4:]))
		block = slices.Grow(block[:0], size)[:size]
		if _, err := io.ReadFull(r, block); err != nil {
			return err
		}
		switch failure := new(pgerr.Error); {
		case rows == 0 && size == 0:
			err := t.rows.Finish()
			t.scan = t.rows.Scan()
			return err
		case rows == 0:
			return cmp.Or(json.Unmarshal(block, failure), error(failure))
		}
		if err := spill.Decode(b, rows, block); err != nil {
			return err
		}
		if err := t.rows.Add(b.Cols, b.Selection(nil)); err != nil {
			return err
		}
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
	t.rows.Close()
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
		if err := t.gather(); err != nil {
			return 0, err
		}
	}
}

func (sharesPart) Close() {}

// Shared is how many shares other nodes have done for this one.
func (e *Engine) Shared() int64 { return e.shared.Load() }
