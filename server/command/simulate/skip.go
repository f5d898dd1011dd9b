package simulate

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext/engine/dryrun"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/server/command/copydata"
	"datapunk/server/command/explaincmd"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
)

// ErrRoutine ends a statement that would run a routine.
func ErrRoutine() error { return dryrun.Skip("run routines or DO blocks") }

// VolatileError returns nil outside a dry run.
func (d *Run) VolatileError() error {
	if d == nil {
		return nil
	}
	return dryrun.Skip("call volatile functions")
}

// Intercept handles the utility statements that have effects outside the store.
func (d *Run) Intercept(sql string, node *pg.Node) (handled bool, err error) {
	switch n := node.Node.(type) {
	case *pg.Node_AlterSystemStmt:
		return true, dryrun.Skip("change the server's configuration")
	case *pg.Node_CreatedbStmt, *pg.Node_DropdbStmt, *pg.Node_CreateTableSpaceStmt, *pg.Node_DropTableSpaceStmt:
		return true, dryrun.Skip("create or drop databases and tablespaces")
	case *pg.Node_CreateSubscriptionStmt, *pg.Node_AlterSubscriptionStmt, *pg.Node_DropSubscriptionStmt, *pg.Node_ImportForeignSchemaStmt:
		return true, dryrun.Skip("contact other servers")
	case *pg.Node_DoStmt: // an extension is of more use without its DO blocks than not at all
		return d.env.Scripts.Name() != "", nil
	case *pg.Node_CallStmt:
		return true, d.checkCall(sql, n.CallStmt)
	case *pg.Node_CopyStmt:
		return true, d.checkCopy(sql, n.CopyStmt)
	case *pg.Node_ExplainStmt:
		return true, d.checkExplained(sql, n.ExplainStmt)
	}
	return false, nil
}

func (d *Run) checkExplained(sql string, n *pg.ExplainStmt) error {
	if _, err := explaincmd.ParseOptions(sql, n.Options); err != nil {
		return err
	}
	return d.Within(&function.Func{}, func() error {
		defer d.Store.Reset()
		return d.Execute(d.env.Context(), sql, &parser.Statement{Node: n.Query})
	})
}

func (d *Run) checkCall(sql string, n *pg.CallStmt) error {
	b, err := d.inferring(sql)
	if err != nil {
		return err
	}
	builtin, err := b.BuiltinProcedure(n)
	if err == nil && builtin == nil {
		_, err = b.CallStatement(n)
	}
	if err == nil {
		err = introspect.New(d.env.Env).CheckPrivileges(b.Catalog, b.Needed())
	}
	if err != nil {
		return err
	}
	return ErrRoutine()
}

func (d *Run) checkCopy(sql string, n *pg.CopyStmt) error {
	if n.Filename != "" {
		if err := d.env.ServerFiles.CheckCopy(n); err != nil {
			return err
		}
	}
	if _, err := copydata.New(sql, n); err != nil {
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
	return introspect.New(d.env.Env).CheckPrivileges(b.Catalog, query.Needs)
}

// skipForeignTable stops TRUNCATE and ANALYZE before they call a foreign data wrapper.
func (d *Run) skipForeignTable(relation types.OID) error {
	if node := d.node; node.GetTruncateStmt() == nil && node.GetVacuumStmt() == nil {
		return nil
	}
	snapshot, err := d.env.Catalog()
	if err != nil || snapshot.Relation(relation) == nil {
		return err
	}
	for _, r := range snapshot.Relation(relation).InheritanceTree(snapshot) {
		if r.Source != nil {
			return dryrun.Skip("access foreign tables")
		}
	}
	return nil
}

// SkipExecution notes a query that is not run. One of the server's own, which validates a constraint, counts as a scan of its tables.
func (d *Run) SkipExecution(p *plan.Plan) {
	if d.node.GetAlterTableStmt() == nil {
		return
	}
	plan.Walk(p.Root, func(n plan.Node) {
		if scan, ok := n.(*plan.Scan); ok {
			d.Store.Effects.Scanned[kv.StorageID(scan.Table.Storage)] = true
		}
	})
}
