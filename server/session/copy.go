package session

import (
	"cmp"
	"context"
	"fmt"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/server/serverfile"
	"datapunk/server/transfer"
	"datapunk/sql/builtin/json"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types/vector"
)

// copyStmt runs COPY to and from the client.
func (s *Session) copyStmt(ctx context.Context, sql string, st *parser.Statement) (string, error) {
	n := st.Node.GetCopyStmt()
	if n.Filename != "" {
		if err := serverfile.New(facade{s}).CheckCopy(n); err != nil {
			return "", err
		}
	}
	f, err := transfer.New(sql, n)
	if err != nil {
		return "", err
	}
	if f.Encoding != nil {
		encoding := s.encoding
		s.encoding = f.Encoding
		defer func() { s.encoding = encoding }()
	}
	if n.IsFrom {
		return s.copyFrom(ctx, sql, n, f)
	}
	return s.copyTo(ctx, sql, n, f)
}

func (s *Session) copyEnv(ctx context.Context, snapshot catalog.Snapshot) *transfer.Env {
	store := s.fileStore(snapshot, "COPY", func() error { return context.Cause(ctx) })
	return &transfer.Env{Client: s.results, Values: &s.format, Encoding: s.encoding, Files: store,
		Space: s.space, Progress: &s.backend.Progress, Now: s.engine.Now, Notice: s.notice}
}

// madeHere tells a table that was created or truncated since the last savepoint.
func (s *Session) madeHere(rel *desc.Relation) bool {
	before, err := s.engine.Catalog.Latest(s.database.OID)
	if n := len(s.savepoints); n > 0 && s.savepoints[n-1].catalog != nil {
		before = s.savepoints[n-1].catalog
	}
	if err != nil {
		return false
	}
	old := before.Relation(rel.OID)
	return old == nil || old.Storage != rel.Storage
}

// copyFrom inserts the rows that the client sends.
func (s *Session) copyFrom(ctx context.Context, sql string, n *pg.CopyStmt, f *transfer.Copy) (string, error) {
	s.begin()
	var query *logical.Query
	var cols []logical.Col
	snapshot, err := s.locked(ctx, func(snapshot catalog.Snapshot) (uses []logical.Use, err error) {
		if query, cols, err = s.binder(sql, snapshot, nil, false).CopyFrom(n); err != nil {
			return nil, s.copyRefused(snapshot, query, err)
		}
		return query.Uses, nil
	})
	if err != nil {
		return "", err
	}
	if s.readOnly && query.Change.Table.Relation.Persistence != desc.Temp {
		return "", pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute COPY FROM in a read-only transaction")
	}
	if err := s.inspect().CheckPrivileges(snapshot, query.Needs); err != nil {
		return "", err
	}
	if f.Freeze && query.Change.Table.Relation.Partition != nil {
		return "", pgerr.New(pgerr.FeatureNotSupported, "cannot perform COPY FREEZE on a partitioned table")
	}
	if f.Freeze && !s.madeHere(query.Change.Table.Relation) {
		return "", pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot perform COPY FREEZE because the table was not created or truncated in the current subtransaction")
	}
	p, err := s.planQuery(snapshot, query, nil, false)
	if err != nil {
		return "", err
	}
	var input *plan.Node
	if n, ok := p.Root.(*plan.Insert); ok {
		input = &n.Input
	} else {
		input = &p.Root.(*plan.Instead).Input
	}
	rows := &plan.Source{}
	for _, c := range cols {
		rows.Out = append(rows.Out, plan.Column{ID: c.ID, Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, Name: c.Name})
	}
	*rows.Pace(), *input = *(*input).Pace(), rows
	if query.Where != nil {
		filter := &plan.Filter{Unary: plan.Unary{Input: rows}, Conds: expr.Conjuncts(query.Where)}
		filter.Out, *input = rows.Out, filter
	}
	var columns []string
	for _, c := range cols {
		if !c.Hidden {
			columns = append(columns, c.Name)
		}
	}
	if err := f.Resolve(columns, snapshot.Relation(query.Uses[0].Relation)); err != nil {
		return "", err
	}
	if f.Hooked() {
		loaded, err := f.Load(ctx, extSession{s}, s.copyEnv(ctx, snapshot), query.Change.Table.Relation, cols)
		return fmt.Sprintf("COPY %d", loaded), err
	}
	in, err := f.From(ctx, s.copyEnv(ctx, snapshot), query.Change.Table.Relation, cols)
	if err != nil {
		return "", err
	}
	defer in.Close()
	rows.Rows = in
	done := f.Observe(extSession{s}, query.Change.Table.Relation, in)
	loaded, err := s.insertCopied(ctx, snapshot, p, in, query.Where != nil)
	done(loaded, err)
	return fmt.Sprintf("COPY %d", loaded), err
}

// insertCopied runs the plan of a COPY FROM and returns the number of rows.
func (s *Session) insertCopied(ctx context.Context, snapshot catalog.Snapshot, p *plan.Plan, in *transfer.Input, filtered bool) (int64, error) {
	_, instead := p.Root.(*plan.Instead)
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
	if instead && !filtered { // whatever the triggers say
		return int64(in.Total()), nil
	}
	return x.env.Changed, nil
}

// copyRefused is the error of a COPY that row-level security is against: that of missing privileges goes
// before it.
func (s *Session) copyRefused(snapshot catalog.Snapshot, query *logical.Query, err error) error {
	if query == nil {
		return err
	}
	return cmp.Or(s.inspect().CheckPrivileges(snapshot, query.Needs), err)
}

func (s *Session) copyTo(ctx context.Context, sql string, n *pg.CopyStmt, f *transfer.Copy) (string, error) {
	if level := s.format.Level; f.Freeze && compat.NoFreezeInCopyTo.In(level) {
		return "", compat.NoFreezeInCopyTo.Hint(pgerr.New(pgerr.InvalidParameterValue, "COPY FREEZE cannot be used with COPY TO"), level)
	}
	s.begin()
	var query *logical.Query
	var snapshot catalog.Snapshot
	x, err := untilStill(func() (_ *execution, err error) {
		snapshot, err = s.locked(ctx, func(snapshot catalog.Snapshot) (uses []logical.Use, err error) {
			if query, err = s.binder(sql, snapshot, nil, false).CopyTo(n); err != nil {
				return nil, s.copyRefused(snapshot, query, err)
			}
			return query.Uses, nil
		})
		if err != nil {
			return nil, err
		}
		hints, err := s.hintsOf(sql)
		if err != nil {
			return nil, err
		}
		return s.plan(ctx, snapshot, query, nil, hints)
	})
	if err != nil {
		return "", err
	}
	defer x.close()
	var columns []string
	for _, c := range x.columns {
		columns = append(columns, c.Name)
	}
	var relation *desc.Relation
	if n.Relation != nil {
		relation = snapshot.Relation(query.Uses[0].Relation)
	}
	if err := f.Resolve(columns, relation); err != nil {
		return "", err
	}
	q := transfer.Query{Columns: x.columns, Rows: func() int64 { return x.rows }, Run: func(out func(*vector.Batch) error) error {
		_, err := x.fetch(0, out)
		return err
	}}
	if relation != nil {
		q.Relation = relation.OID
	}
	env := s.copyEnv(ctx, snapshot)
	env.AppendJSON = json.Writer{Env: x.env.Env.Env}.Append
	if err := f.To(ctx, env, q); err != nil {
		return "", err
	}
	return fmt.Sprintf("COPY %d", x.rows), nil
}
