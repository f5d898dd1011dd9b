package timescaledb

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

var utilityHook = &ext.UtilityHook{
	Wants: func(n *pg.Node) bool {
		return hasParameters(n) || dropsExtension(n) || shownSetting(n) != "" || grantsObsolete(n)
	},
	Run: func(s ext.Session, n *pg.Node, next func(*pg.Node) (string, error)) (_ string, err error) {
		switch {
		case hasParameters(n):
			return runWithParameters(s, n, next)
		case grantsObsolete(n):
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

// grantsObsolete reports whether a statement is GRANT or REVOKE on one of obsoleteRoutines.
func grantsObsolete(n *pg.Node) bool {
	objects := n.GetGrantStmt().GetObjects()
	if len(objects) != 1 {
		return false
	}
	name := objects[0].GetObjectWithArgs().GetObjname()
	return len(name) == 2 && name[0].GetString_().GetSval() == internalSchema && slices.Contains(obsoleteRoutines, name[1].GetString_().GetSval())
}

// restoreObsoleteGrant skips the statement if it comes from the dump of an earlier release, which still had the routine.
func restoreObsoleteGrant(s ext.Session, n *pg.Node, next func(*pg.Node) (string, error)) (string, error) {
	tag, err := next(n)
	switch {
	case !pgerr.Is(err, pgerr.UndefinedFunction) || s.Setting("check_function_bodies") != "off":
		return tag, err
	case n.GetGrantStmt().IsGrant:
		return "GRANT", nil
	}
	return "REVOKE", nil
}
