package dml

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"

	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/internal/budget"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
	"datapunk/types"
	"datapunk/types/vector"
)

// eventQueue queues one kind of work, such as an AFTER trigger or a foreign key check, for the end of the statement or
// transaction. It corresponds to PostgreSQL's after-trigger events. Each event is encoded as a header and some column
// values, and kept by the session (op.Session.Deferred).
type eventQueue struct {
	env   *op.Env
	on    op.Constraint
	name  op.InternalTrigger
	run   func(head []byte, vals []*vector.Vector) error
	duty  *op.Duty
	types []*types.Type // the types of the values in duty's events
	note  []byte
	// transient is set if run keeps no reference to its values. spare then has those of the last event, unless it still runs.
	transient bool
	spare     []*vector.Vector

	// batch, if not nil, saves statements, or round trips to other nodes. It is shown the values of minBatch to
	// batchSize upcoming events before they run one by one. It may only prepare for them, for example by taking their
	// locks, or do all their work and report done, in which case they are skipped.
	batch               func(events *vector.Batch) (done bool, err error)
	minBatch, batchSize int
	commutes            bool     // see op.Duty.Commutes
	covered             int      // how many of the upcoming events batch has already received
	done                [][]byte // the upcoming encoded events that batch has completed
}

// add queues an event with the header head and the values in row i of cols.
func (c *eventQueue) add(head []byte, cols []*vector.Vector, i int) error {
	if c.duty == nil || !slices.EqualFunc(c.types, cols, func(t *types.Type, v *vector.Vector) bool { return t == v.Type }) {
		list := make([]*types.Type, len(cols))
		for k, v := range cols {
			list[k] = v.Type
		}
		c.types, c.duty = list, &op.Duty{Constraint: c.on, Internal: c.name, Env: c.env, Run: func(note []byte) error { return c.runEvent(list, note) }}
		if c.batch != nil {
			c.duty.Commutes = c.commutes
			c.duty.Ahead = func(notes iter.Seq[[]byte]) error { return c.ahead(list, notes) }
		}
	}
	c.covered, c.done = 0, nil
	c.note = appendEvent(c.note[:0], head, cols, i)
	return c.env.Session.Deferred(c.duty, c.note)
}

// ahead implements op.Duty.Ahead. It is called before each event with the encoded events that are next in the queue,
// and passes them to c.batch unless an earlier call already has.
func (c *eventQueue) ahead(list []*types.Type, notes iter.Seq[[]byte]) error {
	if c.covered > 0 {
		c.covered--
		return nil
	}
	var next [][]byte
	size := 0
	for note := range notes {
		if next, size = append(next, note), size+len(note); len(next) == c.batchSize || size > threshold.EventBatchBytes {
			break
		}
	}
	if c.covered, c.done = len(next)-1, nil; len(next) < max(c.minBatch, threshold.MinPrelockRows) {
		return nil
	}
	events, err := decodeEvents(list, next, size)
	if err != nil {
		return err
	}
	done, err := c.batch(events)
	if done && err == nil {
		c.covered, c.done = len(next)-1, next // batch may have called add
	}
	return err
}

// decodeEvents returns the values of encoded events, which have size bytes together.
func decodeEvents(list []*types.Type, notes [][]byte, size int) (*vector.Batch, error) {
	const valueBytes = 16
	if err := budget.Check(int64(size + valueBytes*len(list)*len(notes))); err != nil {
		return nil, err
	}
	events := &vector.Batch{N: len(notes)}
	for _, t := range list {
		events.Cols = append(events.Cols, vector.New(t, len(notes)))
	}
	for i, note := range notes {
		_, note = cutBytes(note)
		for _, v := range events.Cols {
			there := note[0] != 0
			if note = note[1:]; !there {
				v.SetNull(i)
			} else if note, there = v.DecodeDatum(i, note); !there {
				return nil, truncatedEvent()
			}
		}
	}
	return events, nil
}

func truncatedEvent() error { return pgerr.Internal("a note of a constraint or trigger is cut short") }

// runEvent decodes and runs a queued event, unless c.batch has already done its work.
func (c *eventQueue) runEvent(list []*types.Type, note []byte) error {
	if len(c.done) > 0 && bytes.Equal(c.done[0], note) {
		if c.done = c.done[1:]; len(c.done) == 0 {
			c.done = nil
		}
		return nil
	}
	spare := c.spare
	c.spare = nil
	head, vals, err := decodeEventInto(spare, list, note)
	if err != nil {
		return err
	}
	if err = c.run(head, vals); c.transient && len(note) < 1<<10 {
		c.spare = vals
	}
	return err
}

// appendEvent encodes a header and row i of cols.
func appendEvent(dst, head []byte, cols []*vector.Vector, i int) []byte {
	dst = appendBytes(dst, head)
	for _, v := range cols {
		if v.Null(i) {
			dst = append(dst, 0)
		} else {
			dst = vector.AppendDatum(append(dst, 1), v, i)
		}
	}
	return dst
}

func decodeEvent(list []*types.Type, note []byte) ([]byte, []*vector.Vector, error) {
	return decodeEventInto(nil, list, note)
}

// decodeEventInto reuses vals, the result of an earlier call, if it can.
func decodeEventInto(vals []*vector.Vector, list []*types.Type, note []byte) ([]byte, []*vector.Vector, error) {
	head, note := cutBytes(note)
	if len(vals) != len(list) {
		all := make([]vector.Vector, len(list))
		vals = make([]*vector.Vector, len(list))
		for k := range all {
			vals[k] = &all[k]
		}
	}
	for k, t := range list {
		v, there := vals[k], note[0] != 0
		v.Init(t, 1)
		if note = note[1:]; !there {
			v = vector.NullConst(t)
		} else if note, there = v.DecodeDatum(0, note); !there {
			return nil, nil, truncatedEvent()
		}
		vals[k], v.Const = v, true
	}
	return head, vals, nil
}

func appendBytes(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

func cutBytes(src []byte) (b, rest []byte) {
	size, n := binary.Uvarint(src)
	end := n + int(size)
	return src[n:end:end], src[end:]
}

// entryCheck identifies the queue that checks the entries of a deferrable constraint's index. conflicted is true for
// entries that already conflicted when they were written. Until those are checked, the table may not be altered.
type entryCheck struct {
	index      types.OID
	conflicted bool
}

// queueEntryCheck queues the check of a deferrable unique or exclusion constraint for the new index entry e, whose key
// values are in row i of keys. See entryCheck for conflicted.
func (w *tableWriter) queueEntryCheck(x *table.Index, conflicted bool, e index.Entry, keys []*vector.Vector,
	i int) error {
	name := entryCheck{x.Desc.OID, conflicted}
	c := w.entryChecks[name]
	if c == nil {
		c = &eventQueue{env: w.env, on: op.Constraint{OID: x.Deferrable.OID, Deferrable: true, Deferred: x.Deferrable.Deferred}}
		c.name = op.InternalTrigger{Table: w.Table.Desc, Constraint: x.Deferrable.Name, OID: x.Deferrable.OID}
		c.run = func(head []byte, vals []*vector.Vector) error {
			e := index.Entry{Bare: int(binary.LittleEndian.Uint32(head))}
			if e.Key, e.Value = cutBytes(head[4:]); x.Excludes != nil {
				return w.recheckExclusion(x, conflicted, e, vals)
			}
			return w.recheckUnique(x, e, vals)
		}
		if conflicted {
			c.on.Table = w.Table.Desc.OID
		}
		maputil.Put(&w.entryChecks, name, c)
	}
	return c.add(append(appendBytes(binary.LittleEndian.AppendUint32(nil, uint32(e.Bare)), e.Key), e.Value...), keys, i)
}
