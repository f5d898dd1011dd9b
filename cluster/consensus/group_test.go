package consensus

import (
	"errors"
	"testing"
	"time"
)

const election = 400 * time.Millisecond

func TestThreeMembers(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3, election)
	r.commit("one ")
	r.agree("one ")

	first, tenure := r.leader()
	for stage := range Applied + 1 {
		r.must(tenure.Await(t.Context(), tenure.Propose([]byte("x"), nil), stage))
	}
	for _, n := range r.nodes {
		if n != first && n.has() != "one xxx" {
			t.Errorf("member %d has %q after Applied", n.id, n.has())
		}
	}
	first.stop()
	<-tenure.Over()
	if err := tenure.Await(t.Context(), tenure.Propose([]byte("lost"), nil), Committed); !errors.Is(err, ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
	r.commit(" two")
	first.open()
	r.agree("one xxx two")

	second, tenure := r.leader()
	ticket := tenure.Propose([]byte(" three"), nil)
	r.must(second.HandOver(t.Context(), first.id))
	r.must(tenure.Await(t.Context(), ticket, Committed))
	if err := tenure.Sure(t.Context()); !errors.Is(err, ErrDeposed) {
		t.Errorf("after the hand-over: %v", err)
	}
	if now, _ := r.leader(); now != first {
		t.Errorf("member %d leads", now.id)
	}

	for _, n := range r.nodes {
		n.stop()
	}
	for _, n := range r.nodes {
		n.open()
	}
	r.commit(" four")
	r.agree("one xxx two three four")
}
