package backends

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/catalog/desc"
	"datapunk/cluster/rpc"
	"datapunk/ext"
	"datapunk/internal/wait"
	"datapunk/server/auth/login"
	"datapunk/server/jobs"
	"datapunk/server/maintenance"
	"datapunk/server/monitor/stats"
	"datapunk/server/replication"
	"datapunk/server/session/twophase"
	"datapunk/sql/function"
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// This file finds the sessions that keep a database from being dropped, renamed or copied.

const countWriters rpc.Method[writersRequest, int] = "session.writers"

// writersRequest asks a follower for its sessions that may write in a database.
type writersRequest struct {
	Database  types.OID
	Terminate bool
}

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Host        ext.Host
	Maintenance maintenance.Runner
	Replication *replication.Backend
}

// Others implements ddl.Sessions: the node's sessions but one, and those that write on its followers.
type Others struct {
	Node *Node
	Of   *Env
}

func (o Others) in(database types.OID) []Process {
	return o.Node.Find(func(b *stats.Backend) bool { return b.Database == database && b.PID != o.Of.PID })
}

// Count gives the sessions of a database time to leave, and counts those that stay and its prepared transactions.
func (o Others) Count(ctx context.Context, database types.OID) (sessions, prepared int, err error) {
	defer o.Node.closing.CompareAndDelete(database, o.Of.PID)
	if err := o.Of.Maintenance.PauseMerges(ctx, database); err != nil {
		return 0, 0, err
	}
	remote := o.Node.remoteWriters(ctx, writersRequest{Database: database})
	err = o.Node.awaitDeparture(ctx, func() bool {
		others := o.in(database)
		for _, p := range others {
			if p.Kind == login.AutovacuumWorker {
				p.Terminate()
			}
		}
		sessions, prepared = len(others), o.Prepared(database)
		if host := o.Of.Host; sessions > 0 && host != nil {
			if runner, ok := host.Jobs().(*jobs.Runner); ok {
				runner.Vacate(uint32(database))
			}
		}
		return sessions == 0 && prepared == 0 || remote > 0
	})
	return sessions + remote, prepared, cmp.Or(err, ctx.Err())
}

// Prepared counts the prepared transactions of a database.
func (o Others) Prepared(database types.OID) int { return twophase.Count(o.Node.DB, database) }

// End terminates the sessions of a database. It is Closing until Count, which has to follow, returns.
func (o Others) End(database types.OID) {
	o.Node.closing.Store(database, o.Of.PID)
	o.Node.remoteWriters(o.Node.Context, writersRequest{Database: database, Terminate: true})
	for _, p := range o.in(database) {
		p.Terminate()
	}
}

// Follows refuses a database that a subscription or the reader of a slot uses.
func (o Others) Follows(d *desc.Database) error { return o.Of.Replication.CheckDropDatabase(d) }

// DropSlots drops those of a database.
func (o Others) DropSlots(ctx context.Context, database types.OID) error {
	return o.Of.Replication.DropSlots(ctx, database)
}

// Closing reports whether a database takes no new sessions.
func (n *Node) Closing(database types.OID) bool {
	_, closing := n.closing.Load(database)
	return closing
}

// awaitDeparture polls for up to 5 s.
func (n *Node) awaitDeparture(ctx context.Context, done func() bool) (err error) {
	start := n.Now() // on a busy machine the sleeps take longer, and a leader that has asked would stop waiting
	for i := 0; i < 500 && err == nil && !done() && int64(n.Now()-start) < (5*time.Second).Microseconds(); i++ {
		err = n.Sleep(ctx, (10 * time.Millisecond).Microseconds())
	}
	return err
}

func (n *Node) awaitWriters(ctx context.Context, r writersRequest) (count int, err error) {
	err = n.awaitDeparture(ctx, func() bool {
		count = 0
		for _, p := range n.Find(func(b *stats.Backend) bool { return b.Database == r.Database }) {
			if !p.WritesLocally {
				continue
			} else if count++; r.Terminate {
				p.Terminate()
			}
		}
		return count == 0 || r.Terminate
	})
	return count, err
}

// remoteWriters asks all followers. One that does not answer loses its lease at the next DDL, and counts for none.
func (n *Node) remoteWriters(ctx context.Context, r writersRequest) int {
	if !n.spansGroups(r.Database) {
		return 0
	}
	ctx, cancel := context.WithTimeout(function.Pinned(ctx), CallTimeout)
	defer cancel()
	var total atomic.Int64
	var calls sync.WaitGroup
	for _, node := range n.endpoint().Nodes() {
		calls.Go(func() {
			if count, err := countWriters.Call(wait.With(ctx, nil), n.endpoint(), node, r); err == nil {
				total.Add(int64(count))
			}
		})
	}
	calls.Wait()
	return int(total.Load())
}
