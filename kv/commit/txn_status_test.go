package commit

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/kv"
)

// TestProgress compares what views are told with what is over for them, while they are open for a
// moment or for so long that commits are dropped.
func TestProgress(t *testing.T) {
	testsize.Slow(t)
	const seed, first = 1, 3
	r := rand.New(rand.NewPCG(seed, 0))
	var p txnStatus
	p.open(first)
	const running = ^kv.Timestamp(0)
	ends := make([]kv.Timestamp, first) // by number: when it was over
	var active []kv.XID
	var now, safe kv.Timestamp
	views := []kv.Timestamp{0}
	exact, rough := 0, 0
	check := func(snap kv.Timestamp, own kv.XID) {
		want := kv.Progress{Next: first}
		for x, ts := range ends {
			if ts <= snap {
				want.Next = max(want.Next, kv.XID(x)+1)
			}
		}
		for x := kv.XID(first); x < want.Next; x++ {
			if ends[x] > snap && x != own {
				want.Running = append(want.Running, x)
			}
		}
		want.Min = slices.Min(append(slices.Clone(want.Running), want.Next))
		got := p.at(snap, own)
		if n := len(p.coarse); n > 0 && snap < p.coarse[n-1].ts {
			rough++
			if got.Next > want.Min || got.Next+2*maxCommits < want.Min || got.Min != got.Next || len(got.Running) > 0 {
				t.Fatalf("at %d: %d to %d instead of %d", snap, got.Min, got.Next, want.Min)
			}
			return
		}
		exact++
		if own != 0 {
			want.Min = min(want.Min, own)
		}
		if !reflect.DeepEqual(*got, want) {
			t.Fatalf("at %d: %+v instead of %+v", snap, *got, want)
		}
	}
	for step := range 10 * maxCommits {
		if len(active) < 2 || len(active) < 20 && r.IntN(2) == 0 {
			x := kv.XID(len(ends))
			p.begin(x)
			active, ends = append(active, x), append(ends, running)
		} else {
			i := r.IntN(len(active))
			x := active[i]
			active = slices.Delete(active, i, i+1)
			if r.IntN(10) == 0 {
				p.end(x, kv.Aborted)
				ends[x] = 0
			} else {
				now++
				p.commit(x, now, safe)
				ends[x] = now
			}
		}
		if r.IntN(maxCommits/2) == 0 {
			views = append(views, now)
		}
		if len(views) > 8 {
			views = slices.Delete(views, 0, 1+r.IntN(8))
		}
		if step%64 == 0 {
			safe = slices.Min(append(views, now))
		}
		if step%8192 == 0 {
			check(views[r.IntN(len(views))], 0)
			check(now, active[r.IntN(len(active))])
		}
		if len(p.commits) > 2*maxCommits {
			t.Fatal("commits are kept without a bound")
		}
	}
	if exact == 0 || rough == 0 {
		t.Errorf("%d exact answers, %d rough ones", exact, rough)
	}
}

func TestXmins(t *testing.T) {
	testsize.Slow(t)
	random := rand.New(rand.NewPCG(1, 2))
	var p txnStatus
	p.open(10)
	var open []kv.XID
	snapshots := map[kv.SessionID]kv.Timestamp{}
	for ts := kv.Timestamp(1); ts < 200; ts++ {
		for len(open) == 0 || random.IntN(3) == 0 {
			open = append(open, p.next)
			p.begin(p.next)
		}
		i := random.IntN(len(open))
		if random.IntN(4) == 0 {
			p.end(open[i], kv.Aborted)
		} else {
			p.commit(open[i], ts, 0)
		}
		open, snapshots[kv.SessionID(ts)] = slices.Delete(open, i, i+1), ts
		got := p.xmins(snapshots)
		for id, snap := range snapshots {
			if want := p.at(snap, 0).Min; got[id] != want {
				t.Fatalf("snapshot %d at %d: xmin %d, want %d", snap, ts, got[id], want)
			}
		}
	}
}
