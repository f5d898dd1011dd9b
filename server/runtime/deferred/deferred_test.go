package deferred

import (
	"testing"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/testsize"
	"datapunk/sql/eval"
	"datapunk/sql/stmtenv/envtest"
)

func TestTiming(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	s.InBlock = func() bool { return true }
	var d Checks
	d.Init(&Env{Env: s.Env, Space: func() *spill.Space { return nil }})
	defer d.EndTxn()
	var ran []string
	add := func(name string, deferred bool) {
		duty := &op.Duty{Constraint: op.Constraint{Deferrable: true, Deferred: deferred}, Env: &op.Env{Env: &eval.Env{Env: &s.Eval}}}
		duty.Run = func(note []byte) error { ran = append(ran, string(note)); return nil }
		s.Must(d.Add(duty, []byte(name)))
	}
	add("late", true)
	add("now", false)
	s.Must(d.EndStatement())
	s.Equal("[now] true", ran, d.Pending())
	mark := d.Mark()
	add("undone", true)
	d.RollbackTo(mark)
	s.Must(d.SetConstraints(s.Parse("SET CONSTRAINTS ALL IMMEDIATE").Node.GetConstraintsSetStmt()))
	s.Must(d.EndStatement())
	s.Equal("[now late] false", ran, d.Pending())
}
