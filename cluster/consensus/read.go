package consensus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"datapunk/cluster/consensus/logfile"
	"datapunk/internal/clock"
)

// Read gives committed entries from an index on, about maxBytes of them and at least one. It waits for the first.
// It is ErrImage if the log begins after that index: an image was received.
func (g *Group) Read(ctx context.Context, from uint64, maxBytes int) ([]Entry, error) {
	for {
		g.mu.Lock()
		err, readable := g.err, g.core.Readable()
		if err == nil && from <= g.core.Base() {
			err = ErrImage
		}
		if err != nil {
			g.mu.Unlock()
			return nil, err
		}
		if from > readable {
			if err := g.await(ctx, &g.readers, from); err != nil {
				return nil, err
			}
			continue
		}
		entries := forReader(g.core.Recent(from, maxBytes))
		g.mu.Unlock()
		if len(entries) > 0 {
			return entries, nil
		}
		switch old, err := g.files.Read(from, int(readable-from+1), maxBytes); {
		case err == nil:
			return forReader(old), nil
		case errors.Is(err, logfile.ErrGone) && from <= g.Base():
		case !logfile.Passing(err):
			g.fail(fmt.Errorf("read the log: %w", err))
		default:
			if err := clock.Sleep(ctx, g.o.Clock, g.o.Election/10); err != nil {
				return nil, err
			}
		}
	}
}

func forReader(entries []logfile.Entry) []Entry {
	list := make([]Entry, len(entries))
	for i, e := range entries {
		if list[i] = (Entry{Index: e.Index, Term: e.Term, Change: e.Change}); !e.Change {
			list[i].Data = e.Data
		}
	}
	return list
}

// Applied says that readers on this node see the entries up to an index. It is cheap.
func (g *Group) Applied(index uint64) {
	g.mu.Lock()
	g.core.Applied(index)
	g.unlock()
}

// Release says that the state has the entries up to an index durably. The log may forget them, and images stand for them.
func (g *Group) Release(index uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.core.Release(index)
}

// Base is the index after which the log begins; 0 for a member that has had no image yet.
func (g *Group) Base() uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.core.Base()
}

// Fresh returns when this node has applied all that was committed a staleness ago. It asks the leader (read index) only if
// it has to, once for all who wait, and again if the answer is lost. It waits for a leader until the context ends.
func (g *Group) Fresh(ctx context.Context, staleness time.Duration) error {
	g.mu.Lock()
	at := g.core.WantFresh(g.now(), staleness)
	if err := g.err; err != nil || at <= g.core.Fresh() {
		g.unlock()
		return err
	}
	return g.await(ctx, &g.fresh, uint64(at))
}
