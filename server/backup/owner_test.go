package backup

import (
	"context"
	"crypto/rand"
	"testing"
	"testing/synctest"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/testsize"
	"datapunk/server/node/identity"
)

// TestTargetsWithoutOwner checks who may go on in a target that an older version wrote.
func TestTargetsWithoutOwner(t *testing.T) {
	testsize.Slow(t)
	upgraded := identity.State{ID: identity.ID{System: 1}}
	activated, created := upgraded, identity.State{ID: identity.ID{System: 2, Timeline: "new"}}
	activated.Fork(rand.Reader)
	restored := activated
	restored.Restored = &identity.Restore{}
	for name, c := range map[string]struct {
		self identity.State
		line string
		want bool
	}{
		"upgraded":                   {upgraded, "", true},
		"restored":                   {restored, "", false},
		"activated":                  {activated, "", true},
		"new database":               {created, "", false},
		"written by an older leader": {created, "line", true},
	} {
		if got := (ownership{used: true, line: "line"}).admits(c.self, c.line); got != c.want {
			t.Errorf("%s: admitted is %v", name, got)
		}
	}
}

// TestStallIsReported: a call that hangs counts as one failure for as long as it lasts.
func TestStallIsReported(t *testing.T) {
	testsize.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		k := &Keeper{DB: tiny{}, Clock: clock.Wall{}}
		end := timedShelf{keeper: k}.begin()
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		k.watchStalls(ctx, t.Logf)
		if s := k.Status("/target"); s.State != "failing" || k.Counts().Failed != 1 {
			t.Errorf("during the call: %+v, %+v", s, k.Counts())
		}
		if end(); k.Status("/target").State == "failing" {
			t.Error("it still fails after the call")
		}
	})
}
