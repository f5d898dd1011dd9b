package compliance

import (
	"context"
	"slices"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

var frameworkParameter = ext.Parameter{Name: "framework", Type: types.Text, Required: true, Comment: "`cis`, `gdpr`, `hipaa`, `pci` or `soc2`."}

var reportFunctions = []ext.BuiltinFunction{
	{OID: 15339, Name: "compliance_report", Impl: ext.SetFunction(report), Parameters: []ext.Parameter{frameworkParameter},
		Comment: "Checks the technical controls of this node and database that bear on a framework. It is no certification.",
		Columns: []ext.Column{
			{Name: "control", Type: types.Text, Comment: "Its name, which is the same in all frameworks."},
			{Name: "reference", Type: types.Text, Comment: "The related part of the framework."},
			{Name: "requirement", Type: types.Text, Comment: "What is checked."},
			{Name: "status", Type: types.Text, Comment: "pass, fail, manual (a person has to judge) or unknown (there is no evidence)."},
			{Name: "evidence_query", Type: types.Text, Comment: "A query that a superuser can repeat."},
			{Name: "value", Type: types.Text, Comment: "Its result, or why it has none."},
			{Name: "remedy", Type: types.Text, Comment: "What to do unless the control passes."},
			{Name: "remedy_sql", Type: types.Text, Comment: "Statements that do it, if it does not pass and SQL can repair it."}}},
	{OID: 15340, Name: "compliance_evidence", Impl: ext.SetFunction(evidence), Comment: "Returns the documents of an evidence bundle.",
		Parameters: []ext.Parameter{frameworkParameter,
			{Name: "from_time", Type: types.Timestamptz, Comment: "The start of the period for changes, backups and erasures."},
			{Name: "to_time", Type: types.Timestamptz, Comment: "Its end, which is excluded."}},
		Columns: []ext.Column{
			{Name: "name", Type: types.Text, Comment: "The document."},
			{Name: "content", Type: types.JSONB, Comment: "Its rows."},
			{Name: "error", Type: types.Text, Comment: "Why it is not available."}}},
}

func findFramework(name string) (int, error) {
	short := strings.NewReplacer(" ", "", "-", "", "_", "").Replace(strings.ToLower(name))
	if slices.Contains([]string{"cispg15", "cispg17", "cispostgresql", "pcidss"}, short) {
		short = short[:3]
	}
	if at := slices.Index(frameworks[:], short); at >= 0 {
		return at, nil
	}
	return 0, pgerr.Newf(pgerr.InvalidParameterValue, "unknown framework \"%s\"", name).WithHint("The frameworks are %s.", strings.Join(frameworks[:], ", "))
}

func report(s ext.Session, args ext.Row) (rows []ext.Row, _ error) {
	framework, err := findFramework(args.Text(0))
	if err != nil {
		return nil, err
	}
	for _, c := range controls() {
		if reference := c.references[framework]; reference != "" {
			status, value, fix := c.evaluate(s)
			rows = append(rows, ext.Row{c.name, reference, c.requirement, status, c.evidence, value, c.remedy, ext.NullIf(fix, "")})
		}
	}
	return rows, context.Cause(s.Context())
}

func lacks(s ext.Session, extension string) bool {
	installed, _ := ext.Installed(s, extension)
	return extension != "" && !installed
}

// gather returns the one value of a query, or why there is none.
func gather(s ext.Session, needs, sql string, args ...any) (value, problem string) {
	if lacks(s, needs) {
		return "", "extension " + needs + " is not installed"
	}
	row, err := attempt(s, sql, args...)
	switch {
	case err != nil:
		return "", pgerr.Of(err).Message
	case row == nil || row[0] == nil:
		return "", "the query returned no value"
	}
	return row.Text(0), ""
}

func (c check) evaluate(s ext.Session) (status, value, fix string) {
	value, problem := gather(s, c.needs, c.evidence)
	switch {
	case lacks(s, c.needs):
		return "unknown", problem, "CREATE EXTENSION " + c.needs + ";"
	case problem != "":
		return "unknown", problem, ""
	case c.passes == nil:
		return "manual", value, ""
	case c.passes(value):
		return "pass", value, ""
	case c.remedySQL != "":
		fix, _ = gather(s, "", c.remedySQL)
	}
	return "fail", value, fix
}

// documents are those of a bundle. Their queries get the framework and the period, and return no password, row or subject's key.
var documents = []struct{ name, needs, query string }{
	{"scope", "", `SELECT $1 AS framework, $2::timestamptz AS from_time, $3::timestamptz AS to_time, now() AS collected_at, session_user AS collected_by,
		current_database() AS database, system_identifier::text, version(), 'Evidence of technical controls. It is no certification.' AS notice FROM pg_control_system()`},
	{"report", "", "SELECT * FROM pg_datapunk.compliance_report($1)"},
	{"roles", "", `SELECT rolname, rolsuper, rolcanlogin, rolcreaterole, rolcreatedb, rolreplication, rolbypassrls, rolvaliduntil,
		ARRAY(SELECT roleid::regrole::text FROM pg_auth_members WHERE member = r.oid ORDER BY 1) AS member_of FROM pg_roles r ORDER BY 1`},
	{"grants", "", `SELECT 'relation' AS kind, oid::regclass::text AS name, relowner::regrole AS owner, relacl::text[] AS acl FROM pg_class WHERE oid >= 15000 AND relkind NOT IN ('i', 'I')
		UNION ALL SELECT 'column', format('%s.%I', attrelid::regclass, attname), NULL, attacl::text[] FROM pg_attribute WHERE attrelid >= 15000 AND attacl IS NOT NULL
		UNION ALL SELECT 'routine', oid::regprocedure::text, proowner::regrole, proacl::text[] FROM pg_proc WHERE oid >= 15000
		UNION ALL SELECT 'schema', nspname, nspowner::regrole, nspacl::text[] FROM pg_namespace
		UNION ALL SELECT 'database', datname, datdba::regrole, datacl::text[] FROM pg_database ORDER BY 1, 2`},
	{"row_policies", "", "SELECT * FROM pg_policies ORDER BY 1, 2, 3"},
	{"security_labels", "", "SELECT objtype, objname, provider, label FROM pg_seclabels ORDER BY 1, 2, 3"},
	{"authentication", "", "SELECT line_number, type, database, user_name, address, netmask, auth_method FROM pg_hba_file_rules"},
	{"audit_chain", "pgaudit", "SELECT * FROM pgaudit.chain_head() h, pgaudit.verify_chain(h.id, h.hash)"},
	{"encryption", "", "SELECT enabled, key_id, rotated_at, plaintext_files FROM pg_datapunk.encryption_status"},
	{"backups", "", "SELECT taken_at, bytes, archived, error FROM pg_datapunk.backups WHERE taken_at" + inPeriod},
	{"schema_changes", "", "SELECT id, executed_at, role_name, session_role_name, command, object FROM pg_datapunk.ddl_history WHERE executed_at" + inPeriod},
	{"erasures", "", "SELECT id, erased_at, erased_by, subject_table, deleted, unlinked FROM pg_datapunk.erasure_receipts WHERE erased_at" + inPeriod},
	{"legal_holds", "", "SELECT subject_table, placed_at, placed_by, released_at, released_by FROM pg_datapunk.legal_holds"},
	{"retention_policies", "", "SELECT * FROM pg_datapunk.retention_policies"},
}

const inPeriod = " <@ tstzrange($2::timestamptz, $3::timestamptz) ORDER BY 1"

func evidence(s ext.Session, args ext.Row) (rows []ext.Row, _ error) {
	if _, err := findFramework(args.Text(0)); err != nil {
		return nil, err
	}
	from, _ := args[1].(time.Time)
	if to, given := args[2].(time.Time); given && to.Before(from) {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "the period ends before it starts")
	}
	for _, d := range documents {
		content, problem := gather(s, d.needs, "SELECT coalesce(jsonb_agg(d.*), '[]') FROM ("+d.query+") d", args...)
		rows = append(rows, ext.Row{d.name, ext.NullIf(content, ""), ext.NullIf(problem, "")})
	}
	return rows, context.Cause(s.Context())
}
