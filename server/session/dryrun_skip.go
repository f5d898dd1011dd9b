package session

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext/engine/dryrun"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/server/explaincmd"
	"datapunk/server/serverfile"
	"datapunk/server/transfer"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

func errSkippedRoutine() error { return dryrun.Skip("run routines or DO blocks") }

// volatileError returns nil outside a dry run.
func (d *dryRun) volatileError() error {
	if d == nil {
		return nil
	}
	return dryrun.Skip("call volatile functions")
}

// intercept handles the utility statements that have effects outside the store.
func (d *dryRun) intercept(sql string, node *pg.Node) (handled bool, err error) {
	switch n := node.Node.(type) {
	case *pg.Node_AlterSystemStmt:
		return true, dryrun.Skip("change the server's configuration")
	case *pg.Node_CreatedbStmt, *pg.Node_DropdbStmt, *pg.Node_CreateTableSpaceStmt, *pg.Node_DropTableSpaceStmt:
		return true, dryrun.Skip("create or drop databases and tablespaces")
	case *pg.Node_CreateSubscriptionStmt, *pg.Node_AlterSubscriptionStmt, *pg.Node_DropSubscriptionStmt, *pg.Node_ImportForeignSchemaStmt:
		return true, dryrun.Skip("contact other servers")
	case *pg.Node_DoStmt: // an extension is of more use without its DO blocks than not at all
		return d.s.scripts.Name() != "", nil
	case *pg.Node_CallStmt:
		return true, d.checkCall(sql, n.CallStmt)
	case *pg.Node_CopyStmt:
		return true, d.checkCopy(sql, n.CopyStmt)
	case *pg.Node_ExplainStmt:
		return true, d.checkExplained(sql, n.ExplainStmt)
	}
	return false, nil
}

func (d *dryRun) checkExplained(sql string, n *pg.ExplainStmt) error {
	if _, err := explaincmd.ParseOptions(sql, n.Options); err != nil {
		return err
	}
	return d.Within(&function.Func{}, func() error {
		defer d.store.Reset()
		return d.execute(d.s.env.Context, sql, &parser.Statement{Node: n.Query})
	})
}

func (d *dryRun) checkCall(sql string, n *pg.CallStmt) error {
	b, err := d.s.inferring(&Prepared{sql: sql}, nil)
	if err != nil {
		return err
	}
	builtin, err := b.BuiltinProcedure(n)
	if err == nil && builtin == nil {
		_, err = b.CallStatement(n)
	}
	if err == nil {
		err = d.s.inspect().CheckPrivileges(b.Catalog, b.Needed())
	}
	if err != nil {
		return err
	}
	return errSkippedRoutine()
}

func (d *dryRun) checkCopy(sql string, n *pg.CopyStmt) error {
	if n.Filename != "" {
		if err := serverfile.New(facade{d.s}).CheckCopy(n); err != nil {
			return err
		}
	}
	if _, err := transfer.New(sql, n); err != nil {
		return err
	}
	b, err := d.Binder(sql)
	if err != nil {
		return err
	}
	var query *logical.Query
	if n.IsFrom {
		query, _, err = b.CopyFrom(n)
	} else {
		query, err = b.CopyTo(n)
	}
	if err != nil {
		return err
	}
	return d.s.inspect().CheckPrivileges(b.Catalog, query.Needs)
}

// skipForeignTable stops TRUNCATE and ANALYZE before they call a foreign data wrapper.
func (d *dryRun) skipForeignTable(relation types.OID) error {
	if node := d.s.log.node; node.GetTruncateStmt() == nil && node.GetVacuumStmt() == nil {
		return nil
	}
	snapshot, err := d.s.snapshot()
	if err != nil || snapshot.Relation(relation) == nil {
		return err
	}
	for _, r := range snapshot.Relation(relation).Family(snapshot) {
		if r.Source != nil {
			return dryrun.Skip("access foreign tables")
		}
	}
	return nil
}

// skipExecution ends a query without rows. One of the server's own, which validates a constraint, counts as a scan of its tables.
func (d *dryRun) skipExecution(x *execution) {
	if x.ended = true; d.s.log.node.GetAlterTableStmt() == nil {
		return
	}
	plan.Walk(x.plan.Root, func(n plan.Node) {
		if scan, ok := n.(*plan.Scan); ok {
			d.store.Effects.Scanned[kv.StorageID(scan.Table.Storage)] = true
		}
	})
}

// nullRoutines returns null for every function of a user, such as one in the default of a new column.
type nullRoutines struct {
	*routines
	run *dryRun
}

func (r nullRoutines) Call(_ *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
	r.run.guessed = true
	out.SetNull(i)
	return nil
}
