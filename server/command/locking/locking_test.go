package locking

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/sql/stmtenv/envtest"
)

func TestAdvisoryLocks(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	l, rival := New(s.Env), s.DB.NewSession()
	s.Must(rival.LockAdvisory(t.Context(), l.id(1, false), true, kv.Wait{}))
	got, err := l.Try(1, false, false, true)
	s.Equal("false <nil>", got, err)
	got, err = l.Try(1, false, true, true)
	s.Equal("true <nil>", got, err)
	got, err = l.Unlock(1, false, false)
	s.Equal("false <nil> [you don't own a lock of type ExclusiveLock]", got, err, s.Notices)
}
