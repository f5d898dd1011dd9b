package session

import (
	"cmp"
	"context"

	"datapunk/internal/pgerr"
	"datapunk/server/session/cursor"
	"datapunk/server/session/result"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/parser"
)

// A portal created by Bind returns its rows in parts, either to Execute or, like a forward-only cursor, to FETCH and MOVE. A
// read-only query runs as far as rows are requested. Any other statement runs to completion at the first request, and its rows
// are buffered.

// runPortal runs the statement of a portal for up to limit rows.
func (s *Session) runPortal(ctx context.Context, name string, q *Portal, limit int64) (tag string, suspended bool, err error) {
	if q.over && q.prepared.Columns == nil {
		return "", false, sqlerror.CannotRun(name)
	}
	node := q.prepared.statement.Node
	switch {
	case q.over:
		return result.WithCount(q.tag, 0), false, nil
	case q.cursor == nil && (limit == 0 || q.prepared.Columns == nil):
		if q.prepared.kind != plainQuery && !parser.IsQuery(node) {
			q.over, s.bound = true, q
			defer func() { s.bound = nil }()
			q.tag, err = s.run(ctx, q.prepared.sql, q.prepared.statement)
			return q.tag, false, err
		}
	case q.cursor == nil:
		if err := s.readable(ctx, name, q); err != nil {
			return "", false, err
		}
	}
	if q.cursor == nil {
		if q.run, err = s.reuse(ctx, q.prepared, node, q.params); err != nil {
			return "", false, err
		}
		defer q.run.endProfile() // the portal is closed much later
		q.run.env.Env.Env.Context = ctx
		if _, err := q.run.fetch(0, s.results.Batch); err != nil {
			return "", false, err
		}
		q.over, q.tag = true, q.run.tag()
		return q.tag, false, nil
	}
	most := limit
	if limit == 0 {
		most = cursor.All
	}
	rows, err := q.move(ctx, name, cursor.Forward, most, s.results.Batch)
	return result.WithCount(cmp.Or(q.tag, "SELECT 0"), rows), limit > 0 && rows == limit, err
}

// readable gives a portal a cursor, so that its rows can be read in parts.
func (s *Session) readable(ctx context.Context, name string, q *Portal) error {
	node, c := q.prepared.statement.Node, &cursor.Declared{Options: cursor.NoScroll, Made: s.env.StatementTime}
	switch {
	case q.over:
		if q.prepared.Columns == nil {
			return sqlerror.CannotRun(name)
		}
		c.Cursor = cursor.Over(nil, cursor.Ahead)
	case q.prepared.Columns == nil:
		return pgerr.New(pgerr.InternalError, "unsupported portal strategy")
	case parser.IsQuery(node):
		x, err := s.reuse(ctx, q.prepared, node, q.params)
		if err != nil {
			return err
		}
		q.run, q.tag = x, "SELECT 0"
		if c.Open(source{x}); x.plan.Changes() || x.ruled != nil {
			if err := c.Drain(); err != nil {
				c.Close()
				return err
			}
			q.tag = x.tag()
		}
	default:
		kept, results := &result.Buffer{Results: s.results}, s.results
		s.results, s.bound = kept, q
		defer func() { s.results, s.bound = results, nil }()
		var err error
		if q.tag, err = s.run(ctx, q.prepared.sql, q.prepared.statement); err != nil {
			return err
		}
		c.Cursor = cursor.Over(kept.Rows, cursor.Ahead)
	}
	q.cursor = c
	return nil
}
