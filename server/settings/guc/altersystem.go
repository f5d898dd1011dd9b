package guc

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/conceal"
	"datapunk/sql/readonly"
)

// AlterSystem changes the file of settings for all sessions, which the next reload or start reads.
func (g *Values) AlterSystem(n *pg.VariableSetStmt) error {
	const command = "ALTER SYSTEM"
	if err := g.mayAlterSystem(command, n.Name); err != nil {
		return err
	}
	switch n.Kind {
	case pg.VariableSetKind_VAR_RESET_ALL:
		return g.node.alter("", nil, origin{g.env.User.Name, command})
	case pg.VariableSetKind_VAR_SET_VALUE:
		return g.alterSystem(n.Name, new(ddlbind.SettingValue(n)), command)
	}
	return g.alterSystem(n.Name, nil, command)
}

// mayAlterSystem checks that the session may change a setting in the file now. An empty name stands for all.
func (g *Values) mayAlterSystem(command, name string) error {
	if err := g.env.PreventInBlock(command); err != nil {
		return err
	}
	switch {
	case !setting.AllowAlterSystem.In(g):
		return pgerr.New(pgerr.FeatureNotSupported, "ALTER SYSTEM is not allowed in this environment")
	case g.env.Superuser():
	case name == "":
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to perform ALTER SYSTEM RESET ALL")
	case !g.granted(name, desc.AlterSystem):
		return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to set parameter \"%s\"", name)
	}
	return nil
}

// alterSystem validates and writes one setting. A nil value removes it. source is for the history.
func (g *Values) alterSystem(name string, value *string, source string) error {
	d := setting.Find(name)
	removed := value == nil && g.node.Given(strings.ToLower(name)) // an earlier release may have set it
	if d == nil && strings.Contains(name, ".") && (removed || !strings.HasPrefix(strings.ToLower(name), "datapunk.")) {
		if err := CheckParameter(name); err != nil {
			return err
		} else if err := g.checkCustom(name, value); err != nil {
			return err
		}
		d = &setting.Setting{Name: name, Kind: setting.String, Context: setting.User}
	}
	switch {
	case d == nil:
		return pgerr.Newf(pgerr.UndefinedObject, "unrecognized configuration parameter \"%s\"", name)
	case d.Context == setting.Internal || slices.Contains(notInFile, d.Name) || d.Name == "allow_alter_system":
		return pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed", name)
	case value != nil:
		if _, err := g.validate(d, *value); err != nil {
			return err
		}
		if err := checkLocale(d, *value); err != nil {
			return err
		}
		if level, _ := compat.Parse(*value); d.Name == LevelSetting {
			if err := g.env.CheckLevel(level); err != nil {
				return err
			}
		}
		if strings.Contains(*value, "\n") {
			return pgerr.New(pgerr.InvalidParameterValue, "parameter value for ALTER SYSTEM must not contain a newline")
		}
	}
	return g.node.alter(name, value, origin{g.env.User.Name, source})
}

// notInFile are settings that no file may have.
var notInFile = []string{"config_file", "data_directory", "transaction_deferrable", "transaction_isolation", "transaction_read_only", "role", "session_authorization",
	readonly.Setting, conceal.Setting}
