package api

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
)

func health(s ext.Session) ([]ext.Problem, error) {
	var all []ext.Problem
	for _, check := range []func(ext.Session) ([]ext.Problem, error){openTables, openCopies, openViews, ignoredSettings, unconfirmed} {
		problems, err := check(s)
		if err != nil {
			return nil, err
		}
		all = append(all, problems...)
	}
	return all, nil
}

// checkLabel validates the label by which an owner confirms that a relation is meant to be open.
func checkLabel(_ ext.Session, on desc.ID, text *string) error {
	if text != nil && (on.Class != desc.ClassRelation || on.Sub != 0 || !strings.EqualFold(*text, "public")) {
		return pgerr.New(pgerr.InvalidParameterValue, "the only label of provider \""+extension+"\" is 'public', on a table or view")
	}
	return nil
}

// openRelations pairs each served relation c with the roles r of clients that may use it and do not bypass row security.
// An extension's relations, such as spatial_ref_sys, may be readable. Those with the label are left out.
const openRelations = `FROM datapunk_api.schemas s JOIN pg_namespace n ON n.nspname = s.name JOIN pg_class c ON c.relnamespace = n.oid, pg_roles r
	WHERE s.installation = $1 AND NOT c.relispartition AND NOT c.relrowsecurity AND NOT r.rolbypassrls
		AND c.oid NOT IN (SELECT objoid FROM pg_seclabel WHERE provider = 'datapunk_api')
		AND r.oid IN (SELECT role::oid FROM datapunk_api.roles UNION SELECT role::oid FROM datapunk_api.keys) AND has_schema_privilege(r.oid, n.oid, 'USAGE')
		AND (c.relkind <> 'm' AND (has_any_column_privilege(r.oid, c.oid, 'INSERT, UPDATE') OR has_table_privilege(r.oid, c.oid, 'DELETE'))
			OR has_any_column_privilege(r.oid, c.oid, 'SELECT') AND c.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e'))`

const (
	roleNames = `string_agg(r.rolname, ', ' ORDER BY r.rolname) `
	// toAnybody is true if one of the roles needs no sign-in.
	toAnybody   = `bool_or(r.rolname = 'anon' OR r.oid IN (SELECT role::oid FROM datapunk_api.roles WHERE anonymous)) `
	confirmHint = " If that is intended, run SECURITY LABEL FOR datapunk_api ON … IS 'public'."
)

var openTables = ext.HealthQuery(extension, "exposed table", "Enable row level security and add policies, or revoke the role's privileges."+confirmHint,
	`SELECT c.oid::regclass::text, c.relowner, 'has no row security, and is open to ' || `+roleNames+`, `+toAnybody+openRelations+`
	AND c.relkind IN ('r', 'p') GROUP BY c.oid, c.relowner ORDER BY 1`)

// openCopies reports materialized views and foreign tables.
var openCopies = ext.HealthQuery(extension, "exposed table", "Revoke the role's privileges, or move it to a schema that is not exposed."+confirmHint,
	`SELECT c.oid::regclass::text, c.relowner, 'cannot have row security, and is open to ' || `+roleNames+`, `+toAnybody+openRelations+`
	AND c.relkind IN ('m', 'f') GROUP BY c.oid, c.relowner ORDER BY 1`)

// openViews reports the views that reach a table past its policies, or the users of sign-in. A view reads its relations as its owner,
// unless it has security_invoker. Whatever is below a materialized view has been read without the client's policies.
var openViews = ext.HealthQuery(extension, "exposed view", "Set its option security_invoker, or revoke the role's privileges."+confirmHint,
	`WITH RECURSIVE served AS (SELECT c.oid, c.relowner, `+roleNames+`AS roles, `+toAnybody+`AS anybody `+openRelations+` AND c.relkind = 'v' GROUP BY c.oid, c.relowner),
	reached (top, relation, reader, stored) AS (
		SELECT oid, oid, 0::oid, false FROM served
		UNION
		SELECT top, d.refobjid, CASE WHEN EXISTS (SELECT FROM pg_options_to_table(v.reloptions)
				WHERE CASE option_name WHEN 'security_invoker' THEN option_value::boolean END) THEN 0::oid ELSE v.relowner END, stored OR v.relkind = 'm'
		FROM reached JOIN pg_class v ON v.oid = relation JOIN pg_rewrite w ON w.ev_class = v.oid AND w.ev_type = '1'
			JOIN pg_depend d ON d.classid = 'pg_rewrite'::regclass AND d.objid = w.oid AND d.refclassid = 'pg_class'::regclass AND d.refobjid <> v.oid)
	SELECT top::regclass::text, served.relowner, 'bypasses the protection of ' || string_agg(DISTINCT t.oid::regclass::text, ', ') || ', and is open to ' || roles, anybody
	FROM reached JOIN served ON served.oid = top JOIN pg_class t ON t.oid = relation AND t.relkind IN ('r', 'p')
		JOIN pg_namespace n ON n.oid = t.relnamespace LEFT JOIN pg_roles r ON r.oid = reader
	WHERE CASE WHEN t.relrowsecurity THEN stored OR r.rolsuper OR r.rolbypassrls OR NOT t.relforcerowsecurity AND pg_has_role(r.oid, t.relowner, 'USAGE')
		ELSE n.nspname = 'auth' AND (stored OR reader <> 0) END
	GROUP BY top, served.relowner, roles, anybody ORDER BY 1`)
