// Package invalidation records which time ranges of a table have changed, so that a continuous aggregate (a
// materialized view of time buckets that is refreshed window by window) recomputes only those (decision 074). Each such
// aggregate has an invalidation log. It consists of a queue, to which writers append the ranges that they change, and a
// State, into which a refresh folds the queue.
//
// Invariants:
//
//	L1  A transaction that changes rows of the source queues a range that covers their old and new times. Each entry
//	    has its own key, so writers wait neither for each other nor for a refresh.
//	L2  A transaction that drains the queue or saves the State holds EXCLUSIVE on the log. It deletes only the entries
//	    that it has read, and then reads the source in the newest snapshot, so a recomputed bucket includes every
//	    change whose entry is gone.
//	L3  Creating a log blocks no writer, so a statement that has begun before may not know it. Until all transactions
//	    that were open then have ended, the State has a Watch, which stands in for their entries.
package invalidation

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// MaxRanges limits the number of time ranges in each set of a State or Queue. Beyond it, the closest ranges are merged,
// at the cost of needlessly recomputing the time buckets between them.
const MaxRanges = 1000

// State records which time ranges of an aggregate are out of date. Dumps contain it as JSON.
type State struct {
	// Invalid has the ranges that wait for a refresh.
	Invalid partition.Ranges `json:"invalid,omitempty"`
	// Covered is the union of the windows that have been refreshed.
	Covered partition.Ranges `json:"covered,omitempty"`
	// Due has the ranges that changed while the aggregate followed commits. They are recomputed in the background.
	Due partition.Ranges `json:"due,omitempty"`
	// Held is the part of Invalid that is not recomputed in the background although it was due, because its time
	// buckets aggregate source rows that have since been dropped, and would lose them.
	Held partition.Ranges `json:"held,omitempty"`
	// Deleted is the part of Invalid that has lost source rows by DELETE or TRUNCATE. Only a refresh recomputes its stored buckets.
	Deleted partition.Ranges `json:"deleted,omitempty"`
	// Awaited has the ranges of dropped source rows whose buckets a restore of the schema has not brought.
	Awaited partition.Ranges `json:"awaited,omitempty"`
	// Since is when Due last became non-empty, and Refreshed when buckets were last recomputed.
	Since     datetime.Timestamp `json:"since,omitempty"`
	Refreshed datetime.Timestamp `json:"refreshed,omitempty"`
	// Error is the reason why Due could not be recomputed.
	Error string `json:"error,omitempty"`
	Watch Watch  `json:"watch,omitzero"`
}

// A log's keys are divided into sections, by the byte that follows the storage prefix.
const (
	stateSection   = iota // State as JSON
	versionSection        // written whenever the aggregate's rows are, see BeginRewrite
	queueSection          // ranges, keyed by time, transaction and sequence number
)

// Log is an invalidation log as a transaction sees it.
type Log struct {
	Context  context.Context
	Txn      kv.Txn
	Relation *desc.Relation
}

func (l Log) key(section byte) []byte {
	return append(kv.StoragePrefix(nil, kv.StorageID(l.Relation.Storage)), section)
}

// sequence distinguishes the entries that a transaction queues at one time.
var sequence atomic.Uint64

// Append records that source rows in the time range r have changed, by adding an entry to the log's queue.
func (l Log) Append(now datetime.Timestamp, r partition.Range) error { return l.append(now, false, r) }

// entryKeyBytes is the length of an entry's key within its section. A further byte marks a deletion, which can have several ranges.
const entryKeyBytes = 24

const rangeBytes = 16

func (l Log) append(now datetime.Timestamp, deleted bool, ranges ...partition.Range) error {
	key := l.key(queueSection)
	for _, part := range []uint64{uint64(now), uint64(l.Txn.XID()), sequence.Add(1)} {
		key = binary.BigEndian.AppendUint64(key, part)
	}
	if deleted {
		key = append(key, 1)
	}
	value := make([]byte, 0, rangeBytes*len(ranges))
	for _, r := range ranges {
		value = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(value, uint64(r.First)), uint64(r.Last))
	}
	return l.Txn.Put(key, value)
}

// Queue summarizes the entries that writers have added to a log since it was last drained: the union of their time
// ranges, and when the oldest was added.
type Queue struct {
	// Ranges has the insertions and updates, and Deleted the deletions.
	Ranges, Deleted partition.Ranges
	Oldest          datetime.Timestamp
}

// Read returns the log in the transaction's snapshot. It needs no lock.
func (l Log) Read() (State, Queue, error) { return l.read(l.Txn.View, false) }

// ReadNewest is Read for all that is committed.
func (l Log) ReadNewest() (State, Queue, error) { return l.read(l.Txn.Newest, false) }

// Drain returns the latest state, and removes the committed entries and the transaction's own from the queue. The
// caller must hold EXCLUSIVE on the log.
func (l Log) Drain() (State, Queue, error) { return l.read(l.Txn.Newest, true) }

func (l Log) read(snapshot func(context.Context) (kv.View, error), remove bool) (s State, q Queue, _ error) {
	l.Txn.NextCommand()
	view, err := snapshot(l.Context)
	if err != nil {
		return s, q, err
	}
	defer view.Close()
	corrupt := fmt.Errorf("%w: the invalidation log of a continuous aggregate", kv.ErrCorrupt)
	if value, found, err := view.Get(l.Context, l.key(stateSection)); err != nil {
		return s, q, err
	} else if found && json.Unmarshal(value, &s) != nil {
		return s, q, corrupt
	}
	start := l.key(queueSection)
	scanner := view.Scan(kv.Span{Start: start, End: l.key(queueSection + 1)}, kv.ScanOptions{})
	defer scanner.Close()
	for b := new(kv.Batch); ; {
		if err := scanner.Next(l.Context, b, vector.Size); err != nil || b.Len() == 0 {
			return s, q, err
		}
		for i := range b.Len() {
			key, value := b.Key(i), b.Value(i)
			if len(value) == 0 || len(value)%rangeBytes != 0 || len(key) < len(start)+8 {
				return s, q, corrupt
			}
			if q.Oldest == 0 {
				q.Oldest = datetime.Timestamp(binary.BigEndian.Uint64(key[len(start):]))
			}
			list := &q.Ranges
			if len(key) > len(start)+entryKeyBytes {
				list = &q.Deleted
			}
			for r := range slices.Chunk(value, rangeBytes) {
				*list = append(*list, partition.Range{First: int64(binary.BigEndian.Uint64(r)), Last: int64(binary.BigEndian.Uint64(r[8:]))})
			}
			if remove {
				if err := l.Txn.Delete(key, nil); err != nil {
					return s, q, err
				}
			}
		}
		q.Ranges, q.Deleted = q.Ranges.Union().Coarsen(MaxRanges), q.Deleted.Union().Coarsen(MaxRanges)
	}
}

// Save stores the state.
func (l Log) Save(s State) error {
	for _, set := range []*partition.Ranges{&s.Invalid, &s.Covered, &s.Due, &s.Held, &s.Deleted} {
		*set = set.Union().Coarsen(MaxRanges)
	}
	value, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return l.Txn.Put(l.key(stateSection), value)
}

// BeginRewrite must be called before a refresh changes the rows of the continuous aggregate. Above READ COMMITTED, it
// returns a serialization failure if another refresh has committed since the transaction's snapshot, because the
// transaction would then see two versions of a time bucket.
func (l Log) BeginRewrite(name string) error {
	key := l.key(versionSection)
	if l.Txn.Options().Isolation != kv.ReadCommitted {
		view, err := l.Txn.View(l.Context)
		if err != nil {
			return err
		}
		defer view.Close()
		if latest, err := l.Txn.Latest(l.Context, key); err != nil {
			return err
		} else if latest.Found && !latest.Own && view.Changed(latest) {
			return pgerr.Newf(pgerr.TRSerializationFailure, "could not serialize access due to concurrent refresh of continuous aggregate \"%s\"", name)
		}
	}
	return l.Txn.Put(key, []byte{1})
}
