package gc

import (
	"bytes"
	"context"
	"errors"
	"time"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/store"
)

// pass prunes a span in steps, and chooses a method for each. Sparse garbage is removed by deletions. Where a quarter of
// the bytes is garbage, those would be followed by a compaction, so the surviving versions are written to a new file
// instead, which replaces that part of the span (decision 118).
type pass struct {
	gc      *Collector
	ctx     context.Context
	deleter *deleter
	// pause is called regularly during a rewrite. An error ends it.
	pause func() error

	failures  int  // rewrites that have not succeeded
	rewriting bool // the last step was a rewrite, and ended within dense garbage

	stats   kv.VacuumStats
	deleted int64        // bytes of the versions that were removed by deletions
	safe    kv.Timestamp // the horizon of the first step, which is the lowest
	settled kv.Timestamp // Collector.settled for it, at that time
}

const (
	// A rewrite begins where 1/rewriteRatio of a window's bytes is garbage, and ends below half of that.
	rewriteRatio = 4
	// minWindows is the size of the smallest part that is worth a file, and maxWindows limits the time of one step.
	minWindows, maxWindows = 4, 256
	// maxFailures is the number of failed rewrites after which a pass uses only deletions, since the span is busy.
	maxFailures = 2
)

var errNotWorthwhile = errors.New("gc: a rewrite is not worthwhile")

func (g *Collector) newPass(ctx context.Context) *pass {
	return &pass{gc: g, ctx: ctx, deleter: g.newDeleter(ctx), pause: ctx.Err}
}

// mayRewrite reports whether the next step in a span can be a rewrite. The segments of a compressed storage would lose
// their stronger compression.
func (p *pass) mayRewrite(span kv.Span) bool {
	g := p.gc
	if p.failures >= maxFailures || !withinStorage(span) || g.noRewrites.Load() || kv.RewritesForbidden(p.ctx) {
		return false
	}
	id := kv.StorageOf(span.Start)
	return g.Store.CanReplace() && g.Retention.Segments(id) == nil && g.Retention.Moments(id) == nil &&
		(p.rewriting || g.Space.DiskUsage(span) >= threshold.RewriteWindowBytes)
}

// sample examines the first window of a span, without removing anything.
func (p *pass) sample(span kv.Span) (*pruner, error) {
	return p.gc.prune(span, discard{}, p.ctx.Err, func(c *pruner) (err error) {
		for more := c.it.First(); more && err == nil && c.read < threshold.RewriteWindowBytes; {
			more, err = c.key()
		}
		return err
	})
}

// awaitsTombstones reports whether a span that could be rewritten has many tombstones that are held. Pruning it now
// would rewrite it twice.
func (p *pass) awaitsTombstones(span kv.Span) bool {
	if !p.gc.tombstones.holds(kv.StorageOf(span.Start)) || !p.mayRewrite(span) {
		return false
	}
	c, err := p.sample(span)
	return err == nil && c.held > 0 && c.held*2*rewriteRatio >= int64(c.steps)
}

// step prunes the first part of x, advances x.Start, and reports whether keys remain. A step that uses deletions ends
// after the given time, unless that is 0.
func (p *pass) step(x *Span, slice time.Duration) (more bool, err error) {
	if p.mayRewrite(x.Span) {
		if more, err = p.rewrite(x); err == nil {
			return more, nil
		} else if errors.Is(err, errYield) {
			return true, nil
		} else if !errors.Is(err, errNotWorthwhile) {
			p.failures++
		}
		// Deletions need neither space nor a quiet span. They meet any other problem again, and report it.
	}
	p.rewriting = false
	var until time.Time
	if slice != 0 {
		until = p.gc.Clock.Now().Add(slice)
	}
	c, err := p.gc.prune(x.Span, p.deleter, p.ctx.Err, func(c *pruner) (err error) {
		p.begin(c)
		more, err = x.prune(c, until)
		return err
	})
	if err == nil {
		p.deleted += c.bytes
		p.count(c)
	}
	return more, err
}

func (p *pass) begin(c *pruner) {
	if p.safe == 0 {
		p.safe, p.settled = c.safe, p.gc.settled(c.safe)
	}
}

func (p *pass) count(c *pruner) {
	p.stats = kv.VacuumStats{Rows: p.stats.Rows + c.stats.Rows, Dead: p.stats.Dead + c.stats.Dead, Removed: p.stats.Removed + c.stats.Removed}
}

// rewrite replaces the first part of x by its surviving versions. After an error nothing has changed.
func (p *pass) rewrite(x *Span) (more bool, err error) {
	if !p.rewriting {
		if c, err := p.sample(x.Span); err != nil {
			return false, err
		} else if c.read < threshold.RewriteWindowBytes || c.bytes*rewriteRatio < c.read {
			return false, errNotWorthwhile
		}
	}
	r := p.gc.Store.NewReplacement(x.Span)
	defer r.Close()
	end, dense := x.End, true
	c, err := p.gc.prune(x.Span, discard{}, p.pause, func(c *pruner) (err error) {
		p.begin(c)
		c.survivors = r
		var read, removed int64 // before the current window
		for more = c.it.First(); more && dense && !r.Full() && c.read < maxWindows*threshold.RewriteWindowBytes; {
			if more, err = c.key(); err != nil {
				return err
			} else if c.read-read < threshold.RewriteWindowBytes {
				continue
			} else if r.Overwritten(store.UserKey(c.prefix)) {
				return store.ErrOverwritten
			}
			dense = (c.bytes-removed)*2*rewriteRatio >= c.read-read
			read, removed = c.read, c.bytes
		}
		if more {
			end = bytes.Clone(store.UserKey(c.it.Key()))
		}
		return nil
	})
	if err != nil {
		return false, err
	} else if c.bytes == 0 || !p.rewriting && c.read < minWindows*threshold.RewriteWindowBytes {
		return false, errNotWorthwhile
	} else if err := r.Commit(store.UserKey(c.prefix)); err != nil {
		return false, err
	}
	p.count(c)
	p.gc.removed.Add(c.removals)
	p.gc.Space.NoteFreed(kv.Span{Start: x.Start, End: end})
	x.Start, p.rewriting = end, dense
	return more, nil
}

// discard is the sink of a pruner whose garbage needs no deletions.
type discard struct{}

func (discard) add([]byte) error   { return nil }
func (discard) flushIfFull() error { return nil }

// AllowRewrites switches rewrites on or off for all passes. They are on at first.
func (g *Collector) AllowRewrites(on bool) { g.noRewrites.Store(!on) }
