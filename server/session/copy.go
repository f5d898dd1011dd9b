package session

import (
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	ingest "datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/server/cluster/distsql"
	"datapunk/server/command/copydata"
	"datapunk/server/runtime/filesource"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// createdSinceSavepoint reports whether a table was created or truncated since the last savepoint.
func (s *Session) createdSinceSavepoint(rel *desc.Relation) bool {
	before, err := s.engine.Catalog.Latest(s.env.Database.OID)
	if n := len(s.savepoints); n > 0 && s.savepoints[n-1].catalog != nil {
		before = s.savepoints[n-1].catalog
	}
	if err != nil {
		return false
	}
	old := before.Relation(rel.OID)
	return old == nil || old.Storage != rel.Storage
}

// insertCopied runs the plan of a COPY FROM and returns the number of rows.
func (s *Session) insertCopied(ctx context.Context, snapshot catalog.Snapshot, p *plan.Plan, in *copydata.Input, filtered bool) (int64, error) {
	_, instead := p.Root.(*plan.InsteadOf)
	if line := in.Context(); line != nil {
		s.calls.Enter(line)
		defer s.calls.Leave()
	}
	x, err := s.execute(ctx, snapshot, p, nil, nil)
	if err != nil {
		return 0, err
	}
	defer x.close()
	if x.env.Row = -1; filtered && !instead {
		in.Inserted = func() int64 { return x.env.Changed }
	}
	if _, err = x.fetch(0, func(*vector.Batch) error { return nil }); err != nil {
		return 0, in.Locate(s.translate(ctx, err).(*pgerr.Error), x.env.Row)
	}
	if err := in.Finish(); err != nil {
		return 0, err
	}
	if instead && !filtered { // count the input rows, regardless of the triggers' results
		return int64(in.Total()), nil
	}
	return x.env.Changed, nil
}

// Files implements op.Session.
func (o operators) Files(interrupt func() error, x *expr.FileRows, values []*vector.Vector) (format.Table, error) {
	if s := o.s; x.Function == distsql.Function {
		return s.distsql().Open(s.active[0].view, x, values[0].Bytes(0), values[1:], s.explained) // see mayDistribute
	}
	return filesource.Open(&o.s.envs.fileSource, interrupt, x, values)
}

func (x extSession) Files(ctx context.Context) (ingest.Store, error) {
	snapshot, err := x.s.snapshot()
	if err != nil {
		return nil, err
	}
	return filesource.Store(&x.s.envs.fileSource, snapshot, "this function", func() error { return context.Cause(ctx) }), nil
}

// startQuery binds, locks and plans a query, and returns it with the environment of its functions. bind may be called repeatedly.
func (s *Session) startQuery(ctx context.Context, sql string, bind func(catalog.Snapshot) (*logical.Query, error)) (_ copydata.Query, _ *function.Env, done func(), _ error) {
	x, err := retryUntilStable(func() (*execution, error) {
		var query *logical.Query
		snapshot, err := s.locked(ctx, func(c catalog.Snapshot) (_ []logical.Use, err error) {
			if query, err = bind(c); err != nil {
				return nil, err
			}
			return query.Uses, nil
		})
		if err != nil {
			return nil, err
		}
		hints, err := s.hinting.Find(&s.envs.hints, sql, s.current().hintTable)
		if err != nil {
			return nil, err
		}
		return s.plan(ctx, snapshot, query, nil, hints)
	})
	if err != nil {
		return copydata.Query{}, nil, nil, err
	}
	q := copydata.Query{Columns: x.columns, Rows: func() int64 { return x.rows }, Run: func(out func(*vector.Batch) error) error {
		_, err := x.fetch(0, out)
		return err
	}}
	return q, x.env.Env.Env, x.close, nil
}
