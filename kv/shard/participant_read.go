package shard

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"datapunk/kv"
	"datapunk/kv/shard/commit"
	"datapunk/kv/shard/placement"
)

type openView struct {
	kv.View
	id int
}

type openScan struct {
	kv.Scanner
	scanRef
	batch   kv.Batch
	reducer func(context.Context, *kv.Batch) // or nil
}

func (p *participant) read(ctx context.Context, o *operation, r *result) (err error) {
	view, err := p.prepareRead(ctx, o)
	if err != nil {
		return err
	}
	if r.snapshot = p.fixed; view != nil {
		r.snapshot = cmp.Or(p.fixed, view.Snapshot())
	}
	switch o.kind {
	case opGet, opGetAndLock:
		if r.latest.Value, r.latest.Found, err = view.Get(ctx, o.key); r.latest.Found && o.kind == opGetAndLock {
			err = p.tryLock(ctx, o, r)
		}
	case opGetEach:
		err = getEach(ctx, view, &o.keys, r)
	case opLockRows:
		err = p.lockRows(ctx, o, r)
	case opLockRow:
		key, strength := o.key, kv.Strength(o.number)
		if err = p.lock(ctx, o.wait, func(ctx context.Context, w kv.Wait) error { return p.txn.LockRow(ctx, key, strength, w) }); err != nil {
			return err
		}
		fallthrough // which saves the usual next call
	case opLatest:
		r.latest, err = p.txn.Latest(ctx, o.key)
	case opReadOverflow:
		r.latest.Found, err = p.txn.ReadOverflow(o.key, func(value []byte) error {
			r.latest.Value = bytes.Clone(value)
			return nil
		})
	case opScan:
		open := p.txn.LatestScan
		if view != nil {
			open = view.Scan
		}
		if p.scans == nil {
			p.scans = map[int]*openScan{}
		}
		p.scans[o.scan.id] = &openScan{Scanner: open(kv.Span{Start: o.key, End: o.value}, o.scan.options), scanRef: o.scan}
		err = p.fetch(ctx, o, r)
	}
	return err
}

// getEach reads keys until the reply is full.
func getEach(ctx context.Context, view kv.View, keys *kv.Batch, r *result) error {
	chunk := make([][]byte, 0, 16)
	for r.read < keys.Len() && len(r.rows.Values) < maxReplyBytes {
		for chunk = chunk[:0]; r.read < keys.Len() && len(chunk) < cap(chunk); r.read++ {
			chunk = append(chunk, keys.Key(r.read))
		}
		if err := view.GetEach(ctx, chunk, r.rows.Append); err != nil {
			return err
		}
	}
	return nil
}

// prepareRead waits until an operation would see all that is visible elsewhere, and returns its view if it has one.
func (p *participant) prepareRead(ctx context.Context, o *operation) (_ kv.View, err error) {
	l := p.leader
	if i := slices.IndexFunc(p.views, func(v openView) bool { return v.id == o.view.id }); i >= 0 {
		return p.views[i].View, nil
	}
	switch {
	case p.serializable && p.fixed == 0:
		err = l.use(ctx, p.fix) // DEFERRABLE may wait for long
	case o.view.cut != 0:
	case o.view.id != 0 || o.kind == opScan || o.kind == opLatest: // S6
		err = l.AwaitWriters(ctx, o.bucket)
	default: // the row's lock does the rest
		err = l.AwaitPending(ctx, func(other *commit.Pending) bool { return other.Prepared && other.Creates })
	}
	if err == nil {
		err = l.confirm(ctx)
	}
	if err != nil || o.view.id == 0 {
		return nil, err
	}
	view, err := p.openView(ctx, o.view)
	if err == nil {
		p.views = append(p.views, openView{view, o.view.id})
	}
	return view, err
}

// fix takes the snapshot of a SERIALIZABLE participant.
func (p *participant) fix(ctx context.Context) error {
	if err := p.leader.AwaitWriters(ctx, placement.AnyBucket); err != nil {
		return err
	}
	view, err := p.txn.View(ctx)
	if err == nil {
		p.fixed = view.Snapshot()
		view.Close()
	}
	return err
}

func (p *participant) openView(ctx context.Context, ref viewRef) (kv.View, error) {
	if ref.cut != 0 && ref.termID != p.leader.termID {
		return nil, clientError(p.leader.group, commit.ErrNotLeader)
	} else if ref.cut != 0 {
		return p.leader.viewAt(p.txn, ref.cut, ref.command)
	}
	take := p.txn.View
	if ref.newest {
		take = p.txn.Newest
	}
	now, err := take(ctx)
	if err != nil {
		return nil, err
	}
	defer now.Close()
	return p.txn.ViewAt(now.Snapshot(), ref.command), nil
}

// fetch reads up to o.number rows of a scan.
func (p *participant) fetch(ctx context.Context, o *operation, r *result) error {
	s, limit := p.scans[o.scan.id], int(o.number)
	if s == nil {
		return errMalformed
	}
	for examined := 0; !r.rows.Full(limit) && (examined < maxExamined || s.prefilter == nil); {
		if err := s.Next(ctx, &s.batch, min(max(limit, examined), maxStep)); err != nil {
			return err
		}
		if r.done = s.batch.Len() == 0; r.done {
			p.closeScan(s.id)
			break
		}
		examined += s.batch.Len()
		s.reduce(ctx, p.leader.node)
		for i := range s.batch.Len() {
			key := s.batch.Key(i)
			if f := s.filter; f != nil && !f.buckets.Has(f.rule.Bucket(key)) {
				continue
			}
			appendRow(&r.rows, &s.batch, i)
			if s.deletions && len(s.batch.Value(i)) == 0 {
				if latest, err := p.txn.Latest(ctx, key); err != nil {
					return err
				} else if !latest.Found {
					r.rows.Versions[r.rows.Len()-1] = 0
				}
			}
		}
	}
	return nil
}

func appendRow(to, from *kv.Batch, i int) {
	if to.Append(from.Key(i), from.Value(i)); i < len(from.Versions) {
		to.Versions = append(to.Versions, from.Versions[i])
	}
}

func (p *participant) closeView(id int) {
	if i := slices.IndexFunc(p.views, func(v openView) bool { return v.id == id }); i >= 0 {
		p.views[i].Close()
		p.views = slices.Delete(p.views, i, i+1)
	}
}

func (p *participant) closeScan(id int) {
	if s := p.scans[id]; s != nil {
		s.Close()
		delete(p.scans, id)
	}
}

func (p *participant) closeReads() {
	for _, s := range p.scans {
		s.Close()
	}
	for _, v := range p.views {
		v.Close()
	}
	p.scans, p.views = nil, nil
}
