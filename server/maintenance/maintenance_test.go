package maintenance

import (
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/server/sessiontest"
)

type fake struct {
	*sessiontest.Fake
	unimplemented
}

type unimplemented struct{ Session }

func TestVacuumChecks(t *testing.T) {
	s := fake{Fake: sessiontest.New(t, sessiontest.Table(20000, "t"))}
	vacuum := func(sql string) error {
		_, err := new(Node).Runner(s).Vacuum(t.Context(), sql, s.Parse(sql).Node.GetVacuumStmt())
		return err
	}
	s.Fails(vacuum("ANALYZE (FULL) t"), pgerr.SyntaxError)
	s.Fails(vacuum("VACUUM (FULL, PARALLEL 2) t"), pgerr.FeatureNotSupported)
	s.Fails(vacuum("ANALYZE t (a, a)"), pgerr.DuplicateColumn)
	s.Role = sessiontest.Guest
	s.Must(vacuum("VACUUM t"))
	s.Equal(`[skipping "t" --- only table or database owner can vacuum it]`, s.Notices)
}
