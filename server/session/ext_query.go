package session

import (
	"cmp"
	"context"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/procedure"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// The part of ext.Session that runs statements.

func (x extSession) Env() *function.Env        { return language(x).Env() }
func (x extSession) Try(fn func() error) error { return language(x).Within(fn) }

func (x extSession) InOneSnapshot(fn func() error) error {
	defer x.s.calls.Borrow(nil)()
	return fn()
}

func (x extSession) ReadChanges(r ext.ChangeReader) (uint64, error) {
	return x.s.replication.ReadChanges(x.s.env.Eval.Context, r)
}

func (x extSession) As(role types.OID, fn func() error) error {
	defer x.s.forOwner(role)()
	reset, err := x.s.vars.Override("search_path=pg_catalog, pg_temp")
	if err != nil {
		return err
	}
	defer reset()
	return fn()
}

func (x extSession) Install(extension string) error {
	if _, err := object.LockRole(x, x.s.env.User.OID); err != nil { // the caller is about to store an object
		return err
	}
	if e := ext.Find(extension); x.s.env.Database.Root != 0 && e != nil && e.Jobs != nil && e.Kinds != nil {
		x.Notice(&pgerr.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: "background jobs do not run in a branch"})
	}
	if installed, err := ext.Installed(x, extension); installed || err != nil {
		return err
	}
	return x.As(desc.Superuser, func() error {
		if _, err := x.System("SELECT pg_advisory_xact_lock($1::int, hashtext($2))", desc.ClassExtension, extension); err != nil {
			return err
		}
		return x.WithSettings([]string{"event_triggers=off"}, func() error { // no user has written this DDL
			_, err := x.Run(ext.Query{SQL: safesql.Format("CREATE EXTENSION IF NOT EXISTS %s", safesql.Ident(extension)).String()})
			return err
		})
	})
}

func (x extSession) Run(q ext.Query) (int64, error) {
	run, err := x.Prepare(q)
	if err != nil {
		return 0, err
	}
	return run()
}

func (x extSession) Prepare(q ext.Query) (func() (int64, error), error) {
	return x.PrepareAdjusted(q, nil)
}

// PrepareAdjusted implements incremental.Adjuster. An Input replaces adjust.
func (x extSession) PrepareAdjusted(q ext.Query, adjust func(*bind.Binder)) (func() (int64, error), error) {
	list, err := parser.Parse(q.SQL)
	if err != nil {
		return nil, sqlerror.Within(err, q.SQL)
	}
	if len(list) != 1 || list[0].Node.GetTransactionStmt() != nil {
		return nil, pgerr.New(pgerr.SyntaxError, "expected one statement that does not control the transaction")
	}
	params, err := x.parameters(q.Args)
	if err != nil {
		return nil, err
	}
	statement := &inner{s: x.s, p: &Prepared{sql: q.SQL, statement: &list[0], adjust: adjust}}
	if q.Input != nil {
		inputs := map[string]*function.Func{q.Input.Name: inputFunction(q.Input)}
		statement.p.adjust = func(b *bind.Binder) { b.Transitions, b.VersionsOf = inputs, q.Input.Table }
	}
	return func() (int64, error) {
		if err := x.s.calls.CheckDepth(); err != nil {
			return 0, err
		}
		x.s.calls.Enter(text(q.SQL))
		defer x.s.calls.Leave()
		defer x.s.calls.SetOrigin(x.s.calls.SetOrigin(x.originOf(q)))
		running, err := x.start(statement, params, q)
		if err != nil {
			return 0, sqlerror.Within(language(x).Error(err), q.SQL)
		}
		err = x.deliver(running, q)
		rows := running.Rows()
		if err = running.Close(err); err != nil {
			return 0, language(x).Error(err)
		}
		return rows, nil
	}, nil
}

// originOf returns the origin of an extension's statement.
func (x extSession) originOf(q ext.Query) bind.Origin {
	switch around := x.s.calls.Origin(); {
	case around.Kind == bind.FromSystem:
		return around
	case q.UserSQL:
		return bind.Origin{Routine: around.Routine}
	case q.IgnoreJSONCasts:
		return bind.Origin{Kind: bind.FromExtension, Role: x.s.env.User.OID}
	}
	return bind.Origin{Kind: bind.FromServer, Role: x.s.env.User.OID, UserTables: q.UserTables}
}

// start starts a statement with the snapshot and row security that q asks for.
func (x extSession) start(statement *inner, params []*vector.Vector, q ext.Query) (procedure.Running, error) {
	newest, unforced := x.s.newest, x.s.unforced
	defer func() { x.s.newest, x.s.unforced = newest, unforced }()
	x.s.newest, x.s.unforced = newest || q.Newest, unforced || q.Unforced
	return statement.Start(params)
}

// deliver passes a statement's result to the callbacks of q.
func (x extSession) deliver(running procedure.Running, q ext.Query) error {
	columns := running.Columns()
	if q.Columns != nil {
		if err := q.Columns(columns); err != nil {
			return err
		}
	}
	_, err := running.Fetch(0, func(b *vector.Batch) error {
		if q.Batches != nil {
			return q.Batches(b)
		}
		for k := 0; q.Each != nil && k < b.Rows(); k++ {
			if err := q.Each(ext.RowOf(&x.s.format, b.Cols[:len(columns)], b.Row(k))); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

// inputFunction returns the set-returning function by which the binder reads an input. A volatile one would make
// the statement run one row at a time.
func inputFunction(in *ext.Input) *function.Func {
	row := *types.Record
	row.Fields = slices.Clone(in.Columns)
	return &function.Func{Name: in.Name, Kind: function.Scalar, Return: &row, ReturnsSet: true, Volatility: function.Stable, Parallel: 'u',
		Rows: float32(cmp.Or(in.Rows, vector.Size)),
		Impl: &function.Impl{CanRaise: true, Set: func(*function.Call, []*vector.Vector) (function.Rows, error) { return in.Scan(), nil }}}
}

// Do implements ext.Conn: it runs fn as one statement.
func (s *Session) Do(ctx context.Context, fn func(ext.Session) error) error {
	s.env.StatementTime = s.engine.Now()
	s.interrupted.Store(nil)
	s.reconfigure()
	s.running("")
	return s.inImplicitTransaction(ctx, 1, func(context.Context, int) (string, error) {
		if _, err := s.Txn(); err != nil {
			return "", err
		}
		if a := s.auditor(); a != nil {
			defer s.auditStatement(a, "", false)()
		}
		return s.admitted(nil, func() (string, error) { return "", fn(extSession{s}) })
	})
}
