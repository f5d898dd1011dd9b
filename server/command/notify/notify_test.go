package notify

import (
	"errors"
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
