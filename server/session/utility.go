package session

import (
	"context"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/internal/clusterversion"
	"datapunk/internal/pgerr"
	"datapunk/server/command/callcmd"
	"datapunk/server/command/copycmd"
	"datapunk/server/command/ddlcmd"
	"datapunk/server/command/locking"
	"datapunk/server/command/matview"
	"datapunk/server/extension/hooks"
	"datapunk/server/maintenance"
	"datapunk/server/runtime/call"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
)

// utility runs a utility statement.
func (s *Session) utility(ctx context.Context, sql string, st *parser.Statement) (string, error) {
	if err := s.checkRestrictedOperation(st.Node); err != nil {
		return "", err
	}
	if d := s.engine.dryRun; d != nil {
		if handled, err := d.Intercept(sql, st.Node); handled {
			return "", err
		}
	}
	switch n := st.Node.Node.(type) {
	case *pg.Node_VariableSetStmt:
		return s.vars.RunSet(ctx, n.VariableSetStmt)
	case *pg.Node_LoadStmt:
		return "LOAD", hooks.Load(&s.envs.hooks, n.LoadStmt.Filename)
	case *pg.Node_AlterSystemStmt:
		return "ALTER SYSTEM", s.vars.AlterSystem(n.AlterSystemStmt.Setstmt)
	case *pg.Node_VariableShowStmt:
		return "SHOW", s.vars.Show(n.VariableShowStmt.Name)
	case *pg.Node_DiscardStmt:
		return s.discard(n.DiscardStmt)
	case *pg.Node_DeallocateStmt:
		s.saveStatements()
		name := n.DeallocateStmt.Name
		if name == "" {
			clear(s.statements)
			return "DEALLOCATE ALL", nil
		}
		if s.statements[name] == nil {
			return "", sqlerror.NoStatement(name)
		}
		delete(s.statements, name)
		return "DEALLOCATE", nil
	case *pg.Node_PrepareStmt:
		s.saveStatements()
		return s.prepareStatement(ctx, sql, st.Text, n.PrepareStmt)
	case *pg.Node_ExecuteStmt:
		return s.executeStatement(ctx, sql, n.ExecuteStmt)
	case *pg.Node_CallStmt:
		return s.call(ctx, sql, n.CallStmt)
	case *pg.Node_DoStmt:
		tag, err := callcmd.Do(ctx, &s.envs.call, sql, n.DoStmt, !s.block && !s.several)
		if err != nil && strings.Contains(pgerr.Of(err).Where, "compilation of ") {
			call.LocateErrorInBody(sql, err)
		}
		return tag, err
	case *pg.Node_DeclareCursorStmt:
		return s.declare(ctx, sql, n.DeclareCursorStmt)
	case *pg.Node_FetchStmt:
		return s.fetch(ctx, n.FetchStmt)
	case *pg.Node_ClosePortalStmt:
		return s.closeCursor(n.ClosePortalStmt)
	case *pg.Node_ExplainStmt:
		return "EXPLAIN", s.explain(ctx, sql, n.ExplainStmt)
	case *pg.Node_ListenStmt:
		return "LISTEN", s.listen(n.ListenStmt.Conditionname)
	case *pg.Node_UnlistenStmt:
		s.begin()
		s.notify.Unlisten(n.UnlistenStmt.Conditionname)
		return "UNLISTEN", nil
	case *pg.Node_NotifyStmt:
		return "NOTIFY", s.notify.Notify(n.NotifyStmt.Conditionname, n.NotifyStmt.Payload)
	case *pg.Node_RefreshMatViewStmt:
		return s.events.Run(ctx, st.Node, func() (string, error) { return matview.Refresh(ctx, &s.envs.matview, sql, n.RefreshMatViewStmt) })
	case *pg.Node_CheckPointStmt:
		return "CHECKPOINT", s.checkpoint()
	case *pg.Node_ConstraintsSetStmt:
		return "SET CONSTRAINTS", s.checks.SetConstraints(n.ConstraintsSetStmt)
	case *pg.Node_LockStmt:
		s.noteDumped(n.LockStmt)
		return locking.New(&s.env).LockTable(ctx, sql, n.LockStmt)
	case *pg.Node_CopyStmt:
		return copycmd.Run(ctx, &s.envs.copy, sql, st)
	case *pg.Node_VacuumStmt:
		return s.Maintenance().Vacuum(ctx, sql, n.VacuumStmt)
	case *pg.Node_ReindexStmt:
		return s.events.Run(ctx, st.Node, func() (string, error) {
			return s.Maintenance().Reindex(ctx, sql, n.ReindexStmt, s.events.RecordObject)
		})
	case *pg.Node_ClusterStmt:
		return s.Maintenance().Cluster(ctx, sql, n.ClusterStmt)
	}
	if what := stmt.NonTransactional(st.Node); what != "" {
		if err := s.preventInTransactionBlock(what); err != nil {
			return "", err
		}
	}
	return s.runDDL(ctx, st.Text, st.Node, func() (string, error) { return ddlcmd.Run(ctx, &s.envs.ddl, sql, st) })
}

// clusterVersion returns the version that all nodes have.
func (e *Engine) clusterVersion() clusterversion.Version {
	if e.Host == nil {
		return clusterversion.Current
	}
	return ext.ClusterVersion(e.Host).Active
}

// ddl returns an executor for DDL statements.
func (s *Session) ddl(ctx context.Context, w catalog.Writer) *ddl.Executor {
	if s.calls.Depth() > 0 {
		s.task().StopReclaiming() // an index expression may create and fill tables
	}
	x := ddl.New(ctx, &s.env, s.ddlHooks(), w)
	x.SessionUser, x.OuterUser, x.Indexing = s.sessionUser().OID, s.outerUser().OID, stmt.IndexCommand(s.log.node)
	return s.events.Observe(ctx, s.scripts.Observe(s.withRewrite(x))).Prepare()
}

func (s *Session) discard(n *pg.DiscardStmt) (string, error) {
	switch n.Target {
	case pg.DiscardMode_DISCARD_ALL:
		if err := s.preventInTransactionBlock("DISCARD ALL"); err != nil {
			return "", err
		}
		s.closeCursors()
		clear(s.statements)
		s.notify.UnlistenAll()
		s.env.Locker.UnlockAllAdvisory()
		if err := s.vars.ResetAll(true); err != nil {
			return "", err
		}
		if err := s.temp.Drop(s.engine.Context); err != nil {
			return "", err
		}
		s.sequences.Discard()
		return "DISCARD ALL", nil
	case pg.DiscardMode_DISCARD_PLANS:
		return "DISCARD PLANS", nil
	case pg.DiscardMode_DISCARD_SEQUENCES:
		s.sequences.Discard()
		return "DISCARD SEQUENCES", nil
	}
	return "DISCARD TEMP", s.temp.Drop(s.engine.Context)
}

// Maintenance returns the runner of maintenance commands in this session.
func (s *Session) Maintenance() maintenance.Runner {
	return s.engine.Maintenance.Runner(&s.envs.upkeep)
}
