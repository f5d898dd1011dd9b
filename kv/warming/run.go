package warming

import (
	"context"
	"slices"
	"time"

	"datapunk/internal/sliceutil"
)

// The values of Run.Reason, which says why keys are being loaded into the cache, and of Run.State. A run is capped if
// it stopped because it had filled its share of the cache.
const (
	afterRestart, afterFailover, byForecast = "restart", "failover", "forecast"
	running, done, capped, cancelled        = "running", "done", "capped", "cancelled"
)

const (
	maxRuns            = 32
	minBatch, maxBatch = 16, 4096 // keys; a batch is read in key order
)

// Run reports the progress of one warming job, which loads the rows for a list of keys into the row cache.
type Run struct {
	Reason, State     string
	Started, Finished time.Time
	Keys, Pending     int
	Rows, Bytes       int   // the rows that were loaded or found in the cache
	Err               error // the last failure to read
}

type run struct {
	Run
	keys [][]byte // the keys that remain to be loaded
}

func (r *run) finish(now time.Time, state string) {
	if r.State == running {
		r.State, r.Finished, r.keys, r.Pending = state, now, nil, 0
	}
}

// allowance returns how many bytes of the row cache a warming job may fill, and the initial use count of its rows,
// which delays their eviction. Rows loaded for a forecast get a smaller share but a higher count: they must survive the
// current workload until they are needed, without displacing it.
func (w *Warmer) allowance(r *run) (bytes, uses int) {
	if r.Reason == byForecast {
		return w.capacity() / 2, 3
	}
	bytes = w.capacity() / 8 * 7
	if last := w.runs[len(w.runs)-1]; last != r {
		bytes -= last.Bytes // leave room for the newest job, or r's last keys would evict its hottest
	}
	return bytes, 1
}

// Runs returns the progress of the most recent warming jobs, oldest first.
func (w *Warmer) Runs() []Run {
	w.mu.Lock()
	defer w.mu.Unlock()
	return sliceutil.Map(w.runs, func(r *run) Run { return r.Run })
}

// start queues a warming job that loads the rows for keys into the cache. It cancels any unfinished job that was
// started for the same reason.
func (w *Warmer) start(now time.Time, reason string, keys [][]byte) {
	if len(keys) == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.runs {
		if r.Reason == reason {
			r.finish(now, cancelled)
		}
	}
	w.runs = append(w.runs, &run{Run{Reason: reason, State: running, Started: now, Keys: len(keys), Pending: len(keys)}, keys})
	w.runs = slices.Delete(w.runs, 0, max(len(w.runs)-maxRuns, 0))
}

// load continues the unfinished warming jobs, newest first, and loads at most quota keys in total. Only the calling
// goroutine modifies the jobs, so it reads them without the lock.
func (w *Warmer) load(ctx context.Context, now time.Time, quota int) {
	for _, r := range slices.Backward(w.runs) {
		for r.State == running && quota > 0 && ctx.Err() == nil {
			limit, uses := w.allowance(r)
			fitting := (limit - r.Bytes) * r.Rows / max(r.Bytes, 1) // how many more rows fit, at the mean size so far
			n := min(max(fitting/2, minBatch), maxBatch, quota, len(r.keys))
			rows, bytes, err := w.cache.Load(r.keys[:n], uses)
			quota -= n
			w.mu.Lock()
			r.keys, r.Pending, r.Rows, r.Bytes = r.keys[n:], r.Pending-n, r.Rows+rows, r.Bytes+bytes
			if err != nil {
				r.Err, quota = err, 0 // stop until the next Step, to spare a failing store
			}
			if r.Pending == 0 {
				r.finish(now, done)
			} else if r.Bytes >= limit {
				r.finish(now, capped)
			}
			w.mu.Unlock()
		}
	}
}
