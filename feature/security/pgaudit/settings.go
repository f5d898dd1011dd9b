package pgaudit

import (
	"strings"

	"datapunk/ext"
)

var settings = []ext.Setting{
	{Name: "pgaudit.log", Kind: "string", Default: "none", Context: "superuser", Check: func(v string) error { _, err := parseClasses(v); return err },
		About: "Selects the classes of statements for session audit logging."},
	flag("log_catalog", "on", "Audits queries whose relations are all in pg_catalog."),
	flag("log_client", "off", "Also sends audit records to the client."),
	{Name: "pgaudit.log_level", Kind: "enum", Default: "log", Context: "superuser", About: "Sets the severity of audit records under pgaudit.log_client.",
		Options: []string{"debug5", "debug4", "debug3", "debug2", "debug1", "debug", "info", "notice", "warning", "log"}},
	flag("log_parameter", "off", "Includes a statement's parameters in audit records."),
	flag("log_relation", "off", "Writes a session audit record for each relation of a query."),
	flag("log_rows", "off", "Includes the number of rows in audit records, which are then written when a query ends."),
	flag("log_statement", "on", "Includes the statement's text in audit records."),
	flag("log_statement_once", "off", "Includes text and parameters only in a statement's first audit line."),
	{Name: "pgaudit.role", Kind: "string", Context: "superuser", About: "Names the role whose privileges select the objects to audit."},
	{Name: "pgaudit.log_destination", Kind: "string", Default: "log", Context: "superuser", About: "Sends audit records to the server log, the table pgaudit.log_event, or both.",
		Check: func(v string) error { _, _, err := parseDestinations(v); return err }},
	flag("access_history", "off", "Records the columns that queries read in datapunk.access_history."),
	{Name: "pgaudit.log_retention", Kind: "integer", Default: "129600", Unit: "min", Min: 1, Max: 52596000, Context: "sighup", About: "Sets how long the audit chain keeps records."},
	{Name: "pgaudit.log_max_size", Kind: "integer", Default: "1048576", Unit: "kB", Min: 64, Max: 2147483647, Context: "sighup", About: "Limits the size of a node's audit chain."},
	{Name: "pgaudit.log_when_full", Kind: "enum", Default: "error", Options: []string{"error", "overwrite"}, Context: "sighup",
		About: "Selects whether a full audit chain fails audited statements or drops its oldest records."},
}

func flag(suffix, value, about string) ext.Setting {
	return ext.Setting{Name: "pgaudit." + suffix, Kind: "bool", Default: value, Context: "superuser", About: about}
}

// class is a set of statement classes.
type class uint8

const (
	classRead class = 1 << iota
	classWrite
	classFunction
	classRole
	classDDL
	classMisc
	classMiscSet
)

// classNames are as in records; classLists as in pgaudit.log.
var (
	classNames = map[class]string{classRead: "READ", classWrite: "WRITE", classFunction: "FUNCTION", classRole: "ROLE", classDDL: "DDL",
		classMisc: "MISC", classMiscSet: "MISC"}
	classLists = map[string]class{"none": 0, "all": classMiscSet<<1 - 1, "read": classRead, "write": classWrite, "function": classFunction,
		"role": classRole, "ddl": classDDL, "misc": classMisc | classMiscSet, "misc_set": classMiscSet}
)

func words(list string) (out []string) {
	if strings.TrimSpace(list) == "" {
		return nil
	}
	for word := range strings.SplitSeq(list, ",") {
		out = append(out, strings.ToLower(strings.Trim(strings.TrimSpace(word), `"`)))
	}
	return out
}

func parseClasses(list string) (set class, _ error) {
	for _, word := range words(list) {
		bare, subtract := strings.CutPrefix(word, "-")
		switch c, ok := classLists[bare]; {
		case !ok:
			return 0, ext.Errorf("22023", "invalid value for parameter \"pgaudit.log\": \"%s\"", list).
				WithHint("The classes are read, write, function, role, ddl, misc, misc_set, all and none.")
		case subtract:
			set &^= c
		default:
			set |= c
		}
	}
	return set, nil
}

func parseDestinations(list string) (log, table bool, _ error) {
	all := words(list)
	valid := len(all) > 0
	for _, word := range all {
		log, table, valid = log || word == "log", table || word == "table", valid && (word == "log" || word == "table")
	}
	if !valid {
		return false, false, ext.Errorf("22023", "invalid value for parameter \"pgaudit.log_destination\": \"%s\"", list).
			WithHint("The destinations are log and table.")
	}
	return log, table, nil
}

// config is a session's audit settings. It is never changed.
type config struct {
	classes                                                      class
	role, level                                                  string
	catalog, client, parameters, relation, rows, statement, once bool
	toLog, toTable, history                                      bool
	backslashes                                                  bool // standard_conforming_strings is off
}

func configure(setting func(string) string) ext.Auditor {
	log, role, history := setting("pgaudit.log"), setting("pgaudit.role"), setting("pgaudit.access_history") == "on"
	if log == "none" && role == "" && !history {
		return nil
	}
	on := func(suffix string) bool { return setting("pgaudit."+suffix) == "on" }
	c := &config{role: role, history: history, level: strings.ToUpper(strings.TrimRight(setting("pgaudit.log_level"), "12345")),
		catalog: on("log_catalog"), client: on("log_client"), parameters: on("log_parameter"), relation: on("log_relation"), rows: on("log_rows"),
		statement: on("log_statement"), once: on("log_statement_once"), backslashes: setting("standard_conforming_strings") == "off"}
	c.classes, _ = parseClasses(log) // both were checked when they were set
	c.toLog, c.toTable, _ = parseDestinations(setting("pgaudit.log_destination"))
	return c
}
