package commit

import (
	"context"
	"errors"
	"time"

	"datapunk/internal/retry"
	"datapunk/kv"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

const (
	discardEvery = 2 * time.Second // between two checks whether damaged blocks are still in use
	damagePause  = time.Minute     // before background work that has met damage is retried
)

// discardPauses lie between attempts to retire a file.
var discardPauses = retry.Policy{First: 2 * discardEvery, Max: 10 * time.Minute}

// backoff holds the earliest times at which Reclaim may retry background work that has run into a corrupt block.
type backoff struct {
	discard, sweep time.Time
	discards       map[damagedBlock]discardAttempts
}

type damagedBlock struct {
	file   string
	offset int64
}

type discardAttempts struct {
	next  time.Time
	count int
}

// retryDamaged runs the two parts of Reclaim that corrupt files can make fail: discarding such files, and removing the
// versions of aborted large transactions. It retries them with backoff, so that they do not hold up the rest.
func (s *Pipeline) retryDamaged(ctx context.Context) error {
	now := s.clock.Now()
	if !now.Before(s.backoff.discard) {
		s.backoff.discard = now.Add(discardEvery)
		known, waits := s.Store.Damage(), s.backoff.discards
		s.backoff.discards = make(map[damagedBlock]discardAttempts, len(known))
		for _, damage := range known {
			block := damagedBlock{damage.File, damage.Offset}
			wait := waits[block]
			if !now.Before(wait.next) && s.discardDamage(ctx, damage) {
				wait = discardAttempts{s.clock.Now().Add(discardPauses.Limit(wait.count)), wait.count + 1}
			}
			s.backoff.discards[block] = wait
		}
	}
	if now.Before(s.backoff.sweep) {
		return nil
	}
	err := s.GC.SweepAbortedRuns(ctx)
	if errors.Is(err, kv.ErrCorrupt) || store.Unavailable(err) {
		s.backoff.sweep = now.Add(damagePause)
	}
	return err
}

// discardDamage tries to get rid of a corrupt sstable whose damaged keys are no longer needed, because their storages
// were dropped, as by REINDEX or DROP TABLE. It reports whether it made an attempt. If that fails, Store.Damage
// continues to list the file.
func (s *Pipeline) discardDamage(ctx context.Context, damage kv.CorruptionError) (tried bool) {
	if len(damage.Start) < kv.StorageLen || len(damage.End) < kv.StorageLen {
		return false
	}
	first, last := kv.StorageOf(damage.Start), kv.StorageOf(damage.End)
	// The bounds of the damage are separator keys from the sstable's index, so either may lie in a neighbouring storage
	// that is not affected. Try without the first or last storage too.
	for _, ids := range [][2]kv.StorageID{{first, last}, {first + 1, last}, {first, last - 1}} {
		span := kv.Span{Start: kv.StoragePrefix(nil, ids[0]), End: kv.StoragePrefix(nil, ids[1]+1)}
		if ids[0] < kv.FirstStorage || ids[0] > ids[1] || !s.Store.Empty(span) {
			continue
		}
		if tried = true; s.Space.DiskUsage(span) == 0 || s.exciseEmpty(ctx, span) == nil {
			_ = s.Store.RewriteFile(ctx, damage.File)
			break
		}
	}
	return tried
}

// exciseEmpty cuts a span out of the store's sstables without reading it, provided that it has no live keys. It blocks
// writers meanwhile, since an empty storage may belong to a table that is about to be written. This is an exception to
// the rule that nothing waits for a disk under the commit mutex.
func (s *Pipeline) exciseEmpty(ctx context.Context, span kv.Span) error {
	if err := s.Store.FlushRows(ctx); err != nil { // so that commits do not wait for it
		return err
	}
	s.loading.Lock()
	defer s.loading.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.Store.Empty(span) {
		return nil
	}
	return s.Store.ExciseSpan(ctx, span)
}

// A store salvaged from corrupt files skips this many XIDs and storage ids, since the latest record of how many were
// allocated may have been lost.
const (
	lostXIDs     = 1 << 24
	lostStorages = 1 << 16
)

// RaiseCeilings raises the persisted upper bounds on timestamps, XIDs and storage ids in a store salvaged from corrupt
// files, so that it never allocates one that its rows already have. newest and storages are the latest timestamp and
// the storages found in those rows. The store must not be in use.
func RaiseCeilings(st *store.Store, newest kv.Timestamp, storages map[kv.StorageID]bool) error {
	floors := map[byte]uint64{tagTime: uint64(newest), tagLocal: uint64(firstOwnStorage)}
	for id := range storages {
		tag := byte(tagStorage)
		if id >= firstOwnStorage {
			tag = tagLocal
		}
		floors[tag] = max(floors[tag], uint64(id.Owner()))
		if id != id.Owner() {
			if err := st.Set(storageKey(tagOverflow, id), nil, pebble.NoSync); err != nil {
				return err
			}
		} else if err := restoreSegmentsRecord(st, id); err != nil {
			return err
		}
	}
	for tag, skip := range map[byte]uint64{tagTime: 1, tagXID: lostXIDs, tagStorage: lostStorages, tagLocal: lostStorages} {
		ceiling, err := readMeta(st, tag)
		if err == nil {
			err = st.Set(metaKey(tag), metaValue(max(ceiling, floors[tag])+skip), pebble.Sync)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
