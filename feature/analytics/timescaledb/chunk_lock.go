package timescaledb

import (
	"context"
	"errors"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// Maintenance takes all of its locks or none (decision 104). It queues for each only briefly. If that fails, it releases the others, and
// waits outside the queue until the transactions that hold the lock have ended. So nobody queues behind it for long, and it is the victim
// of any deadlock. The time in the queue doubles with each attempt, so that overlapping readers cannot keep it out for ever.
const firstTurn, longestTurn = 50 * time.Millisecond, 6400 * time.Millisecond

var errBusy = errors.New("a lock is held by another transaction")

// locker takes the locks of one attempt.
type locker struct {
	s    ext.Session
	ctx  context.Context
	turn time.Duration
	// outwait waits for whoever has made the attempt fail.
	outwait func(context.Context, kv.Wait) error
}

// withLocks repeats attempt in a subtransaction until it has got its locks, or until lock_timeout has passed.
func withLocks(s ext.Session, attempt func(*locker) error) error {
	x, err := engine.SessionOf(s).DDL()
	if err != nil {
		return err
	}
	limit, start, waiting := time.Duration(x.LockTimeout)*time.Millisecond, s.Host().Now(), s.Context()
	if background.Of(waiting) == nil {
		waiting = background.MarkUserSQL(waiting)
	}
	work := &background.Work{KeepsTurn: true}
	work.UserSQL.Store(true)
	l := &locker{s: s, ctx: background.With(s.Context(), work)}
	for turn := firstTurn; ; turn = min(2*turn, longestTurn) {
		if l.turn, l.outwait = turn, nil; limit > 0 {
			l.turn = min(turn, limit)
		}
		if err := s.Try(func() error { return attempt(l) }); l.outwait == nil {
			return err
		}
		var wait kv.Wait
		if limit > 0 {
			if wait.Timeout = (limit - s.Host().Now().Sub(start)).Milliseconds(); wait.Timeout <= 0 {
				return kv.ErrLockTimeout
			}
		}
		if err := l.outwait(waiting, wait); err != nil {
			return err
		}
	}
}

func gaveWay(err error) bool {
	return errors.Is(err, kv.ErrLockTimeout) || errors.As(err, new(*kv.DeadlockError)) || pgerr.Is(err, pgerr.TRDeadlockDetected)
}

func relationLock(s ext.Session, r *desc.Relation) kv.ObjectID {
	return kv.ObjectID{Database: uint32(s.Database().OID), Class: uint32(desc.ClassRelation), Object: uint32(r.OID)}
}

// existenceLock only keeps retention from a chunk. Unlike a lock on the relation, it does not conflict with compression.
func existenceLock(s ext.Session, chunk *desc.Relation) kv.ObjectID {
	return kv.ObjectID{Database: uint32(s.Database().OID), Class: uint32(desc.ClassType), Object: uint32(chunk.RowType)}
}

func (l *locker) lock(id kv.ObjectID, mode kv.Mode) error {
	err := l.s.Store().LockRelation(l.ctx, id, mode, kv.Wait{Timeout: l.turn.Milliseconds()})
	if !gaveWay(err) {
		return err
	}
	l.outwait = func(ctx context.Context, wait kv.Wait) error { return l.s.Store().OutwaitHolders(ctx, id, mode, wait) }
	return errBusy
}

// lockChunk locks a chunk exclusively, with its indexes and the parts of its hash dimension.
func (l *locker) lockChunk(chunk *desc.Relation) error {
	if err := l.lock(existenceLock(l.s, chunk), kv.AccessExclusive); err != nil {
		return err
	} else if err := l.lock(relationLock(l.s, chunk), kv.AccessExclusive); err != nil {
		return err
	}
	c, err := l.s.Catalog()
	if err != nil || c.Relation(chunk.OID) == nil {
		return err
	}
	chunk = c.Relation(chunk.OID)
	for _, oid := range chunk.Indexes {
		if err := l.lock(relationLock(l.s, c.Relation(oid)), kv.AccessExclusive); err != nil {
			return err
		}
	}
	for _, oid := range chunk.Children {
		if err := l.lockChunk(c.Relation(oid)); err != nil {
			return err
		}
	}
	return nil
}

// lockDescriptors returns an executor that can change the set of a table's chunks without blocking its users.
func (l *locker) lockDescriptors(table *desc.Relation) (*ddl.Executor, error) {
	begin := func(ctx context.Context, limit time.Duration) (*ddl.Executor, error) {
		x, err := engine.SessionOf(l.s).DDL()
		if err != nil {
			return nil, err
		}
		if x.Context = ctx; limit > 0 {
			var cancel context.CancelFunc
			x.Context, cancel = context.WithTimeout(ctx, limit)
			defer cancel()
		}
		if err = x.BeginPartition(table); err != nil && x.Context.Err() != nil && ctx.Err() == nil {
			err = kv.ErrLockTimeout
		}
		x.Context = l.s.Context()
		return x, err
	}
	x, err := begin(l.ctx, l.turn)
	if !gaveWay(err) {
		return x, err
	}
	l.outwait = func(ctx context.Context, wait kv.Wait) (err error) {
		_ = l.s.Try(func() error { // fails, to release them
			_, err = begin(ctx, time.Duration(wait.Timeout)*time.Millisecond)
			return errBusy
		})
		return err
	}
	return nil, errBusy
}

// lockToAttach is lock_to_attach(hypertable, table, attaching), which takes the locks of ATTACH or DETACH PARTITION.
func lockToAttach(s ext.Session, args ext.Row) (any, error) {
	table, c, err := hypertable(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	chunk, _, err := ext.Relation(s, args.Text(1))
	if err != nil {
		return nil, err
	}
	for _, r := range []*desc.Relation{table, chunk} {
		if err := privilege.Relation(r).Owned(c, s.User().OID); err != nil {
			return nil, err
		}
	}
	mode := kv.AccessExclusive
	if args.Bool(2) {
		mode = kv.ExclusiveMode
	}
	return nil, withLocks(s, func(l *locker) error {
		if err := l.lock(relationLock(s, table), mode); err != nil {
			return err
		}
		return l.lockChunk(chunk)
	})
}
