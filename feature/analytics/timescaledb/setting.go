package timescaledb

import (
	_ "embed"
	"maps"
	"slices"
	"strings"
	"sync"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types/datetime"
)

var (
	restoring = ext.Setting{Name: "timescaledb.restoring", Kind: "bool", Default: "off",
		About: "Pauses the policies and jobs of a database for which it is set."}
	followDeletions = ext.Setting{Name: "timescaledb.follow_deletions", Kind: "bool", Default: "off",
		About: "Allows deleting rows of a hypertable that an incremental view with datapunk.keep_dropped counts, and which that view then loses."}
	defaultInterval = ext.Setting{Name: "timescaledb.default_chunk_time_interval", Kind: "string",
		About: "Sets the chunk interval of new hypertables by time that specify none.", More: "An empty string means 7 days.",
		Check: func(value string) (err error) {
			if value != "" {
				_, err = datetime.ParseInterval(value, -1, &datetime.Style{})
			}
			return err
		}}
)

// isRestoring reads the database's value, which a session without a role does not get.
func isRestoring(s ext.Session) bool {
	rows, err := s.System(`SELECT FROM pg_db_role_setting, pg_options_to_table(setconfig)
		WHERE setdatabase = $1::oid AND setrole = 0 AND CASE option_name WHEN $2 THEN option_value::bool END`, s.Database().OID, restoring.Name)
	return err == nil && len(rows) > 0 || s.Setting(restoring.Name) == "on"
}

//go:embed fixed_settings.txt
var fixedSettingsText string

// fixedSettings maps TimescaleDB's other settings to the values that are true of Datapunk. The first is what SHOW reports.
var fixedSettings = sync.OnceValue(func() map[string][]string {
	settings := map[string][]string{}
	for line := range strings.Lines(fixedSettingsText) {
		if values, names, ok := strings.Cut(line, ":"); ok && line[0] != '#' {
			for name := range strings.FieldsSeq(names) {
				settings[extension+"."+name] = strings.Fields(values)
			}
		}
	}
	return settings
})

// shownSetting returns the one of fixedSettings that a statement shows, or "".
func shownSetting(n *pg.Node) string {
	name := strings.ToLower(n.GetVariableShowStmt().GetName())
	if !strings.HasPrefix(name, extension+".") {
		return ""
	} else if _, fixed := fixedSettings()[name]; !fixed {
		return ""
	}
	return name
}

// prepareShow gives one of fixedSettings its value, unless somebody has set it.
func prepareShow(s ext.Session, name string) error {
	if installed, err := ext.Installed(s, extension); !installed || s.Setting(name) != "" {
		return err
	}
	values := fixedSettings()[name]
	if len(values) == 0 {
		return pgerr.Unsupported("setting \"%s\"", name)
	}
	_, err := s.Run(ext.Query{SQL: "SELECT pg_catalog.set_config($1, $2, true)", Args: []any{name, values[0]}})
	return err
}

// hasNoEffect reports whether a value differs from those that one of fixedSettings can have.
func hasNoEffect(name, value string) bool {
	values, fixed := fixedSettings()[name]
	matches := func(v string) bool {
		return v == "*" || v == value || strings.Contains(booleanSpellings[v], " "+strings.ToLower(value)+" ")
	}
	return fixed && value != "" && !slices.ContainsFunc(values, matches)
}

// settingProblems lists the values that checkSetting has not refused, such as those of a configuration file.
func settingProblems(s ext.Session) (list []ext.Problem, _ error) {
	if installed, err := ext.Installed(s, extension); !installed {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(fixedSettings())) {
		if hasNoEffect(name, s.Setting(name)) {
			list = append(list, ext.Problem{Kind: "timescaledb setting", Name: name, State: "has no effect",
				Hint: "Remove it from the configuration, or from the settings of the database or role."})
		}
	}
	return list, nil
}

// checkSetting refuses a value that would have no effect. It only warns in a database without the extension, and while a dump
// is restored, which turns check_function_bodies off.
func checkSetting(s ext.Session, name, value string) error {
	if !hasNoEffect(name, value) {
		return nil
	}
	refusal := pgerr.Unsupported("setting \"%s\"", name)
	if values := fixedSettings()[name]; len(values) > 0 {
		refusal = pgerr.Unsupported("a value other than %s for setting \"%s\"", values[0], name)
	}
	c, err := s.Catalog()
	if err != nil {
		return err
	} else if c.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) != nil && s.Setting("check_function_bodies") != "off" {
		return refusal
	}
	warn(s, refusal)
	return nil
}

var booleanSpellings = map[string]string{"on": " on true t yes y 1 ", "off": " off false f no n 0 "}
