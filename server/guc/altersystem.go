package guc

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/server/setting"
	ddlbind "datapunk/sql/bind/ddl"
)

// AlterSystem changes the file of settings for all sessions, which the next reload or start reads.
func (g *Values) AlterSystem(n *pg.VariableSetStmt) error {
	if err := g.s.PreventInBlock("ALTER SYSTEM"); err != nil {
		return err
	}
	all := n.Kind == pg.VariableSetKind_VAR_RESET_ALL
	switch {
	case !knob.AllowAlterSystem.In(g):
		return pgerr.New(pgerr.FeatureNotSupported, "ALTER SYSTEM is not allowed in this environment")
	case g.s.Superuser():
	case all:
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to perform ALTER SYSTEM RESET ALL")
	case !g.granted(n.Name, desc.AlterSystem):
		return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to set parameter \"%s\"", n.Name)
	}
	if all {
		return g.node.writeAuto("", nil)
	}
	d := setting.Find(n.Name)
	if d == nil && strings.Contains(n.Name, ".") && !strings.HasPrefix(strings.ToLower(n.Name), "datapunk.") {
		if err := CheckParameter(n.Name); err != nil {
			return err
		}
		d = &setting.Setting{Name: n.Name, Kind: setting.String, Context: setting.User}
	}
	switch {
	case d == nil:
		return pgerr.Newf(pgerr.UndefinedObject, "unrecognized configuration parameter \"%s\"", n.Name)
	case d.Context == setting.Internal || slices.Contains(notInFile, d.Name) || d.Name == "allow_alter_system":
		return pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed", n.Name)
	case n.Kind != pg.VariableSetKind_VAR_SET_VALUE:
		return g.node.writeAuto(n.Name, nil)
	}
	value := ddlbind.SettingValue(n)
	if _, err := g.validate(d, value); err != nil {
		return err
	}
	if strings.Contains(value, "\n") {
		return pgerr.New(pgerr.InvalidParameterValue, "parameter value for ALTER SYSTEM must not contain a newline")
	}
	return g.node.writeAuto(n.Name, &value)
}

// notInFile are settings that no file may have.
var notInFile = []string{"config_file", "data_directory", "transaction_deferrable", "transaction_isolation", "transaction_read_only", "role", "session_authorization"}
