package session

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
)

// withUtilityHooks runs a utility statement, through the hook of an extension if one wants it.
func (s *Session) withUtilityHooks(ctx context.Context, sql string, st *parser.Statement) (string, error) {
	if err := s.checkReadOnlyUtility(sql, st.Node); err != nil {
		return "", err
	}
	run := func(st *parser.Statement) (string, error) {
		if node := stmt.SelectInto(st.Node); node.GetCreateTableAsStmt() != nil {
			return s.runDDL(ctx, st.Text, node, func() (string, error) { return s.createAs(ctx, sql, node.GetCreateTableAsStmt(), defaultFilling) })
		}
		return s.utility(ctx, sql, st)
	}
	for _, e := range ext.All() {
		if e.Utility != nil && s.engine.Host != nil && e.Utility.Wants(st.Node) {
			s.begin()
			s.env.Eval.Context = ctx
			return e.Utility.Run(extSession{s}, st.Node, func(node *pg.Node) (string, error) {
				return run(&parser.Statement{Node: node, Text: st.Text, Start: st.Start})
			})
		}
	}
	return run(st)
}
