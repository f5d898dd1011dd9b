package maintenance

import (
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/sql/stmtenv/envtest"
)

func TestVacuumChecks(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t, envtest.Table(20000, "t"))
	vacuum := func(sql string) error {
		_, err := new(Node).Runner(&Env{Env: s.Env}).Vacuum(t.Context(), sql, s.Parse(sql).Node.GetVacuumStmt())
		return err
	}
	s.Fails(vacuum("ANALYZE (FULL) t"), pgerr.SyntaxError)
	s.Fails(vacuum("VACUUM (FULL, PARALLEL 2) t"), pgerr.FeatureNotSupported)
	s.Fails(vacuum("ANALYZE t (a, a)"), pgerr.DuplicateColumn)
	s.User = envtest.Guest
	s.Must(vacuum("VACUUM t"))
	s.Equal(`[skipping "t" --- only table or database owner can vacuum it]`, s.Notices)
}

type smallDisk struct {
	kv.DB
	megabytes int64
}

func (d *smallDisk) Spare() int64 { return d.megabytes << 20 }

func TestSegmentsLeaveSpaceForRows(t *testing.T) {
	testsize.Slow(t)
	for spare, want := range map[[2]int64]error{{1000, 600}: nil, {1000, 400}: errNotNow, {50, 50}: errNotNow} {
		disk := &smallDisk{megabytes: spare[0]}
		check := diskBudget(disk)
		if disk.megabytes = spare[1]; check() != want {
			t.Errorf("from %d to %d MB: %v", spare[0], spare[1], check())
		}
	}
}
