package core

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"datapunk/cluster/consensus/logfile"

	"google.golang.org/protobuf/proto"
)

// Saved is what a member's files say. It begins empty, and gets their batches by Replay.
type Saved struct {
	self ID
	log  ledger
}

func baseOf(self ID, index, term uint64, at *lineup) *logfile.Base {
	return &logfile.Base{Index: index, Term: term, Note: at.encode(appendNumbers(nil, uint64(self)))}
}

// Found is the first batch of a group's first member.
func Found(address string) *logfile.Batch {
	l := &lineup{Roster: Roster{Members: []Member{{ID: 1, Address: address, Voter: true}}, Next: 2}, index: 1}
	return &logfile.Batch{State: logfile.State{Term: 1, Commit: 1}, Base: baseOf(1, 1, 1, l), Anew: true}
}

// Enter is the first batch of a member that was admitted.
func Enter(self ID, r Roster) (*logfile.Batch, error) {
	l := &lineup{Roster: r.clone()}
	slices.SortFunc(l.Members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	if _, err := decodeLineup(l.encode(nil)); err != nil || l.find(self) == nil {
		return nil, fmt.Errorf("the roster is not that of a group with member %d", self)
	}
	return &logfile.Batch{Base: baseOf(self, 0, 0, l), Anew: true}, nil
}

// Replay takes the next batch of the files.
func (s *Saved) Replay(b *logfile.Batch) error {
	l := &s.log
	l.state = b.State
	if b.Base != nil {
		d := decoder{rest: b.Base.Note}
		s.self = ID(d.number())
		at, err := decodeLineup(d.rest)
		if err != nil {
			return err
		}
		if b.Base.Index < l.base && !b.Anew { // a later base comes: the segments that this one needed are gone
			l.baseLineup = at
		} else {
			l.rebase(b.Base.Index, b.Base.Term, at, b.Anew)
		}
	}
	for _, e := range b.Entries {
		if e.Index <= l.base || e.Index > l.last()+1 { // the files begin in the middle
			l.rebase(e.Index-1, 0, l.baseLineup, true)
		}
		if err := l.add(e); err != nil {
			return err
		}
	}
	return nil
}

func (s *Saved) check() error {
	if l := &s.log; s.self == 0 || l.state.Commit < l.base || l.state.Commit > l.last() || l.base > 0 && l.baseTerm == 0 {
		return fmt.Errorf("%w: it has entries %d to %d, and %d is committed", logfile.ErrDamaged, l.base+1, l.last(), l.state.Commit)
	}
	return nil
}

// Ends gives the last index, and the last that is known to have been committed.
func (s *Saved) Ends() (last, committed uint64) { return s.log.last(), s.log.state.Commit }

// Membership returns the member's ID and the last roster in its log.
func (s *Saved) Membership() (ID, Roster, error) {
	if err := s.check(); err != nil {
		return 0, Roster{}, err
	}
	return s.self, s.log.lineupAt(s.log.last()).Roster.clone(), nil
}

// lostIDs are passed over by Isolate: the lost majority may have given them to members that this log has not heard of.
const lostIDs = 100

// Isolate is the batch that makes the member the only one, and commits all that it has. raft never applies its change: a start
// takes the roster of the last committed entry as it is.
func (s *Saved) Isolate() (*logfile.Batch, error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	l := &s.log
	if l.base == 0 {
		return nil, errors.New("the member has no data yet")
	}
	before := l.lineupAt(l.last())
	self := cmp.Or(before.find(s.self), l.baseLineup.find(s.self))
	if self == nil {
		return nil, ErrRemoved
	}
	index, term := l.last()+1, l.state.Term+1
	alone := &lineup{Roster: Roster{[]Member{{ID: s.self, Address: self.Address, Voter: true}}, before.Next + lostIDs}, index: index}
	data, err := proto.Marshal(before.stepTo(alone))
	return &logfile.Batch{
		State:   logfile.State{Term: term, Commit: index},
		Entries: []logfile.Entry{{Index: index, Term: term, Change: true, Data: data}},
	}, err
}
