package trigger

import (
	"testing"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
	"datapunk/types"
	"datapunk/types/vector"
)

func TestSuppressRedundantUpdates(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	const suppressRedundantUpdates = 1291
	row := func(a int32) []*vector.Vector { return []*vector.Vector{vector.Value(types.Int4, a)} }
	f := &op.Firing{Trigger: &desc.TriggerDef{Function: suppressRedundantUpdates, Type: desc.Before | desc.ForRow},
		Event: desc.OnUpdate, Old: row(1), New: row(1)}
	out, err := Fire(&Env{Env: s.Env}, f)
	s.Equal("0 <nil>", len(out), err)
	f.New = row(2)
	out, err = Fire(&Env{Env: s.Env}, f)
	s.Equal("1 <nil>", len(out), err)
	f.Event = desc.OnInsert
	_, err = Fire(&Env{Env: s.Env}, f)
	s.Fails(err, pgerr.ERIETriggerProtocolViolated)
}
