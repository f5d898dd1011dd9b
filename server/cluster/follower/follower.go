// Package follower chooses the snapshots that sessions read on a follower, and keeps the follower's in-memory state current.
//
// As on a hot standby, these sessions are read-only. Replayed commits take no locks, never wait, and cancel no query. Instead
// of relying on locks, a statement reads both rows and catalog as of one point in time: its own start or, above READ COMMITTED,
// that of its transaction's first query.
package follower

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/cluster/member"
	"datapunk/server/replication"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	// Member returns nil unless the node is in a cluster.
	Member  func() *member.Member
	Follows func() bool
	// FollowsLeader reports whether the node follows a cluster's leader rather than an archive.
	FollowsLeader func() bool
	// IsFragment is true if the session runs a query fragment for another node.
	IsFragment bool
	// CatalogChanged returns the last redone commit that changed the catalog.
	CatalogChanged func() uint64
	// ArchiveStandby returns nil unless the node replays an archive.
	ArchiveStandby func() replication.Standby
}

// State is the moment that a transaction on a follower reads.
type State struct {
	On          bool   // the transaction began while the node followed
	Coordinates bool   // likewise, but it reads the leaders' data; on is then false
	Due         bool   // the statement has not chosen its moment yet
	Probed      bool   // it only queries the node's role, which is valid however far the node lags
	CatchUp     bool   // the session has yet to wait for the commits from before it connected
	Balanced    bool   // the session could have run on any node, so it does not write on a leader either
	rights      uint64 // the catalog version whose access rules catalog has, if that is not its own
	Catalog     catalog.Snapshot
	// AtSnapshot is a coordinating transaction's catalog from just before its one snapshot, or nil.
	AtSnapshot catalog.Snapshot
	partial    bool       // the snapshot is within a cut
	view       kv.View    // of aside, which keeps the rows of the moment; nil before the first
	aside      kv.Session // made when it is first needed
	reader     kv.Txn
}

// End lets go of the moment.
func (b *State) End() {
	if b.reader != nil {
		b.reader.Rollback()
	}
	*b = State{aside: b.aside, CatchUp: b.CatchUp, Balanced: b.Balanced}
}

// Advance is the catalog of the statement's moment, which it chooses if that is due. It is nil once the
// transaction reads as on a leader.
func (b *State) Advance(env *Env) (catalog.Snapshot, error) {
	o := env.Txn.Options()
	if b.Catalog != nil && env.Queried && o.Isolation != kv.ReadCommitted {
		return b.withCurrentRights(env)
	}
	if o.Isolation == kv.Serializable && b.Probed { // it reads no rows
		o.Isolation = kv.RepeatableRead
	} else if o.Isolation == kv.Serializable {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot use serializable mode in a hot standby").WithHint("You can use REPEATABLE READ instead.")
	}
	view, now, partial, err := b.freshView(env)
	if err != nil {
		return nil, err
	}
	if o.Snapshot = view.Snapshot(); !env.Follows() { // checked last, since a leader changes the catalog without notice
		o.Snapshot = 0
	}
	env.Txn.SetOptions(o)
	switch b.Due = false; {
	case env.Txn.Options().Snapshot != o.Snapshot: // it has its snapshot for good
		view.Close()
	case o.Snapshot == 0:
		b.End()
	default:
		if b.view != nil {
			b.view.Close()
		}
		b.view, b.Catalog, b.partial = view, now, partial
	}
	return b.Catalog, nil
}

// withCurrentRights returns the catalog of a transaction that keeps its snapshot, under the access rules that hold now.
func (b *State) withCurrentRights(env *Env) (catalog.Snapshot, error) {
	if env.IsFragment { // it has the catalog of the leader's statement
		return b.Catalog, nil
	}
	if ms := setting.MaxStaleness.In(env); ms >= 0 && env.FollowsLeader() {
		env.Member().TryFresh(time.Duration(ms) * time.Millisecond) // a long dump has to outlive an election
	}
	now, err := env.Catalogs.Latest(env.Database.OID)
	if err != nil {
		env.Terminate(sqlerror.DatabaseDropped())
		return nil, sqlerror.DatabaseDropped()
	}
	if version := now.Version(); version != b.Catalog.Version() && version != b.rights {
		b.Catalog, b.rights = env.Catalogs.WithRights(b.Catalog, now), version
	}
	b.Due = false
	return b.Catalog, nil
}

// freshView returns a view that is fresh enough, and the catalog that belongs to it.
func (b *State) freshView(env *Env) (_ kv.View, _ catalog.Snapshot, partial bool, _ error) {
	ctx := cmp.Or(env.Context(), env.NodeContext)
	if ms := setting.MaxStaleness.In(env); ms >= 0 && env.FollowsLeader() && !b.Probed {
		if b.CatchUp {
			ms = 0
		}
		if err := env.Member().Fresh(ctx, time.Duration(ms)*time.Millisecond); errors.Is(err, member.ErrBehind) {
			return nil, nil, false, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "this node cannot make sure that it is within %s of the leader", stalenessSetting).
				WithDetail("It has no leader, or is far behind.").WithHint("SET %s = -1 reads what it has. datapunk.quorum_status tells more.", stalenessSetting)
		} else if err != nil {
			return nil, nil, false, err
		}
		b.CatchUp = false
	}
	if b.aside == nil {
		b.aside = catalog.Confine(env.DB.NewSession(), env.Database)
	}
	if b.reader == nil {
		b.reader = b.aside.Begin(kv.TxnOptions{ReadOnly: true})
	}
	for {
		view, partial, err := b.viewBetweenCuts(ctx, env)
		if err != nil {
			return nil, nil, false, err
		}
		// A commit publishes its catalog before a view can have it, so the catalog is never behind.
		now, err := env.Catalogs.Latest(env.Database.OID)
		if err == nil && env.CatalogChanged() <= uint64(view.Snapshot()) {
			return view, now, partial, nil
		}
		if view.Close(); pgerr.Is(err, pgerr.UndefinedDatabase) { // the leader knows nothing of this session
			env.Terminate(sqlerror.DatabaseDropped())
			return nil, nil, false, sqlerror.DatabaseDropped()
		} else if err != nil {
			return nil, nil, false, err
		}
		runtime.Gosched()
	}
}

// viewBetweenCuts returns a new view. On a standby it waits for the rest of a cut that is applied in parts. If replay has stopped
// there it returns a partial view, since the standby could otherwise be neither examined nor promoted.
func (b *State) viewBetweenCuts(ctx context.Context, env *Env) (_ kv.View, partial bool, _ error) {
	pauses := retry.Policy{First: time.Millisecond, Max: 100 * time.Millisecond}
	for n := 0; ; n++ {
		pause, archive := pauses.Limit(n), env.ArchiveStandby()
		view, err := b.reader.View(ctx)
		if err != nil || archive == nil {
			return view, false, err
		}
		partial, err := shard.WithinCut(ctx, view)
		if err == nil && !partial {
			return view, false, nil
		}
		if partial && pause == pauses.Max && archive.Stopped(ctx) && ctx.Err() == nil {
			return view, true, nil
		}
		if view.Close(); err == nil {
			err = clock.Sleep(ctx, clock.Wall{}, pause)
		}
		if err != nil {
			return nil, false, err
		}
	}
}

// CheckWhole refuses the user's relations at a moment that may have only a part of a transaction.
func (b *State) CheckWhole(uses []logical.Use) error {
	if !b.On || !b.partial || !slices.ContainsFunc(uses, func(u logical.Use) bool { return u.Relation >= desc.FirstUser }) {
		return nil
	}
	return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "tables cannot be read, since replay has stopped within a cut").
		WithDetail("The standby may have only a part of a transaction across shards.").WithHint("Remove the cause that datapunk.standby_status shows.")
}

const stalenessSetting = "datapunk.max_staleness"

// CheckSameStorage refuses the tables that a follower cannot read at a snapshot, since it does not know their former storage.
// atSnapshot is the catalog from just before that snapshot, and current the one of the query.
func CheckSameStorage(atSnapshot, current catalog.Snapshot, uses []logical.Use) error {
	for _, u := range uses {
		table := current.Relation(u.Relation)
		if table == nil {
			continue
		}
		for _, now := range table.InheritanceTree(current) {
			if then := atSnapshot.Relation(now.OID); then != nil && (then.Storage != now.Storage || then.Leaving != now.Leaving) {
				return pgerr.Newf(pgerr.TRSerializationFailure, "could not serialize access because \"%s\" was rewritten after the snapshot", now.Name)
			}
		}
	}
	return nil
}

// BuiltAfter reports whether a snapshot may lack entries of an index, given the catalog from just before it.
func BuiltAfter(atSnapshot catalog.Snapshot, index *desc.Relation) bool {
	then := atSnapshot.Relation(index.OID)
	return then == nil || then.Storage != index.Storage || then.Index.Invalid
}

// Close releases the state that outlives transactions.
func (b *State) Close() {
	if b.aside != nil {
		b.aside.Close()
	}
}
