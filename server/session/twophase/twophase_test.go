package twophase

import (
	"fmt"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/executor/tally"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/server/monitor/tablestats"
	"datapunk/sql/stmtenv/envtest"
)

func TestFinishPublishesRowCounts(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	const stored = `{"owner":10,"db":%d,"at":0,"rows":[{"storage":20000,"rows":3,"changed":5}]}`
	s.Must(s.Txn.Prepare(t.Context(), "x", fmt.Appendf(nil, stored, s.Database.OID)))
	s.Equal("1 0", Count(s.DB, s.Database.OID), Count(s.DB, 99))
	var counts tablestats.RowCounts
	finish := func(role *desc.Role) error {
		s.User = role
		_, err := Finish(t.Context(), &Env{Env: s.Env, Tally: new(tally.Node).Session(s.Database.OID)}, &counts, s.Parse("COMMIT PREPARED 'x'").Node.GetTransactionStmt())
		return err
	}
	owner := s.User
	s.Fails(finish(envtest.Guest), pgerr.InsufficientPrivilege)
	s.Must(finish(owner))
	s.Equal("3 5", counts.Known(20000), counts.Changed(20000))
	s.Fails(finish(owner), pgerr.UndefinedObject)
}
