package incremental

import (
	"bytes"
	"maps"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/dml"
	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/server/incremental/dataflow"
	"datapunk/types"
	"datapunk/types/vector"
)

// tap is a feed that a table supplies, with the numbers that its columns have in that table; 0 for one that is gone.
type tap struct {
	feed    int
	columns []int16
}

// tapsOf returns the feeds that include the rows of a table, which may be nil.
func tapsOf(s catalog.Snapshot, feeds []desc.Feed, table *desc.Relation) (list []tap) {
	for i, f := range feeds {
		if !partition.Inherits(s, table, f.Table) || f.Only && f.Table != table.OID {
			continue
		}
		t := tap{feed: i}
		for _, n := range f.Columns {
			own, _ := table.Column(s.Relation(f.Table).Columns[n-1].Name)
			t.columns = append(t.columns, own)
		}
		list = append(list, t)
	}
	return list
}

// encode appends the feed's columns of a row whose vectors are by column number.
func (t tap) encode(dst []byte, row []*vector.Vector, i int) []byte {
	for _, n := range t.columns {
		if n == 0 || row == nil {
			dst = dataflow.AppendValue(dst, nil, 0)
		} else {
			dst = dataflow.AppendValue(dst, row[n-1], i)
		}
	}
	return dst
}

func inBranch(s catalog.Snapshot) bool {
	d, ok := s.Get(desc.ClassDatabase, s.Database()).(*desc.Database)
	return ok && d.Root != 0
}

// queues reports whether writers leave the changes of a view to its job. A branch has no jobs.
func queues(s catalog.Snapshot, state *desc.Relation) bool {
	return state.Dataflow.Deferred && !inBranch(s)
}

// subscriber collects a table's changes for one view.
type subscriber struct {
	state   *desc.Relation
	queues  bool
	taps    []tap
	pending chunk
	// published is the length of the prefix of pending that is in the transaction's list already.
	published int
	// changed reports whether there were changes since the last delivery, even if pending no longer has them.
	changed bool
}

// capture implements dml.Capture.
type capture struct {
	m             Maintainer
	subscribers   []subscriber
	affected      []types.OID // the immediate views that a change can reach
	before, after []byte
	// base and top delimit the latest consecutive deltas that publish has added.
	base, top *delta
}

// Capture returns what a writer of a table reports its changes to, or nil if no view needs them.
func (m Maintainer) Capture(table *desc.Relation) (dml.Capture, error) {
	snapshot, err := m.env.Catalog()
	if err != nil || len(catalog.DataflowStates(snapshot)) == 0 {
		return nil, err
	}
	c, g, affected := &capture{m: m}, graphOf(snapshot), map[types.OID]bool{}
	for _, state := range g.readersOf(snapshot, table) {
		if taps := tapsOf(snapshot, state.Dataflow.Feeds, table); taps != nil {
			c.subscribers = append(c.subscribers, subscriber{state: state, queues: queues(snapshot, state), taps: taps})
		}
	}
	if c.subscribers == nil {
		return nil, nil
	}
	g.findAffected(snapshot, table, affected)
	c.affected = slices.Sorted(maps.Keys(affected))
	return c, nil
}

func (c *capture) Lock() error {
	for _, view := range c.affected {
		if err := c.m.env.LockRelation(view, kv.RowExclusive); err != nil {
			return err
		}
	}
	return nil
}

func (c *capture) Fork() dml.Capture {
	fork := &capture{m: c.m, subscribers: slices.Clone(c.subscribers), affected: c.affected}
	for i, s := range fork.subscribers {
		fork.subscribers[i] = subscriber{state: s.state, queues: s.queues, taps: s.taps}
	}
	return fork
}

func (c *capture) Add(before, after []*vector.Vector, i int) error {
	for k := range c.subscribers {
		s := &c.subscribers[k]
		for _, t := range s.taps {
			c.before, c.after = t.encode(c.before[:0], before, i), t.encode(c.after[:0], after, i)
			if before != nil && after != nil && bytes.Equal(c.before, c.after) {
				continue
			}
			if before != nil {
				s.pending = s.pending.append(t.feed, c.before, -1)
			}
			if after != nil {
				s.pending = s.pending.append(t.feed, c.after, 1)
			}
		}
		if len(s.pending) >= threshold.ImmediateViewChunkBytes {
			c.retract()
		}
		if err := s.deliverIfFull(c.m); err != nil {
			return err
		}
	}
	c.register()
	return nil
}

func (c *capture) Flush() (err error) {
	if c.top != nil && c.top.bytes > threshold.MaxPendingViewBytes {
		c.retract()
	}
	for i := 0; i < len(c.subscribers) && err == nil; i++ {
		err = c.subscribers[i].deliver(c.m)
	}
	if err != nil {
		return err
	}
	c.unregister()
	return c.m.check()
}

func (s *subscriber) deliverIfFull(m Maintainer) error {
	if len(s.pending) < threshold.DeferredViewChunkBytes || len(s.pending) < threshold.ImmediateViewChunkBytes && !s.queues {
		return nil
	}
	return s.deliver(m)
}

func (s *subscriber) deliver(m Maintainer) error {
	changes, changed, view := s.pending[s.published:], s.changed, s.state.Dataflow.View
	if s.pending, s.published, s.changed = nil, 0, false; len(changes) == 0 && !changed {
		return nil
	}
	mode := kv.RowExclusive
	if s.queues {
		mode = kv.AccessShare
	}
	if err := m.env.LockRelation(view, mode); err != nil { // against DROP
		return err
	}
	snapshot, err := m.env.Catalog()
	if err != nil {
		return err
	}
	switch state := catalog.DataflowState(snapshot, view); {
	case state == nil:
		return nil
	case state.Storage != s.state.Storage:
		return pgerr.Newf(pgerr.ObjectInUse, "materialized view \"%s\" was refreshed within a statement that changes its tables", snapshot.Relation(view).Name)
	case len(changes) == 0:
		return nil
	case queues(snapshot, state):
		return m.env.Txn.Put(m.queueKey(state), changes)
	default:
		return m.postpone(state, changes)
	}
}
