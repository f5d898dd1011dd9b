package loadcontrol

import (
	"context"
	"testing"

	"datapunk/internal/wait"
)

func TestLimit(t *testing.T) {
	t.Parallel()
	const clients, ticks = 1000, 120
	for name, c := range map[string]struct{ blocked, progress, queues bool }{
		"contended":        {blocked: true, progress: true, queues: true},
		"slow clients":     {progress: true},
		"one long blocker": {blocked: true},
	} {
		var tick func()
		controller := Controller{After: func(_ int64, f func()) func() bool { tick = f; return nil }}
		var waits wait.Tracker
		if c.blocked {
			waits.Begin(wait.RowLock)
		}
		var open []*Ticket
		for range clients {
			open = append(open, controller.enqueue(1, &waits))
		}
		for range ticks {
			if c.progress {
				controller.Leave(open[0])
				open = open[1:]
			}
			tick()
		}
		waiting := controller.queues[1].waiting.Len()
		if c.queues && (waiting < clients/2 || waiting > clients-ticks-minLimit) || !c.queues && waiting > 0 {
			t.Errorf("%s: %d transactions wait", name, waiting)
		}
		cancelled, cancel := context.WithCancel(t.Context())
		if cancel(); c.queues {
			if _, err := controller.Enter(cancelled, 1, nil); err == nil {
				t.Errorf("%s: a transaction passed the queue", name)
			}
		}
		other, err := controller.Enter(cancelled, 2, &waits)
		if err != nil {
			t.Fatalf("%s: another database queues", name)
		}
		for _, ticket := range append(open, other) {
			controller.Leave(ticket)
		}
		if len(controller.queues) > 0 {
			t.Errorf("%s: a queue is left", name)
		}
	}
}

// On a saturated node, several ticks pass between commits, and before a new transaction blocks.
func TestSaturation(t *testing.T) {
	t.Parallel()
	var tick func()
	controller := Controller{After: func(_ int64, f func()) func() bool { tick = f; return nil }}
	var waits wait.Tracker
	var open []*Ticket
	for range 1000 {
		open = append(open, controller.enqueue(1, &waits))
	}
	for _, ticket := range open[:40] {
		controller.Leave(ticket)
		blocked := waits.Begin(wait.RowLock)
		tick()
		blocked.End()
		for range 4 {
			tick()
		}
	}
	if q := controller.queues[1]; q.tickets-q.waiting.Len() > 4*minLimit {
		t.Errorf("%d transactions are open", q.tickets-q.waiting.Len())
	}
}

func TestContentionAfterAllWereAdmitted(t *testing.T) {
	t.Parallel()
	var pending func()
	controller := Controller{After: func(_ int64, f func()) func() bool { pending = f; return nil }}
	var waits wait.Tracker
	var open []*Ticket
	for range 1000 {
		open = append(open, controller.enqueue(1, &waits))
	}
	queued := func() int {
		for range 30 {
			controller.Leave(open[0])
			open = append(open[1:], controller.enqueue(1, &waits))
			if tick := pending; tick != nil {
				pending = nil
				tick()
			}
		}
		return controller.queues[1].waiting.Len()
	}
	if n := queued(); n > 0 {
		t.Fatalf("%d transactions queue without contention", n)
	}
	if waits.Begin(wait.RowLock); queued() == 0 {
		t.Error("no transaction queues under contention")
	}
}
