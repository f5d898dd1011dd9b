package commit

import (
	"context"
	"iter"
	"math/rand/v2"
	"slices"
)

// seeded is a Scheduler that runs one coroutine at a time, in an order that its seed determines.
type seeded struct {
	*rand.Rand
	tasks   []*task
	current *task
}

type task struct {
	resume func() (struct{}, bool)
	stop   func()
	yield  func(struct{}) bool
	ready  func() bool
	speed  float64 // unequal speeds produce long delays
}

type stopped struct{}

func (s *seeded) spawn(fn func()) {
	t := &task{speed: []float64{1, 1, 1, 0.2, 0.02}[s.IntN(5)]}
	t.resume, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if fault := recover(); fault != nil && fault != (stopped{}) {
				panic(fault)
			}
		}()
		t.yield = yield
		fn()
	})
	s.tasks = append(s.tasks, t)
}

// pause lets other tasks run, and goes on once ready is true or nil.
func (s *seeded) pause(ready func() bool) {
	if s.current.ready = ready; !s.current.yield(struct{}{}) {
		panic(stopped{})
	}
}

// step resumes one task, and reports false if none is ready.
func (s *seeded) step() bool {
	var next *task
	total := 0.0
	for _, t := range s.tasks {
		if t.ready == nil || t.ready() {
			if total += t.speed; s.Float64()*total < t.speed {
				next = t
			}
		}
	}
	if s.current = next; next == nil {
		return false
	}
	if _, alive := next.resume(); !alive {
		s.tasks = slices.DeleteFunc(s.tasks, func(t *task) bool { return t == next })
	}
	return true
}

func (s *seeded) close() {
	for _, t := range s.tasks {
		t.stop()
	}
}

func (s *seeded) Parallel(n int, fn func(int)) {
	left := n
	for i := range n {
		s.spawn(func() { fn(i); left-- })
	}
	s.pause(func() bool { return left == 0 })
}

func (s *seeded) Wait(_ context.Context, closed <-chan struct{}) error {
	s.pause(func() bool {
		select {
		case <-closed:
			return true
		default:
			return false
		}
	})
	return nil
}
