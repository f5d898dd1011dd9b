package session

import (
	"testing"

	"datapunk/types/datetime"
)

// TestWriters: they are busy while commits follow each other quickly, and not before, afterwards, or when they come slowly.
func TestWriters(t *testing.T) {
	var w writers
	at := datetime.Timestamp(1e12)
	now := func() datetime.Timestamp { return at }
	for _, c := range []struct {
		commits int
		pause   datetime.Timestamp
		busy    bool
	}{{0, 0, false}, {300, 1000, true}, {1, busyWithin, false}, {300, 20_000, false}} {
		for range c.commits {
			w.committed(now)
			at += c.pause
		}
		if w.busy(now) != c.busy {
			t.Errorf("%+v", c)
		}
	}
}

// TestGiveWay: a short scan never rests, nor a long one that is in nobody's way. Else it rests most of the time, and still gets on.
func TestGiveWay(t *testing.T) {
	for _, c := range []struct {
		steps, step, rested int64
		wanted              bool
	}{
		{20, headStart / 20, 0, true},
		{1000, stint / 2, 0, false},
		{1 + 2*headStart/stint + 200, stint / 2, 100 * restFactor * stint, true},
		{3, 1e9, 2 * mostRest, true},
	} {
		at, since, rested := datetime.Timestamp(1e12), datetime.Timestamp(0), int64(0)
		for range c.steps {
			at += datetime.Timestamp(c.step)
			since = giveWay(since, func() datetime.Timestamp { return at }, func() bool { return c.wanted },
				func(micros int64) { at, rested = at+datetime.Timestamp(micros), rested+micros })
		}
		if rested != c.rested {
			t.Errorf("%+v: %d", c, rested)
		}
	}
}
