package api

import "datapunk/ext"

// health reports the served tables whose rows are open to every client of a role. An extension's tables, such as spatial_ref_sys, may be readable.
var health = ext.HealthQuery(extension, "exposed table", "Enable row level security and add policies, or revoke the role's privileges.",
	`SELECT c.oid::regclass::text, c.relowner, 'has no row security, and is open to ' || string_agg(r.rolname, ', ' ORDER BY r.rolname)
	FROM datapunk_api.schemas s JOIN pg_namespace n ON n.nspname = s.name JOIN pg_class c ON c.relnamespace = n.oid, pg_roles r
	WHERE s.installation = $1 AND c.relkind IN ('r', 'p') AND NOT c.relispartition AND NOT c.relrowsecurity AND NOT r.rolbypassrls
		AND r.oid IN (SELECT role::oid FROM datapunk_api.roles UNION SELECT role::oid FROM datapunk_api.keys) AND has_schema_privilege(r.oid, n.oid, 'USAGE')
		AND (has_any_column_privilege(r.oid, c.oid, 'INSERT, UPDATE') OR has_table_privilege(r.oid, c.oid, 'DELETE')
			OR has_any_column_privilege(r.oid, c.oid, 'SELECT') AND c.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e'))
	GROUP BY c.oid, c.relowner ORDER BY 1`)
