package node

import (
	"context"
	"testing"
	"time"
)

// TestLull: the work after a load waits for the statements that follow it, but not beyond the next round.
func TestLull(t *testing.T) {
	looks := 0
	if !lull(t.Context(), time.Millisecond, nil, func() bool { looks++; return looks < 3 }) || looks != 3 {
		t.Errorf("it ended after %d looks", looks)
	}
	always := func() bool { return true }
	if !lull(t.Context(), time.Millisecond, time.After(5*time.Millisecond), always) {
		t.Error("the round was left out")
	}
	ctx, stop := context.WithCancel(t.Context())
	if stop(); lull(ctx, time.Hour, nil, always) {
		t.Error("it goes on though the node stops")
	}
}
