package timescaledb

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
)

var utilityHook = &ext.UtilityHook{
	Wants: func(n *pg.Node) bool {
		return hasParameters(n) || dropsExtension(n) || shownSetting(n) != "" || mayGrantObsolete(n)
	},
	Run: func(s ext.Session, n *pg.Node, next func(*pg.Node) (string, error)) (_ string, err error) {
		switch {
		case hasParameters(n):
			return runWithParameters(s, n, next)
		case mayGrantObsolete(n):
			return restoreObsoleteGrant(s, n, next)
		case dropsExtension(n):
			err = returnChunks(s)
		default:
			err = prepareShow(s, shownSetting(n))
		}
		if err != nil {
			return "", err
		}
		return next(n)
	},
}

// replacedRoutines are the names in the extension's schema whose signatures have changed since release 0.3.
var replacedRoutines = []string{"add_columnstore_policy", "add_compression_policy", "add_continuous_aggregate_policy", "add_retention_policy",
	"alter_job", "compress_chunk", "convert_to_columnstore", "refresh_continuous_aggregate", "remove_continuous_aggregate_policy"}

// grantedRoutine returns the name in a GRANT or REVOKE on a single qualified routine, as dumps have them.
func grantedRoutine(n *pg.Node) (schema, name string) {
	if objects := n.GetGrantStmt().GetObjects(); len(objects) == 1 {
		if parts := objects[0].GetObjectWithArgs().GetObjname(); len(parts) == 2 {
			return parts[0].GetString_().GetSval(), parts[1].GetString_().GetSval()
		}
	}
	return "", ""
}

func mayGrantObsolete(n *pg.Node) bool {
	schema, name := grantedRoutine(n)
	return schema == internalSchema || slices.Contains(replacedRoutines, name)
}

// restoreObsoleteGrant restores the privileges that an earlier release has dumped for a signature that is gone. They pass to
// its successors, as in a migration. Those of an internal procedure are skipped.
func restoreObsoleteGrant(s ext.Session, n *pg.Node, next func(*pg.Node) (string, error)) (string, error) {
	if s.Setting("check_function_bodies") != "off" { // every dump sets it
		return next(n)
	}
	n = proto.CloneOf(n)
	grant := n.GetGrantStmt()
	grant.Objtype = pg.ObjectType_OBJECT_ROUTINE // some functions have become procedures
	tag, missing := next(n)
	switch schema, name := grantedRoutine(n); {
	case !pgerr.Is(missing, pgerr.UndefinedFunction):
		return tag, missing
	case schema != internalSchema:
		rows, err := s.System(`SELECT string_agg(p.oid::regprocedure::text, ', ')
			FROM pg_extension e JOIN pg_depend ON refclassid = 'pg_extension'::regclass AND refobjid = e.oid AND classid = 'pg_proc'::regclass AND deptype = 'e'
				JOIN pg_proc p ON p.oid = objid JOIN pg_namespace n ON n.oid = pronamespace
			WHERE extname = 'timescaledb' AND nspname = $1 AND proname = $2`, schema, name)
		if err != nil || rows[0][0] == nil {
			return "", cmp.Or(err, missing)
		}
		successors, err := parser.Parse("GRANT ALL ON ROUTINE " + rows[0].Text(0) + " TO PUBLIC")
		if err != nil {
			return "", err
		}
		grant.Objects = successors[0].Node.GetGrantStmt().Objects
		return next(n)
	case grant.IsGrant:
		return "GRANT", nil
	}
	return "REVOKE", nil
}
