package jobs

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"datapunk/ext"
	"datapunk/kv"
)

// Storage holds the state of jobs (docs/format/jobs.md).
const Storage kv.StorageID = 6

// The kinds of keys.
const (
	stateTag      = 's'
	checkpointTag = 'c'
	historyTag    = 'h'
)

// historySize is how many attempts are kept for each job.
const historySize = 100

// state is the durable state of a job. It repeats what Status shows of the definition, which followers do not load.
type state struct {
	Extension string    `json:"extension"`
	Name      string    `json:"name,omitempty"`
	Owner     string    `json:"owner"`
	Schedule  string    `json:"schedule,omitempty"`
	Paused    string    `json:"paused,omitempty"`
	Suspended bool      `json:"suspended,omitempty"` // Paused is a refusal of the owner
	Stalled   bool      `json:"stalled,omitempty"`
	Next      time.Time `json:"next,omitzero"`  // of the next run
	Retry     time.Time `json:"retry,omitzero"` // of the next attempt of the last run
	// Failures and Interruptions count the attempts of the last run that ended so.
	Failures      int            `json:"failures,omitempty"`
	Interruptions int            `json:"interruptions,omitempty"`
	Checkpoint    uint32         `json:"checkpoint,omitempty"` // CRC-32 of the one that the last attempt began with
	Attempts      uint64         `json:"attempts,omitempty"`   // of all runs
	Last          ext.JobAttempt `json:"last,omitzero"`
}

func (s *state) String() string {
	switch {
	case s.Paused != "" && s.Last.Outcome != running:
		return "paused"
	case s.Last.Outcome == running:
		return running
	case !s.Retry.IsZero():
		return "retrying"
	case !s.Next.IsZero():
		return "scheduled"
	}
	return "idle"
}

func keyOf(tag byte, k ext.JobKey) []byte {
	key := append(kv.StoragePrefix(nil, Storage), tag)
	key = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(key, k.Database), k.Extension)
	return binary.BigEndian.AppendUint64(key, uint64(k.ID))
}

// historyKey is the slot of the nth attempt in a ring.
func historyKey(k ext.JobKey, n uint64) []byte {
	return append(keyOf(historyTag, k), byte(n%historySize))
}

// store reads and writes that state.
type store struct{ db kv.DB }

// write is a new value of a key; nil deletes it.
type write struct{ key, value []byte }

func (w write) in(ctx context.Context, txn kv.Txn) error {
	if err := txn.LockRow(ctx, w.key, kv.Exclusive, kv.Wait{}); err != nil {
		return err
	}
	if w.value == nil {
		return txn.Delete(w.key, nil)
	}
	return txn.Put(w.key, w.value)
}

func (s store) commit(ctx context.Context, writes []write) error {
	txn, end := kv.Begin(s.db, kv.TxnOptions{})
	defer end()
	for _, w := range writes {
		if err := w.in(ctx, txn); err != nil {
			return err
		}
	}
	_, err := txn.Commit(ctx)
	return err
}

// save commits a state with its last attempt, and removes the checkpoint of a run that is over.
func (s store) save(ctx context.Context, k ext.JobKey, st *state) error {
	value, err := json.Marshal(st)
	if err != nil {
		return err
	}
	writes := []write{{keyOf(stateTag, k), value}}
	if st.Attempts > 0 {
		attempt, _ := json.Marshal(st.Last) // a part of what was just encoded
		writes = append(writes, write{historyKey(k, st.Attempts-1), attempt})
		if st.Last.Outcome != running && st.Retry.IsZero() {
			writes = append(writes, write{key: keyOf(checkpointTag, k)})
		}
	}
	return s.commit(ctx, writes)
}

// removeBatch is how many jobs one commit removes.
const removeBatch = 256

// remove deletes all that is stored of some jobs.
func (s store) remove(ctx context.Context, jobs map[ext.JobKey]*state) error {
	for batch := range slices.Chunk(slices.Collect(maps.Keys(jobs)), removeBatch) {
		var writes []write
		for _, k := range batch {
			writes = append(writes, write{key: keyOf(stateTag, k)}, write{key: keyOf(checkpointTag, k)})
			for n := range min(jobs[k].Attempts, historySize) {
				writes = append(writes, write{key: historyKey(k, n)})
			}
		}
		if err := s.commit(ctx, writes); err != nil {
			return err
		}
	}
	return nil
}

// scan calls fn for the keys with a prefix, which it cuts off.
func (s store) scan(ctx context.Context, prefix []byte, fn func(rest, value []byte) error) error {
	txn, end := kv.Begin(s.db, kv.TxnOptions{ReadOnly: true})
	defer end()
	view, err := txn.View(ctx)
	if err != nil {
		return err
	}
	defer view.Close()
	scan := view.Scan(kv.Span{Start: prefix, End: append(bytes.Clone(prefix), 0xff, 0xff, 0xff, 0xff, 0xff)}, kv.ScanOptions{})
	defer scan.Close()
	for batch := new(kv.Batch); ; {
		if err := scan.Next(ctx, batch, 256); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			if err := fn(batch.Key(i)[len(prefix):], batch.Value(i)); err != nil {
				return err
			}
		}
	}
}

// states calls fn for all jobs, in the order of their keys.
func (s store) states(ctx context.Context, fn func(ext.JobKey, *state)) error {
	return s.scan(ctx, append(kv.StoragePrefix(nil, Storage), stateTag), func(key, value []byte) error {
		st := new(state)
		if len(key) != 16 || json.Unmarshal(value, st) != nil {
			return fmt.Errorf("%w: state of job %x", kv.ErrCorrupt, key)
		}
		be := binary.BigEndian
		fn(ext.JobKey{Database: be.Uint32(key), Extension: be.Uint32(key[4:]), ID: int64(be.Uint64(key[8:]))}, st)
		return nil
	})
}

func (s store) checkpoint(ctx context.Context, k ext.JobKey) (data []byte, err error) {
	err = s.scan(ctx, keyOf(checkpointTag, k), func(_, value []byte) error {
		data = append([]byte{}, value...)
		return nil
	})
	return data, err
}

func (s store) history(ctx context.Context, k ext.JobKey) (list []ext.JobAttempt, err error) {
	err = s.scan(ctx, keyOf(historyTag, k), func(_, value []byte) error {
		list = append(list, ext.JobAttempt{})
		return json.Unmarshal(value, &list[len(list)-1])
	})
	return list, err
}
