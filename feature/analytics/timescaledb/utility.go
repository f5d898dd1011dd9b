package timescaledb

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext"
)

var utilityHook = &ext.UtilityHook{
	Wants: func(n *pg.Node) bool { return hasParameters(n) || dropsExtension(n) || shownSetting(n) != "" },
	Run: func(s ext.Session, n *pg.Node, next func(*pg.Node) (string, error)) (_ string, err error) {
		switch {
		case hasParameters(n):
			return runWithParameters(s, n, next)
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
