package session

import (
	"cmp"
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/server/auth/login"
	"datapunk/server/command/ddlcmd"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/stmt"
)

// runDDL runs a statement that may change the catalog, with its event triggers and the DDL hooks of extensions.
func (s *Session) runDDL(ctx context.Context, text string, node *pg.Node, run func() (string, error)) (string, error) {
	if err := s.checkGroupHolders(node); err != nil {
		return "", err
	}
	return s.events.Run(ctx, node, func() (string, error) { return s.withDDLHooks(ctx, text, node, run) })
}

// withDDLHooks runs a statement, and then the DDL hooks if it has changed the catalog.
func (s *Session) withDDLHooks(ctx context.Context, text string, node *pg.Node, run func() (string, error)) (string, error) {
	if s.engine.Host == nil || s.engine.dryRun != nil {
		return run()
	}
	if node.GetCreatedbStmt() != nil {
		object.Flush(ctx, s.engine.Host)
	}
	writer, mark := s.env.CatalogChanges, 0
	if writer != nil {
		mark = writer.Mark()
	}
	var start catalog.Snapshot
	if stmt.CommitsOnItsWay(node) {
		var err error
		if start, err = s.snapshot(); err != nil {
			return "", err
		}
	}
	tag, err := run()
	if err != nil || s.env.CatalogChanges == nil {
		return tag, err
	}
	if s.env.CatalogChanges != writer {
		mark = 0
	}
	c := &ext.DDLCommand{Tag: cmp.Or(ddlbind.CommandTag(node), tag), Text: text, After: s.env.CatalogChanges.Snapshot(),
		Nested: s.calls.Depth() > 0, Scripted: s.inExtensionScript(), Cascade: stmt.Cascades(node), Background: s.kind == login.BackgroundWorker}
	if c.Before, c.Changed = s.env.CatalogChanges.Since(mark); len(c.Changed) == 0 {
		return tag, nil
	}
	s.env.Eval.Context = ctx
	if err := s.incremental().AfterDDL(node, c.Before, c.After, c.Changed); err != nil {
		return "", err
	}
	return tag, ddlcmd.RunHooks(extSession{s}, c, start)
}
