package guc

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/parser"
)

// RunSet runs SET and RESET.
func (g *Values) RunSet(ctx context.Context, n *pg.VariableSetStmt) (string, error) {
	env := g.env
	g.BeginImplicit()
	if n.IsLocal && n.Kind != pg.VariableSetKind_VAR_SET_MULTI && !env.InBlock() {
		// In a pipeline it holds until Sync all the same.
		env.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.NoActiveSqlTransaction, Message: "SET LOCAL can only be used in transaction blocks"})
	}
	switch n.Kind {
	case pg.VariableSetKind_VAR_RESET_ALL:
		return "RESET", g.ResetAll(false)
	case pg.VariableSetKind_VAR_RESET:
		return "RESET", g.Reset(n.Name)
	case pg.VariableSetKind_VAR_SET_DEFAULT:
		return "SET", g.SetDefault(n.Name, n.IsLocal)
	case pg.VariableSetKind_VAR_SET_MULTI:
		if n.Name != "SESSION CHARACTERISTICS" && !env.InBlock() {
			env.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.NoActiveSqlTransaction, Message: "SET TRANSACTION can only be used in transaction blocks"})
		}
		if n.Name == "TRANSACTION SNAPSHOT" {
			env.Begin()
			return "SET", env.ImportSnapshot(ctx, parser.ConstText(n.Args[0]))
		}
		for _, a := range n.Args {
			d := a.GetDefElem()
			name := d.Defname
			if n.Name == "SESSION CHARACTERISTICS" {
				name = "default_" + name
			}
			if err := g.Set(name, parser.ConstText(d.Arg), n.Name == "TRANSACTION"); err != nil {
				return "", err
			}
		}
		return "SET", nil
	case pg.VariableSetKind_VAR_SET_CURRENT:
		if d := setting.Find(n.Name); d != nil {
			return "SET", g.Set(d.Name, env.Setting(d.Name), n.IsLocal)
		}
		value, _, err := g.Get(n.Name, false)
		if err != nil {
			return "", err
		}
		return "SET", g.Set(n.Name, value, n.IsLocal)
	}
	return "SET", g.Set(n.Name, ddlbind.SettingValue(n), n.IsLocal)
}
