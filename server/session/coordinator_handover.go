package session

import (
	"context"
	"maps"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv/shard"
	"datapunk/server/monitor/backends"
	"datapunk/server/monitor/tablestats"
	"datapunk/server/pgwire/client"
	"datapunk/server/runtime/sequence"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/function"
)

// When a statement on a follower meets shard.ErrNeedsLeader, it is undone, the session moves to the meta leader with its open
// transaction, and the statement runs again there (decision 081).

// handoverState is a session's state for moving to the meta leader.
type handoverState struct {
	armed   bool  // the running statement may cause a move
	cause   error // the error that requires the move
	pending bool  // a move was refused, and is tried again before the next transaction
	skip    int   // statements of the next simple query that the follower has run
	// statements are the prepared ones from before the running statement, if that has changed them.
	statements map[string]*Prepared
}

// saveStatements saves the prepared statements before PREPARE or DEALLOCATE, which a rollback does not undo.
func (s *Session) saveStatements() {
	if h := &s.handover; h.armed && h.statements == nil {
		h.statements = maps.Clone(s.statements)
	}
}

// restartPoint is the state before a statement.
type restartPoint struct {
	savepoint
	index                          int // of the statement in its simple query
	inTxn, queried                 bool
	begun                          int64
	unstarted                      []*Portal
	snapshot, cursors, openObjects bool // whether the session holds any of these
	deltas                         []tablestats.Delta
	sequences                      sequence.Handover
}

// movableStatement is statement for one of the client's own. index is its position in a simple query.
func (s *Session) movableStatement(ctx context.Context, index int, run func(context.Context) error) error {
	if !s.engine.Follows() || s.failed {
		return s.statement(ctx, run)
	}
	conn, ok := s.results.(client.Movable)
	if ok && s.stranded() {
		return s.leaveFollower(ctx, conn, index)
	} else if !ok || !s.writesOnFollower() {
		return s.statement(ctx, run)
	}
	h, from := &s.handover, s.restartPoint(index)
	if h.statements = nil; h.pending && !s.block && !s.env.Queried {
		if h.pending = false; s.handoverObstacle(conn, &from) == "" {
			return s.handOver(ctx, conn, &from)
		}
	}
	h.armed, h.cause = true, nil
	err := s.statement(ctx, run)
	if err == nil && s.extensions().views.Pending() { // the commit would need the leader, and cannot be repeated
		h.cause = shard.ErrNeedsLeader("writing under an immediate incremental view")
	}
	if h.armed = false; h.cause == nil || s.Ended() != nil {
		return err
	}
	if obstacle := s.handoverObstacle(conn, &from); obstacle != "" {
		h.pending = true
		return pgerr.Of(h.cause).WithDetail("The session cannot move to the meta leader because %s.", obstacle)
	}
	return s.handOver(ctx, conn, &from)
}

// stranded reports whether a session that has coordinated its writes on this follower cannot do so in its next transaction, because
// the last distributed table of its database is gone.
func (s *Session) stranded() bool {
	return s.env.Txn == nil && s.localWriter.Load() && !s.engine.Placement().Has(uint32(s.env.Database.OID)) && !setting.DefaultTransactionReadOnly.In(s)
}

// leaveFollower moves a stranded session to the leader, or ends it, so that no pool keeps a connection that cannot write.
func (s *Session) leaveFollower(ctx context.Context, conn client.Movable, index int) error {
	from := s.restartPoint(index)
	s.handover.statements = nil
	obstacle := s.handoverObstacle(conn, &from)
	if obstacle == "" {
		return s.handOver(ctx, conn, &from)
	}
	e := pgerr.New(pgerr.AdminShutdown, "terminating connection because its database has no distributed tables any more").
		WithDetail("The session cannot move to the meta leader because %s.", obstacle).WithHint("Connect again.")
	e.Severity = "FATAL"
	s.End(e)
	return e
}

// noteNeedsLeader sees each error, also those that a routine is about to catch, and ends the statement for a move.
func (s *Session) noteNeedsLeader(err error) {
	if h := &s.handover; h.armed && h.cause == nil && shard.NeedsLeader(err) {
		h.cause = new(*pgerr.Of(err))
		s.Interrupt(sqlerror.Cancelled())
	}
}

func (s *Session) restartPoint(index int) restartPoint {
	p := restartPoint{index: index, inTxn: s.env.Txn != nil, queried: s.env.Queried, begun: int64(s.log.begun), deltas: slices.Clone(s.counts),
		savepoint: savepoint{readOnly: s.env.ReadOnly, checks: s.checks.Mark(), notify: s.notify.Mark(), vars: s.vars.Mark()}}
	if p.sequences = s.sequences.Export(); p.inTxn {
		p.mark = s.env.Txn.Savepoint()
	}
	p.snapshot, p.openObjects = shard.Of(s.env.Txn).TracksReads() || s.exports, s.largeObjects.AnyOpen()
	for _, q := range s.portals {
		if q.cursor != nil {
			p.cursors = true
		} else if !q.over {
			p.unstarted = append(p.unstarted, q)
		}
	}
	return p
}

// handoverObstacle names state that cannot move, or returns "".
func (s *Session) handoverObstacle(conn client.Movable, from *restartPoint) string {
	sameTxn := from.begun
	if !from.inTxn && s.env.Txn != nil {
		sameTxn++
	}
	switch {
	case int64(s.log.begun) != sameTxn || from.inTxn && s.coordinated() == nil:
		return "the statement has ended a transaction"
	case !conn.CanRepeat():
		return "the statement has exchanged rows with the client"
	case from.cursors:
		return "it has an open cursor"
	case from.snapshot:
		return "its transaction holds a serializable or exported snapshot"
	case slices.ContainsFunc(s.savepoints, func(sp savepoint) bool { return !sp.checks.Movable() }) || !from.checks.Movable():
		return "its transaction has deferred checks or triggers"
	case from.openObjects:
		return "it has an open large object"
	case s.random != s.log.sampler:
		return "it has called setseed"
	case !s.extensions().states.Shareable():
		return "an extension keeps state in it"
	}
	return ""
}

// handOver undoes the statement and moves the session. It returns client.ErrMoved or an error that fails the transaction.
func (s *Session) handOver(ctx context.Context, conn client.Movable, from *restartPoint) error {
	s.vars.RollbackTo(from.vars)
	s.notify.RollbackTo(from.notify)
	if saved := s.handover.statements; saved != nil {
		s.statements = saved
	}
	state, err := s.exportState(from)
	if err != nil {
		return err
	}
	s.closePortals()
	s.closeViews(wholeTxn)
	if from.inTxn {
		err := s.interruptibly(ctx, func(ctx context.Context) (err error) {
			if err := s.env.Txn.RollbackTo(from.mark); err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(function.Pinned(ctx), backends.CallTimeout)
			defer cancel()
			state.Txn, err = s.coordinated().Park(ctx)
			return err
		})
		if err != nil {
			return err
		}
	}
	data, err := state.Encode()
	if err != nil {
		return err
	}
	if err := conn.Move(data); err != nil {
		return err
	}
	return client.ErrMoved
}
