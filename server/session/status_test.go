package session

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/replication/sender"
	"datapunk/server/session/interrupt"
)

// An engine is busy while a statement runs, but not by a sender, which never ends.
func TestEngineBusy(t *testing.T) {
	testsize.Slow(t)
	var e Engine
	idle, sending, running := &Session{}, &Session{}, &Session{}
	sending.mu.running, running.mu.running = new(interrupt.Context), new(interrupt.Context)
	sending.backend.Sender.Store(&sender.Sender{})
	e.mu.sessions = map[int32]*Session{1: idle, 2: sending}
	if e.Busy() {
		t.Error("an idle session and a sender make the engine busy")
	}
	if e.mu.sessions[3] = running; !e.Busy() {
		t.Error("a statement does not make the engine busy")
	}
}
