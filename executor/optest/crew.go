package optest

import (
	"sync/atomic"
	"testing"

	"datapunk/executor/op"
	"datapunk/kv"
)

// crew is a session that has nothing but goroutines to give.
type crew struct {
	op.Session
	workers    int
	hired, out atomic.Int64
}

// newCrew makes one whose goroutines have to be back when the test ends.
func newCrew(t testing.TB, workers int) *crew {
	c := &crew{workers: workers}
	t.Cleanup(func() {
		if n := c.out.Load(); n != 0 {
			t.Errorf("goroutines were hired %d times more often than given back", n)
		}
	})
	return c
}

func (c *crew) Spread(kv.Span, float64) (parts, workers int, release func()) {
	c.hired.Add(1)
	c.out.Add(1)
	return 2 * c.workers, c.workers, func() { c.out.Add(-1) }
}

// Hired is how often the operators of an environment have asked for helpers.
func Hired(env *op.Env) int {
	if c, ok := env.Session.(*crew); ok {
		return int(c.hired.Load())
	}
	return 0
}

// Abandon opens an operator, takes one row and closes it, as a LIMIT does.
func Abandon(t testing.TB, o op.Operator) {
	t.Helper()
	defer o.Close()
	if err := o.Open(); err != nil {
		t.Fatal(err)
	}
	if _, err := o.Next(1); err != nil {
		t.Fatal(err)
	}
}
