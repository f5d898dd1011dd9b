package session

import (
	"context"
	"time"

	"datapunk/catalog/desc"
	"datapunk/server/twophase"
	"datapunk/types"
)

// others are the sessions of the node but one.
type others struct{ s *Session }

func (o others) in(database types.OID) []*Session {
	e := o.s.engine
	e.mu.Lock()
	defer e.mu.Unlock()
	var list []*Session
	for _, x := range e.mu.sessions {
		if x != o.s && x.database.OID == database {
			list = append(list, x)
		}
	}
	return list
}

// Count counts those of a database that are still there after up to 5 s, since one
// that is about to go is no hindrance, and its prepared transactions.
func (o others) Count(ctx context.Context, database types.OID) (sessions, prepared int, err error) {
	if err := o.s.Maintenance().PauseMerges(ctx, database); err != nil {
		return 0, 0, err
	}
	for range 500 {
		sessions, prepared = len(o.in(database)), twophase.Count(o.s.engine.DB, database)
		if sessions == 0 && prepared == 0 {
			break
		}
		if err := o.s.engine.sleep(ctx, int64(10*time.Millisecond/time.Microsecond)); err != nil {
			return 0, 0, err
		}
	}
	return sessions, prepared, nil
}

// Prepared counts the prepared transactions of a database.
func (o others) Prepared(database types.OID) int { return twophase.Count(o.s.engine.DB, database) }

// End terminates those of a database.
func (o others) End(database types.OID) {
	for _, x := range o.in(database) {
		x.Terminate()
	}
}

func (o others) Follows(d *desc.Database) error { return o.s.replication.CheckDropDatabase(d) }

func (o others) DropSlots(ctx context.Context, database types.OID) error {
	return o.s.replication.DropSlots(ctx, database)
}
