// Package subscriber runs logical replication subscriptions. It copies the published tables from another server, and then
// applies that server's commits.
//
// Each enabled subscription has one worker (worker.go), which runs in a session of the subscription's owner. It copies newly
// subscribed tables (copy.go), and then applies the publisher's changes through prepared statements (apply.go).
//
// Invariants:
//
//	B1  Each of the publisher's commits is applied as one local commit, which also advances the replication origin.
//	    So none is applied twice.
//	B2  A position is confirmed to the publisher only when everything before it is durable here.
//	B3  No changes are applied while tables are copied. So a copy is never older than the origin, and its table
//	    receives exactly the commits from the copy's position on.
package subscriber

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/server/pgwire/client"
	"datapunk/types"
)

// tick is the interval for checking whether a subscription has changed, and for confirming progress to the publisher.
const tick = 100 * time.Millisecond

// Session is a session of this node, as a worker uses it.
type Session interface {
	PID() int32
	Attach(client.Results)
	OnTerminate(func())
	Ended() error
	Simple(ctx context.Context, sql string) error
	Parse(ctx context.Context, name, sql string, params []types.OID) error
	Bind(ctx context.Context, portal, statement string, formats []int16, values [][]byte) error
	Execute(ctx context.Context, portal string, limit int64) (suspended bool, err error)
	CloseStatement(name string)
	Sync(ctx context.Context) error
	Close()
	Debugging() bool
	Debug(format string, args ...any)

	// Follow associates the session's commits with a subscription's origin, and returns the origin's progress.
	Follow(ctx context.Context, subscription types.OID) (kv.Position, error)
	// ActAs starts a security-restricted operation as a role.
	ActAs(role types.OID) (restore func())
	// Modify sets the type modifier of each parameter of a named statement.
	Modify(statement string, mods []int32)
	// PartitionOf returns the partition of a table for a unique key, or nil. The key's values are the last parameters of the
	// unnamed portal.
	PartitionOf(c catalog.Snapshot, table *desc.Relation, key []*desc.Column) *desc.Relation
	// Defer is SET CONSTRAINTS … DEFERRED.
	Defer(constraints []types.OID)
	// DiscardChecks drops the deferred checks of some constraints, whose tables are about to be truncated.
	DiscardChecks(constraints []types.OID) error
	// Relayed sets the remote commit that the transaction applies: its end position, and its time in µs since 2000.
	Relayed(end kv.Position, time int64)
	// Amend changes a descriptor within the transaction, if it is still there. change returns a changed copy.
	Amend(ctx context.Context, id desc.ID, change func(desc.Object) desc.Object) error
}

// Catalog is what the workers need of a store.Store.
type Catalog interface {
	catalog.Store
	Databases(wanted func(*desc.Database, *store.Summary) bool) []*desc.Database
}

// Node is what the workers need from their node.
type Node struct {
	Catalog Catalog
	Stream  kv.Stream
	Clock   clock.Clock
	// Open opens a session of a role, with settings that the role itself may not choose.
	Open func(role *desc.Role, database *desc.Database, settings map[string]string) (Session, error)
	// Settings has the node's current settings.
	Settings setting.Source
	Log      func(*pgerr.Error)
	// Paused, if not nil, reports whether an enabled subscription must not get a worker now.
	Paused func(subscription types.OID) bool
}

// Status is what pg_stat_subscription and pg_stat_subscription_stats show. Times are in µs since 2000, 0 if not known.
type Status struct {
	Subscription            types.OID
	PID                     int32     // of the worker's session; 0 while there is none
	Copying                 types.OID // the table, or 0
	Received, Confirmed     kv.Position
	Sent, Heard, Answered   int64
	ApplyErrors, CopyErrors int64
	Reset                   int64
}

// Workers manages the apply workers of a node.
type Workers struct {
	Node
	mu      sync.Mutex
	workers map[types.OID]*worker // also those that have stopped, for their counts
}

// New returns a node's Workers. Run starts them.
func New(n Node) *Workers { return &Workers{Node: n, workers: map[types.OID]*worker{}} }

// Run keeps a worker running for each enabled subscription, until the context ends.
func (all *Workers) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	var enabled map[*desc.Subscription]types.OID
	for version := uint64(0); clock.Sleep(ctx, all.Clock, tick) == nil; {
		if now := all.Catalog.Version(); now != version {
			version, enabled = now, all.survey()
		}
		all.mu.Lock()
		for s, database := range enabled {
			if w := all.worker(s.OID); w.stop == nil && (s != w.began || !all.Clock.Now().Before(w.notBefore)) {
				if all.Clock.Now().Before(w.haltedUntil) || all.Paused != nil && all.Paused(s.OID) {
					continue
				}
				own, stop := context.WithCancel(ctx)
				w.began, w.database, w.stop, w.stopped = s, database, stop, make(chan struct{})
				running.Go(func() { w.live(own) })
			}
		}
		all.mu.Unlock()
		if len(enabled) == 0 && all.Catalog.Await(ctx, version) != nil { // only a change of the catalog brings work
			return
		}
	}
}

// survey finds the enabled subscriptions and their databases, and forgets the workers of those that are gone.
func (all *Workers) survey() map[*desc.Subscription]types.OID {
	enabled, there := map[*desc.Subscription]types.OID{}, map[types.OID]bool{}
	skipped := map[types.OID]bool{} // databases that are not loaded, and may have disabled ones
	for _, d := range all.Catalog.Databases(func(d *desc.Database, m *store.Summary) bool {
		skipped[d.OID] = !m.Subscriptions
		return m.Subscriptions
	}) {
		c, err := all.Catalog.Latest(d.OID)
		if err != nil {
			continue // dropped meanwhile
		}
		for o := range c.All(desc.ClassSubscription) {
			s := o.(*desc.Subscription)
			if there[s.OID] = true; s.Enabled {
				enabled[s] = c.Database()
			}
		}
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.workers, func(oid types.OID, w *worker) bool { return !there[oid] && !skipped[w.database] && w.stop == nil })
	return enabled
}

// worker returns a subscription's worker, and creates it if needed. The caller holds the mutex.
func (all *Workers) worker(subscription types.OID) *worker {
	if all.workers[subscription] == nil {
		all.workers[subscription] = &worker{Workers: all, oid: subscription, begun: map[types.OID]bool{}, status: Status{Subscription: subscription}}
	}
	return all.workers[subscription]
}

// Halt stops the worker of a subscription that is about to be dropped, and waits for it. If the subscription survives, the
// worker restarts after the usual retry interval.
func (all *Workers) Halt(ctx context.Context, s *desc.Subscription) error {
	all.mu.Lock()
	w := all.worker(s.OID)
	w.began, w.notBefore = s, all.Clock.Now().Add(time.Duration(setting.WALRetrieveRetryInterval.In(all.Settings))*time.Millisecond)
	w.haltedUntil = w.notBefore // s may be an uncommitted version, which Run would take for a change
	stop, stopped := w.stop, w.stopped
	all.mu.Unlock()
	if stop == nil {
		return nil
	}
	stop()
	select {
	case <-stopped:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// List returns the status of each subscription that has had a worker.
func (all *Workers) List() []Status {
	all.mu.Lock()
	defer all.mu.Unlock()
	return sliceutil.Map(slices.Sorted(maps.Keys(all.workers)), func(oid types.OID) Status { return all.workers[oid].status })
}

// Begun reports whether a copy of a table has begun since the node started.
func (all *Workers) Begun(t *desc.SubscribedTable) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	w := all.workers[t.Subscription]
	return w != nil && w.begun[t.OID]
}

// Reset resets a subscription's error counts.
func (all *Workers) Reset(subscription types.OID, now int64) {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := &all.worker(subscription).status
	s.ApplyErrors, s.CopyErrors, s.Reset = 0, 0, now
}
