package formattest

import (
	"context"
	"testing"

	"datapunk/ingest/format"
)

// InterruptAfter returns a function that cancels after a number of calls, since a few bytes may stand for endless work.
func InterruptAfter(calls int) func() error {
	return func() error {
		if calls--; calls < 0 {
			return context.Canceled
		}
		return nil
	}
}

// Fuzz checks that a reader neither panics nor exceeds its memory, with and without Request.Reject.
func Fuzz(f *testing.F, reader format.Format) {
	f.Fuzz(func(t *testing.T, content []byte) {
		CapMemory(t)
		last := int64(0)
		ascending := func(bad format.Rejected) error {
			if bad.Line <= last {
				t.Errorf("line %d follows %d", bad.Line, last)
			}
			last = bad.Line
			return nil
		}
		for _, reject := range []func(format.Rejected) error{nil, ascending} {
			Text(reader, content, &format.Request{Interrupt: InterruptAfter(50), Reject: reject})
		}
	})
}
