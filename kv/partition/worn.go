package partition

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"time"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/store"
)

// Stretch is keys of one storage where a commit replaced or deleted many rows. It is cleaned as a whole once
// no snapshot needs what was there; small commits tell the trash each key.
type Stretch struct {
	kv.Span
	// From and To are the timestamps of the new versions, as the store names them; To = 0: all versions are looked at.
	From, To kv.Timestamp
	At       kv.Timestamp // snapshots from here on see the new versions
	Rows     int64        // that were replaced or deleted, 0 if nobody counted them
	dense    bool         // most blocks have new versions, so that it costs less to read all once than those twice
}

// worn is the stretches that wait, and the storages that were looked through not long ago.
type worn struct {
	sync.Mutex
	list   []Stretch
	now    Stretch                    // is being cleaned
	rested map[kv.StorageID]time.Time // until then what scans notice is not worth another look
	done   map[kv.StorageID]kv.Cleaned
}

const (
	mostWorn  = 256                   // stretches from which on those of one storage are joined
	wornSlice = 25 * time.Millisecond // of work, and twice as long a pause
	wornRests = 20                    // as long as the look took
	denseRow  = 256                   // bytes of files for each changed row, at most, in a dense stretch
	nearby    = 8                     // entries are passed before a search for a key
)

// Cleaned tells what Reclaim has cleaned since the last call.
func (s *Set) Cleaned() map[kv.StorageID]kv.Cleaned {
	s.worn.Lock()
	defer s.worn.Unlock()
	done := s.worn.done
	s.worn.done = nil
	return done
}

func (w *worn) cleaned(id kv.StorageID, c kv.Cleaned) {
	w.Lock()
	defer w.Unlock()
	if w.done == nil {
		w.done = map[kv.StorageID]kv.Cleaned{}
	}
	all := w.done[id]
	all.Times, all.Took, all.Work = all.Times+1, all.Took+c.Took, all.Work+c.Work
	all.Rows, all.Dead, all.Removed = all.Rows+c.Rows, all.Dead+c.Dead, all.Removed+c.Removed
	w.done[id] = all
}

func storageOf(key []byte) kv.StorageID { return kv.StorageID(binary.BigEndian.Uint32(key)) }

// add notes a stretch. Those that a commit left in one storage, in runs and in its own versions, are looked through together.
func (w *worn) add(x Stretch) {
	w.Lock()
	defer w.Unlock()
	for i := len(w.list) - 1; i >= 0; i-- {
		old := &w.list[i]
		if storageOf(old.Start) != storageOf(x.Start) || len(w.list) < mostWorn && old.At != x.At {
			continue
		}
		if bytes.Compare(x.Start, old.Start) < 0 {
			old.Start = x.Start
		}
		if bytes.Compare(x.End, old.End) > 0 {
			old.End = x.End
		}
		if old.From = min(old.From, x.From); old.To != 0 && x.To != 0 {
			old.To = max(old.To, x.To)
		} else {
			old.From, old.To = 0, 0
		}
		old.At = max(old.At, x.At)
		old.Rows += x.Rows
		return
	}
	w.list = append(w.list, x)
}

// count tells how many rows of a storage were replaced or deleted in what waits.
func (w *worn) count(id kv.StorageID) (n int64) {
	w.Lock()
	defer w.Unlock()
	for _, x := range w.list {
		if storageOf(x.Start) == id {
			n += x.Rows
		}
	}
	if w.now.Rows > 0 && storageOf(w.now.Start) == id {
		n += w.now.Rows
	}
	return n
}

// forget takes out what lies in a span whose versions of after a time were cleaned for snapshots from safe on.
func (w *worn) forget(span kv.Span, after, safe kv.Timestamp) {
	w.Lock()
	defer w.Unlock()
	done := func(x Stretch) bool {
		return x.At <= safe && (after == 0 || x.From > after) && within(x.Start, span) && (span.End == nil || bytes.Compare(x.End, span.End) <= 0)
	}
	if w.list = slices.DeleteFunc(w.list, done); done(w.now) {
		w.now.Rows = 0
	}
}

// take gives a stretch of which every snapshot sees the new versions, in none of the storages that others clean.
func (w *worn) take(safe kv.Timestamp, others []kv.StorageID) (x Stretch, ok bool) {
	w.Lock()
	defer w.Unlock()
	w.now = Stretch{}
	i := slices.IndexFunc(w.list, func(x Stretch) bool { return x.At <= safe && !slices.Contains(others, storageOf(x.Start)) })
	if i < 0 {
		return x, false
	}
	x = w.list[i]
	w.list, w.now = slices.Delete(w.list, i, i+1), x
	return x, true
}

// Dead is how many rows of a storage were replaced or deleted whose old versions are still there: somebody may see them,
// or they wait to be cleaned up.
func (s *Set) Dead(id kv.StorageID) int64 { return s.trash.count(id) + s.worn.count(id) }

// Noticed is told by a scan that it passed more dead versions than rows in a span of one storage.
func (s *Set) Noticed(span kv.Span) {
	w, id, now := &s.worn, storageOf(span.Start), s.clock.Now()
	if s.Retention.Moments(id) != nil || s.Retention.Inherits(id) { // those versions are likely to stay
		return
	}
	w.Lock()
	rests := w.rested[id].After(now)
	if !rests {
		if w.rested == nil || len(w.rested) > mostWorn {
			w.rested = map[kv.StorageID]time.Time{}
		}
		w.rested[id] = now.Add(time.Minute) // until it was looked through
	}
	w.Unlock()
	if !rests {
		w.add(Stretch{Span: span, At: s.Oracle.NewestApplied()})
	}
}

// Reclaim cleans what is worn, removes what was rolled back, and gives back the disk of what was dropped. It takes its time, a third of a
// processor at most, and ends with the context.
func (s *Set) Reclaim(ctx context.Context) error {
	if err := s.aroundDamage(ctx); err != nil {
		return err
	}
	for ctx.Err() == nil && !s.slow.Load() {
		x, ok := s.worn.take(s.Slots.Advance(), s.vacuumed.busy())
		if !ok {
			return errors.Join(s.tighten(ctx), s.giveBack(ctx))
		}
		start := s.clock.Now()
		whole := x.Span
		x.dense = x.Rows*denseRow >= s.diskOf(whole)
		var removed int64
		var done kv.Cleaned
		w := s.newWaste(ctx)
		for more := true; more; {
			if s.left(x) {
				break
			}
			from := s.clock.Now()
			c, err := s.clean(x.Span, w, ctx.Err, func(c *cleaner) (err error) {
				more, err = x.clean(c, s.clock.Now().Add(wornSlice))
				return err
			})
			if err != nil {
				return w.end(err)
			}
			removed += c.bytes
			done.Rows, done.Dead, done.Removed = done.Rows+c.stats.Rows, done.Dead+c.stats.Dead, done.Removed+c.stats.Removed
			done.Work += s.clock.Now().Sub(from)
			if err := clock.Sleep(ctx, s.clock, 2*wornSlice); err != nil {
				return w.end(err)
			}
		}
		if err := w.end(nil); err != nil {
			return err
		}
		if done.Took = s.clock.Now().Sub(start); done.Work > 0 {
			s.worn.cleaned(storageOf(whole.Start), done)
		}
		if x.To == 0 { // a scan was slowed down, maybe by what the store has not forgotten yet
			removed = max(removed, s.diskOf(whole))
		}
		s.loosen(whole, removed)
		if s.ripe(whole) {
			if err := s.tighten(ctx); err != nil {
				return err
			}
		}
		if x.To == 0 {
			now := s.clock.Now()
			s.worn.Lock()
			s.worn.rested[storageOf(x.Start)] = now.Add(time.Second + wornRests*now.Sub(start))
			s.worn.Unlock()
		}
	}
	return nil
}

// clean goes on with a stretch until a time, if one is given; what is left of it is more.
func (x *Stretch) clean(c *cleaner, until time.Time) (more bool, err error) {
	clock := c.set.clock
	next := func(n int) bool { // whether there is time for another key
		if n%budgetCheck != 0 || until.IsZero() || clock.Now().Before(until) {
			return true
		}
		x.Start = append(bytes.Clone(store.UserKey(c.prefix)), 0)
		return false
	}
	if x.To == 0 || x.dense {
		for more, n := c.it.First(), 1; more; n++ {
			if more, err = c.key(); err != nil || !more || !next(n) {
				return more, err
			}
		}
		return false, nil
	}
	// The blocks without such versions are not read.
	opts := spanOptions(x.Span)
	opts.PointKeyFilters = store.Between(x.From, x.To+1)
	changed, err := c.set.Store.NewIter(opts)
	if err != nil {
		return false, store.Wrap("vacuum", err)
	}
	defer func() {
		if e := changed.Close(); err == nil {
			err = store.Wrap("vacuum", e)
		}
	}()
	there, n := c.it.First(), 0
	for ok := changed.First(); ok; {
		full := changed.Key()
		if ts, _, versioned := store.Version(full); !versioned || ts < x.From || ts > x.To {
			ok = changed.Next()
			continue
		}
		key := full[:store.Split(full)]
		for steps := 0; there && store.Comparer.Compare(c.it.Key(), key) < 0; steps++ {
			if steps < nearby {
				there = c.it.Next()
			} else {
				there = c.it.SeekGE(key)
			}
		}
		if !there {
			break
		}
		if there, err = c.key(); err != nil {
			return false, err
		}
		if n++; !next(n) {
			return there, nil
		}
		ok = changed.NextPrefix()
	}
	return false, nil
}
