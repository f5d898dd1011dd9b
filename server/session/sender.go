package session

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"strconv"
	"time"

	"datapunk/catalog/store"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/client"
	"datapunk/server/replication/sender"
	"datapunk/server/stats"
)

// The kinds of sessions, as pg_stat_activity has them.
const (
	clientBackend  = "client backend"
	walSender      = stats.WALSender
	applyWorker    = "logical replication worker"
	restoreWorker  = "restore worker"
	fragmentWorker = "parallel worker"
)

// lent is a snapshot that a new slot has exported. It is there until the connection's next command.
type lent struct {
	name    string
	session kv.Session
}

// command runs a text if it is a command of the replication protocol, and tells whether it was.
func (s *Session) command(ctx context.Context, text string) (is bool, err error) {
	s.takeBack()
	c, err := sender.Parse(text)
	if err != nil {
		return true, s.fail(ctx, err)
	} else if c == nil {
		return false, nil
	}
	if knob.LogReplicationCommands.In(s) && s.log.onNotice != nil {
		s.log.onNotice(&pgerr.Error{Severity: "LOG", Message: "received replication command: " + text})
	}
	// statement_timeout is not for these: a sender runs without end.
	i := s.statementContext(ctx)
	s.enter(i)
	err = s.obey(i, c)
	if s.exit(i); errors.Is(err, client.ErrLeft) {
		return true, err
	} else if err != nil {
		e := pgerr.Of(s.fail(i, err))
		if e.Severity == "FATAL" {
			s.mu.Lock()
			s.mu.ended = e
			s.mu.Unlock()
		}
		return true, e
	}
	if err := s.results.Complete(c.Name); err != nil {
		return true, err
	}
	return true, s.Sync(ctx)
}

func (s *Session) obey(ctx context.Context, c *sender.Command) error {
	if s.failed {
		return pgerr.New(pgerr.InFailedSqlTransaction, "current transaction is aborted, commands ignored until end of transaction block")
	}
	switch c.Name {
	case sender.Identify:
		id, err := s.engine.SystemID(ctx)
		if err != nil {
			return err
		}
		_, end := s.engine.DB.Stream().Ends()
		return s.replication.Reply([]string{"systemid", "timeline", "xlogpos", "dbname"}, strconv.FormatUint(id, 10), int32(1), end.String(), s.database.Name)
	case sender.Create:
		return s.slotWithSnapshot(ctx, c)
	case sender.Alter:
		return s.engine.Replication.Slots.SetFailover(ctx, c.Slot, s.pid, c.Failover)
	case sender.Drop:
		return s.engine.Replication.Slots.Drop(ctx, c.Slot, s.pid, c.Wait)
	}
	return s.replication.Stream(ctx, c, s.senderTimeout(), s.reconfigure)
}

// SystemID tells this node's data from that of others. It is drawn when it is first asked for.
func (e *Engine) SystemID(ctx context.Context) (id uint64, err error) {
	s := e.DB.NewSession()
	defer s.Close()
	txn := s.Begin(kv.TxnOptions{})
	err = txn.UpdateCell(ctx, append(kv.StoragePrefix(nil, store.CellStorage), "system"...), func(c kv.Cell) (kv.Cell, error) {
		if c.Value == nil {
			c.Value = make([]byte, 8)
			if _, err := io.ReadFull(e.Entropy, c.Value); err != nil {
				return c, err
			}
		}
		id = binary.BigEndian.Uint64(c.Value) >> 1 // clients read it as a bigint
		return c, nil
	})
	if err == nil {
		_, err = txn.Commit(ctx)
	}
	return id, err
}

// slotWithSnapshot is CREATE_REPLICATION_SLOT. Its snapshot sees exactly what the slot will not send.
func (s *Session) slotWithSnapshot(ctx context.Context, c *sender.Command) error {
	refuse := func(why string) error {
		return pgerr.Newf(pgerr.InternalError, "CREATE_REPLICATION_SLOT ... (SNAPSHOT '%s') %s", c.Snapshot, why)
	}
	var seen func(kv.Timestamp, *shard.Snapshot) error
	switch {
	case c.Snapshot == "nothing":
	case c.Snapshot == "export" && s.block:
		return refuse("must not be called inside a transaction")
	case c.Snapshot == "export":
		seen = func(at kv.Timestamp, cut *shard.Snapshot) error { return s.lend(ctx, at, cut) }
	case !s.block:
		return refuse("must be called inside a transaction")
	case s.txn.Options().Isolation != kv.RepeatableRead:
		return refuse("must be called in REPEATABLE READ isolation mode transaction")
	case s.queried:
		return refuse("must be called before any query")
	case len(s.savepoints) > 0:
		return refuse("must not be called in a subtransaction")
	default:
		seen = func(at kv.Timestamp, cut *shard.Snapshot) error {
			if s.queried = true; cut != nil {
				return shard.Of(s.txn).UseSnapshot(ctx, cut)
			}
			return s.readAt(ctx, at)
		}
	}
	at, err := s.replication.CreateSlot(ctx, c, seen)
	if err != nil {
		return err
	}
	snapshot := any(nil)
	if s.exported != nil {
		snapshot = s.exported.name
	}
	return s.replication.Reply([]string{"slot_name", "consistent_point", "snapshot_name", "output_plugin"}, c.Slot, at.String(), snapshot, c.Plugin)
}

// lend exports a snapshot that is no transaction's of the session.
func (s *Session) lend(ctx context.Context, at kv.Timestamp, cut *shard.Snapshot) error {
	own := s.engine.DB.NewSession()
	txn := own.Begin(kv.TxnOptions{Isolation: kv.RepeatableRead, ReadOnly: true, Snapshot: at})
	if cut != nil {
		if err := shard.Of(txn).UseSnapshot(ctx, cut); err != nil {
			own.Close()
			return err
		}
	}
	view, err := txn.View(ctx)
	if err != nil {
		own.Close()
		return err
	}
	s.exported = &lent{s.engine.exports.add(s.pid, exported{view: view, database: s.database.OID}), own}
	return nil
}

// takeBack ends what lend began.
func (s *Session) takeBack() {
	if s.exported != nil {
		s.engine.exports.remove(func(name string, _ exported) bool { return name == s.exported.name })
		s.exported.session.Close()
		s.exported = nil
	}
}

// senderTimeout gives wal_sender_timeout to any goroutine: the session's own, or else the node's of the moment.
func (s *Session) senderTimeout() func() time.Duration {
	in := func(from knob.Source) time.Duration {
		return time.Duration(knob.WALSenderTimeout.In(from)) * time.Millisecond
	}
	if !s.vars.FollowsNode(knob.WALSenderTimeout.Name()) {
		own := in(s)
		return func() time.Duration { return own }
	}
	return func() time.Duration { return in(s.engine.Configuration) }
}
