package session

import (
	"cmp"
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext"
	ddlbind "datapunk/sql/bind/ddl"
)

// runDDL runs a statement that may change the catalog, with its event triggers and the DDL hooks of extensions.
func (s *Session) runDDL(ctx context.Context, sql string, node *pg.Node, run func() (string, error)) (string, error) {
	return s.events.Run(ctx, node, func() (string, error) {
		if s.engine.Host == nil || s.engine.dryRun != nil {
			return run()
		}
		writer, mark := s.writer, 0
		if writer != nil {
			mark = writer.Mark()
		}
		tag, err := run()
		if err != nil || s.writer == nil {
			return tag, err
		}
		if s.writer != writer {
			mark = 0
		}
		c := &ext.DDLCommand{Tag: cmp.Or(ddlbind.CommandTag(node), tag), Text: sql, After: s.writer.Snapshot(),
			Nested: s.calls.Depth() > 0, Scripted: facade{s}.InExtensionScript()}
		if c.Before, c.Changed = s.writer.Since(mark); len(c.Changed) == 0 {
			return tag, nil
		}
		s.env.Context = ctx
		for _, e := range ext.All() {
			if e.DDL != nil {
				if err := e.DDL(extSession{s}, c); err != nil {
					return "", err
				}
			}
		}
		return tag, nil
	})
}
