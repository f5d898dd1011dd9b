package load

import (
	"errors"
	"iter"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// chunk is consecutive records of a file.
type chunk struct {
	read     int64         // how many
	end      format.Cursor // after them
	values   []*vector.Vector
	rows     []int32
	origin   func(row int) format.Origin
	records  []record.Record // of JSON, instead of rows
	rejected []format.Rejected
	// overflow marks rejected records that were too many to hold. They belong to the next chunk without this mark.
	overflow bool
	last     bool
	err      error
}

// reader reads a file in order. If its types need no session, it parses the next chunk while one is inserted.
type reader struct {
	next  func() chunk // whose values are valid until the following call
	close func()

	size    int // of a chunk, in rows
	cursor  format.Cursor
	skip    int64    // the last line that was loaded before, if the cursor cannot start there
	stable  bool     // the format does not reuse the memory to which vectors point
	objects *objects // nil unless the file is JSON

	yield    func(chunk) bool
	rejected []format.Rejected
	bytes    int // of rejected
	// Since the last chunk: the records that the format has returned or rejected, and those that were loaded before.
	passed, skipped int64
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
	if !c.overflow {
		if c.read, c.end = r.cursor.Records-r.skipped, r.cursor; c.end.Offset == 0 { // a binary format has no count of its own
			c.read = r.passed - r.skipped
		}
		r.cursor.Records, r.passed, r.skipped = 0, 0, 0
	}
	return r.yield(c)
}

// reject implements format.Request.Reject.
func (r *reader) reject(bad format.Rejected) error {
	if r.passed, r.cursor.Last = r.passed+1, max(r.cursor.Last, bad.Line); bad.Line <= r.skip {
		r.skipped++
		return nil
	}
	r.rejected, r.bytes = append(r.rejected, bad), r.bytes+2000+2*len(bad.Text)
	if r.bytes > vector.MaxBytes && !r.send(chunk{overflow: true}) {
		return errStopped
	}
	return nil
}

// slot is the memory of a chunk in flight.
type slot struct {
	batch   *vector.Batch
	records []record.Record
	fields  []record.Field
}

func (r *reader) read(table format.Table) error {
	scanner, all := files.Scan(table), vector.Sequence(nil, r.size)
	defer scanner.Close()
	var slots [readAhead + 2]slot
	for turn := 0; ; turn++ {
		s := &slots[turn%len(slots)]
		n, err := r.fill(s, scanner, all)
		if n == 0 || err != nil {
			return err
		}
		c := chunk{values: s.batch.Cols, origin: scanner.Origins()}
		old := sort.Search(n, func(i int) bool { return r.skip == 0 || c.origin(i).Line > r.skip })
		r.passed, r.skipped, r.cursor.Last = r.passed+int64(n), r.skipped+int64(old), max(r.cursor.Last, c.origin(n-1).Line)
		if c.rows = all[old:n]; r.objects != nil {
			if c.records, err = r.objects.decode(s, c); err != nil {
				return err
			}
			c.rows = nil
		}
		if !r.send(c) {
			return errStopped
		}
	}
}

// fill reads the next rows into a slot.
func (r *reader) fill(s *slot, scanner *files.Scanner, all []int32) (int, error) {
	if s.batch == nil {
		s.batch = &vector.Batch{}
		for _, c := range scanner.Table.Columns() {
			s.batch.Cols = append(s.batch.Cols, vector.New(c.Type, r.size))
		}
	}
	for _, v := range s.batch.Cols {
		v.Init(v.Type, r.size)
	}
	if r.stable {
		return scanner.Next(s.batch.Cols, r.size)
	}
	parsed, err := scanner.Batch(r.size)
	if parsed == nil {
		return 0, err
	}
	for k, v := range s.batch.Cols {
		v.Gather(0, parsed.Cols[k], all[:parsed.N])
	}
	return parsed.N, nil
}
