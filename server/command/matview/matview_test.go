package matview

import (
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
)

func TestRefreshChecks(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t, envtest.Table(20000, "t"))
	refresh := func(rest string) error {
		sql := "REFRESH MATERIALIZED VIEW " + rest
		_, err := Refresh(t.Context(), &Env{Env: s.Env}, sql, s.Parse(sql).Node.GetRefreshMatViewStmt())
		return err
	}
	s.Fails(refresh("CONCURRENTLY t WITH NO DATA"), pgerr.SyntaxError)
	s.Fails(refresh("missing"), pgerr.UndefinedTable)
	s.Fails(refresh("t"), pgerr.FeatureNotSupported)
	s.User = envtest.Guest
	s.Fails(refresh("t"), pgerr.InsufficientPrivilege)
	s.ReadOnly = true
	s.Fails(refresh("t"), pgerr.ReadOnlySqlTransaction)
}
