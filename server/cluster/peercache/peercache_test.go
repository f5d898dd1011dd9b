package peercache

import (
	"bytes"
	"context"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"datapunk/cluster/rpc"
	"datapunk/internal/clock"
	"datapunk/internal/testsize"
	"datapunk/kv"
)

// pipes is a network of exchanges, in which node n has the index n-1.
type pipes struct {
	self uint64
	all  []*Exchange[uint64]
}

func (p pipes) Self() uint64 { return p.self }

func (p pipes) Nodes() (ids []uint64) {
	for i := range p.all {
		ids = append(ids, uint64(i+1))
	}
	return ids
}

func (p pipes) Dial(_ context.Context, node uint64) (net.Conn, error) {
	here, there := net.Pipe()
	go p.all[node-1].RPC.Serve(p.self, there)
	return here, nil
}

type stoppedClock struct{ clock.Wall }

func (stoppedClock) Now() time.Time { return time.Time{} }

func exchanges(t *testing.T, n int, answer func(ctx context.Context, index int) []byte) []*Exchange[uint64] {
	all := make([]*Exchange[uint64], n)
	for i := range all {
		e := rpc.New(t.Context(), rpc.Options{Network: pipes{uint64(i + 1), all}, Clock: stoppedClock{}, Silence: time.Hour})
		t.Cleanup(e.Close)
		all[i] = New(Options{RPC: e, Timeout: time.Minute}, "test", func(ctx context.Context, _ uint64) []byte { return answer(ctx, i) })
		all[i].Enable(true)
	}
	return all
}

func good(value []byte) bool { return string(value) == "good" }

func TestLargeClusterFindsTheHolder(t *testing.T) {
	testsize.Slow(t)
	var holder, calls atomic.Int64
	all := exchanges(t, 9, func(_ context.Context, i int) []byte {
		if calls.Add(1); int64(i) == holder.Load() {
			return []byte("good")
		}
		return nil
	})
	for key := range uint64(len(all) * len(all)) {
		first, second := int(key)/len(all), int(key)%len(all)
		holder.Store(int64(first))
		all[first].Fetch(t.Context(), key, key, good)
		calls.Store(0)
		if hit := all[second].Fetch(t.Context(), key, key, good); hit != (first != second) || calls.Load() > maxCalls {
			t.Errorf("node %d after node %d: hit %v with %d calls", second, first, hit, calls.Load())
		}
	}
}

func TestBadPeersAreAvoided(t *testing.T) {
	testsize.Slow(t)
	for name, spoil := range map[string]func(caller, peer *Exchange[uint64]){
		"disabled":      func(_, peer *Exchange[uint64]) { peer.Enable(false) },
		"closed":        func(_, peer *Exchange[uint64]) { peer.Close() },
		"another build": func(_, peer *Exchange[uint64]) { peer.Build = "other" },
		"older":         func(caller, _ *Exchange[uint64]) { caller.method = "unknown" },
		"invalid": func(_, peer *Exchange[uint64]) {
			peer.answer = func(context.Context, uint64) []byte { return []byte("bad") }
		},
		"stalled": func(caller, peer *Exchange[uint64]) {
			caller.Timeout = 10 * time.Millisecond
			peer.answer = func(ctx context.Context, _ uint64) []byte { <-ctx.Done(); return nil }
		},
	} {
		all := exchanges(t, 2, func(context.Context, int) []byte { return []byte("good") })
		spoil(all[0], all[1])
		for range 5 {
			all[0].Fetch(t.Context(), 1, 1, good)
		}
		if s := all[0].Stats(); s != (Stats{Misses: 5, Failures: 1}) {
			t.Errorf("%s: %+v", name, s)
		}
	}
}

func TestBackoffProbes(t *testing.T) {
	testsize.Slow(t)
	var b backoff
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	b.fail(1, at(0))
	var probes []int64
	for second := range int64(100) {
		if b.allow(1, at(second)) {
			probes = append(probes, second)
		}
	}
	if b.succeed(1); !slices.Equal(probes, []int64{1, 3, 7, 15, 31, 61, 91}) || !b.allow(1, at(100)) {
		t.Error(probes)
	}
}

func TestDamagedReply(t *testing.T) {
	testsize.Slow(t)
	message := reply{3, []byte("value")}.encode()
	for i := range message {
		flipped := bytes.Clone(message)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, message[:i]} {
			if _, err := decodeReply(damaged); err == nil {
				t.Errorf("accepted %x", damaged)
			}
		}
	}
}

func FuzzPage(f *testing.F) {
	testsize.Slow(f)
	for _, page := range []string{"", "\x00", "\x01\x01c\x01v\x01d\x00", "\x01\x01d\x00\x01c\x00", "\x01\x01z\x00", "\x01\x01a\x00", "\x00\x7fc"} {
		f.Add([]byte(page))
	}
	f.Fuzz(func(t *testing.T, page []byte) {
		var rows kv.Batch
		last, ok := decodePage(page, kv.Span{Start: []byte("b"), End: []byte("y")}, &rows)
		if ok && !last && rows.Len() == 0 {
			t.Fatal("the scan would not advance")
		}
		for i, least := 0, "b"; ok && i < rows.Len(); i++ {
			key := string(rows.Key(i))
			if key < least || key >= "y" {
				t.Fatalf("accepted key %q", key)
			}
			least = key + "\x00"
		}
	})
}
