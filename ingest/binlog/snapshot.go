package binlog

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"datapunk/ingest/mysqllex"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// Begin starts a snapshot without a position.
func (c *Conn) Begin() error {
	return c.Exec("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ", "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY")
}

// Lock blocks DDL on tables until the snapshot ends, and returns their definitions.
func (c *Conn) Lock(names []mysqllex.Name) ([]*Table, error) {
	for _, name := range names {
		if err := c.Exec("SELECT 1 FROM " + name.String() + " LIMIT 1"); err != nil { // only a read finds that it was rebuilt meanwhile
			return nil, err
		}
	}
	return c.DescribeAll(names)
}

// Snapshot starts a snapshot, and returns its position and the definitions there, after checking that the log can be read.
// It includes all changes before request.From, if that is set.
func (c *Conn) Snapshot(ctx context.Context, request Request) (at Position, tables []*Table, err error) {
	const attempts = 5
	for range attempts {
		if at, tables, err = c.trySnapshot(ctx, request.Tables); err == nil {
			at, err = c.checkSnapshot(ctx, request, at, tables)
		}
		if !pgerr.Is(err, pgerr.TRSerializationFailure) || c.Exec("ROLLBACK") != nil {
			break
		}
	}
	return at, tables, err
}

func snapshotConflict(cause string) error {
	return pgerr.New(pgerr.TRSerializationFailure, "could not take a snapshot of the source, since "+cause)
}

func (c *Conn) trySnapshot(ctx context.Context, names []mysqllex.Name) (at Position, _ []*Table, err error) {
	if _, err := c.Head(names); err != nil {
		return at, nil, err
	}
	before, err := c.DescribeAll(names)
	for _, t := range before {
		err = cmp.Or(err, t.checkFollowable(c.settings))
	}
	if err == nil && c.mariaDB {
		at, err = c.snapshotByStatus()
	} else if err == nil {
		at, err = c.snapshotByLock(ctx, names)
	}
	if err != nil {
		return at, nil, err
	}
	tables, err := c.Lock(names)
	if err == nil && !slices.EqualFunc(before, tables, (*Table).sameDefinition) {
		err = snapshotConflict("a table is being altered")
	}
	return at, tables, err
}

// checkSnapshot returns the position with its file's identity. The server sends a transaction before snapshots see it, so the consumer
// may be ahead.
func (c *Conn) checkSnapshot(ctx context.Context, request Request, at Position, tables []*Table) (Position, error) {
	consumed := request.From
	request.From, request.Until, request.States = at, consumed, States(tables)
	r, err := Open(ctx, c.config, request)
	if _, altered := errors.AsType[*Drift](err); altered { // MySQL shows a snapshot the columns that a table had when it began
		return at, snapshotConflict("a table is being altered")
	} else if err != nil {
		return at, err
	}
	defer r.Close()
	for at.File == consumed.File && r.position.created == consumed.created && !r.atEnd() {
		if b, err := r.Next(ctx, 1); err != nil {
			return at, err
		} else if b.Changes != nil {
			return at, snapshotConflict("a logged transaction has not committed yet")
		} else if b.Lag == 0 {
			break
		}
	}
	return r.position, nil
}

// checkNotPrepared fails for a prepared transaction, whose changes are neither in a snapshot nor in the log after it.
func (c *Conn) checkNotPrepared() error {
	rows, err := c.Query("XA RECOVER")
	if rows != nil {
		return snapshotConflict("it has a prepared XA transaction")
	}
	return err
}

func (c *Conn) snapshotByStatus() (p Position, err error) {
	err = cmp.Or(c.checkNotPrepared(), c.Begin(), c.checkNotPrepared())
	// Some versions pass the status through a global buffer, so a concurrent SHOW STATUS can falsify one reading.
	for same := 0; same < 2 && err == nil; same++ {
		var rows [][]string
		if rows, err = c.Query("SHOW STATUS LIKE 'binlog_snapshot_%'"); err == nil && positionOf(rows[0][1], rows[1][1]) != p {
			p, same = positionOf(rows[0][1], rows[1][1]), -1
		}
	}
	return p, err
}

// snapshotByLock keeps the tables' writers out for a moment, since MySQL does not report the position of a snapshot.
func (c *Conn) snapshotByLock(ctx context.Context, tables []mysqllex.Name) (Position, error) {
	locker, err := Connect(ctx, c.config)
	if err != nil {
		return Position{}, err
	}
	defer locker.Close()
	defer locker.Watch(ctx)()
	if err := cmp.Or(locker.blockCommits(tables), c.Begin()); err != nil {
		return Position{}, err
	}
	return locker.Head(tables)
}

// blockCommits prefers the global lock for several tables, which needs RELOAD and XA_RECOVER_ADMIN. LOCK TABLES holds one table while it
// waits for the next, and the server resolves such a deadlock by aborting the application's transaction.
func (c *Conn) blockCommits(tables []mysqllex.Name) error {
	if err := c.Exec("SET lock_wait_timeout = 3"); err != nil {
		return err
	}
	if len(tables) > 1 && c.Exec("FLUSH TABLES WITH READ LOCK") == nil && c.checkNotPrepared() == nil {
		return nil
	}
	locks := sliceutil.Map(tables, func(t mysqllex.Name) string { return t.String() + " READ" })
	return c.Exec("UNLOCK TABLES", "LOCK TABLES "+strings.Join(locks, ", ")) // which waits for prepared transactions
}
