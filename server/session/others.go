package session

import (
	"cmp"
	"context"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/server/jobs"
	"datapunk/server/twophase"
	"datapunk/types"
)

// others are the sessions of the node but one, and those that write on its followers.
type others struct{ s *Session }

func (o others) in(database types.OID) []*Session {
	return slices.DeleteFunc(o.s.engine.sessionsIn(database), func(x *Session) bool { return x == o.s })
}

func (e *Engine) sessionsIn(database types.OID) []*Session {
	e.mu.Lock()
	defer e.mu.Unlock()
	var list []*Session
	for _, x := range e.mu.sessions {
		if x.database.OID == database {
			list = append(list, x)
		}
	}
	return list
}

// Count counts those of a database that are still there after up to 5 s, since one
// that is about to go is no hindrance, and its prepared transactions.
func (o others) Count(ctx context.Context, database types.OID) (sessions, prepared int, err error) {
	defer o.s.engine.closing.CompareAndDelete(database, o.s)
	if err := o.s.Maintenance().PauseMerges(ctx, database); err != nil {
		return 0, 0, err
	}
	e := o.s.engine
	remote := e.remoteWriters(ctx, writersRequest{Database: database})
	err = e.awaitDeparture(ctx, func() bool {
		sessions, prepared = len(o.in(database)), twophase.Count(e.DB, database)
		if sessions > 0 && e.Host != nil {
			if runner, ok := e.Host.Jobs().(*jobs.Runner); ok {
				runner.Vacate(uint32(database))
			}
		}
		return sessions == 0 && prepared == 0 || remote > 0
	})
	return sessions + remote, prepared, cmp.Or(err, ctx.Err())
}

// awaitDeparture polls for up to 5 s.
func (e *Engine) awaitDeparture(ctx context.Context, done func() bool) (err error) {
	start := e.Now() // on a busy machine the sleeps take longer, and a leader that has asked would stop waiting
	for i := 0; i < 500 && err == nil && !done() && int64(e.Now()-start) < (5*time.Second).Microseconds(); i++ {
		err = e.sleep(ctx, int64(10*time.Millisecond/time.Microsecond))
	}
	return err
}

// Prepared counts the prepared transactions of a database.
func (o others) Prepared(database types.OID) int { return twophase.Count(o.s.engine.DB, database) }

// End terminates those of a database, and refuses new ones until Count, which has to follow, returns.
func (o others) End(database types.OID) {
	o.s.engine.closing.Store(database, o.s)
	o.s.engine.remoteWriters(o.s.engine.Context, writersRequest{Database: database, Terminate: true})
	for _, x := range o.in(database) {
		x.Terminate()
	}
}

func (o others) Follows(d *desc.Database) error { return o.s.replication.CheckDropDatabase(d) }

func (o others) DropSlots(ctx context.Context, database types.OID) error {
	return o.s.replication.DropSlots(ctx, database)
}
