package core

import (
	"bytes"
	"testing"

	"datapunk/cluster/consensus/logfile"

	"google.golang.org/protobuf/proto"
)

func FuzzDecode(f *testing.F) {
	l := &lineup{Roster: Roster{[]Member{{1, "a", true, false}, {3, "b", false, true}}, 4}, index: 9, outgoing: []ID{3}}
	change, _ := proto.Marshal(l.stepTo(l))
	f.Add(l.encode(nil))
	f.Add((&Message{kind: kindBeat, From: 1, To: 2, term: 3, stamp: 1 << 40, address: "a", context: make([]byte, 8)}).Encode(nil))
	f.Add((&Message{kind: kindAppend, From: 1, To: 2, entries: []logfile.Entry{{Data: []byte("x")}, {Change: true, Data: change}}}).Encode(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := Decode(b); err == nil {
			if again, err := Decode(m.Encode(nil)); err != nil || !bytes.Equal(again.Encode(nil), m.Encode(nil)) {
				t.Errorf("%+v came back as %+v, %v", m, again, err)
			}
		}
		if l, err := decodeLineup(b); err == nil {
			if again, err := decodeLineup(l.encode(nil)); err != nil || !proto.Equal(again.confState(), l.confState()) {
				t.Errorf("%+v came back as %+v, %v", l, again, err)
			}
		}
	})
}

// A member whose files were put back to an earlier day has lost what it promised. It must stop, and not take the process along.
func TestLostLogIsAnError(t *testing.T) {
	w := newWorld(1)
	w.grow(3)
	w.run(2000*ms, nil)
	c := w.nodes[1].core
	if c.Receive(c.now, &Message{kind: kindBeat, From: 1, To: c.self, term: c.log.state.Term, commit: 1000}); c.Err() == nil {
		t.Error("it goes on")
	}
}

// The first that a leader hears of its successor may be a committed entry in the place of its own.
func TestReplacedEntryIsNotAcknowledged(t *testing.T) {
	w := newWorld(1)
	w.grow(3)
	w.run(2000*ms, nil)
	n := w.leader()
	c, tenure, last := n.core, n.tenure, n.core.log.last()
	ticket := n.propose(1)
	c.Receive(c.now, &Message{
		kind: kindAppend, From: 2, To: c.self, term: tenure.Term + 1, index: last, logTerm: tenure.Term, commit: last + 1,
		entries: []logfile.Entry{{Index: last + 1, Term: tenure.Term + 1}},
	})
	if !tenure.Over || tenure.Committed >= ticket || c.log.state.Commit != last+1 {
		t.Errorf("%+v", tenure)
	}
}
