package shard

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

func (v *view) Scan(span kv.Span, opts kv.ScanOptions) kv.Scanner {
	if v.readsLocally(storageOf(span.Start)) {
		return v.View.Scan(span, opts)
	}
	return v.t.newScanner(v, span, opts)
}

// LatestScan implements kv.Txn. If opts.Since is set and the storage is not in the node's own store, committed rows are
// reported with the maximum timestamp instead of their real version.
func (t *Txn) LatestScan(span kv.Span, opts kv.ScanOptions) kv.Scanner {
	if t.isLocal(storageOf(span.Start)) {
		return t.Txn.LatestScan(span, opts)
	}
	return t.newScanner(nil, span, opts)
}

// scanner merges the scans of several groups in key order.
type scanner struct {
	t       *Txn
	view    *view // nil for the latest rows
	span    kv.Span
	options kv.ScanOptions
	search  []byte // an index search whose results replace the span, or nil
	started bool
	local   kv.Scanner // used instead of inputs if the span is in the local store
	inputs  []*input

	buckets   *placement.BucketSet // if not nil, only these buckets are needed
	prefilter []byte
	sampling  []byte // the seed and threshold of a sampling scan, or nil
	skipped   int64  // rows that the groups dropped by prefilter or sampling
}

// input is the part of a scanner that reads from one Raft group: the last batch of rows received, and the index of the
// next row in it.
type input struct {
	branch  *branch
	request operation // the next request to send
	result  result
	next    int
}

func (t *Txn) newScanner(v *view, span kv.Span, opts kv.ScanOptions) *scanner {
	opts.Cached = false // the range cache serves only the node's own store
	return &scanner{t: t, view: v, span: kv.Span{Start: bytes.Clone(span.Start), End: bytes.Clone(span.End)}, options: opts}
}

func (s *scanner) start(ctx context.Context) (err error) {
	var targets []target
	var local bool
	only := placement.AllBuckets()
	if s.buckets != nil {
		only = *s.buckets
	}
	if s.view != nil {
		targets, local, err = s.view.locateSpan(ctx, s.span, only, s.options.Sieve)
	} else {
		targets, local, err = s.t.locateSpan(ctx, s.span, only)
	}
	switch {
	case err != nil:
	case local && s.view != nil:
		s.local = s.view.View.Scan(s.span, s.options)
	case local:
		s.local = s.t.Txn.LatestScan(s.span, s.options)
	default:
		for _, at := range targets {
			err = cmp.Or(err, s.add(ctx, at))
		}
	}
	return err
}

func (s *scanner) add(ctx context.Context, at target) (err error) {
	var f *filter
	if at.buckets != nil {
		f = &filter{*at.rule, *at.buckets}
	}
	in := at.branch.newInput(s.span, scanRef{options: s.options, filter: f, prefilter: s.prefilter})
	in.request.bucket, in.request.scan.search = at.bucket, s.search
	if s.view != nil {
		in.request.view, err = s.view.refFor(ctx, at)
	} else if s.options.Since != 0 {
		in.request.scan.options.Since = s.t.oldestSnapshot()
	}
	s.inputs = append(s.inputs, in)
	return err
}

// oldestSnapshot returns the oldest snapshot of the open views, or 0 if any of them has none yet.
func (t *Txn) oldestSnapshot() (oldest kv.Timestamp) {
	for i, v := range t.views {
		if at := v.since(); i == 0 || at < oldest {
			oldest = at
		}
	}
	return oldest
}

func (b *branch) newInput(span kv.Span, ref scanRef) *input {
	b.t.handles++
	ref.id = b.t.handles
	return &input{branch: b, request: operation{kind: opScan, key: span.Start, value: span.End, bucket: placement.AnyBucket, scan: ref}}
}

func (in *input) drained() bool { return in.next == in.result.rows.Len() }
func (in *input) key() []byte   { return in.result.rows.Key(in.next) }

func (in *input) fetch(ctx context.Context, rows int) (err error) {
	in.request.number = uint64(rows)
	in.result, err = in.branch.call(ctx, &in.request)
	in.request, in.next = operation{kind: opFetch, scan: scanRef{id: in.request.scan.id}}, 0
	return err
}

func (in *input) close() {
	if in.request.kind == opFetch && !in.result.done && in.branch.opened() {
		_ = in.branch.send(&operation{kind: opCloseScan, number: uint64(in.request.scan.id)}) // the branch records any error
	}
}

func (s *scanner) Next(ctx context.Context, batch *kv.Batch, limit int) error {
	if !s.started {
		if err := s.start(ctx); err != nil {
			s.inputs = nil
			return err
		}
		s.started = true
	}
	if s.local != nil {
		return s.local.Next(ctx, batch, limit)
	}
	for batch.Reset(); !batch.Full(limit); {
		for slices.ContainsFunc(s.inputs, (*input).drained) {
			if err := s.refill(ctx, limit); s.view.retry(ctx, err) {
				s.started, s.inputs = false, nil
				return s.Next(ctx, batch, limit)
			} else if err != nil {
				return err
			}
		}
		if len(s.inputs) == 0 {
			break
		}
		first := s.inputs[0]
		for _, in := range s.inputs[1:] {
			if (bytes.Compare(in.key(), first.key()) < 0) != s.options.Reverse {
				first = in
			}
		}
		appendRow(batch, &first.result.rows, first.next)
		first.next++
	}
	for i, version := range batch.Versions {
		if version != 0 && s.view == nil && s.options.Since != 0 {
			batch.Versions[i] = ^kv.Timestamp(0)
		}
	}
	return ctx.Err()
}

// refill fetches more rows for the drained inputs, and removes finished inputs.
func (s *scanner) refill(ctx context.Context, limit int) error {
	drained := slices.DeleteFunc(slices.Clone(s.inputs), func(in *input) bool { return !in.drained() || in.result.done })
	err := each(ctx, drained, func(ctx context.Context, in *input) error {
		if in.request.kind == opFetch {
			in.request.value = s.sampling
		}
		return in.fetch(ctx, limit)
	})
	for _, in := range drained {
		if s.skipped += int64(in.result.read); s.view != nil {
			err = cmp.Or(err, s.view.opened(ctx, in.branch, in.result.snapshot))
		}
	}
	s.inputs = slices.DeleteFunc(s.inputs, func(in *input) bool { return in.drained() && in.result.done })
	return err
}

func (s *scanner) Again(span kv.Span) bool { return s.local != nil && s.local.Again(span) }

func (s *scanner) Close() {
	if s.local != nil {
		s.local.Close()
	}
	for _, in := range s.inputs {
		in.close()
	}
	s.local, s.inputs = nil, nil
}
