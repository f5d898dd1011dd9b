package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"datapunk/kv"
	"datapunk/kv/stream"
)

// The log of the simulation (sim_test.go). It commits any prefix of what a leader proposes, and drops the rest with the
// term.

var (
	errPlanted = errors.New("an error that passes")
	errDry     = errors.New("the log has no more entries")
	errOver    = errors.New("the tenure is over")
)

// simReader is the log as one member reads it (kv.Log).
type simReader struct{ *simMember }

func (m simReader) Read(_ context.Context, from uint64) ([]kv.LogEntry, error) {
	w := m.w
	if from <= m.released {
		panic(fmt.Sprintf("%v reads entry %d, and had let go of those up to %d", m, from, m.released))
	}
	if m.fails() {
		return nil, errPlanted
	}
	if from > uint64(len(w.log)) {
		return nil, errDry
	}
	rest := w.log[from-1:]
	return rest[:1+w.r.IntN(min(len(rest), 12))], nil
}

// proposal is a record, and what it does to the model.
type proposal struct {
	bytes  []byte
	kind   stream.RecordKind
	effect func(*simModel)
}

// simTenure is a kv.Tenure.
type simTenure struct {
	w         *simWorld
	leader    *simMember
	term      uint64
	proposals []proposal
	committed int
	ahead     *simModel // with all that was proposed
	cut       bool      // nothing is committed unless the leader waits for it
	over      bool
	waits     bool // a commit is under way that waits for a majority
	// next is the effect of the record that the leader is about to propose, and ticket is that record's once it has.
	next   func(*simModel, stream.Record)
	ticket int
}

func (t *simTenure) Propose(head, rest []byte) uint64 {
	p := proposal{bytes: slices.Concat(head, rest), effect: func(*simModel) {}}
	for record, err := range stream.Records(kv.LogEntry{Data: p.bytes}) {
		r := *must(record, err)
		if p.kind = r.Kind; !r.Placed() {
			continue
		}
		effect := func(*simModel, stream.Record) {}
		switch r.Kind {
		case stream.Holds:
			holds := t.leader.db.Stream().Holds()
			effect = func(m *simModel, _ stream.Record) { m.holds = holds }
		case stream.Commit, stream.Prepare, stream.Abort:
			if t.next != nil {
				effect, t.next, t.ticket = t.next, nil, len(t.proposals)+1
			}
		}
		p.effect = func(m *simModel) {
			if r.End <= m.end {
				panic(fmt.Sprintf("a record ends at %v, and the one before it at %v", r.End, m.end))
			}
			m.end = r.End
			effect(m, r)
		}
	}
	p.effect(t.ahead)
	t.proposals = append(t.proposals, p)
	t.happen(60)
	return uint64(len(t.proposals))
}

func (t *simTenure) Await(_ context.Context, ticket uint64, d kv.Durability) error {
	piece := ticket > 0 && t.proposals[ticket-1].kind == stream.Piece // its commit is not applied yet
	if db := t.leader.db; d == kv.Sync && t.waits && !piece && int(ticket) > t.committed {
		if db.Reveal(uint64(t.committed)); db.Visible() == db.pipeline.Oracle.NewestApplied() {
			panic("a commit that no majority has is seen")
		}
	}
	if t.happen(12); !t.over && d != kv.LocalSync {
		t.commit(int(ticket))
	}
	if !t.over && d == kv.Sync && t.w.r.IntN(3) == 0 { // another statement begins before this one has woken up
		db := t.leader.db
		if db.Reveal(uint64(t.committed)); t.committed == len(t.proposals) && db.Visible() != db.pipeline.Oracle.NewestApplied() {
			panic("a commit that a majority has is not seen")
		}
	}
	if t.over && int(ticket) > t.committed {
		return errOver
	}
	return nil
}

func (t *simTenure) Admit(context.Context) error {
	if t.happen(60); t.over {
		return errOver
	}
	return nil
}

// happen commits some records, or once in so many times ends the tenure: with a crash or without.
func (t *simTenure) happen(often int) {
	switch r := t.w.r; {
	case t.over:
	case !t.w.calm && r.IntN(often) == 0:
		if r.IntN(2) == 0 {
			t.leader.strike()
		}
		t.end()
	case !t.cut && r.IntN(3) == 0:
		t.commitSome()
	}
}

func (t *simTenure) commitSome() { t.commit(t.committed + t.w.r.IntN(len(t.proposals)-t.committed+1)) }

// commit puts the records up to a ticket into entries.
func (t *simTenure) commit(ticket int) {
	w := t.w
	for fresh := true; t.committed < ticket; t.committed, fresh = t.committed+1, w.r.IntN(2) == 0 {
		if fresh {
			w.append(t.term)
		}
		p, e := t.proposals[t.committed], &w.log[len(w.log)-1]
		e.Data = append(e.Data, p.bytes...)
		p.effect(w.model)
		w.holdsInDoubt = w.holdsInDoubt && p.kind != stream.Holds
	}
}

func (t *simTenure) end() {
	if t.over {
		return
	}
	if t.w.r.IntN(3) > 0 {
		t.commitSome()
	}
	t.over = true
	t.w.say("term %d ends with %d of %d records", t.term, t.committed, len(t.proposals))
	dropped := slices.ContainsFunc(t.proposals[t.committed:], func(p proposal) bool { return p.kind == stream.Holds })
	t.w.holdsInDoubt = t.w.holdsInDoubt || !t.w.calm || dropped
}
