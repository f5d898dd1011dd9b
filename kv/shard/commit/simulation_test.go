package commit

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"datapunk/kv"
)

var schedules = flag.Uint64("schedules", 10_000, "how many schedules to simulate")

// world is one schedule: sessions commit, read and take cuts, while links break, coordinators crash and leaders change.
type world struct {
	seeded
	ctx       context.Context
	bug       string
	faultRate float64
	groups    []*group
	txns      []*transaction // by TxnID.Sequence
	cuts      []takenCut
	violation error
}

type transaction struct {
	id             TxnID
	groups         []int
	follows        []*transaction // that its session had committed or read
	acked, aborted bool
}

type takenCut struct {
	at    map[int]kv.Timestamp
	acked []*transaction // before it began
}

func (w *world) fault() bool { return w.Float64() < w.faultRate }

func (w *world) fail(format string, args ...any) {
	if w.violation == nil {
		w.violation = fmt.Errorf(format, args...)
	}
}

type session struct {
	*world
	epoch Epoch
	seen  []*transaction
}

func (s *session) write() {
	t := &transaction{id: TxnID{Sequence: uint64(len(s.txns))}, groups: s.Perm(len(s.groups))[:1+s.IntN(len(s.groups))], follows: slices.Clip(s.seen)}
	s.txns = append(s.txns, t)
	if s.bug == "sessions forget their epoch" {
		s.epoch = 0
	}
	var all []Participant
	crashed := false
	for i, g := range t.groups {
		c := &connection{term: s.groups[g].leader, seen: &s.epoch, crashed: &crashed, pending: Pending{ID: t.id, Prepared: i > 0, Primary: kv.GroupID(t.groups[0])}}
		c.pending.Written.Add(0)
		c.Begin(t.id)
		defer c.close()
		all = append(all, c)
	}
	var err error
	if len(all) == 1 {
		err = all[0].(*connection).commitAlone(s.epoch)
	} else {
		_, err = Run(s.ctx, s, all, s.epoch)
	}
	if t.acked, t.aborted = err == nil, err != nil && !errors.Is(err, ErrUnknown); t.acked {
		s.seen = append(s.seen, t)
	}
}

// read reads one group without a cut. It must find all that the session has seen elsewhere.
func (s *session) read() {
	i := s.IntN(len(s.groups))
	l := s.groups[i].leader
	if s.bug != "readers ignore prepared writes" && l.AwaitWriters(s.ctx, 0) != nil || l.Confirm(s.ctx, 0) != nil {
		return
	}
	for _, t := range s.seen {
		if slices.Contains(t.groups, i) && !slices.Contains(l.g.log, t.id) {
			s.fail("group %d lacks transaction %d, which the reader has seen elsewhere", i, t.id.Sequence)
		}
	}
	for _, id := range l.g.log {
		s.seen = append(s.seen, s.txns[id.Sequence])
	}
	s.epoch = max(s.epoch, l.Epoch())
}

// cut covers all groups, and guesses its epoch as a node with a wrong clock would.
func (s *session) cut() {
	c := takenCut{at: map[int]kv.Timestamp{}, acked: slices.DeleteFunc(slices.Clone(s.txns), func(t *transaction) bool { return !t.acked })}
	var leaders []*term
	for _, g := range s.groups {
		leaders = append(leaders, g.leader)
	}
	_, replies, err := TakeCut(s, len(leaders), Epoch(1+s.IntN(4+4*len(s.txns))), func(i int, e Epoch) (CutReply, error) {
		if s.bug == "a cut accepts a new leader" {
			leaders[i] = s.groups[i].leader
		}
		r, err := leaders[i].Cut(s.ctx, e)
		if s.bug == "a cut has one round" {
			r.Prior = 0
		}
		return r, err
	})
	for i, l := range leaders {
		if err != nil || s.bug != "a cut is not confirmed" && l.Confirm(s.ctx, 0) != nil {
			return
		}
		c.at[i] = replies[i].Snapshot
	}
	s.cuts = append(s.cuts, c)
}

// count returns in how many of its groups a transaction is, as of a cut or for nil at the end.
func (w *world) count(t *transaction, at map[int]kv.Timestamp) (n int) {
	for _, g := range t.groups {
		if i := slices.Index(w.groups[g].log, t.id); i >= 0 && (at == nil || kv.Timestamp(i+1) < at[g]) {
			n++
		}
	}
	return n
}

func (w *world) check() {
	for i, t := range w.txns {
		if n := w.count(t, nil); n != 0 && (n != len(t.groups) || t.aborted) || n == 0 && t.acked {
			w.fail("transaction %d is in %d of %d groups (acknowledged %v, aborted %v)", i, n, len(t.groups), t.acked, t.aborted)
		}
		for _, c := range w.cuts {
			switch n := w.count(t, c.at); {
			case n != 0 && n != len(t.groups):
				w.fail("a cut has a part of transaction %d", i)
			case n == 0 && slices.Contains(c.acked, t):
				w.fail("a cut lacks transaction %d, which was acknowledged before", i)
			case n != 0 && slices.ContainsFunc(t.follows, func(cause *transaction) bool { return w.count(cause, c.at) == 0 }):
				w.fail("a cut has transaction %d without one that it follows", i)
			}
		}
	}
}

func simulate(ctx context.Context, seed uint64, bug string) *world {
	w := &world{seeded: seeded{Rand: rand.New(rand.NewPCG(seed, 0))}, ctx: ctx, bug: bug}
	defer w.close()
	w.faultRate = []float64{0, 0.01, 0.04}[w.IntN(3)]
	for i := range 2 + w.IntN(2) {
		w.groups = append(w.groups, &group{decisions: map[TxnID]Epoch{}})
		w.elect(w.groups[i])
	}
	for range 4 {
		s := &session{world: w}
		w.spawn(func() {
			for range 5 {
				[]func(){s.write, s.write, s.write, s.cut, s.cut, s.read}[w.IntN(6)]()
			}
		})
	}
	for steps := 0; steps < 100_000 && w.step(); steps++ {
		if w.fault() {
			w.elect(w.groups[w.IntN(len(w.groups))])
		}
		for _, g := range w.groups {
			g.leader.recover()
		}
	}
	if len(w.tasks) > 0 || slices.ContainsFunc(w.groups, func(g *group) bool { return len(g.prepared) > 0 }) {
		w.fail("%d tasks never end, or a transaction stays prepared", len(w.tasks))
	}
	w.check()
	return w
}

func TestSimulation(t *testing.T) {
	n := *schedules
	if testing.Short() {
		n = 200
	}
	outcomes, cuts := map[[2]bool]int{}, 0
	for seed := range n {
		w := simulate(t.Context(), seed, "")
		if w.violation != nil {
			t.Fatalf("seed %d: %v", seed, w.violation)
		}
		for _, txn := range w.txns {
			outcomes[[2]bool{txn.acked, txn.aborted}]++
		}
		cuts += len(w.cuts)
	}
	t.Logf("%d schedules: %d commits, %d aborts, %d unknown, %d cuts", n, outcomes[[2]bool{true, false}], outcomes[[2]bool{false, true}], outcomes[[2]bool{}], cuts)
	if len(outcomes) != 3 || cuts == 0 {
		t.Error("the schedules do not cover all outcomes")
	}
}

func TestSimulationIsDeterministic(t *testing.T) {
	for seed := range uint64(20) {
		if a, b := simulate(t.Context(), seed, ""), simulate(t.Context(), seed, ""); a.Uint64() != b.Uint64() || !slices.Equal(a.groups[0].log, b.groups[0].log) {
			t.Fatalf("seed %d gives two schedules", seed)
		}
	}
}

func TestPlantedBugsAreFound(t *testing.T) {
	if testing.Short() {
		t.Skip("make test-full")
	}
	for _, bug := range []string{"votes are not raised", "each group commits at its own vote", "an unknown outcome counts as an abort",
		"recovery does not wait for an open primary", "sessions forget their epoch", "readers ignore prepared writes",
		"a cut has one round", "a cut accepts a new leader", "a cut is not confirmed"} {
		t.Run(bug, func(t *testing.T) {
			for seed := range uint64(10_000) {
				if w := simulate(t.Context(), seed, bug); w.violation != nil {
					t.Logf("seed %d: %v", seed, w.violation)
					return
				}
			}
			t.Error("not found")
		})
	}
}
