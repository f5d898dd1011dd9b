package session

import (
	"context"
	"slices"
	"strconv"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/server/cursor"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// The bits of DECLARE's options (the grammar's).
const (
	cursorBinary = 1 << iota
	cursorScroll
	cursorNoScroll
	cursorInsensitive
	cursorAsensitive
	cursorHold
)

// reading is what a portal has more if DECLARE made it, or if its rows are read in parts.
type reading struct {
	*cursor.Cursor
	options int32
	made    datetime.Timestamp
	failed  bool          // an error came of it
	loop    bool          // a function's loop reads it
	fields  []types.Field // as functions see them, once one asks
	place   place
}

func (c *reading) hold() bool { return c.options&cursorHold != 0 }

// open begins to read a query, as the options say.
func (c *reading) open(x *execution) {
	scroll := cursor.Unsaid
	switch {
	case c.options&cursorScroll != 0:
		scroll = cursor.Both
	case c.options&cursorNoScroll != 0:
		scroll = cursor.Ahead
	}
	var key func() []byte
	if c.place.scans != nil {
		key = c.place.key
	}
	c.Cursor = cursor.New(source{x}, scroll, key)
}

// source is a query as its cursor sees it, or the SQL function that it is a part of (cursor.Source, call.Query).
type source struct{ x *execution }

func (s source) Fetch(limit int64, out cursor.Out) (bool, error) { return s.x.fetch(limit, out) }
func (s source) Reversible() bool                                { return reversible(s.x.plan.Root) }
func (s source) Space() *spill.Space                             { return s.x.session.space() }

func (s source) Types() []*types.Type {
	list := make([]*types.Type, len(s.x.columns))
	for i, c := range s.x.columns {
		list[i] = c.Type
	}
	return list
}

func (s source) Restart() {
	if s.x.opened {
		s.x.root.Close()
	}
	s.x.opened, s.x.ended = false, false
}

// declare runs DECLARE … CURSOR.
func (s *Session) declare(ctx context.Context, sql string, n *pg.DeclareCursorStmt) (string, error) {
	if !s.inBlock() && n.Options&cursorHold == 0 {
		return "", pgerr.New(pgerr.NoActiveSqlTransaction, "DECLARE CURSOR can only be used in transaction blocks")
	}
	if n.Options&cursorHold != 0 && s.acting == restricted {
		return "", pgerr.Newf(pgerr.InsufficientPrivilege, "cannot create a cursor WITH HOLD within %s", restricted)
	}
	if n.Options&cursorScroll != 0 && n.Options&cursorNoScroll != 0 {
		return "", pgerr.New(pgerr.InvalidCursorDefinition, "cannot specify both SCROLL and NO SCROLL")
	}
	if s.portals[n.Portalname] != nil {
		return "", pgerr.Newf(pgerr.DuplicateCursor, "cursor \"%s\" already exists", n.Portalname)
	}
	if q := n.Query.GetSelectStmt(); q == nil || parser.IntoClause(q) != nil {
		return "", pgerr.New(pgerr.InvalidCursorDefinition, "DECLARE CURSOR must not contain data-modifying statements in WITH")
	}
	c := &reading{options: n.Options, made: s.stmtTime}
	s.wrap = c.follow
	p, params := s.takeBound()
	p.sql, p.cursor = sql, true
	x, err := s.prepareIn(ctx, p, n.Query, params)
	s.wrap = nil
	if err != nil {
		return "", err
	}
	c.simple(x.plan.Root)
	if locksRows(x.plan.Root) && n.Options&(cursorHold|cursorScroll|cursorInsensitive) != 0 {
		x.close()
		what := "SCROLL"
		switch {
		case n.Options&cursorHold != 0:
			what = "WITH HOLD"
		case n.Options&cursorInsensitive != 0:
			what = "INSENSITIVE"
		}
		return "", pgerr.Newf(pgerr.FeatureNotSupported, "DECLARE %s CURSOR ... FOR UPDATE is not supported", what)
	}
	c.open(x)
	s.portals[n.Portalname] = &Portal{prepared: &Prepared{sql: sql, statement: &parser.Statement{Node: n.Query}, Columns: x.columns},
		run: x, cursor: c, depth: len(s.savepoints)}
	return "DECLARE CURSOR", nil
}

// locksRows tells a plan with FOR UPDATE or the like.
func locksRows(n plan.Node) bool {
	if _, ok := n.(*plan.LockRows); ok {
		return true
	}
	return slices.ContainsFunc(n.Inputs(), locksRows)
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
	if q.cursor.failed {
		return "", pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "portal \"%s\" cannot be run", n.Portalname)
	}
	var out cursor.Out
	word, described := "MOVE ", true
	describe := func() error {
		if described {
			return nil
		}
		described = true
		return s.results.Columns(q.prepared.Columns)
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
	rows, err := q.move(ctx, directions[n.Direction], n.HowMany, out)
	q.cursor.failed = err != nil
	if err == nil {
		err = describe()
	}
	return word + strconv.FormatInt(rows, 10), err
}

// directions are those of the grammar.
var directions = map[pg.FetchDirection]cursor.Direction{pg.FetchDirection_FETCH_FORWARD: cursor.Forward, pg.FetchDirection_FETCH_BACKWARD: cursor.Backward,
	pg.FetchDirection_FETCH_ABSOLUTE: cursor.Absolute, pg.FetchDirection_FETCH_RELATIVE: cursor.Relative}

// move moves the portal's cursor for a statement, whose end ends it too.
func (q *Portal) move(ctx context.Context, direction cursor.Direction, count int64, out cursor.Out) (int64, error) {
	if q.run != nil {
		q.run.env.Env.Env.Context = ctx
	}
	if out == nil {
		return q.cursor.Move(direction, count, nil)
	}
	return q.cursor.Move(direction, count, func(b *vector.Batch) error {
		if err := ctx.Err(); err != nil { // kept rows come from no query that would look
			return err
		}
		return out(b)
	})
}

// reversible tells a plan that PostgreSQL can run backwards, if it gives the same rows
// again. What is below a sort does not matter.
func reversible(root plan.Node) bool {
	again := true
	plan.Walk(root, func(n plan.Node) {
		plan.Expressions(n, func(e expr.Expr) { again = again && !eval.Volatile(e) })
	})
	var back func(n plan.Node) bool
	back = func(n plan.Node) bool {
		switch x := n.(type) {
		case *plan.Sort:
			return true
		case *plan.Scan, *plan.SystemScan, *plan.Values, *plan.FunctionScan, *plan.FileScan, *plan.Filter, *plan.Limit, *plan.Append:
		case *plan.Project:
			if x.Sets {
				return false
			}
		default:
			return false
		}
		return !slices.ContainsFunc(n.Inputs(), func(in plan.Node) bool { return !back(in) })
	}
	return again && back(root)
}

// toHold tells a cursor WITH HOLD whose query is still under way.
func (q *Portal) toHold() bool { return q.cursor != nil && q.cursor.hold() && q.run != nil }

// mustHold tells whether there is one.
func (s *Session) mustHold() bool {
	for _, q := range s.portals {
		if q.toHold() {
			return true
		}
	}
	return false
}

// holdCursors reads what the cursors WITH HOLD have left, since their transaction is
// about to end.
func (s *Session) holdCursors(ctx context.Context) error {
	for _, q := range s.portals {
		if !q.toHold() {
			continue
		}
		q.run.env.Env.Env.Context = ctx
		if err := q.cursor.Hold(); err != nil {
			return err
		}
		q.run.close()
		q.run = nil
	}
	return nil
}

// closeCursor runs CLOSE.
func (s *Session) closeCursor(n *pg.ClosePortalStmt) (string, error) {
	if n.Portalname == "" {
		for name, q := range s.portals {
			if q.cursor != nil {
				s.closePortal(name)
			}
		}
		return "CLOSE CURSOR ALL", nil
	}
	if s.portals[n.Portalname] == nil {
		return "", pgerr.Newf(pgerr.InvalidCursorName, "cursor \"%s\" does not exist", n.Portalname)
	}
	s.closePortal(n.Portalname)
	return "CLOSE CURSOR", nil
}
