package store

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
)

// Replacement replaces the first part of a span by a new sstable, which has a range deletion of that part and copies of
// the entries that stay. Its user reads the span with an iterator that it opens afterwards, passes those entries to
// Keep, and calls Commit.
//
// It is optimistic: writers go on meanwhile, and a write into the part that was read makes Commit fail. A deletion counts
// too, since the copy would undo it. Only during Commit do writers into the replaced part wait.
type Replacement struct {
	s     *Store
	start []byte        // encoded, like limit
	file  *Run          // nil until it is needed
	done  chan struct{} // closed when the ingestion has ended

	mu         sync.Mutex
	limit      []byte // the end of the span, or the least key in it that has been written since
	committing bool
}

// ErrOverwritten means that a Replacement has met a concurrent write.
var ErrOverwritten = errors.New("the span has been written to")

// replacements tracks the open Replacements of a store. Lock order: committing, Store.checkpointMu, batches, listMu.
type replacements struct {
	committing sync.Mutex   // two commits could otherwise wait for each other
	batches    sync.RWMutex // held shared while a batch is applied
	listMu     sync.Mutex
	list       atomic.Pointer[[]*Replacement] // copied on each change
	queued     bool                           // the last ingestion was queued behind the memtables; guarded by committing
}

// ingested is called by Pebble within each ingestion. Only the file of a Replacement ends with a range deletion.
func (l *replacements) ingested(info pebble.TableIngestInfo) {
	if len(info.Tables) == 1 && info.Tables[0].Largest.IsExclusiveSentinel() {
		l.queued = info.Tables[0].Level < 0
	}
}

func (l *replacements) open() []*Replacement {
	if list := l.list.Load(); list != nil {
		return *list
	}
	return nil
}

func (l *replacements) change(edit func([]*Replacement) []*Replacement) {
	l.listMu.Lock()
	defer l.listMu.Unlock()
	l.list.Store(new(edit(slices.Clone(l.open()))))
}

// Apply is Pebble's, and tells the open Replacements of the write.
func (s *Store) Apply(b *pebble.Batch, o *pebble.WriteOptions) error {
	s.replacements.batches.RLock()
	defer s.replacements.batches.RUnlock()
	s.announceBatch(b)
	return s.DB.Apply(b, o)
}

// ApplyNoSyncWait is Pebble's, and tells the open Replacements of the write.
func (s *Store) ApplyNoSyncWait(b *pebble.Batch, o *pebble.WriteOptions) error {
	s.replacements.batches.RLock()
	defer s.replacements.batches.RUnlock()
	s.announceBatch(b)
	return s.DB.ApplyNoSyncWait(b, o)
}

func (s *Store) announceBatch(b *pebble.Batch) {
	for _, r := range s.replacements.open() {
		for entries := b.Reader(); ; {
			kind, key, value, more, _ := entries.Next()
			if !more {
				break
			} else if kind == pebble.InternalKeyKindRangeDelete {
				r.announce(key, value)
			} else if kind != pebble.InternalKeyKindLogData {
				r.announce(key, key)
			}
		}
	}
}

// announceRange precedes an ingestion or excision of the encoded keys from first to last. The caller holds checkpointMu.
func (s *Store) announceRange(first, last []byte) {
	for _, r := range s.replacements.open() {
		r.announce(first, last)
	}
}

// announce precedes a write of the encoded keys from first to last.
func (r *Replacement) announce(first, last []byte) {
	if compare(last, r.start) < 0 {
		return
	}
	r.mu.Lock()
	overlaps, committing := compare(first, r.limit) < 0, r.committing
	if overlaps && !committing {
		r.limit = bytes.Clone(first[:Split(first)])
	}
	r.mu.Unlock()
	if overlaps && committing {
		<-r.done
	}
}

// CanReplace reports whether a Replacement may be used. It needs room for a copy. If Pebble may not queue the file, as with
// damage or tablespaces, all commits would wait for a flush.
func (s *Store) CanReplace() bool {
	return s.RoomForRun() && !s.opts.Experimental.DisableIngestAsFlushable()
}

// NewReplacement begins a Replacement in a span of the caller's keys. Close must follow.
func (s *Store) NewReplacement(span kv.Span) *Replacement {
	r := &Replacement{s: s, start: AppendBare(nil, span.Start), limit: AppendBare(nil, span.End), done: make(chan struct{})}
	// Wait for the writes in progress, so that each write is either announced or visible to the caller's iterator.
	s.checkpointMu.Lock()
	defer s.checkpointMu.Unlock()
	s.replacements.batches.Lock()
	defer s.replacements.batches.Unlock()
	s.replacements.change(func(list []*Replacement) []*Replacement { return append(list, r) })
	return r
}

// Keep copies an entry. The keys must ascend.
func (r *Replacement) Keep(key, value []byte) error {
	if err := r.openFile(); err != nil {
		return err
	}
	return r.file.Set(key, value)
}

func (r *Replacement) openFile() (err error) {
	if r.file == nil {
		r.file, err = r.s.NewRun(false)
	}
	return err
}

// Full reports whether the new file has reached its target size.
func (r *Replacement) Full() bool { return r.file != nil && r.file.Full() }

// Overwritten reports whether there has been a write up to last, one of the caller's keys.
func (r *Replacement) Overwritten(last []byte) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return bytes.Compare(UserKey(r.limit), last) <= 0
}

// Commit replaces the span up to and including last, one of the caller's keys, by the entries that were kept. The change
// is durable when it returns. After an error nothing has changed.
func (r *Replacement) Commit(last []byte) error {
	s, end := r.s, immediateSuccessor(nil, AppendBare(nil, last))
	if err := r.openFile(); err != nil {
		return err
	} else if err := errors.Join(r.file.w.DeleteRange(r.start, end), r.file.Finish()); err != nil {
		return Wrap("replace span", err)
	}
	s.probe(r.file)
	s.replacements.committing.Lock()
	defer s.replacements.committing.Unlock()
	s.checkpointMu.RLock()
	defer s.checkpointMu.RUnlock()
	// Deleting a version that never exists makes the file overlap the memtable. Pebble then lets it replace other files
	// only after all earlier commits are flushed, so that no loss in the WAL can precede it.
	err := s.DB.Delete(AppendVersion(nil, last, 0, Intent), pebble.Sync)
	if err := errors.Join(err, s.Failed()); err != nil {
		return Wrap("replace span", err)
	} else if !r.fence(end) {
		return ErrOverwritten
	}
	for _, other := range s.replacements.open() {
		if other != r {
			other.announce(r.start, AppendVersion(nil, last, 0, Intent))
		}
	}
	// A flush may have taken that deletion since. Then a snapshot keeps the replaced files until the commits are flushed.
	defer s.NewSnapshot().Close()
	err = s.DB.Ingest(uncancelled, []string{r.file.path})
	if close(r.done); err != nil {
		return Wrap("replace span", err)
	}
	if r.file = nil; !s.replacements.queued {
		_ = s.FlushRows(uncancelled) // it fails only with the store
	}
	return nil
}

// fence makes writers of the keys before end wait. It returns false if one has come first.
func (r *Replacement) fence(end []byte) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if compare(r.limit, end) < 0 {
		return false
	}
	r.limit, r.committing = end, true
	return true
}

// Close ends the Replacement, and removes its file unless it has been committed.
func (r *Replacement) Close() {
	r.s.replacements.change(func(list []*Replacement) []*Replacement {
		return slices.DeleteFunc(list, func(other *Replacement) bool { return other == r })
	})
	if r.file != nil {
		r.file.Abandon()
	}
}
