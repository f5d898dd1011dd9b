package guc

import (
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
)

func TestValuesFollowTransaction(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	setting.Define(nil, nil)
	var g Values
	g.Init(&Env{Env: s.Env, ApplySetting: func(*setting.Setting) {}, CheckRoleFixed: func(string) error { return nil }}, nil, nil, "postgres")
	s.Must(g.SetInitial("work_mem", "100", "user"))
	g.Start()
	s.Must(g.Set("work_mem", "200", false))
	mark, epoch := g.Mark(), g.Epoch()
	s.Must(g.Set("work_mem", "300", false))
	g.RollbackTo(mark)
	s.Equal("200 true", g.Setting("work_mem"), g.Epoch() == epoch)
	s.Must(g.Set("work_mem", "400", true))
	g.Commit()
	g.EndTxn()
	s.Equal("200", g.Setting("work_mem"))
	s.Must(g.Reset("work_mem"))
	s.Equal("100", g.Setting("work_mem"))
	g.EndTxn() // a rollback
	s.Equal("200", g.Setting("work_mem"))
	s.User = envtest.Guest
	s.Fails(g.Set("log_statement", "all", false), pgerr.InsufficientPrivilege)
	s.Fails(g.SetInitial("log_statement", "all", FromClient), pgerr.InsufficientPrivilege)
}
