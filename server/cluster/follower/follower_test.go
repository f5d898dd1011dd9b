package follower

import (
	"context"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/replication"
	"datapunk/sql/logical"
)

type (
	stoppedStandby struct{ replication.Standby }
	cutReader      struct {
		kv.Txn
		within bool
	}
	cutView struct {
		kv.View
		within bool
	}
)

func (stoppedStandby) Stopped(context.Context) bool                 { return true }
func (r cutReader) View(context.Context) (kv.View, error)           { return cutView{within: r.within}, nil }
func (v cutView) Get(context.Context, []byte) ([]byte, bool, error) { return nil, v.within, nil }
func (cutView) Close()                                              {}

func TestStopWithinCutRefusesTables(t *testing.T) {
	for _, within := range []bool{false, true} {
		b := &State{On: true, reader: cutReader{within: within}}
		var err error
		if _, b.partial, err = b.viewBetweenCuts(t.Context(), &Env{ArchiveStandby: func() replication.Standby { return stoppedStandby{} }}); err != nil {
			t.Fatal(err)
		}
		if err := b.CheckWhole([]logical.Use{{Relation: desc.ClassRelation}}); err != nil {
			t.Errorf("a catalog: %v", err)
		}
		if err := b.CheckWhole([]logical.Use{{Relation: desc.FirstUser}}); pgerr.Is(err, pgerr.ObjectNotInPrerequisiteState) != within {
			t.Errorf("within a cut: %v, but got %v", within, err)
		}
	}
}
