package load

import (
	"errors"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// chunk is consecutive records of a file.
type chunk struct {
	values   []*vector.Vector
	rows     []int32
	origin   func(row int) format.Origin
	rejected []format.Rejected
	// overflow marks rejected records that were too many to hold. They may follow rows of the next chunk.
	overflow bool
	last     bool
	err      error
}

// reader reads a file in order. If its types need no session, it parses the next chunk while one is inserted.
type reader struct {
	next  func() chunk // whose values are valid until the following call
	close func()

	yield    func(chunk) bool
	rejected []format.Rejected
	bytes    int // of rejected
}

var errStopped = errors.New("the load has stopped")

func needsSession(c format.Column) bool {
	t := c.Type
	if t.Elem != nil {
		t = t.Elem
	}
	return types.Builtin(t.OID) == nil || pgformat.IsReg(t)
}

func (r *reader) start(table format.Table) {
	chunks := func(yield func(chunk) bool) {
		r.yield = yield
		if err := pgerr.Guard(func() error { return r.read(table) }); !errors.Is(err, errStopped) {
			r.send(chunk{last: true, err: err})
		}
	}
	if !slices.ContainsFunc(table.Columns(), needsSession) {
		chunks = ahead(chunks)
	}
	pull, stop := iter.Pull(chunks)
	r.next = func() chunk {
		c, ok := pull()
		c.last = c.last || !ok
		return c
	}
	r.close = func() {
		stop()
		table.Close()
	}
}

// ahead produces a sequence on another goroutine, at most readAhead+1 elements before the consumer.
func ahead(chunks iter.Seq[chunk]) iter.Seq[chunk] {
	return func(yield func(chunk) bool) {
		queue, stopped := make(chan chunk, readAhead), new(atomic.Bool)
		var producer sync.WaitGroup
		defer producer.Wait()
		producer.Go(func() {
			defer close(queue)
			chunks(func(c chunk) bool {
				queue <- c
				return !stopped.Load()
			})
		})
		for c := range queue {
			if !stopped.Load() && !yield(c) {
				stopped.Store(true)
			}
		}
	}
}

const readAhead = 2

func (r *reader) send(c chunk) bool {
	c.rejected, r.rejected, r.bytes = r.rejected, nil, 0
	return r.yield(c)
}

// reject implements format.Request.Reject.
func (r *reader) reject(bad format.Rejected) error {
	bad.Text = strings.Clone(bad.Text)
	r.rejected, r.bytes = append(r.rejected, bad), r.bytes+1000+2*len(bad.Text)
	if r.bytes > vector.MaxBytes && !r.send(chunk{overflow: true}) {
		return errStopped
	}
	return nil
}

func (r *reader) read(table format.Table) error {
	var places []int
	var list []*types.Type
	for i, c := range table.Columns() {
		places, list = append(places, i), append(list, c.Type)
	}
	if list == nil { // an empty file
		return nil
	}
	buffers := &ring{parsed: vector.NewBatch(list, 0), all: vector.Sequence(nil, vector.Size)}
	for part := range table.Parts() {
		rows, err := table.Read(part, places, nil)
		if err == nil {
			err = r.readPart(rows, buffers)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) readPart(rows format.Rows, buffers *ring) error {
	defer rows.Close()
	for {
		for _, v := range buffers.parsed.Cols {
			v.Init(v.Type, vector.Size)
		}
		n, err := rows.Next(buffers.parsed.Cols, vector.Size)
		if n == 0 || err != nil {
			return err
		}
		if !r.send(chunk{values: buffers.keep(n), rows: buffers.all[:n], origin: rows.(format.Traced).Origins()}) {
			return errStopped
		}
	}
}

// ring holds copies of the batches in flight, since a format's vectors may point into buffers that it reuses.
type ring struct {
	parsed *vector.Batch
	all    []int32
	copies [readAhead + 2]*vector.Batch
	turn   int
}

func (r *ring) keep(n int) []*vector.Vector {
	if r.turn = (r.turn + 1) % len(r.copies); r.copies[r.turn] == nil {
		r.copies[r.turn] = r.parsed.Like()
	}
	columns := r.copies[r.turn].Cols
	for k, v := range columns {
		v.Init(v.Type, n)
		v.Gather(0, r.parsed.Cols[k], r.all[:n])
	}
	return columns
}
