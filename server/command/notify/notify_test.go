package notify

import (
	"errors"
	"strconv"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
)

func never() bool { return false }

func TestDeliveryAtCommit(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	var hub Hub
	var b Backend
	b.Init(&Env{Env: s.Env, Coordinates: never, Clustered: never}, &hub)
	wakes := 0
	b.OnNotification(func() { wakes++ })
	b.SetIdle(true)
	b.Listen("c")
	s.Must(b.Notify("c", "first"))
	mark := b.Mark()
	s.Must(b.Notify("c", "undone"))
	b.RollbackTo(mark)
	s.Must(errors.Join(b.Notify("c", "first"), b.Notify("c", "second"), b.Notify("other", "")))
	s.Equal("0", wakes)
	s.Must(b.Commit(t.Context()))
	s.Equal("1 []", wakes, b.Take()) // not within a transaction
	s.Txn = nil
	s.Equal("[{1001 c first} {1001 c second}] 0", b.Take(), hub.Usage())
}

// Channels keep their order, and leaving them drops their unsent notifications and all entries in the Hub.
func TestManyChannels(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	var hub Hub
	var b Backend
	b.Init(&Env{Env: s.Env, Coordinates: never, Clustered: never}, &hub)
	for i := range 1000 {
		b.Listen(strconv.Itoa(i))
	}
	b.Listen("0")
	b.Unlisten("1")
	s.Must(errors.Join(b.Notify("0", ""), b.Notify("1", ""), b.Notify("2", "")))
	s.Must(b.Commit(t.Context()))
	s.Equal("[0 2 3] 999 2", b.Channels()[:3], len(hub.mu.listeners), len(b.mu.inbox))
	b.applyListens([]listenAction{{Channel: "2", Stop: true}, {Channel: "1"}})
	s.Equal("[999 1] 1", b.Channels()[997:], len(b.mu.inbox))
	b.UnlistenAll()
	s.Equal("false 0 0", b.HasChannels(), len(hub.mu.listeners), hub.Usage())
}
