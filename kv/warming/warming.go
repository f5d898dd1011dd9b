// Package warming loads rows into the row cache before they are read: after a restart, after a failover, and ahead of
// recurring load (docs/decision/038-cache-policies.md). It keeps only keys. Rows come from the store, so an outdated
// list cannot change a result.
package warming

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"datapunk/internal/statfile"
	"datapunk/kv/commit"
)

// Mode selects the kinds of cache warming.
type Mode string

// The modes.
const (
	Off        Mode = "off"
	Restore    Mode = "restore"    // after a restart or failover
	Predictive Mode = "predictive" // also ahead of recurring load
)

// Options configures cache warming. It is passed to each Warmer.Step, so changes take effect at once.
type Options struct {
	Mode     Mode
	Interval time.Duration // between two snapshots of the hot keys
	Slot     time.Duration // the length of the time slots in which recurring load is tracked
	Rate     int           // the maximum number of keys loaded per Step
}

const (
	keysFile, modelFile = "cache_keys", "cache_model"
	maxListBytes        = 8 << 20
	maxModelBytes       = 32 << 20
	leadShare           = 30 // warming for a time slot starts 1/leadShare of a slot before it begins
)

// Warmer warms one row cache. Step, Follow, Promote and Close are for one goroutine at a time.
type Warmer struct {
	cache commit.RowCache
	data  string // the data directory

	mode       Mode // of the last Step
	snapshotAt time.Time
	lookups    int64 // the cache's hits plus misses when the hot keys were last saved
	predicted  int64 // the last time slot for which predicted keys were loaded
	leader     Page  // all of the leader's hot keys
	followedAt time.Time

	saving sync.Mutex // for keysFile

	mu   sync.Mutex
	hot  Page // the last snapshot
	runs []*run

	modelMu sync.Mutex
	model   *model // nil unless the mode is Predictive
}

// New returns a Warmer that keeps its files in a data directory.
func New(cache commit.RowCache, data string) *Warmer { return &Warmer{cache: cache, data: data} }

func (w *Warmer) path(file string) string { return statfile.Path(w.data, file) }
func (w *Warmer) capacity() int           { return int(w.cache.Options().Capacity) }
func (w *Warmer) listLimit() int          { return min(w.capacity()/4, maxListBytes) }

// Step does the periodic work of cache warming: it saves the hot keys and updates the forecast when they are due, and
// loads up to o.Rate keys. It is called every second; an error does not affect later calls.
func (w *Warmer) Step(ctx context.Context, now time.Time, o Options) (err error) {
	if o.Mode != w.mode {
		err = w.setMode(now, o.Mode)
	}
	if o.Mode == Off {
		return err
	}
	due := now.Sub(w.snapshotAt).Abs() >= o.Interval
	if o.Mode == Predictive {
		err = errors.Join(err, w.predict(now, o.Slot, due))
	}
	if due {
		w.snapshotAt = now
		err = errors.Join(err, w.saveIfUsed(now))
	}
	w.load(ctx, now, o.Rate)
	return err
}

// setMode switches to another warming mode, and discards the state and files that the new mode does not need. On the
// first call after a restart, it also starts to load the hot keys that were saved before.
func (w *Warmer) setMode(now time.Time, mode Mode) (err error) {
	first := w.mode == ""
	w.mode, w.snapshotAt = mode, now
	if mode != Predictive {
		w.modelMu.Lock()
		w.model = nil
		w.modelMu.Unlock()
		err = w.remove(modelFile)
	}
	if mode == Off {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.hot, w.leader, w.lookups = Page{}, Page{}, 0
		for _, r := range w.runs {
			r.finish(now, cancelled)
		}
		return errors.Join(err, w.remove(keysFile))
	}
	if !first {
		return err
	}
	saved, failed := statfile.Load[Page](w.path(keysFile))
	if saved != nil {
		w.start(now, afterRestart, saved.Keys)
	}
	return errors.Join(err, failed)
}

func (w *Warmer) remove(file string) error {
	if err := os.Remove(w.path(file)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// saveIfUsed saves the hot keys, unless the node is idle or the previous list is still being restored.
func (w *Warmer) saveIfUsed(now time.Time) error {
	hits, misses := w.cache.Counts()
	restoring := slices.ContainsFunc(w.Runs(), func(r Run) bool { return r.Reason == afterRestart && r.State == running })
	if restoring || hits+misses == w.lookups {
		return nil
	}
	w.lookups = hits + misses
	_, err := w.Save(now)
	return err
}

// Save takes a snapshot of the hot keys, writes it to disk and returns their number.
func (w *Warmer) Save(now time.Time) (int, error) {
	w.saving.Lock()
	defer w.saving.Unlock()
	hot := Page{Version: now.UnixNano(), Keys: w.cache.HotKeys(w.listLimit())}
	w.mu.Lock()
	w.hot = hot
	w.mu.Unlock()
	if len(hot.Keys) == 0 {
		return 0, w.remove(keysFile)
	}
	return len(hot.Keys), statfile.Save(w.path(keysFile), hot)
}

// Close saves the hot keys and the model.
func (w *Warmer) Close(now time.Time) error {
	if w.mode == "" || w.mode == Off {
		return nil
	}
	err := w.saveIfUsed(now)
	w.modelMu.Lock()
	defer w.modelMu.Unlock()
	if w.model == nil {
		return err
	}
	w.learn()
	return errors.Join(err, statfile.Save(w.path(modelFile), w.model))
}

func (w *Warmer) learn() {
	w.model.observe(w.cache.TakeRecent(w.listLimit()))
	w.model.shrink(min(w.capacity()/2, maxModelBytes))
}

// predict maintains the model of recurring reads, whose time slots have the length slot. It adds the recently read keys
// to the model when a slot ends, or if learn is true. Shortly before a slot begins, or if the node has started during
// one, it starts to load the keys that are predicted for that slot.
func (w *Warmer) predict(now time.Time, slot time.Duration, learn bool) (err error) {
	w.modelMu.Lock()
	defer w.modelMu.Unlock()
	if w.model == nil || w.model.SlotLength != slot {
		if w.model, err = statfile.Load[model](w.path(modelFile)); w.model == nil || w.model.SlotLength != slot {
			w.model = &model{SlotLength: slot}
		}
		w.model.advance(w.model.slotAt(now))
	}
	m := w.model
	if m.slotAt(now) != m.Slot {
		w.learn()
		m.advance(m.slotAt(now))
		err = statfile.Save(w.path(modelFile), m)
	} else if learn {
		w.learn()
	}
	if target := m.slotAt(now.Add(max(slot/leadShare, time.Second))); target != w.predicted {
		w.predicted = target
		keys, _ := m.forecast(int(target - m.Slot))
		w.start(now, byForecast, keys)
	}
	return err
}

// Forecasts returns the expected reads for the current and the next time slot.
func (w *Warmer) Forecasts() []Forecast {
	w.modelMu.Lock()
	defer w.modelMu.Unlock()
	if w.model == nil {
		return nil
	}
	_, current := w.model.forecast(0)
	_, next := w.model.forecast(1)
	return append(current, next...)
}
