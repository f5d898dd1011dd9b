package session

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/note"
	"datapunk/catalog/store"
	timers "datapunk/internal/clock"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/distsql"
	"datapunk/server/member"
	"datapunk/server/stats"
	"datapunk/server/tablestats"
	"datapunk/types/datetime"
)

// On a node that follows, sessions only read, as on a hot standby. The commits that the node redoes take no locks and wait
// for nobody, and nobody is cancelled for them. In place of locks, a statement reads the rows and the catalog of one moment:
// of its own begin, or above READ COMMITTED of that of its transaction's first query.

// role is what the node is in its cluster.
type role struct {
	follows atomic.Bool
	sure    atomic.Pointer[func(context.Context) error] // of a leader: that it still is
	changed atomic.Uint64                               // the last redone commit that changed the catalog

	processes stats.PeerTable
}

// Follow makes the engine that of a follower, before it has sessions. What it returns hears what the store redoes.
func (e *Engine) Follow() kv.Watcher {
	e.role.follows.Store(true)
	return e.NewWatcher()
}

// NewWatcher returns what keeps the engine's memory current with commits that its own sessions have not made.
func (e *Engine) NewWatcher() kv.Watcher {
	return &redone{engine: e, catalog: store.Redone{Store: e.Catalog}, counts: map[kv.StorageID]tablestats.Delta{}}
}

// Lead lets transactions write from now on. Each statement begins with a call of sure.
func (e *Engine) Lead(sure func(context.Context) error) {
	e.Confirm(sure)
	e.role.follows.Store(false)
}

// Confirm sets what Sure calls.
func (e *Engine) Confirm(sure func(context.Context) error) { e.role.sure.Store(&sure) }

// Sure is an error if the node has led, and another may lead now.
func (e *Engine) Sure(ctx context.Context) error {
	if sure := e.role.sure.Load(); sure != nil {
		return (*sure)(ctx)
	}
	return nil
}

// Follows tells whether the node does.
func (e *Engine) Follows() bool { return e.role.follows.Load() }

// followsLeader reports whether the node follows a cluster's leader rather than an archive.
func (e *Engine) followsLeader() bool { return e.Follows() && !e.Replication.OnStandby() }

// redone keeps the engine's memory up with the commits that a follower redoes (kv.Watcher).
type redone struct {
	engine  *Engine
	catalog store.Redone
	counts  map[kv.StorageID]tablestats.Delta
	moment  *distsql.Snapshot  // that the commit is, or nil
	written kv.StorageID       // by the last step
	forks   []uint32           // the new storages that are not empty
	unseen  []tablestats.Delta // of commits that readers do not see yet

	notified []note.Notification // by commits that readers do not see yet
	applied  int                 // so many of them are of commits that are applied
}

func (r *redone) Step(step *kv.Step) (err error) {
	add := func(id kv.StorageID, n int64) {
		c := r.counts[id]
		r.counts[id] = tablestats.Delta{Storage: uint32(id), Rows: c.Rows + n, Changed: c.Changed + 1}
	}
	switch step.Kind {
	case kv.StepPut, kv.StepDelete:
		if r.written = step.Storage(); r.written == store.Storage {
			return r.catalog.Step(step)
		}
	case kv.StepFork:
		r.forks = append(r.forks, uint32(step.Storage()))
	case kv.StepLoad:
		if !kv.IsOverflow(step.Key) {
			add(step.Storage(), 1)
		}
	case kv.StepNote:
		switch kind, body := note.Split(step.Value); kind {
		case note.Moment:
			r.moment, err = r.engine.DistSQL.PinSnapshot(body)
		case note.Notified:
			var n note.Notification
			n, err = note.ReadNotification(body)
			r.notified = append(r.notified, n)
		case note.Inserted:
			add(r.written, 1)
		case note.Updated:
			add(r.written, 0)
		case note.Deleted:
			add(r.written, -1)
		}
	}
	return err
}

func (r *redone) Applied(at kv.Timestamp) {
	e := r.engine
	r.applied = len(r.notified)
	made := func(storage uint32) {
		if !slices.Contains(r.forks, storage) {
			e.tables.Rows.Create(storage)
		}
	}
	defer func() { r.forks = nil }()
	r.catalog.Sizes(made, func(storage uint32, rows float64) {
		if r.counts[kv.StorageID(storage)].Changed == 0 { // else the commit may have written more after it counted
			e.tables.Rows.Set(storage, int64(rows))
		}
	})
	for _, c := range r.counts {
		e.tables.Rows.Replay(c.Storage, c.Rows, c.Changed)
		r.unseen = append(r.unseen, c)
	}
	clear(r.counts)
	if r.catalog.Dirty() {
		e.role.changed.Store(uint64(at))
		r.catalog.Publish()
	}
	if r.moment != nil {
		e.DistSQL.PublishSnapshot(r.moment, at)
		r.moment = nil
	}
}

func (r *redone) Shown(last kv.Timestamp) {
	if r.engine.Follows() {
		r.engine.Replication.LastReplay.Store(int64(datetime.TimestampOf(last.Time())))
	}
	for _, c := range r.unseen { // segments that were made before now lack these rows
		r.engine.tables.Rows.AddWritten(c.Storage, c.Changed)
		r.engine.Maintenance.NoteLoad(c.Rows)
	}
	r.unseen = r.unseen[:0]
	if len(r.notified) > 0 {
		r.engine.notifications.Relay(r.notified)
		r.notified, r.applied = nil, 0
	}
}

func (r *redone) Abandoned() {
	if r.moment != nil {
		r.moment.Abandon()
		r.moment = nil
	}
	r.notified = r.notified[:r.applied]
	r.catalog.Forget()
	clear(r.counts)
}

// standby is the moment that a transaction on a follower reads.
type standby struct {
	on          bool   // the transaction began while the node followed
	coordinates bool   // likewise, but it reads the leaders' data; on is then false
	due         bool   // the statement has not chosen its moment yet
	probed      bool   // it only asks what the node is, which a node can tell however far behind it is
	catchUp     bool   // the session has yet to wait for the commits from before it connected
	balanced    bool   // the session could have run on any node, so it does not write on a leader either
	rights      uint64 // the catalog version whose access rules catalog has, if that is not its own
	catalog     catalog.Snapshot
	// atSnapshot is a coordinating transaction's catalog from just before its one snapshot, or nil.
	atSnapshot catalog.Snapshot
	view       kv.View    // of aside, which keeps the rows of the moment; nil before the first
	aside      kv.Session // made when it is first needed
	reader     kv.Txn
}

// end lets go of the moment.
func (b *standby) end() {
	if b.reader != nil {
		b.reader.Rollback()
	}
	*b = standby{aside: b.aside, catchUp: b.catchUp, balanced: b.balanced}
}

// Probed marks a session that stays on a follower because it asks what the node is. With only, its first transaction reads
// nothing else.
func (s *Session) Probed(only bool) { s.standby.probed, s.standby.catchUp = only, true }

// Balanced keeps a session read-only for good, so that what it may do does not depend on the node that was chosen for it.
func (s *Session) Balanced() { s.standby.balanced = true }

const balancedHint = "Connect with datapunk.balance_reads=off."

// assure begins a statement. A leader that may have lost its place answers nothing, since others may have written since.
func (s *Session) assure(ctx context.Context) error {
	if err := s.checkWorker(); err != nil {
		return err
	}
	s.standby.due = true
	if err := s.engine.Sure(ctx); err == nil || ctx.Err() != nil {
		return err
	}
	s.End(ErrDeposed())
	return ErrDeposed()
}

// ErrDeposed ends the sessions of a node that leads no more.
func ErrDeposed() error {
	return &pgerr.Error{Severity: "FATAL", Code: pgerr.AdminShutdown, Message: "terminating connection because this node is no longer the leader",
		Hint: "Connect again: any node of the cluster takes the session."}
}

func errDatabaseDropped() error {
	return &pgerr.Error{Severity: "FATAL", Code: pgerr.DatabaseDropped, Message: "terminating connection due to conflict with recovery",
		Detail: "User was connected to a database that must be dropped."}
}

// standbyCatalog is the catalog of the statement's moment, which it chooses if that is due. It is nil once the
// transaction reads as on a leader.
func (s *Session) standbyCatalog() (catalog.Snapshot, error) {
	b, o := &s.standby, s.txn.Options()
	if b.catalog != nil && (!b.due || s.failed) {
		return b.catalog, nil
	} else if b.catalog != nil && s.queried && o.Isolation != kv.ReadCommitted {
		return s.withCurrentRights()
	}
	if o.Isolation == kv.Serializable && b.probed { // it reads no rows
		o.Isolation = kv.RepeatableRead
	} else if o.Isolation == kv.Serializable {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot use serializable mode in a hot standby").WithHint("You can use REPEATABLE READ instead.")
	}
	view, now, err := s.freshView()
	if err != nil {
		return nil, err
	}
	if o.Snapshot = view.Snapshot(); !s.engine.Follows() { // asked last: a leader changes the catalog without telling
		o.Snapshot = 0
	}
	s.txn.SetOptions(o)
	switch b.due = false; {
	case s.txn.Options().Snapshot != o.Snapshot: // it has its snapshot for good
		view.Close()
	case o.Snapshot == 0:
		b.end()
	default:
		if b.view != nil {
			b.view.Close()
		}
		b.view, b.catalog = view, now
	}
	return b.catalog, nil
}

// withCurrentRights returns the catalog of a transaction that keeps its snapshot, under the access rules that hold now.
func (s *Session) withCurrentRights() (catalog.Snapshot, error) {
	b, e := &s.standby, s.engine
	if s.kind == fragmentWorker { // it has the catalog of the leader's statement
		return b.catalog, nil
	}
	if ms := knob.MaxStaleness.In(s); ms >= 0 && e.followsLeader() {
		e.Cluster.Member().TryFresh(time.Duration(ms) * time.Millisecond) // a long dump has to outlive an election
	}
	now, err := e.Catalog.Latest(s.database.OID)
	if err != nil {
		s.End(errDatabaseDropped())
		return nil, errDatabaseDropped()
	}
	if version := now.Version(); version != b.catalog.Version() && version != b.rights {
		b.catalog, b.rights = e.Catalog.WithRights(b.catalog, now), version
	}
	b.due = false
	return b.catalog, nil
}

// freshView gives a view that is fresh enough, and the catalog that belongs to it.
func (s *Session) freshView() (kv.View, catalog.Snapshot, error) {
	b, e, ctx := &s.standby, s.engine, s.env.Context
	if ctx == nil {
		ctx = e.Context
	}
	if ms := knob.MaxStaleness.In(s); ms >= 0 && e.followsLeader() && !b.probed {
		if b.catchUp {
			ms = 0
		}
		if err := e.Cluster.Member().Fresh(ctx, time.Duration(ms)*time.Millisecond); errors.Is(err, member.ErrBehind) {
			return nil, nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "this node cannot make sure that it is within %s of the leader", stalenessSetting).
				WithDetail("It has no leader, or is far behind.").WithHint("SET %s = -1 reads what it has. datapunk.quorum_status tells more.", stalenessSetting)
		} else if err != nil {
			return nil, nil, err
		}
		b.catchUp = false
	}
	if b.aside == nil {
		b.aside = e.DB.NewSession()
	}
	if b.reader == nil {
		b.reader = b.aside.Begin(kv.TxnOptions{ReadOnly: true})
	}
	for {
		view, err := s.viewBetweenCuts(ctx)
		if err != nil {
			return nil, nil, err
		}
		// A commit publishes its catalog before a view can have it, so the catalog is never behind.
		now, err := e.Catalog.Latest(s.database.OID)
		if err == nil && e.role.changed.Load() <= uint64(view.Snapshot()) {
			return view, now, nil
		}
		if view.Close(); pgerr.Is(err, pgerr.UndefinedDatabase) { // the leader knows nothing of this session
			s.End(errDatabaseDropped())
			return nil, nil, errDatabaseDropped()
		} else if err != nil {
			return nil, nil, err
		}
		runtime.Gosched()
	}
}

// viewBetweenCuts returns a new view. On a standby it waits for the rest of a cut that is applied in parts. If replay has stopped
// there it warns instead, since the standby could otherwise be neither examined nor promoted.
func (s *Session) viewBetweenCuts(ctx context.Context) (kv.View, error) {
	const longestPause = 100 * time.Millisecond
	for pause := time.Millisecond; ; pause = min(2*pause, longestPause) {
		view, err := s.standby.reader.View(ctx)
		if err != nil || !s.engine.Replication.OnStandby() {
			return view, err
		}
		partial, err := shard.WithinCut(ctx, view)
		if err == nil && !partial {
			return view, nil
		}
		if partial && pause == longestPause && s.engine.Replication.Standby.Stopped(ctx) && ctx.Err() == nil {
			s.notice(&pgerr.Error{Severity: "WARNING", Message: "replay has stopped within a cut: transactions across shards may be incomplete"})
			return view, nil
		}
		if view.Close(); err == nil {
			err = timers.Sleep(ctx, timers.Wall{}, pause)
		}
		if err != nil {
			return nil, err
		}
	}
}

const stalenessSetting = "datapunk.max_staleness"

// notOnStandby refuses what even a read-only transaction may do on a leader.
func (s *Session) notOnStandby(what string) error {
	if s.writesOnFollower() {
		return shard.ErrNeedsLeader(what)
	}
	if s.standby.on || s.engine.Follows() {
		return pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s during recovery", what)
	}
	if s.standby.balanced {
		return pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s in a balanced session", what).WithHint(balancedHint)
	}
	return nil
}
