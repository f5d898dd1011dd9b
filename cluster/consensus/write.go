package consensus

import (
	"fmt"

	"datapunk/cluster/consensus/logfile"
)

// roomBytes is what the disk must have left for a member to count as sound.
const roomBytes = 1 << 20

func (g *Group) keepWriting() {
	for g.wakeWriter.wait(g.life) {
		g.mu.Lock()
		for g.writeNext(0) {
		}
		g.unlock()
	}
}

// writeNext writes the core's next batch, if it has one. It gives up the mutex meanwhile. The member that sent the
// batch, if it is not 0, gets its answer from this goroutine.
func (g *Group) writeNext(from ID) bool {
	b := g.core.NextWrite()
	if b == nil {
		return false
	}
	g.unlock()
	err := g.files.Write(b)
	if logfile.Passing(err) {
		g.log("the log cannot be written for now: %v", err)
		for logfile.Passing(err) && g.pause() {
			err = g.files.Write(b)
		}
	}
	if b.Base != nil {
		g.wakeTender.raise()
	}
	g.mu.Lock()
	if err != nil {
		g.core.Stop(fmt.Errorf("write the log: %w", err))
		return false
	}
	g.answer(from, func() { g.core.Wrote(g.now()) })
	return true
}

// keepTending does what may be slow and is not urgent: it asks the owner, and looks after the files.
func (g *Group) keepTending() {
	for g.life.Err() == nil {
		policy, full := g.o.Policy(), g.o.Room != nil && g.o.Room(roomBytes) != nil || g.o.Cramped != nil && g.o.Cramped()
		g.mu.Lock()
		g.core.SetPolicy(policy)
		g.core.SetFull(full)
		g.mu.Unlock()
		if err := g.files.Tend(); err != nil && !logfile.Passing(err) {
			g.fail(fmt.Errorf("tend the log: %w", err))
		}
		timer, stop := g.o.Clock.After(g.o.Election / 4)
		select {
		case <-timer:
		case <-g.wakeTender:
		case <-g.life:
		}
		stop()
	}
}
