package session

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/server/client"
	"datapunk/server/transfer"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types/vector"
)

// copyStmt runs COPY to and from the client.
func (s *Session) copyStmt(ctx context.Context, sql string, st *parser.Statement) (string, error) {
	n := st.Node.GetCopyStmt()
	if n.Filename != "" {
		if err := s.mayUseFile(n); err != nil {
			return "", err
		}
	}
	f, err := copyOptions(sql, n.Options, n.IsFrom)
	if err != nil {
		return "", err
	}
	if f.encoding != nil {
		encoding := s.encoding
		s.encoding = f.encoding
		defer func() { s.encoding = encoding }()
	}
	if n.IsFrom {
		return s.copyFrom(ctx, sql, n, f)
	}
	return s.copyTo(ctx, sql, n, f)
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
func (s *Session) copyFrom(ctx context.Context, sql string, n *pg.CopyStmt, f *copyFormat) (string, error) {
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
	if err := s.privileges(snapshot, query.Needs); err != nil {
		return "", err
	}
	if f.freeze && query.Change.Table.Relation.Partition != nil {
		return "", pgerr.New(pgerr.FeatureNotSupported, "cannot perform COPY FREEZE on a partitioned table")
	}
	if f.freeze && !s.madeHere(query.Change.Table.Relation) {
		return "", pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot perform COPY FREEZE because the table was not created or truncated in the current subtransaction")
	}
	p, err := s.planner(snapshot, nil, false).Plan(query)
	if err != nil {
		return "", err
	}
	var input *plan.Node
	_, instead := p.Root.(*plan.Instead)
	if n, ok := p.Root.(*plan.Insert); ok {
		input = &n.Input
	} else {
		input = &p.Root.(*plan.Instead).Input
	}
	rows := &plan.Source{}
	for _, c := range cols {
		rows.Out = append(rows.Out, plan.Column{ID: c.ID, Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, Name: c.Name})
	}
	*input = rows
	if query.Where != nil {
		filter := &plan.Filter{Unary: plan.Unary{Input: rows}, Conds: expr.Conjuncts(query.Where)}
		filter.Out, *input = rows.Out, filter
	}
	var columns []string
	for _, c := range cols {
		columns = append(columns, c.Name)
	}
	if err := f.resolve(columns, snapshot.Relation(query.Uses[0].Relation)); err != nil {
		return "", err
	}
	var source client.CopySource
	finish := func() error { return nil }
	if n.IsProgram {
		program, err := transfer.Start(ctx, n.Filename, true)
		if err != nil {
			return "", err
		}
		defer program.Close()
		source, finish = program, program.Finish
	} else if n.Filename != "" && f.form == nil {
		file, err := transfer.Open(n.Filename)
		if err != nil {
			return "", err
		}
		defer file.Close()
		source = file
	} else if n.Filename == "" {
		if source, err = s.results.CopyIn(len(cols), f.Binary); err != nil {
			return "", err
		}
	}
	progress, end := s.copying(n, query.Change.Table.Relation)
	defer end()
	if source != nil {
		source = countedSource{source, progress}
	}
	counted := &countedRows{copying: progress, filtered: query.Where != nil && !instead}
	rows.Rows = counted
	if f.form != nil {
		in, err := s.openForm(f, n.Filename, source, cols)
		if err == nil {
			err = finish()
		}
		if err != nil {
			return "", err
		}
		defer in.close()
		counted.Rows = in
		x, err := s.execute(ctx, snapshot, p, nil)
		if err != nil {
			return "", err
		}
		defer x.close()
		progress.x = x
		if _, err = x.fetch(0, func(*vector.Batch) error { return nil }); err != nil {
			return "", err
		}
		if instead && query.Where == nil {
			return fmt.Sprintf("COPY %d", in.total), nil
		}
		return fmt.Sprintf("COPY %d", x.env.Changed), nil
	}
	triggers := len(query.Change.Table.Relation.Triggers) > 0
	in := transfer.NewRows(source, transfer.Into{Table: query.Change.Table.Relation.Name, Columns: cols, Single: triggers}, f.CopyFormat, &s.format, s.encoding)
	defer in.Close()
	if counted.Rows = in; triggers {
		s.calls.Enter(in)
		defer s.calls.Leave()
	}
	x, err := s.execute(ctx, snapshot, p, nil)
	if err != nil {
		return "", err
	}
	defer x.close()
	x.env.Row, progress.x = -1, x
	if _, err = x.fetch(0, func(*vector.Batch) error { return nil }); err != nil {
		e := s.translate(ctx, err).(*pgerr.Error)
		if where := in.WhereOf(x.env.Row, e.Code); where != "" && (e.Where == "" || triggers && !strings.Contains(e.Where, "COPY ")) {
			e.WithWhere("%s", where)
		}
		return "", e
	}
	if err := finish(); err != nil {
		return "", err
	}
	if instead && query.Where == nil { // whatever the triggers say
		return fmt.Sprintf("COPY %d", in.Total()), nil
	}
	return fmt.Sprintf("COPY %d", x.env.Changed), nil
}

// copyRefused is the error of a COPY that row-level security is against: that of missing privileges goes
// before it.
func (s *Session) copyRefused(snapshot catalog.Snapshot, query *logical.Query, err error) error {
	if query == nil {
		return err
	}
	return cmp.Or(s.privileges(snapshot, query.Needs), err)
}

func (s *Session) copyTo(ctx context.Context, sql string, n *pg.CopyStmt, f *copyFormat) (string, error) {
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
	if err := f.resolve(columns, relation); err != nil {
		return "", err
	}
	var out transfer.Sink = s.results
	if n.IsProgram {
		program, err := transfer.Start(ctx, n.Filename, false)
		if err != nil {
			return "", err
		}
		defer program.Close()
		out = program
	} else if n.Filename != "" {
		file, err := transfer.Create(n.Filename)
		if err != nil {
			return "", err
		}
		defer file.Close()
		out = file
	} else if err := s.results.CopyOut(len(x.columns), f.Binary); err != nil {
		return "", err
	}
	progress, end := s.copying(n, relation)
	defer end()
	progress.x, out = x, &countedSink{Sink: out, copying: progress}
	if f.form != nil {
		return s.writeForm(x, f, out)
	}
	w, err := transfer.NewWriter(out, &f.CopyFormat, &s.format, columns)
	if err != nil {
		return "", err
	}
	if _, err := x.fetch(0, w.Write); err != nil {
		return "", err
	}
	if err := w.Finish(); err != nil {
		return "", err
	}
	return fmt.Sprintf("COPY %d", x.rows), nil
}
