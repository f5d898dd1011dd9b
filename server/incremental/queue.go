package incremental

import (
	"encoding/binary"
	"fmt"
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/server/incremental/dataflow"
	"datapunk/types"
	"datapunk/types/vector"
)

// chunk is a list of changes: each has its feed and sign, its length, and the row.
type chunk []byte

func (c chunk) append(feed int, row []byte, weight int64) chunk {
	return append(binary.AppendUvarint(binary.AppendVarint(c, int64(feed+1)*weight), uint64(len(row))), row...)
}

func (c chunk) push(to *dataflow.Circuit) error {
	for len(c) > 0 {
		signed, n := binary.Varint(c)
		length, k := binary.Uvarint(c[max(n, 0):])
		feed := max(signed, -signed)
		if n <= 0 || k <= 0 || length > uint64(len(c)-n-k) || feed <= 0 || feed > int64(len(to.Feeds)) {
			return fmt.Errorf("%w: the queue of an incremental view", kv.ErrCorrupt)
		}
		if err := to.Push(int(feed-1), c[n+k:][:length], signed/feed); err != nil {
			return err
		}
		c = c[n+k:][length:]
	}
	return nil
}

func queueSpan(state *desc.Relation) kv.Span {
	storage := kv.StorageID(state.Storage)
	return kv.Span{Start: dataflow.Prefix(storage, dataflow.QueueSection), End: dataflow.Prefix(storage, dataflow.QueueSection+1)}
}

// sequence distinguishes the chunks that a transaction queues at one time.
var sequence atomic.Uint64

// queueKey returns an unused key at the end of a view's queue.
func (m Maintainer) queueKey(state *desc.Relation) []byte {
	key := queueSpan(state).Start
	for _, part := range []uint64{uint64(m.env.Now()), uint64(m.env.Txn.XID()), sequence.Add(1)} {
		key = binary.BigEndian.AppendUint64(key, part)
	}
	return key
}

// CatchUp applies the changes that are queued in one snapshot, so the view shows whole transactions. A stale view discards them.
func (m Maintainer) CatchUp(view types.OID) error {
	if err := m.env.LockRelation(view, kv.RowExclusive); err != nil { // against a change of its mode
		return err
	}
	s, err := m.env.Catalog()
	if err != nil {
		return err
	} else if state := catalog.DataflowState(s, view); state == nil || !state.Dataflow.Deferred {
		return nil
	} else if err := m.ApplyFor(view); err != nil {
		return err
	}
	_, state, err := m.lock(view)
	if state == nil || !state.Dataflow.Deferred || err != nil {
		return err
	}
	drain := func(apply func(chunk) error) error {
		return m.scan(queueSpan(state), &kv.Batch{}, func(b *kv.Batch) (err error) {
			for i := 0; i < b.Len() && err == nil; i++ {
				if err = apply(b.Value(i)); err == nil {
					err = m.env.Txn.Delete(b.Key(i), nil)
				}
			}
			return err
		})
	}
	stale := true
	_, err = m.run(view, func(c *dataflow.Circuit) error {
		stale = false
		return drain(func(changes chunk) error { return changes.push(c) })
	})
	if stale && err == nil {
		err = drain(func(chunk) error { return nil })
	}
	m.env.Txn.NextCommand()
	return err
}

// scan reads all that is committed in a span, whatever the isolation level, and all that the transaction has written.
func (m Maintainer) scan(span kv.Span, batch *kv.Batch, each func(*kv.Batch) error) error {
	m.env.Txn.NextCommand()
	view, err := m.env.Txn.Newest(m.env.Context())
	if err != nil {
		return err
	}
	defer view.Close()
	scanner := view.Scan(span, kv.ScanOptions{})
	defer scanner.Close()
	for {
		if err := scanner.Next(m.env.Context(), batch, vector.Size); err != nil || batch.Len() == 0 {
			return err
		}
		if err := each(batch); err != nil {
			return err
		}
	}
}
