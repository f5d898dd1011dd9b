package session

import (
	"context"
	"strconv"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/server/command/ddlcmd"
	"datapunk/server/command/matview"
	"datapunk/server/session/rebind"
	"datapunk/sql/bind"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types"
	"datapunk/types/vector"
)

// filling customizes how the statement that populates a new table is run.
type filling struct {
	wrap wrapping
	run  func(*execution) error
	// listed, if not nil, is the catalog that the system tables show meanwhile.
	listed catalog.Snapshot
}

// defaultFilling is the default filling.
var defaultFilling = filling{run: drain}

// createAs runs CREATE TABLE AS: it makes the table, then inserts the query's rows.
func (s *Session) createAs(ctx context.Context, sql string, n *pg.CreateTableAsStmt, how filling) (string, error) {
	tag := stmt.CreateAsTag(n)
	s.begin()
	w, err := s.changes()
	if err != nil {
		return "", err
	}
	of, params := s.takeBound()
	e := n.Query.GetExecuteStmt()
	if e != nil {
		p, values, err := s.executing(ctx, sql, e)
		if err != nil {
			return "", err
		}
		if p.statement.Node.GetSelectStmt() == nil {
			return "", pgerr.New(pgerr.WrongObjectType, "prepared statement is not a SELECT")
		}
		sql, of, params = p.sql, &Prepared{Params: p.Params, reading: p.reading}, values
		n = &pg.CreateTableAsStmt{Query: p.statement.Node, Into: n.Into, Objtype: n.Objtype, IfNotExists: n.IfNotExists}
	}
	b := s.binder(sql, w.Snapshot(), of.Params, false)
	b.Inline = n.Objtype != pg.ObjectType_OBJECT_MATVIEW // also inlines in policies; a materialized view must keep its query as written
	if b.Routine = rebind.Routine(b.Catalog, of.routine); of.variables != nil {
		b.Variables = of.variables
	}
	of.reading.Resume(&s.envs.rebind, b)
	if n.Objtype != pg.ObjectType_OBJECT_MATVIEW || !compat.MaintenanceSearchPath.In(b.Catalog.Level()) { // 17 creates, then refreshes
		how.listed = w.Snapshot()
	}
	made, err := ddlcmd.CreateAs(ctx, &s.envs.ddl, w, b, n, func() ([]*vector.Vector, error) { return of.values(params) })
	if made == nil || err != nil {
		return tag, err
	}
	rows := int64(0)
	if s.maintains(made) && !n.Into.SkipData {
		if rows, err = s.incremental().Populate(made.OID); err != nil {
			return "", err
		}
	} else if made.Kind == desc.MatView && !n.Into.SkipData {
		if rows, err = s.fillView(ctx, made, matview.FillQuery(w.Snapshot(), made.OID, made.OID), made.OID, how); err != nil {
			return "", err
		}
	} else if !n.Into.SkipData {
		rel := &pg.RangeVar{Schemaname: w.Snapshot().Schema(made.Schema).Name, Relname: made.Name, Inh: true, Relpersistence: "p", Location: -1}
		of.sql, of.wrap, of.adjust = sql, how.wrap, func(b *bind.Binder) { b.Fills = made.OID }
		x, err := s.prepareIn(ctx, of, stmt.InsertOf(rel, n.Query), params)
		if err != nil {
			return "", err
		}
		defer x.close()
		x.listing.Catalog = how.listed
		if err := how.run(x); err != nil {
			return "", err
		}
		rows = x.env.Changed
	} else if !n.IsSelectInto && e == nil {
		return tag, nil
	}
	return "SELECT " + strconv.FormatInt(rows, 10), nil
}

// fillView runs a statement that may write to a materialized view as the view's owner, and returns the number of rows written.
func (s *Session) fillView(ctx context.Context, view *desc.Relation, sql string, expands types.OID, how filling) (int64, error) {
	list, err := parser.Parse(sql)
	if err != nil {
		return 0, err
	}
	defer s.forMaintenance(view.Owner)()
	x, err := s.prepareWith(ctx, &Prepared{sql: sql, wrap: how.wrap}, list[0].Node, nil, func(b *bind.Binder) { b.Fills, b.Expands = view.OID, expands })
	if err != nil {
		return 0, err
	}
	defer x.close()
	x.listing.Catalog = how.listed
	err = how.run(x)
	return x.env.Changed, err
}

func (s *Session) execAsOwner(ctx context.Context, view *desc.Relation, sql string, expands types.OID, out func(*vector.Batch) error) error {
	_, err := s.fillView(ctx, view, sql, expands, filling{run: func(x *execution) error {
		_, err := x.fetch(0, out)
		return err
	}})
	return err
}
