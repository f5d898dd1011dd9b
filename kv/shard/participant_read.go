package shard

import (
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
		r.snapshot = view.Snapshot()
	}
	switch o.kind {
	case opGet, opGetAndLock:
		if r.latest.Value, r.latest.Found, err = view.Get(ctx, o.key); r.latest.Found && o.kind == opGetAndLock {
			err = p.tryLock(ctx, o, r)
		}
	case opGetEach:
		r.rows, r.read, err = getEach(ctx, view, &o.keys)
	case opLockRows:
		err = p.lockRows(ctx, o, r)
	case opLockRow:
		key, strength := o.key, kv.Strength(o.number)
		if err = p.lock(ctx, o.wait, func(ctx context.Context, w kv.Wait) error { return p.txn.LockRow(ctx, key, strength, w) }); err != nil {
			return err
		}
		r.latest, err = p.txn.Latest(ctx, o.key) // saves the round trip that usually follows
	case opLatest:
		if o.at != 0 {
			r.latest, err = p.txn.LatestAt(o.key, o.at)
		} else {
			r.latest, err = p.txn.Latest(ctx, o.key)
		}
	case opReadOverflow:
		r.rows, r.read, err = p.readValues(&o.keys)
	case opScan:
		if o.scan.search != nil {
			return p.search(ctx, view, o, r)
		}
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
func getEach(ctx context.Context, view kv.View, keys *kv.Batch) (rows kv.Batch, read int, err error) {
	chunk := make([][]byte, 0, min(keys.Len(), 16))
	for err == nil && read < keys.Len() && len(rows.Values) < maxReplyBytes {
		for chunk = chunk[:0]; read < keys.Len() && len(chunk) < cap(chunk); read++ {
			chunk = append(chunk, keys.Key(read))
		}
		err = view.GetEach(ctx, chunk, rows.Append)
	}
	return rows, read, err
}

// prepareRead opens the view that operation o reads, if it names one. It then waits for the prepared transactions that
// wrote o's keys, since they may already have committed in another group.
func (p *participant) prepareRead(ctx context.Context, o *operation) (view kv.View, err error) {
	l, at := p.leader, commit.Latest
	if p.serializable && p.fixed == 0 {
		if err := p.fix(ctx, o.view.at); err != nil {
			return nil, err
		}
	}
	if o.view.id == 0 {
		err = l.confirm(ctx)
	} else if view, err = p.view(ctx, &o.view); err == nil {
		at = view.Snapshot()
	}
	if err != nil {
		return nil, err
	}
	return view, l.AwaitPending(ctx, at, o.dependsOn)
}

// dependsOn reports whether a prepared transaction wrote keys that the operation reads.
func (o *operation) dependsOn(other *commit.Pending) bool {
	switch o.kind {
	case opScan, opOpenView:
		return other.Buckets.Has(o.bucket) && other.Keys.Overlaps(kv.Span{Start: o.key, End: o.value})
	case opLockRow, opLockRows:
		if !other.Creates { // the row lock itself waits for the writer
			return false
		}
	}
	for i := range o.keys.Len() {
		if other.Keys.Has(o.keys.Key(i)) {
			return true
		}
	}
	return other.Keys.Has(o.key)
}

// view returns the view that ref names, and opens it on first use.
func (p *participant) view(ctx context.Context, ref *viewRef) (view kv.View, err error) {
	if i := slices.IndexFunc(p.views, func(v openView) bool { return v.id == ref.id }); i >= 0 {
		return p.views[i].View, nil
	}
	switch l := p.leader; {
	case ref.at == 0:
		view, err = p.viewOfBucket(ctx, ref)
	case !l.store.Timestamps().Exact(ref.at):
		err = kv.ErrTooOld
	default:
		if err = l.OpenSnapshot(ctx, ref.at); err == nil {
			view, err = p.txn.TryViewAt(ref.at, ref.command)
		}
	}
	if err == nil {
		p.views = append(p.views, openView{view, ref.id})
	}
	return view, err
}

// viewOfBucket opens a view for reading a single bucket, at a snapshot that this group chooses instead of the timestamp
// oracle. It returns commit.ErrMoved if the bucket has left the group.
func (p *participant) viewOfBucket(ctx context.Context, ref *viewRef) (now kv.View, err error) {
	if ref.newest {
		now, err = p.txn.Newest(ctx)
	} else {
		now, err = p.txn.View(ctx)
	}
	if err != nil {
		return nil, err
	}
	defer now.Close()
	at, err := p.leader.LocalSnapshot(ctx, ref.bucket, now.Snapshot())
	if err == nil && ref.colocation != 0 && ref.bucket != placement.AnyBucket {
		c := commit.Claim{Colocation: ref.colocation, Moves: ref.moves}
		c.Buckets.Add(ref.bucket)
		err = p.leader.Owns(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	return p.txn.ViewAt(at, ref.command), nil
}

// fetch reads up to o.number rows of a scan.
func (p *participant) fetch(ctx context.Context, o *operation, r *result) error {
	s, limit, sample := p.scans[o.scan.id], int(o.number), o.sampling()
	if s == nil { // it was opened in an earlier leader term
		return clientError(p.leader.group, commit.ErrNotLeader)
	}
	for examined := 0; !r.rows.Full(limit) && (examined < maxExamined || s.prefilter == nil && sample == nil); {
		if err := s.Next(ctx, &s.batch, min(max(limit, examined), maxStep)); err != nil {
			return err
		}
		if r.done = s.batch.Len() == 0; r.done {
			p.closeScan(s.id)
			break
		}
		n := s.batch.Len()
		examined += n
		s.reduce(ctx, p.leader.node)
		r.read += n - s.batch.Len()
		if sample == nil {
			r.rows.Keys, r.rows.Values = slices.Grow(r.rows.Keys, len(s.batch.Keys)), slices.Grow(r.rows.Values, len(s.batch.Values))
		}
		for i := range s.batch.Len() {
			key := s.batch.Key(i)
			if f := s.filter; f != nil && !f.buckets.Has(f.rule.Bucket(key)) {
				continue
			} else if sample != nil && sample.hash(key) > sample.threshold() {
				r.read++
				continue
			}
			appendRow(&r.rows, &s.batch, i)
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
