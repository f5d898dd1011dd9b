package distsql

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"maps"

	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
	"datapunk/kv/shard"
	"datapunk/kv/shard/placement"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// A fragment runs in its own session as the superuser: its statement has checked the privileges, and it calls nothing that depends
// on the role (fragment.H3). It takes no locks: the statement holds them on the leader, and followers need none. The response is a
// series of frames: a row count (4 bytes), a length (4 bytes) and the block. A frame without rows ends it; its block, if any, is an
// error in JSON.

// frameBytes is the size at which a frame is sent even if it has few rows.
const frameBytes = 64 << 10

// receiptFrame is the row count of a frame that has a receipt in JSON.
const receiptFrame = 1<<31 - 1

// Serve runs a fragment for the leader and writes the response. It stops when ctx ends.
func (e *Node) Serve(ctx context.Context, text []byte, w io.Writer) {
	var o request
	err := json.Unmarshal(text, &o)
	e.respond(ctx, &o, w, func(s Worker) error {
		if err != nil {
			return err
		}
		m := s.Env().Member()
		limited, cancel := context.WithTimeout(ctx, m.Election)
		defer cancel()
		if err := m.Fresh(limited, 0); err != nil { // catch up with the Raft log
			return err
		}
		if o.Shards != nil {
			latest, err := e.Catalog.Latest(s.Env().Database.OID)
			if err != nil {
				return err
			}
			return o.Shards.borrow(ctx, s, latest, o.Range)
		}
		return e.withSnapshot(limited, o.Moment, func(m *Snapshot) error {
			then, err := m.catalogs(s.Env().Database.OID)
			if err != nil {
				return err
			}
			return s.ReadAt(ctx, m.at, then)
		})
	})
}

// respond runs a fragment at the snapshot that pin chooses.
func (e *Node) respond(ctx context.Context, o *request, to io.Writer, pin func(Worker) error) {
	w := bufio.NewWriterSize(to, 64<<10)
	frame := func(rows int, data []byte) error {
		_, _ = w.Write(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(rows)), uint32(len(data))))
		_, err := w.Write(data)
		return err
	}
	var block, failure []byte
	var few *vector.Batch // rows that wait for more, since a frame costs as much as many rows
	send := func(b *vector.Batch) error {
		if b == nil || b.Rows() == 0 {
			return nil
		}
		block = spill.Encode(block[:0], b)
		return frame(b.Rows(), block)
	}
	err := e.run(ctx, o, pin, func(b *vector.Batch) error {
		if few == nil && b.Rows() >= threshold.MinShippedRows {
			return send(b)
		}
		if few == nil {
			few = &vector.Batch{}
			for _, c := range b.Cols {
				few.Cols = append(few.Cols, vector.New(c.Type, 1))
			}
		}
		if few.AppendRows(b.Cols, b.Selection(nil)); few.N < threshold.MinShippedRows && spill.Size(few) < frameBytes {
			return nil
		}
		defer func() { few = nil }()
		return send(few)
	})
	if err == nil {
		err = send(few)
	}
	if err == nil && o.receipt != nil {
		block, _ = json.Marshal(o.receipt)
		err = frame(receiptFrame, block)
	}
	if err != nil {
		failure, _ = json.Marshal(pgerr.Of(err))
	}
	_ = errors.Join(frame(0, failure), w.Flush()) // the reader notices a failure
}

// run executes a fragment in a new worker session.
func (e *Node) run(ctx context.Context, o *request, pin func(Worker) error, out func(*vector.Batch) error) (err error) {
	defer func() {
		if fault := recover(); fault != nil { // fail the fragment, not the node
			err = pgerr.Internal("%v", fault)
		}
	}()
	settings := map[string]string{"statement_timeout": "0", "default_transaction_isolation": "read committed", "datapunk.as_of": ""}
	maps.Copy(settings, o.Settings)
	return e.RunWorker(ctx, o.Database, settings, datetime.Timestamp(o.Now), func(statement context.Context, w Worker) error {
		if o.OID != 0 && o.OID != w.Env().Database.OID { // this node has not replayed a rename yet
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "another database has the name \"%s\" on this node", o.Database)
		}
		if err := errors.Join(ctx.Err(), pin(w)); err != nil {
			return err
		}
		if o.Loan != nil {
			return e.runLent(statement, w, o, out)
		}
		return e.execute(statement, w, o, out)
	})
}

// fragmentPlan is a cached plan. For a fragment on shards, the placement decides which indexes it may use.
type fragmentPlan struct {
	plan      *plan.Plan
	placement *placement.Map
}

// execute runs a fragment through the plan cache.
func (e *Node) execute(ctx context.Context, w Worker, o *request, out func(*vector.Batch) error) error {
	snapshot, timeless := w.PinnedCatalog(), *o
	timeless.Moment, timeless.At, timeless.Now = 0, 0, 0
	if o.Shards != nil {
		timeless.Shards = new(*o.Shards)
		timeless.Shards.Snapshot = nil
	}
	key, err := json.Marshal(timeless)
	if err != nil {
		return err
	}
	plans := cacheOf[fragmentPlan](snapshot)
	cached, reusable := plans.take(string(key), w.Env().Now()), o.Shards == nil || o.Loan == nil && !w.HasOldSnapshot()
	var current *placement.Map
	if o.Shards != nil {
		current = shard.Of(w.Env().Txn).Placement()
	}
	if !reusable || cached.value.placement != current {
		cached.value.plan = nil
	}
	var q *logical.Query
	var params []*vector.Vector
	if cached.value.plan != nil {
		_, params, err = o.vectors(snapshot)
	} else {
		q, params, err = e.Coordinator(w.Env()).bindRequest(snapshot, o)
	}
	if err != nil {
		return err
	}
	p, err := w.Execute(ctx, cached.value.plan, q, params, o.trace.wrapper(), out)
	o.trace.ran(p, params)
	if p != nil && !p.Fixed && reusable {
		plans.put(string(key), cacheEntry[fragmentPlan]{fragmentPlan{p, current}, cached.made})
	}
	return err
}
