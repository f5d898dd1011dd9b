package distsql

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
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// gatherer reads the rows of all fragments as a format.Table of one part. Fragments start together and are returned in order. None
// is returned before it is complete, so one that fails remotely can be retried locally.
type gatherer struct {
	Coordinator
	request   request
	types     []*types.Type
	catalog   catalog.Snapshot
	ctx       context.Context
	stop      func()
	working   sync.WaitGroup
	responses []*response // by range

	next     int // range
	gathered int // so many ranges are read whole
	space    *spill.Space
	scan     *spill.Scan
	columns  []int
}

// Open starts the fragments of a request. given holds the values of its subqueries. It is empty if one has failed: the fragments
// then evaluate them, and fail only if a row needs the value. explained may be nil.
func (co Coordinator) Open(view kv.View, x *expr.FileRows, text []byte, given []*vector.Vector, explained *Explain) (format.Table, error) {
	t := &gatherer{Coordinator: co}
	err := json.Unmarshal(text, &t.request)
	if err == nil {
		t.catalog, err = co.env.Catalog()
	}
	if err != nil {
		return nil, err
	}
	for _, v := range given {
		t.request.Query, t.request.Values = t.request.Given, append(t.request.Values, valuesOf(v, 1))
	}
	t.request.Given, t.request.trace = "", explained.trace(string(text), co.env.Now)
	t.types = sliceutil.Map(x.Columns, func(c types.Field) *types.Type { return c.Type })
	t.init()
	if t.request.Shards != nil {
		if err := t.startShards(view); err != nil {
			t.Close()
			return nil, err
		}
		return t, nil
	}
	for i := range len(t.request.Nodes) + 1 {
		if a := t.newResponse(); i > 0 {
			a.pending.Go(func() { t.runRemote(i, a) })
		}
	}
	return t, nil
}

func (t *gatherer) init() {
	t.ctx, t.stop = context.WithCancel(t.node.Context)
	t.space = t.env.Space()
}

func (t *gatherer) newResponse() *response {
	a := &response{rows: t.space.NewRows(spill.Kept, t.types), batch: vector.NewBatch(t.types, 1)}
	t.responses = append(t.responses, a)
	return a
}

// response is the rows of one range, as far as they are read.
type response struct {
	pending  sync.WaitGroup
	from     io.Reader // nil while no other node answers
	done     func()
	rows     *spill.Rows
	complete bool
	receipt  receipt

	batch *vector.Batch
	block []byte
}

// runRemote sends a range to another node.
func (t *gatherer) runRemote(i int, a *response) {
	o := t.request.forRange(i)
	text, _ := json.Marshal(o)
	if from, done, err := t.env.Member().Share(t.ctx, o.Nodes[i-1], text); err == nil {
		a.readAhead(from, done)
	}
}

// readAhead reads a response while that fits in memory, so that its node is not blocked.
func (a *response) readAhead(from io.Reader, done func()) {
	defer func() { _ = recover() }() // the fragment runs again on this node
	var err error
	for err == nil && !a.complete && !a.rows.Spilled() {
		err = a.readFrame(from)
	}
	if err == nil {
		a.from, a.done = from, done
	}
}

// runLocal runs a range on this node.
func (t *gatherer) runLocal(i int) io.Reader {
	o := t.request.forRange(i)
	if i > 0 {
		o.trace = nil
	}
	r, w := io.Pipe()
	context.AfterFunc(t.ctx, func() { r.Close() })
	t.working.Go(func() {
		defer w.Close()
		t.node.respond(t.ctx, &o, w, func(s Worker) error { // the statement's view keeps the snapshot
			if o.Shards != nil {
				return o.Shards.borrow(t.ctx, s, t.catalog, i)
			}
			return s.ReadAt(t.ctx, o.At, t.catalog)
		})
	})
	return r
}

// advance moves to the next fragment. For an inner query all are gathered first, since the statement can be retried only before the
// client has a row.
func (t *gatherer) advance() error {
	if t.next > 0 {
		t.responses[t.next-1].close()
	}
	for ; t.gathered <= t.next || t.request.Inner && t.gathered < len(t.responses); t.gathered++ {
		if err := t.gather(t.gathered); err != nil {
			return err
		}
	}
	t.scan = t.responses[t.next].rows.Scan()
	t.next++
	return nil
}

// gather reads a fragment whole.
func (t *gatherer) gather(i int) error {
	statement, a := t.env.Context(), t.responses[i]
	defer context.AfterFunc(function.Pinned(statement), t.stop)()
	a.pending.Wait()
	var err error
	if a.from != nil && a.readAll(a.from) == nil {
		a.done()
		t.node.remote.Add(1)
	} else if r := t.request.Shards; r != nil && r.Lent {
		err = errRunLocally
	} else if statement.Err() == nil {
		a.rows.Reset()
		a.complete = false
		err = a.readAll(t.runLocal(i))
	}
	return cmp.Or(statement.Err(), err)
}

func (a *response) readAll(r io.Reader) (err error) {
	for err == nil && !a.complete {
		err = a.readFrame(r)
	}
	return err
}

// readFrame reads one frame.
func (a *response) readFrame(r io.Reader) error {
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
		a.complete = true
		return a.rows.Finish()
	case rows == receiptFrame:
		return json.Unmarshal(a.block, &a.receipt)
	case rows == 0:
		failure := new(pgerr.Error)
		return cmp.Or(json.Unmarshal(a.block, failure), error(failure))
	}
	if err := spill.Decode(a.batch, rows, a.block); err != nil {
		return err
	}
	return a.rows.Add(a.batch.Cols, a.batch.Selection(nil))
}

// close discards the rows.
func (a *response) close() {
	if a.pending.Wait(); a.rows != nil {
		a.rows.Close()
		a.rows = nil
	}
}

func (t *gatherer) Columns() []format.Column { return nil }
func (t *gatherer) Rows() float64            { return 0 }
func (t *gatherer) Parts() int               { return 1 }

func (t *gatherer) Read(_ int, columns []int, _ []format.Condition) (format.Rows, error) {
	t.columns = columns
	return gatherRows{t}, nil
}

// Close stops what is still at work, and waits for it.
func (t *gatherer) Close() error {
	t.stop()
	t.working.Wait()
	for _, a := range t.responses {
		a.close()
	}
	t.space.Close()
	return nil
}

// gatherRows is the one part.
type gatherRows struct{ *gatherer }

func (t gatherRows) Next(out []*vector.Vector, max int) (int, error) {
	b, err := t.nextBatch(max)
	if b == nil {
		return 0, err
	}
	rows := b.Selection(nil)
	for k, c := range t.columns {
		out[k].Gather(0, b.Cols[c], rows)
	}
	return b.Rows(), nil
}

func (t *gatherer) nextBatch(max int) (*vector.Batch, error) {
	for {
		if t.scan != nil {
			if b, err := t.scan.Next(max); err != nil {
				return nil, err
			} else if b != nil {
				return b, nil
			}
		}
		if t.scan = nil; t.next == len(t.responses) {
			return nil, nil
		}
		if err := t.advance(); err != nil {
			return nil, err
		}
	}
}

func (gatherRows) Close() {}

// RemoteFragments returns how many fragments other nodes have done for this one.
func (e *Node) RemoteFragments() int64 { return e.remote.Load() }
