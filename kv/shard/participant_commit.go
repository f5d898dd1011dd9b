package shard

import (
	"context"
	"encoding/binary"
	"errors"

	"datapunk/kv"
	"datapunk/kv/shard/commit"
)

// commit runs a step of the commit protocol.
func (p *participant) commit(ctx context.Context, o *operation, r *result) error {
	l := p.leader
	if o.kind == opVote || o.kind == opPrepare || o.kind == opCommit {
		if err := l.fence.pass(p, o.generation); err != nil {
			return err
		}
		p.closeReads()
	}
	switch o.kind {
	case opPrepare:
		if err := p.txn.Prepare(ctx, nameOf(p.id), appendGroup(nil, kv.GroupID(o.number))); err != nil {
			return err
		}
		p.pending.Prepared, p.pending.Primary = true, kv.GroupID(o.number)
		fallthrough
	case opVote:
		r.vote = l.Vote(p.pending)
	case opRaise:
		l.Raise(p.id, o.epoch)
	case opDecide:
		if err := p.txn.Put(decisionKey(p.id), append(binary.BigEndian.AppendUint64(nil, uint64(o.epoch)), o.value...)); err != nil {
			return err
		}
		return l.Decide(ctx, p.id, o.epoch, func() error { return p.commitStore(ctx, r) })
	case opCommit:
		if err := l.Reach(ctx, o.epoch); err != nil {
			return err
		}
		return p.commitStore(ctx, r)
	case opFinish, opAbort:
		if p.pending.Prepared {
			return l.Finish(ctx, p.id, commit.Status{Committed: o.kind == opFinish, Epoch: o.epoch})
		}
	}
	return nil
}

// commitStore commits the transaction, and reports its timestamp as the result's snapshot.
func (p *participant) commitStore(ctx context.Context, r *result) (err error) {
	var watcher kv.Watcher
	if len(p.steps) > 0 {
		watcher = p.leader.db.host.Watcher()
		for i := range p.steps {
			if err := watcher.Step(&p.steps[i]); err != nil {
				return err
			}
		}
		p.txn.OnCommit(watcher.Applied)
	}
	switch r.snapshot, err = p.txn.Commit(ctx); {
	case err == nil && watcher != nil:
		watcher.Shown(r.snapshot)
	case errors.Is(err, kv.ErrClosed), errors.Is(err, kv.ErrDeposed):
		return commit.ErrUnknown
	}
	return err
}
