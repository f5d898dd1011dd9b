package backup

import (
	"context"
	"fmt"
	"time"

	"datapunk/internal/clock"
)

// stallAfter is how long the archiver may wait for one call to its target before the archive counts as failing.
const stallAfter = 15 * time.Second

// Status is the state of the archive.
type Status struct {
	Target     string
	State      string    // off, starting, archiving or failing
	Error      string    // why it is failing
	Through    time.Time // all commits up to this time are archived
	LastBackup time.Time
}

// health is what Status is computed from. archival.mu guards it.
type health struct {
	failure, baseFailure string    // of the last round, and of the last attempt at the line's first backup
	waitingSince         time.Time // when the current call to the target began; zero between calls
	stalled              bool      // that call has been reported
	through, lastBackup  time.Time
}

func (a *archival) updateHealth(change func(*health)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change(&a.health)
}

var errStalled = fmt.Errorf("the target has not answered for more than %v", stallAfter)

// Status returns the state of the archive whose configured target is given. It never waits for the target.
func (k *Keeper) Status(target string) Status {
	_, a := archiveHold(k.DB.Stream())
	k.archival.mu.Lock()
	h := k.archival.health
	k.archival.mu.Unlock()
	s := Status{Target: target, State: "failing", Through: h.through, LastBackup: h.lastBackup}
	switch {
	case target == "":
		s.State, s.Through = "off", time.Time{}
	case h.stalled:
		s.Error = errStalled.Error()
	case h.failure != "":
		s.Error = h.failure
	case a.Based && a.Target == target:
		s.State = "archiving"
	case h.baseFailure != "":
		s.Error = "it has no backup to start from: " + h.baseFailure
	default:
		s.State, s.Through = "starting", time.Time{}
	}
	return s
}

// watchStalls reports a call to the target that hangs. A call to a directory on a dead network mount cannot be interrupted.
func (k *Keeper) watchStalls(ctx context.Context, say func(string, ...any)) {
	for clock.Sleep(ctx, k.Clock, stallAfter/5) == nil {
		found := false
		k.archival.updateHealth(func(h *health) {
			found = !h.stalled && !h.waitingSince.IsZero() && k.Clock.Now().Sub(h.waitingSince) > stallAfter
			h.stalled = h.stalled || found
		})
		if found {
			k.countFailure(errStalled)
			say("archiving is stalled, and the stream is kept until it succeeds: %v", errStalled)
		}
	}
}

// timedShelf records for watchStalls when each of the archiver's calls begins.
type timedShelf struct {
	shelf
	keeper *Keeper
}

func (s timedShelf) begin() (end func()) {
	x := &s.keeper.archival
	x.updateHealth(func(h *health) { h.waitingSince = s.keeper.Clock.Now() })
	return func() { x.updateHealth(func(h *health) { h.waitingSince, h.stalled = time.Time{}, false }) }
}

func (s timedShelf) put(ctx context.Context, name string, data []byte) error {
	defer s.begin()()
	return s.shelf.put(ctx, name, data)
}

func (s timedShelf) get(ctx context.Context, name string) ([]byte, error) {
	defer s.begin()()
	return s.shelf.get(ctx, name)
}

func (s timedShelf) find(ctx context.Context, name string) error {
	defer s.begin()()
	return s.shelf.find(ctx, name)
}

func (s timedShelf) list(ctx context.Context, folder string) ([]string, error) {
	defer s.begin()()
	return s.shelf.list(ctx, folder)
}
