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
	"datapunk/server/cluster/follower"
	"datapunk/sql/logical"
)

type sinceKey struct{}

// filled summarizes when the relations of a catalog got their current storages (desc.Relation.Since).
type filled struct {
	newest, newestCopy uint64 // the greatest Since of all relations, and of those in copied
	copied             []*desc.Relation
}

func filledIn(snapshot catalog.Snapshot) *filled {
	return snapshot.MemoLocal(sinceKey{}, func() any {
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

// outdatedSnapshot returns the transaction's snapshot timestamp if it predates the current storage of some table or index
// (desc.Relation.Since), and otherwise 0. Such a transaction needs different plans from all others.
func (s *Session) outdatedSnapshot(snapshot catalog.Snapshot) uint64 {
	if s.env.Txn == nil || s.newest {
		return 0
	} else if s.env.Txn.Options().Isolation == kv.ReadCommitted {
		return s.outdatedBorrowedSnapshot(snapshot)
	}
	if b := &s.standby; b.Coordinates { // a follower's descriptors have no Since
		if b.AtSnapshot == nil {
			b.AtSnapshot = snapshot
		}
		if b.AtSnapshot.Version() == snapshot.Version() {
			return 0
		}
		return s.transactionSnapshot()
	}
	newest := filledIn(snapshot).newest
	if newest == 0 {
		return 0
	}
	if at := s.transactionSnapshot(); at < newest {
		return at
	}
	return 0
}

// outdatedBorrowedSnapshot is the READ COMMITTED case, for a function that uses its caller's snapshot. That may be older than an
// index or a rewrite, since the function locks its tables only when it comes to them, and since no lock prevents compression.
func (s *Session) outdatedBorrowedSnapshot(snapshot catalog.Snapshot) uint64 {
	view := s.calls.Borrowed()
	if view == nil {
		return 0
	} else if then := s.catalogAtSnapshot(); then != nil && then.Version() != snapshot.Version() {
		return uint64(view.Snapshot())
	}
	if s.env.CatalogChanges != nil { // only the work of others counts
		if committed, err := s.engine.Catalog.Latest(s.env.Database.OID); err == nil {
			snapshot = committed
		}
	}
	if at := uint64(view.Snapshot()); at < filledIn(snapshot).newest {
		return at
	}
	return 0
}

// followerView is an open view that was taken on a follower under READ COMMITTED, with the catalog from just before it.
type followerView struct {
	view    kv.View
	catalog catalog.Snapshot
}

// newView takes a view of the transaction. language.CloseView releases it.
func (s *Session) newView(ctx context.Context) (kv.View, error) {
	before := s.standby.Catalog
	if s.standby.Coordinates {
		before, _ = s.latestCatalog() // if the database is gone, the next query says so
	}
	view, err := s.env.Txn.View(ctx)
	if view = s.extensions().views.Attach(view); err == nil && before != nil && s.env.Txn.Options().Isolation == kv.ReadCommitted {
		s.followerViews = append(s.followerViews, followerView{view, before})
	}
	return view, err
}

// catalogAtSnapshot returns the catalog from just before the snapshot of the next query, if that was taken on a follower and may be
// older than the query's catalog. Otherwise it returns nil. A follower compares the two, since its descriptors have no Since.
func (s *Session) catalogAtSnapshot() catalog.Snapshot {
	for _, v := range s.followerViews {
		if v.view == s.calls.Borrowed() {
			return v.catalog
		}
	}
	if s.standby.Coordinates {
		return s.standby.AtSnapshot
	}
	return nil
}

// errCompressed says that a table was compressed between planning a statement and taking its snapshot. Most callers plan again.
var errCompressed = fmt.Errorf("session: table was compressed: %w", kv.ErrWriteConflict)

// scans reports whether a plan scans a table for which the predicate holds.
func scans(p *plan.Plan, is func(*desc.Relation) bool) (found bool) {
	for _, root := range p.Trees() {
		plan.Walk(root, func(n plan.Node) {
			scan, ok := n.(*plan.Scan)
			found = found || ok && is(scan.Table)
		})
	}
	return found
}

// followCompression returns the view that an execution must read instead of its new one. Compression does not wait for readers,
// so their catalog or snapshot may predate it.
func (x *execution) followCompression(ctx context.Context, view kv.View) (kv.View, error) {
	s := x.session
	if !s.isLatest(x.catalog) && s.kind != login.FragmentWorker {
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
	at := s.outdatedSnapshot(x.catalog)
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
	if newest := filledIn(x.catalog).newestCopy; newest == 0 || newest <= s.transactionSnapshot() {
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

// transactionSnapshot returns the snapshot timestamp of a transaction above READ COMMITTED. It takes the snapshot if there is none
// yet.
func (s *Session) transactionSnapshot() uint64 {
	ctx := s.engine.Context
	if i := s.mu.running; i != nil && s.engine.Placement().Has(uint32(s.env.Database.OID)) { // it may wait for other nodes
		ctx = i
	}
	view, err := s.env.Txn.View(ctx)
	if err != nil {
		return math.MaxUint64 // the statement will report the error when it opens its view
	}
	defer view.Close()
	return uint64(view.Snapshot())
}

// withLeaving lets a transaction keep seeing the partitions of its snapshot while they are detached concurrently.
func (s *Session) withLeaving(latest catalog.Snapshot) catalog.Snapshot {
	if !s.env.Queried || s.env.Txn == nil || s.newest || s.env.Txn.Options().Isolation == kv.ReadCommitted {
		return latest
	}
	return s.engine.Catalog.WithDetachingPartitions(latest, s.transactionSnapshot)
}

// writable refuses to lock or change rows of a table that was rewritten after the transaction's snapshot.
func (s *Session) writable(snapshot catalog.Snapshot, uses []logical.Use) error {
	at := s.outdatedSnapshot(snapshot)
	if then := s.catalogAtSnapshot(); at != 0 && then != nil {
		return follower.CheckSameStorage(then, snapshot, uses)
	}
	for _, u := range uses {
		if r := snapshot.Relation(u.Relation); at != 0 && r != nil && u.Mode > uint8(kv.AccessShare) && r.At(at).Storage != r.Storage {
			return kv.ErrWriteConflict
		}
	}
	return nil
}
