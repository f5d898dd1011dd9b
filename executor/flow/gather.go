package flow

import (
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"datapunk/executor/op"
	"datapunk/executor/tally"
	"datapunk/internal/wait"
	"datapunk/kv"
	"datapunk/types/vector"
)

// Gather lets several goroutines do the work of its input, from the table at its bottom up, each for
// some parts of that table, if it is worth it. The rows come as if one had done it all.
type Gather struct {
	// Rest: the input has rows of its own to give when all parts are done.
	Rest bool

	env     *op.Env
	in      op.Divisible
	cost    float64 // of the input
	tried   bool    // whether others are to help has been decided
	retries int     // left of retryBatches
	team    *team
}

// retryBatches is for how many batches a Gather keeps asking an input that it has read in small steps. Such an input is in the middle
// of its own batch, and can only be divided once that is used up.
const retryBatches = 64

// NewGather opens one over an operator of a cost.
func NewGather(env *op.Env, in op.Divisible, cost float64) *Gather {
	return &Gather{env: env, in: in, cost: cost}
}

// Open opens the input.
func (g *Gather) Open() error {
	g.dismiss()
	return g.in.Open()
}

// Next gives the next rows.
func (g *Gather) Next(budget int) (*vector.Batch, error) {
	switch {
	case g.tried || !g.env.Whole:
	case budget < vector.Size: // so few may be all that is wanted
		g.retries = retryBatches
	default:
		if err := g.assemble(); err != nil {
			return nil, err
		}
		g.tried, g.retries = g.team != nil || g.retries == 0, g.retries-1
	}
	if g.team != nil {
		if b, err := g.team.next(budget); b != nil || err != nil || !g.Rest {
			return b, err
		}
		g.dismiss()
		g.tried = true
	}
	return g.in.Next(budget)
}

// Close closes the input.
func (g *Gather) Close() {
	g.dismiss()
	g.in.Close()
}

// Divide is op.Divisible's: a Gather above takes the work over.
func (g *Gather) Divide(ask op.Ask) (*op.Parts, error) {
	if g.team != nil {
		return nil, nil
	}
	return g.in.Divide(ask)
}

// Twin is op.Divisible's.
func (g *Gather) Twin(env *op.Env) (op.Twin, error) { return g.in.Twin(env) }

// Unseen is op.Measured's.
func (g *Gather) Unseen(run func() error) error {
	if m, ok := g.in.(op.Measured); ok {
		return m.Unseen(run)
	}
	return run()
}

func (g *Gather) dismiss() {
	g.tried, g.retries = false, 0
	if g.team != nil {
		g.team.close()
		for _, counted := range g.team.counted {
			g.env.Tally.Add(counted)
		}
		g.team = nil
	}
}

// assemble starts the goroutines, if there are to be any.
func (g *Gather) assemble() error {
	parts, err := g.in.Divide(op.Ask{Cost: g.cost})
	if parts == nil || err != nil {
		return err
	}
	return g.start(parts, g.in.Twin)
}

// start has goroutines do some parts, each with a twin.
func (g *Gather) start(parts *op.Parts, twin func(*op.Env) (op.Twin, error)) error {
	t := &team{parts: make([]part, len(parts.Spans)), stop: make(chan struct{}), release: parts.Release, waits: wait.From(g.env.Context),
		free: make(chan *vector.Batch, 4*ahead), permits: make(chan struct{}, waiting*parts.Workers)}
	g.team = t
	for range cap(t.permits) {
		t.permits <- struct{}{}
	}
	for i, span := range parts.Spans {
		t.parts[i] = part{span, make(chan found, ahead)}
	}
	for range parts.Workers {
		env := g.env.Beside()
		w, err := twin(env)
		if err != nil {
			return err
		}
		t.counted = append(t.counted, env.Tally)
		t.workers.Go(func() {
			defer env.Resting.Release()
			t.work(w, env)
		})
	}
	return nil
}

// team is the goroutines at work. They take the parts in order, so that the one whose turn it is always
// has a worker; what others find ahead of their turn waits in the channels of their parts. Permits bound
// how many parts are taken and not yet given: who is slow to ask does not get a whole table into memory.
type team struct {
	parts   []part
	permits chan struct{}
	taken   atomic.Int64 // parts that have a worker, or had
	at      int          // the part whose turn it is
	stop    chan struct{}
	workers sync.WaitGroup
	counted []*tally.Session // by each worker
	release func()
	waits   *wait.Tracker
	free    chan *vector.Batch
	given   found   // the caller's until the next call
	rest    []int32 // rows of it that were more than asked for
	err     error   // that ended the work
}

type part struct {
	span  kv.Span
	found chan found
}

// found is one batch, or an error behind the rows before it.
type found struct {
	batch vector.Batch
	into  *vector.Batch // whose memory the rows are in
	err   error
	fault string // a panic's, with where it was
}

const (
	// ahead is how many batches of a part may wait for its turn, and waiting how many parts for each worker.
	ahead, waiting = 16, 4
	// batchBytes bounds what the values of a batch need: wide rows come in smaller ones.
	batchBytes = 256 << 10
)

// work does part after part.
func (t *team) work(w op.Twin, env *op.Env) {
	defer w.Close()
	rows := vector.Size
	var p *part
	defer func() {
		// A fault ends the statement's session, as it would without workers, and not the node.
		if fault := recover(); fault != nil {
			select {
			case p.found <- found{fault: fmt.Sprintf("%v\n%s", fault, debug.Stack())}:
			case <-t.stop:
			}
		}
	}()
	for {
		select {
		case <-t.permits:
		case <-t.stop:
			return
		}
		i := int(t.taken.Add(1)) - 1
		if i >= len(t.parts) {
			return
		}
		p = &t.parts[i]
		w.Take(p.span)
		for {
			var into *vector.Batch
			select {
			case into = <-t.free:
			default:
			}
			into = w.Into(into)
			b, err := nextPaced(w, env, rows)
			if b == nil && err == nil {
				break
			}
			f := found{into: into, err: err}
			if b != nil {
				f.batch = *b
				size := 0
				for _, c := range b.Cols {
					size += c.HeapBytes()
				}
				rows = max(2, min(vector.Size, b.N*batchBytes/max(size, 1)))
			}
			select {
			case p.found <- f:
			case <-t.stop:
				return
			}
			if err != nil {
				return
			}
		}
		close(p.found)
	}
}

// nextPaced runs a worker's CPU meter only while it produces a batch, not while it waits for the consumer.
func nextPaced(w op.Twin, env *op.Env, rows int) (*vector.Batch, error) {
	if env.Pacer != nil {
		env.Pacer.Pace(env.Context)
		defer env.Pacer.Pause()
	}
	return w.Next(rows)
}

// next gives the next batch, with no more rows than asked for.
func (t *team) next(budget int) (*vector.Batch, error) {
	if t.err != nil {
		return nil, t.err // its part has no worker any more
	}
	if len(t.rest) > 0 {
		return t.cut(budget), nil
	}
	if t.given.into != nil {
		select {
		case t.free <- t.given.into:
		default:
		}
		t.given.into = nil
	}
	for t.at < len(t.parts) {
		receiving := t.waits.Begin(wait.Gather)
		f, more := <-t.parts[t.at].found
		receiving.End()
		if !more {
			t.at++
			t.permits <- struct{}{}
			continue
		}
		if f.fault != "" {
			panic(f.fault)
		}
		if t.err = f.err; t.err != nil {
			return nil, t.err
		}
		t.given = f
		if t.given.batch.Rows() <= budget {
			return &t.given.batch, nil
		}
		t.rest = t.given.batch.Selection(nil)
		return t.cut(budget), nil
	}
	return nil, nil
}

// cut gives the next rows of a batch that has more than asked for.
func (t *team) cut(budget int) *vector.Batch {
	n := min(budget, len(t.rest))
	b := t.given.batch
	b.Sel, t.rest = t.rest[:n:n], t.rest[n:]
	return &b
}

// close ends the goroutines and waits for them.
func (t *team) close() {
	close(t.stop)
	t.workers.Wait()
	t.release()
}
