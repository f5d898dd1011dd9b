package session

import (
	"context"
	"fmt"
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/asof"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/server/auth/login"
	"datapunk/sql/logical"
)

type sinceKey struct{}

// filled says when the relations of a catalog got their storages.
type filled struct {
	newest, newestCopy uint64 // the greatest Since of all, and of copied
	copied             []*desc.Relation
}

func filledIn(snapshot catalog.Snapshot) *filled {
	return snapshot.Memo(sinceKey{}, func() any {
		f := new(filled)
		for o := range snapshot.All(desc.ClassRelation) {
			r := o.(*desc.Relation)
			if f.newest = max(f.newest, r.Since); r.Before != nil && r.Before.Copied && r.Since != desc.Pending {
				f.newestCopy, f.copied = max(f.newestCopy, r.Since), append(f.copied, r)
			}
		}
		return f
	}).(*filled)
}

// behind is the snapshot of a transaction that keeps one from before some table or index
// was filled (desc.Relation.Since), for which other plans are needed than for all others;
// 0 if it is not so old.
func (s *Session) behind(snapshot catalog.Snapshot) uint64 {
	if s.env.Txn == nil || s.newest {
		return 0
	} else if s.env.Txn.Options().Isolation == kv.ReadCommitted {
		return s.borrowedBehind(snapshot)
	}
	if b := &s.standby; b.Coordinates { // a follower's descriptors have no Since
		if b.AtSnapshot == nil {
			b.AtSnapshot = snapshot
		}
		if b.AtSnapshot.Version() == snapshot.Version() {
			return 0
		}
		return s.keptSnapshot()
	}
	newest := filledIn(snapshot).newest
	if newest == 0 {
		return 0
	}
	if at := s.keptSnapshot(); at < newest {
		return at
	}
	return 0
}

// borrowedBehind is behind for a function that reads its caller's snapshot. No lock keeps compression from outdating that.
func (s *Session) borrowedBehind(snapshot catalog.Snapshot) uint64 {
	if s.calls.Borrows() && s.env.CatalogChanges == nil {
		if newest := filledIn(snapshot).newestCopy; newest != 0 {
			if view, err := s.calls.View(); err == nil && uint64(view.Snapshot()) < newest {
				return uint64(view.Snapshot())
			}
		}
	}
	return 0
}

// errCompressed says that a table was compressed between planning a statement and taking its snapshot. Most callers plan again.
var errCompressed = fmt.Errorf("session: table was compressed: %w", kv.ErrWriteConflict)

// scans reports whether a plan has a scan of a table for which is holds.
func scans(p *plan.Plan, is func(*desc.Relation) bool) (found bool) {
	for _, root := range p.Trees() {
		plan.Walk(root, func(n plan.Node) {
			scan, ok := n.(*plan.Scan)
			found = found || ok && is(scan.Table)
		})
	}
	return found
}

// followCompression returns what an execution reads instead of its new view. Compression does not wait for readers, so
// their catalog or their snapshot may be older than it.
func (x *execution) followCompression(ctx context.Context, view kv.View) (kv.View, error) {
	s := x.session
	if !s.engine.Catalog.IsLatest(x.catalog) && s.kind != login.FragmentWorker {
		if now, err := s.snapshot(); err == nil && now.Version() != x.catalog.Version() && scans(x.plan, func(planned *desc.Relation) bool {
			r := now.Relation(planned.OID)
			return r != nil && r.Before != nil && r.Before.Copied && r.Since != desc.Pending && r.Storage != x.catalog.Relation(r.OID).Storage
		}) {
			return view, errCompressed
		}
	}
	if s.newest {
		return x.followInNewest(ctx, view)
	}
	at := s.behind(x.catalog)
	if at == 0 || at >= filledIn(x.catalog).newestCopy {
		return view, nil
	}
	if !x.locksRows() && !scans(x.plan, func(r *desc.Relation) bool { return r.CopiedSince(at) != nil }) {
		return view, nil
	}
	return asof.New(ctx, s.env.Txn, view, x.catalog, filledIn(x.catalog).copied, &s.unseenWriters), nil
}

// followInNewest is followCompression for the server's own statements, such as cascades, which read the newest rows.
func (x *execution) followInNewest(ctx context.Context, view kv.View) (kv.View, error) {
	s := x.session
	if s.env.Txn.Options().Isolation == kv.ReadCommitted || !x.locksRows() {
		return view, nil
	}
	if newest := filledIn(x.catalog).newestCopy; newest == 0 || newest <= s.keptSnapshot() {
		return view, nil
	}
	var tables []*desc.Relation
	scans(x.plan, func(r *desc.Relation) bool {
		tables = append(tables, r)
		return false
	})
	return asof.Newest(ctx, s.env.Txn, view, tables, &s.unseenWriters)
}

// locksRows reports whether the statement may change or lock rows.
func (x *execution) locksRows() bool {
	return slices.ContainsFunc(x.plan.Uses, func(u logical.Use) bool { return u.Mode > uint8(kv.AccessShare) })
}

// keptSnapshot is the moment that a transaction reads which keeps its snapshot. It takes the snapshot if there is none yet.
func (s *Session) keptSnapshot() uint64 {
	ctx := s.engine.Context
	if i := s.mu.running; i != nil && s.engine.Placement().Has(uint32(s.env.Database.OID)) { // it may wait for other nodes
		ctx = i
	}
	view, err := s.env.Txn.View(ctx)
	if err != nil {
		return math.MaxUint64 // the statement's own view will tell
	}
	defer view.Close()
	return uint64(view.Snapshot())
}

// withLeaving keeps for a transaction the partitions that its snapshot had, while they are detached concurrently.
func (s *Session) withLeaving(latest catalog.Snapshot) catalog.Snapshot {
	if !s.env.Queried || s.env.Txn == nil || s.newest || s.env.Txn.Options().Isolation == kv.ReadCommitted {
		return latest
	}
	return s.engine.Catalog.WithLeaving(latest, s.keptSnapshot)
}

// writable refuses to lock or change rows that the transaction reads where they are no more.
func (s *Session) writable(snapshot catalog.Snapshot, uses []logical.Use) error {
	at := s.behind(snapshot)
	if at != 0 && s.standby.Coordinates {
		return s.standby.CheckSameStorage(snapshot, uses)
	}
	for _, u := range uses {
		if r := snapshot.Relation(u.Relation); at != 0 && r != nil && u.Mode > uint8(kv.AccessShare) && r.At(at).Storage != r.Storage {
			return kv.ErrWriteConflict
		}
	}
	return nil
}
