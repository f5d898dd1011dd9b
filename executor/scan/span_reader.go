package scan

import (
	"bytes"

	"datapunk/executor/op"
	"datapunk/index"
	"datapunk/index/ranked"
	"datapunk/internal/optimization"
	"datapunk/kv"
)

// spanReader reads the keys and values in a scan's queued key spans, which are table rows or index entries. It reads
// them all through a kv.Scanner, whether they come from the store, an index search or a cache.
type spanReader struct {
	*scanContext
	spans    *spanBuilder
	prefetch *prefetcher
	out      *projector     // supplies the conditions to push down to other nodes
	searched index.Searched // set for an index searched by operators, such as GiST or GIN

	span    kv.Span          // the span that scanner is reading
	scanner kv.Scanner       // nil between spans
	remote  kv.RemoteScanner // the same scanner, if it reads from other nodes
	spare   kv.Scanner       // the previous scanner, for reuse
	probes  *probeCache      // lives as long as there is a scanner or a spare
	kept    any              // likewise: index.Reading.Kept
	rows    kv.Batch
	loose   looseScan
	seen    int // rows read since Open
	skipped int // rows that other nodes have filtered out
}

// next reads the next batch of keys and values into s.rows, and returns their number, or 0 after the last span.
func (s *spanReader) next() (int, error) {
	if s.node.DistinctPrefix > 0 {
		if err := s.skipDuplicates(); err != nil {
			return 0, err
		}
	}
	for {
		if s.scanner == nil {
			if err := s.openNext(); s.scanner == nil || err != nil {
				return 0, err
			}
		}
		if s.index == nil && s.rows.Expansion == nil && s.env.Txn.HasOverflow(s.table.Storage()) {
			s.rows.Expansion = s.table.Expansion(s.node.StoredNumbers())
		}
		s.rows.MaxBytes = s.env.Batches.Limit()
		if err := s.scanner.Next(s.env.Context, &s.rows, s.readSize); err != nil {
			return 0, err
		}
		if s.remote != nil {
			skipped := s.remote.Skipped()
			s.count(skipped)
			s.skipped += int(skipped)
			s.CountFiltered(int(skipped), 0)
		}
		n := s.rows.Len()
		if n == 0 {
			s.pause()
			continue
		}
		s.countRead(n)
		s.maybeYield(n)
		if s.seen += n; s.node.MaxRows > 0 && (s.seen > s.node.MaxRows || s.env.FallsBack(optimization.NearestNeighbour)) {
			return 0, op.ErrTooManyRows
		}
		return n, nil
	}
}

// openNext opens a scanner for the next queued span. It leaves s.scanner nil if there is nothing more to read.
func (s *spanReader) openNext() error {
	if len(s.spans.pending) == 0 {
		return nil
	}
	scanner, fresh, err := s.newScanner()
	if err != nil {
		return err
	} else if scanner == nil {
		s.spans.pending = nil
		return nil
	}
	s.scanner, s.span = scanner, s.spans.pop()
	if s.remote, _ = kv.As[kv.RemoteScanner](scanner); fresh && s.remote != nil {
		s.pushDown(s.remote, s.out.conds)
	}
	return nil
}

// newScanner returns a scanner for the next queued span: an index search, prefetched rows, the previous scanner
// repositioned, a point lookup or a new range scan. fresh is true for a new scanner to which the scan's conditions may
// be pushed down.
func (s *spanReader) newScanner() (_ kv.Scanner, fresh bool, err error) {
	e := s.env
	if s.node.Ranking != nil {
		env := &ranked.Env{Context: e.Context, Setting: e.Settings.Setting, Functions: e.Env.Env,
			Memory: e.Space.WorkMem, Cache: e.IndexCache, Txn: e.Txn}
		scanner, err := s.index.Ranked.Scan(env, e.View, s.spans.searchConds[0][0])
		return scanner, false, err
	}
	if s.searched != nil {
		groups, _ := kv.As[kv.GroupSearcher](e.View)
		r := index.Reading{Open: s.opener(), Groups: groups, Rows: s.table.Prefix,
			Back: s.node.Reverse, Each: s.serializable(), Setting: e.Settings.Setting}
		if x := s.index; x.Lists != nil {
			if r.Get, r.Kept = e.View.Get, &s.kept; e.PostingLists != nil {
				r.Backlogged = func() { e.PostingLists.Backlogged(x.Desc.OID, x.Lists) }
			}
		}
		return s.searched.Search(r, s.spans.searchConds), true, nil
	}
	rows, err := s.prefetch.prefetchedSpan()
	switch span := s.spans.pending[0]; {
	case err != nil:
		return nil, false, err
	case rows != nil:
		return &prefetchedScanner{copyScanner{entries: rows, end: rows.Len()}}, false, nil
	case s.spare != nil && s.spare.Again(span):
		scanner := s.spare
		s.spare = nil
		return scanner, false, nil
	case s.looksUpEntries():
		return &entryLookup{e, span.Start}, false, nil
	default:
		scanner := s.view().Scan(span, kv.ScanOptions{Reverse: s.node.Reverse, Limit: s.budget, Cached: e.Uses(optimization.RangeCache)})
		if local, ok := kv.As[kv.PeerScanner](scanner); ok {
			return local.WithPeers(), false, nil
		}
		return scanner, true, nil
	}
}

// unread returns the range of keys that the scan has not read yet, so that another access method or parallel workers
// can take over. It returns false unless exactly one span remains.
func (s *spanReader) unread() (kv.Span, bool) {
	switch {
	case s.scanner == nil && len(s.spans.pending) == 1:
		return s.spans.pending[0], true
	case s.scanner == nil || len(s.spans.pending) > 0 || s.rows.Len() == 0 || s.prefetch.batches != nil:
		return kv.Span{}, false
	}
	last := bytes.Clone(s.rows.Key(s.rows.Len() - 1))
	if s.node.Reverse {
		return kv.Span{Start: s.span.Start, End: last}, true
	}
	return kv.Span{Start: append(last, 0), End: s.span.End}, true
}

// pause ends the current span, and keeps its scanner for reuse.
func (s *spanReader) pause() {
	if s.scanner == nil {
		return
	}
	if s.spare != nil {
		s.spare.Close()
	}
	s.scanner, s.remote, s.spare = nil, nil, s.scanner
}

func (s *spanReader) close() {
	if s.pause(); s.spare != nil {
		s.spare.Close()
		s.spare = nil
	}
	s.probes.close()
	s.probes, s.kept = nil, nil
}
