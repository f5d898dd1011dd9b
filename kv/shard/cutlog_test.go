package shard

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"testing"

	"datapunk/cluster/rpc"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

type fixedGroups struct{ Groups }

func (fixedGroups) List(context.Context) ([]GroupStatus, error) {
	return []GroupStatus{{ID: 0}, {ID: 1}, {ID: 2}, {ID: 3}}, nil
}

// openCutLog opens the log as a new meta leader does.
func (c *testCluster) openCutLog(recovery string) *CutLog {
	return c.OpenCutLog(CutLogOptions{Readers: []string{"reader"}, Recovery: func() (string, error) { return recovery, nil },
		TempFile: func() (TempFile, error) { return os.CreateTemp(c.t.TempDir(), "") }})
}

// TestMergedStream replays random writes, between which shards move several times within a cut.
func TestMergedStream(t *testing.T) {
	testsize.Slow(t)
	c, ctx, r := newCluster(t), t.Context(), rand.New(rand.NewPCG(1, 2))
	l, replica, model := c.openCutLog(""), newStore(t, 0), map[string]string{}
	must(l.stream.Hold(ctx, "reader", nil, nil))
	at := must(l.Cut(ctx)).End
	for round := range 12 {
		for step := range 6 {
			check(c.Update(ctx, func(tx *Txn) error {
				for i := range 20 {
					key := fmt.Append(kv.StoragePrefix(nil, c.table), r.IntN(60))
					if delete(model, string(key)); r.IntN(3) == 0 {
						check(tx.Delete(key, nil))
						continue
					}
					value := fmt.Append(nil, round, step, i)
					if round == 11 && step == 5 { // which spills
						value = append(value, make([]byte, spoolBytes/8)...)
					}
					model[string(key)] = string(value)
					check(tx.Put(key, value))
				}
				return nil
			}))
			s := c.Placement().Colocation(testColocation).Shards[r.IntN(2)]
			var buckets placement.BucketSet
			buckets.AddShard(s)
			check(c.Move(ctx, Move{Colocation: testColocation, From: s.Group, To: (s.Group + 1 + kv.GroupID(r.IntN(3))) % 4, Buckets: buckets}))
		}
		end := must(l.Cut(ctx)).End
		c.elect(r.IntN(3))
		c.breakLinks()
		if l = c.openCutLog(""); must(l.Cut(ctx)).End != end {
			t.Fatal("a cut without commits was recorded")
		}
		check(l.Read(ctx, at, end, func(e *kv.Entry) error { at = e.End; return replica.Stream().Redo(ctx, e) }))
		check(l.Advance("reader", at, nil))
		check(l.Trim(ctx))
		got, exported := map[string]string{}, map[string]string{}
		check(scanLatest(ctx, replica, c.table.Span(), func(k, v []byte) error { got[string(k)] = string(v); return nil }))
		check(c.ExportRows(ctx, c.Placement(), func(k, v []byte) error { exported[string(k)] = string(v); return nil }))
		if !maps.Equal(got, model) || !maps.Equal(exported, model) || l.Holds()[0].From != end || len(l.list()) != 1 {
			t.Fatalf("round %d: %d replayed and %d exported of %d rows, holds %v, cuts %v", round, len(got), len(exported), len(model), l.Holds(), l.list())
		}
	}
	if groups := must(ReadPlacement(ctx, replica)).Colocation(testColocation).Groups(); !slices.Equal(groups, []kv.GroupID{kv.MetaGroup}) {
		t.Errorf("the replica has its shards in %v", groups)
	}
	l = c.openCutLog("forced")
	if _, err := l.Cut(ctx); !errors.Is(err, ErrDiverged) {
		t.Errorf("after a forced recovery: %v", err)
	}
	check(l.stream.Release("reader"))
	check(l.Trim(ctx))
	for _, store := range append(c.stores, c.store) {
		if holds := store.Stream().Holds(); holds != nil {
			t.Errorf("left behind: %v", holds)
		}
	}
}

func TestSweepDuringHold(t *testing.T) {
	testsize.Slow(t)
	c, ctx := newCluster(t), t.Context()
	session := c.stores[0].NewSession()
	defer session.Close()
	writer := session.Begin(kv.TxnOptions{}) // for which the hold waits
	check(writer.Put(c.key(0), nil))
	held := make(chan error)
	go func() {
		_, err := holdStream.Call(ctx, c.node, 1, rpc.None{})
		held <- err
	}()
	for !hasCutHold(c.stores[0].Stream()) {
		runtime.Gosched()
	}
	must(trimStream.Call(ctx, c.node, 1, 0))
	writer.Rollback()
	if err := <-held; err != nil || !hasCutHold(c.stores[0].Stream()) {
		t.Errorf("the stream is not held: %v", err)
	}
}

func TestResumingWriter(t *testing.T) {
	testsize.Slow(t)
	var out bytes.Buffer
	w := resumingWriter{out: &out}
	for _, attempt := range [][]string{{"ab", "c"}, {"a"}, {"a", "bcd", "e"}} {
		w.offset = 0
		for _, piece := range attempt {
			must(w.Write([]byte(piece)))
		}
	}
	if out.String() != "abcde" {
		t.Errorf("got %q", &out)
	}
}

func FuzzReadMirrored(f *testing.F) {
	testsize.Slow(f)
	f.Add(appendMirrored(nil, kv.StepPut, []byte("a key"), []byte("a value"))[1:])
	f.Add([]byte{byte(kv.StepNote), 0xff})
	f.Fuzz(func(t *testing.T, body []byte) {
		if step, err := ReadMirrored(body); err == nil && !bytes.HasSuffix(body, slices.Concat(step.Key, step.Value)) {
			t.Errorf("%q is read as %v", body, step)
		}
	})
}
