package session

import (
	"context"
	"slices"
	"strconv"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/server/session/cursor"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

// source adapts an execution to cursor.Source and call.Query.
type source struct{ x *execution }

func (s source) Fetch(limit int64, out cursor.Out) (bool, error) { return s.x.fetch(limit, out) }
func (s source) Reversible() bool                                { return cursor.Reversible(s.x.plan.Root) }
func (s source) Space() *spill.Space                             { return s.x.session.space() }

func (s source) Types() []*types.Type {
	list := make([]*types.Type, len(s.x.columns))
	for i, c := range s.x.columns {
		list[i] = c.Type
	}
	return list
}

func (s source) Fields() []types.Field { return s.x.described() }

func (s source) Restart() {
	if s.x.opened && !s.x.result.access.Hit() {
		s.x.root.Close()
	}
	s.x.opened, s.x.ended = false, false
}

// declare runs DECLARE … CURSOR.
func (s *Session) declare(ctx context.Context, sql string, n *pg.DeclareCursorStmt) (string, error) {
	options := cursor.Options(n.Options)
	if !s.inBlock() && options&cursor.WithHold == 0 {
		return "", pgerr.New(pgerr.NoActiveSqlTransaction, "DECLARE CURSOR can only be used in transaction blocks")
	}
	if options&cursor.WithHold != 0 && s.acting == restricted {
		return "", pgerr.Newf(pgerr.InsufficientPrivilege, "cannot create a cursor WITH HOLD within %s", restricted)
	}
	if options&cursor.MayScroll != 0 && options&cursor.NoScroll != 0 {
		return "", pgerr.New(pgerr.InvalidCursorDefinition, "cannot specify both SCROLL and NO SCROLL")
	}
	if s.portals[n.Portalname] != nil {
		return "", pgerr.Newf(pgerr.DuplicateCursor, "cursor \"%s\" already exists", n.Portalname)
	}
	if q := n.Query.GetSelectStmt(); q == nil || parser.IntoClause(q) != nil {
		return "", pgerr.New(pgerr.InvalidCursorDefinition, "DECLARE CURSOR must not contain data-modifying statements in WITH")
	}
	c := &cursor.Declared{Options: options, Made: s.env.StatementTime}
	p, params := s.takeBound()
	p.sql, p.cursor, p.wrap = sql, true, c.Follow
	x, err := s.prepareIn(ctx, p, n.Query, params)
	if err != nil {
		return "", err
	}
	c.Watch(x.plan.Root)
	if err = c.Fits(x.plan.Root); err == nil {
		err = x.startAudit(false)
	}
	if err != nil {
		x.close()
		return "", err
	}
	c.Open(source{x})
	s.portals[n.Portalname] = &Portal{prepared: &Prepared{sql: sql, statement: &parser.Statement{Node: n.Query}, Columns: x.columns},
		run: x, cursor: c, depth: len(s.savepoints)}
	return "DECLARE CURSOR", nil
}

func (s *Session) cursor(ctx context.Context, name string) (*Portal, error) {
	q := s.portals[name]
	if q == nil {
		return nil, pgerr.Newf(pgerr.InvalidCursorName, "cursor \"%s\" does not exist", name)
	}
	if q.cursor == nil {
		return q, s.readable(ctx, name, q)
	}
	return q, nil
}

// fetch runs FETCH and MOVE.
func (s *Session) fetch(ctx context.Context, n *pg.FetchStmt) (string, error) {
	q, err := s.cursor(ctx, n.Portalname)
	if err != nil {
		return "", err
	}
	if q.cursor.Failed {
		return "", sqlerror.CannotRun(n.Portalname)
	}
	var out cursor.Out
	word, described := "MOVE ", true
	describe := func() error {
		if described {
			return nil
		}
		described = true
		columns := q.prepared.Columns
		if q.cursor.Options&cursor.Binary != 0 {
			columns = slices.Clone(columns)
			for i := range columns {
				columns[i].Binary = true
			}
		}
		return s.results.Columns(columns)
	}
	if !n.Ismove {
		word, described = "FETCH ", false
		out = func(b *vector.Batch) error {
			if err := describe(); err != nil {
				return err
			}
			return s.results.Batch(b)
		}
	}
	rows, err := q.move(ctx, n.Portalname, cursor.Directions[n.Direction], n.HowMany, out)
	q.cursor.Failed = err != nil
	if err == nil {
		err = describe()
	}
	return word + strconv.FormatInt(rows, 10), err
}

// move moves the portal's cursor under the context of the current statement.
func (q *Portal) move(ctx context.Context, name string, direction cursor.Direction, count int64, out cursor.Out) (int64, error) {
	if q.moving {
		return 0, sqlerror.CannotRun(name)
	}
	q.moving = true
	defer func() { q.moving = false }()
	if q.run != nil {
		q.run.env.Env.Env.Context = ctx
	}
	if out == nil || direction == cursor.Forward && count == 1 && ctx.Err() == nil {
		return q.cursor.Move(direction, count, out)
	}
	return q.cursor.Move(direction, count, func(b *vector.Batch) error {
		if err := ctx.Err(); err != nil { // stored rows come from no query that would check the context
			return err
		}
		return out(b)
	})
}

// toHold reports whether q is a WITH HOLD cursor that is not materialized yet.
func (q *Portal) toHold() bool { return q.cursor != nil && q.cursor.Held() && q.run != nil }

// mustHold reports whether the session has a WITH HOLD cursor that is not materialized yet.
func (s *Session) mustHold() bool {
	for _, q := range s.portals {
		if q.toHold() {
			return true
		}
	}
	return false
}

// holdCursors materializes the WITH HOLD cursors before their transaction ends.
func (s *Session) holdCursors(ctx context.Context) error {
	for name, q := range s.portals {
		if !q.toHold() {
			continue
		}
		q.run.env.Env.Env.Context = ctx
		if err := q.cursor.Hold(); err != nil {
			return err
		}
		q.run.close()
		q.run = nil
		s.held = append(s.held, name)
	}
	return nil
}

// closeHeldCursors closes the cursors that were materialized for a commit that failed. A loop's cursor is left for the loop to close.
func (s *Session) closeHeldCursors() {
	for _, name := range s.held {
		if q := s.portals[name]; q != nil && q.closable(name) == nil {
			s.closePortal(name)
		}
	}
}

func (s *Session) closeCursors() {
	for name, q := range s.portals {
		if q.cursor != nil && !q.moving {
			s.closePortal(name)
		}
	}
}

// closable refuses to close a cursor from within its own query, or within a loop over it.
func (q *Portal) closable(name string) error {
	switch {
	case q.cursor != nil && q.cursor.Pinned:
		return pgerr.Newf(pgerr.InvalidCursorState, "cannot drop pinned portal \"%s\"", name)
	case q.moving:
		return pgerr.Newf(pgerr.InvalidCursorState, "cannot drop active portal \"%s\"", name)
	}
	return nil
}

// closeCursor runs CLOSE.
func (s *Session) closeCursor(n *pg.ClosePortalStmt) (string, error) {
	if n.Portalname == "" {
		s.closeCursors()
		return "CLOSE CURSOR ALL", nil
	}
	if s.portals[n.Portalname] == nil {
		return "", pgerr.Newf(pgerr.InvalidCursorName, "cursor \"%s\" does not exist", n.Portalname)
	}
	if err := s.portals[n.Portalname].closable(n.Portalname); err != nil {
		return "", err
	}
	s.closePortal(n.Portalname)
	return "CLOSE CURSOR", nil
}

// CurrentRow finds the row of WHERE CURRENT OF.
func (o operators) CurrentRow(name string, table types.OID, tableName string) ([]byte, error) {
	switch q := o.s.portals[name]; {
	case q == nil:
		return nil, pgerr.Newf(pgerr.InvalidCursorName, "cursor \"%s\" does not exist", name)
	case q.cursor == nil && (q.run == nil || q.run.plan.Command != logical.Select):
		return nil, pgerr.Newf(pgerr.InvalidCursorState, "cursor \"%s\" is not a SELECT query", name)
	case q.cursor == nil:
		return nil, pgerr.Newf(pgerr.InvalidCursorState, "cursor \"%s\" is not a simply updatable scan of table \"%s\"", name, tableName)
	case q.run == nil:
		return nil, pgerr.Newf(pgerr.InvalidCursorState, "cursor \"%s\" is held from a previous transaction", name)
	default:
		return q.cursor.CurrentRow(name, q.run.plan.Root, table, tableName)
	}
}
