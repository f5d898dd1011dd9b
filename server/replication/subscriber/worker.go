package subscriber

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/background"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/pgwire/client"
	"datapunk/server/replication/decode"
	"datapunk/types"
)

// worker is the apply worker of one subscription. The mutex of Workers guards its fields.
type worker struct {
	*Workers
	oid      types.OID // of the subscription
	database types.OID
	stop     context.CancelFunc // nil while it does not run
	stopped  chan struct{}
	status   Status
	begun    map[types.OID]bool // the desc.SubscribedTables of which it has begun a copy
	// After an error the worker waits until notBefore, unless the subscription has changed since began.
	began       *desc.Subscription
	notBefore   time.Time
	haltedUntil time.Time // see Halt
}

// errAgain ends a round after which the next may begin at once.
var errAgain = errors.New("the subscription or a table has changed")

func (w *worker) note(change func(*Status)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.status)
}

func (w *worker) logf(format string, args ...any) {
	w.Log(&pgerr.Error{Severity: "LOG", Message: fmt.Sprintf(format, args...)})
}

// live runs one round of the worker: from connecting until an error, or a change to its subscription.
func (w *worker) live(ctx context.Context) {
	var err error
	defer func() {
		if fault := recover(); fault != nil { // a panic ends only the round, not the node
			w.Log(pgerr.Internal("%v\n%s", fault, debug.Stack()))
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if err != errAgain {
			w.notBefore = w.Clock.Now().Add(time.Duration(setting.WALRetrieveRetryInterval.In(w.Settings)) * time.Millisecond)
		}
		w.stop()
		w.stop, w.status.PID, w.status.Copying = nil, 0, 0
		close(w.stopped)
	}()
	ctx = background.MarkUserSQL(ctx)
	r := &round{worker: w}
	if err = r.run(ctx); err == errAgain || ctx.Err() != nil {
		return
	}
	if e := pgerr.Of(err); e.Code == pgerr.AdminShutdown || r.subscription == nil {
		w.Log(e)
	} else {
		r.failed(ctx, e, func(s *Status) { s.ApplyErrors++ })
	}
}

// round is one run of a worker. It uses the subscription and tables that it read at its start.
type round struct {
	*worker
	subscription *desc.Subscription
	tables       map[types.OID]desc.SubscribedTable // by their own OID here
	version      atomic.Uint64                      // of the catalog, when they were last compared
	session      Session
	retry        time.Time // when to retry failed copies; zero if none has failed

	applied atomic.Uint64 // the publisher's position before which all is committed here
	busy    atomic.Bool   // within a remote transaction
	waiting atomic.Int64  // when the wait for the publisher began, in µs; 0 if not waiting
	asked   atomic.Bool   // the publisher has requested a reply
}

// read finds a subscription that is enabled, and its tables.
func (w *worker) read() (s *desc.Subscription, tables map[types.OID]desc.SubscribedTable) {
	c, err := w.Catalog.Latest(w.database)
	if err != nil {
		return nil, nil
	}
	if s, _ = c.Get(desc.ClassSubscription, w.oid).(*desc.Subscription); s == nil || !s.Enabled {
		return nil, nil
	}
	tables = map[types.OID]desc.SubscribedTable{}
	for o := range c.All(desc.ClassSubscribedTable) {
		if t := o.(*desc.SubscribedTable); t.Subscription == s.OID && c.Relation(t.Relation) != nil {
			tables[t.Relation] = *t
		}
	}
	return s, tables
}

// outdated reports whether the subscription or its tables have changed since the round began.
func (r *round) outdated() bool {
	version := r.Catalog.Version()
	if version == r.version.Load() {
		return false
	}
	if s, tables := r.read(); s != r.subscription || !maps.Equal(tables, r.tables) {
		return true
	}
	r.version.Store(version)
	return false
}

// open opens a session as the subscription's owner.
func (r *round) open() (Session, error) {
	c, err := r.Catalog.Latest(r.database)
	if err != nil {
		return nil, err
	}
	owner := c.Role(r.subscription.Owner)
	database, _ := c.Get(desc.ClassDatabase, r.database).(*desc.Database)
	if owner == nil || database == nil {
		return nil, errAgain
	}
	s, err := r.Open(owner, database, map[string]string{"session_replication_role": "replica", "search_path": `""`, "row_security": "off",
		"enable_seqscan":     "off", // a plan that was made for an empty table must still use its index
		"synchronous_commit": cmp.Or(r.subscription.Commit, "off"), "client_encoding": "UTF8", "statement_timeout": "0",
		"default_transaction_isolation": "read committed", "default_transaction_read_only": "off"})
	if err == nil {
		s.Attach(&client.Local{})
	}
	return s, err
}

func (r *round) run(ctx context.Context) (err error) {
	if r.subscription, r.tables = r.read(); r.subscription == nil {
		return errAgain
	}
	if r.session, err = r.open(); err != nil {
		return err
	}
	defer r.session.Close()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	r.session.OnTerminate(func() { stop(r.session.Ended()) })
	r.note(func(s *Status) { s.PID = r.session.PID() })
	r.logf("logical replication apply worker for subscription \"%s\" has started", r.subscription.Name)
	from, err := r.session.Follow(ctx, r.subscription.OID)
	if err == nil {
		err = r.copyTables(ctx)
	}
	if err == nil {
		err = r.follow(ctx, stop, from)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// unsecured refuses a table whose row security applies to the writing role, since policies would silently skip changes.
func (r *round) unsecured(c catalog.Snapshot, table *desc.Relation) error {
	if owner := c.Role(r.writer(table)); owner != nil && privilege.Secured(c, owner.OID, table, false) {
		return pgerr.Newf(pgerr.FeatureNotSupported, "user \"%s\" cannot replicate into relation with row-level security enabled: \"%s\"", owner.Name, table.Name)
	}
	return nil
}

// failed logs and counts an error, and disables a subscription that asks for it.
func (r *round) failed(ctx context.Context, e *pgerr.Error, count func(*Status)) {
	if r.Log(e); background.GaveWay(ctx, e) {
		return
	}
	r.note(count)
	if !r.subscription.DisableOnError {
		return
	}
	s, err := r.open()
	if err == nil {
		defer s.Close()
		err = r.amend(ctx, s, func(s *desc.Subscription) { s.Enabled = false })
	}
	if err == nil {
		err = s.Sync(ctx)
	}
	if err != nil {
		r.Log(pgerr.Of(err))
		return
	}
	r.logf("subscription \"%s\" has been disabled because of an error", r.subscription.Name)
}

// amend changes the subscription within a session's transaction.
func (r *round) amend(ctx context.Context, s Session, change func(*desc.Subscription)) error {
	return s.Amend(ctx, r.subscription.ID(), func(o desc.Object) desc.Object {
		changed := *o.(*desc.Subscription)
		change(&changed)
		return &changed
	})
}

// follow applies the publisher's changes from a position on. It returns only with an error.
func (r *round) follow(ctx context.Context, stop context.CancelCauseFunc, from kv.Position) error {
	p, err := r.connect(ctx)
	if err != nil {
		return err
	}
	defer p.Close(ctx)
	f, err := p.start(ctx, r.subscription, from)
	if err != nil {
		return err
	}
	r.applied.Store(uint64(from))
	var beside sync.WaitGroup
	beside.Go(func() { stop(pgerr.Guard(func() error { return r.confirm(ctx, f) })) })
	defer beside.Wait()
	defer stop(nil) // also after a panic
	a := newApplier(r)
	for err == nil {
		r.waiting.Store(decode.Micros(r.Clock.Now()))
		var next item
		if next, err = f.next(ctx); err == nil {
			r.waiting.Store(0)
			err = r.take(ctx, a, next)
		}
	}
	stop(err)
	return err
}

func (r *round) take(ctx context.Context, a *applier, next item) error {
	if !r.busy.Load() || next.data == nil {
		now := decode.Micros(r.Clock.Now())
		r.note(func(s *Status) { s.Received, s.Sent, s.Heard = max(s.Received, next.at), next.sent, now })
	}
	if next.data != nil {
		return a.apply(ctx, next.data)
	}
	if !r.busy.Load() && uint64(next.at) > r.applied.Load() { // nothing before it is published
		r.applied.Store(uint64(next.at))
	}
	if next.answer {
		r.asked.Store(true)
	}
	return nil
}

// confirm reports progress to the publisher, and watches for reasons to end the round. It runs concurrently with the applier,
// which may wait long for a lock.
func (r *round) confirm(ctx context.Context, f *feed) error {
	var told kv.Position
	var last, lastAsked time.Time
	for clock.Sleep(ctx, r.Clock, tick) == nil {
		now := r.Clock.Now()
		over := r.outdated() || !r.retry.IsZero() && now.After(r.retry) && !r.busy.Load()
		var silent time.Duration
		if since := r.waiting.Load(); since != 0 {
			silent = time.Duration(decode.Micros(now)-since) * time.Microsecond
		}
		timeout, interval := time.Duration(setting.WALReceiverTimeout.In(r.Settings))*time.Millisecond, time.Duration(setting.WALReceiverStatusInterval.In(r.Settings))*time.Second
		if timeout > 0 && silent >= timeout {
			return pgerr.New(pgerr.ConnectionFailure, "terminating logical replication worker due to timeout")
		}
		ask := timeout > 0 && silent >= timeout/2 && now.Sub(lastAsked) >= timeout/4
		if ask {
			lastAsked = now
		}
		at := kv.Position(r.applied.Load())
		if r.asked.Swap(false) || at != told || ask || interval > 0 && now.Sub(last) >= interval {
			if err := r.tell(ctx, f, at, ask); err != nil {
				return err
			}
			told, last = at, now
		}
		if over {
			return errAgain
		}
	}
	return nil
}

// tell confirms a position to the publisher, after making everything before it durable (B2).
func (r *round) tell(ctx context.Context, f *feed, at kv.Position, ask bool) error {
	if written, durable := r.Stream.Ends(); durable < written {
		if err := r.Stream.Flush(); err != nil {
			return err
		}
	}
	now := decode.Micros(r.Clock.Now())
	if err := f.confirm(at, now, ask); err != nil {
		return remote(ctx, pgerr.ConnectionFailure, err, "could not send data to WAL stream")
	}
	r.note(func(s *Status) { s.Received, s.Confirmed, s.Answered = max(s.Received, at), at, now })
	return nil
}
