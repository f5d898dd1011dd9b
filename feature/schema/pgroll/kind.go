package pgroll

import (
	"cmp"

	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
)

var objectKinds = []ext.ObjectKind{{
	Name: "migration", NameColumns: []string{"schema", "name"}, Creator: "pgroll.start",
	Work: &ext.ObjectWork{Job: "id", State: object.StateIf(object.Idle, func(r ext.Record) bool { return r["state"] != backfilling })},
	Root: ext.ObjectTable{Name: "pgroll.migrations", Rules: migrationRules, Owner: "owner", Progress: []string{"plan", "last_key"},
		Status: []string{"step", "rows_backfilled", "started_at", "ended_at", "error"}},
}}

var migrationRules = ext.ObjectRules{Check: checkStored, Valid: []string{"starts_with(version_schema, schema || '_')", "step >= 0"}}

// checkStored keeps a role out of the history of another's schema, whose next migration would drop the version schema that it names.
func checkStored(s ext.Session, r ext.Record) error {
	rows, err := s.System("SELECT 1 FROM pg_namespace WHERE nspname = $1 AND NOT has_schema_privilege($2::oid, oid, 'CREATE')", r["schema"], s.User().OID)
	if rows != nil {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to migrate schema \"%s\"", r["schema"])
	}
	return cmp.Or(err, object.Decode(r, "plan", &plan{}), object.Decode(r, "last_key", &[]string{}))
}
