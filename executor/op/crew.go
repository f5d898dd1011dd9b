package op

import (
	"fmt"
	"runtime/debug"
	"sync"

	"datapunk/executor/tally"
	"datapunk/internal/wait"
	"datapunk/kv"
)

// Worker does one part after another, in a goroutine of its own.
type Worker interface {
	// Do does the part of a number.
	Do(number int, part kv.Span) error
	Close()
}

// Each has goroutines do all parts, each with a worker that hire makes for its environment, and waits for them. The parts are
// begun in their order. Of several errors it returns the one of the first part, as one goroutine alone would have met it.
func (p *Parts) Each(env *Env, hire func(env *Env) (Worker, error)) error {
	defer p.Release()
	c := crew{parts: p.Spans, bad: len(p.Spans)}
	var all sync.WaitGroup
	var counted []*tally.Session
	var failed error
	for range p.Workers {
		beside := env.Beside()
		w, err := hire(beside)
		if err != nil {
			c.fail(-1, nil, "")
			failed = err
			break
		}
		counted = append(counted, beside.Tally)
		all.Go(func() {
			defer beside.Resting.Release()
			defer w.Close()
			c.work(w)
		})
	}
	finishing := wait.Begin(env.Context, wait.ParallelFinish)
	all.Wait()
	finishing.End()
	for _, t := range counted {
		env.Tally.Add(t)
	}
	if c.fault != "" {
		panic(c.fault)
	}
	if failed != nil {
		return failed
	}
	return c.err
}

// crew is the goroutines at work.
type crew struct {
	parts []kv.Span
	sync.Mutex
	next  int    // part to be begun
	bad   int    // the first part that failed: none behind it is begun
	err   error  // its error,
	fault string // or panic
}

// take begins a part. There is none behind one that failed.
func (c *crew) take() (part int, ok bool) {
	c.Lock()
	defer c.Unlock()
	part = c.next
	c.next++
	return part, part < c.bad
}

func (c *crew) fail(part int, err error, fault string) {
	c.Lock()
	defer c.Unlock()
	if part < c.bad {
		c.bad, c.err, c.fault = part, err, fault
	}
}

func (c *crew) work(w Worker) {
	var part int
	defer func() {
		// A fault ends the statement's session, as it would without workers, and not the node.
		if fault := recover(); fault != nil {
			c.fail(part, nil, fmt.Sprintf("%v\n%s", fault, debug.Stack()))
		}
	}()
	for {
		var ok bool
		if part, ok = c.take(); !ok {
			return
		}
		if err := w.Do(part, c.parts[part]); err != nil {
			c.fail(part, err, "")
			return
		}
	}
}
