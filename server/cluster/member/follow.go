package member

import (
	"context"
	"errors"
	"fmt"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/internal/clock"
	"datapunk/kv"
)

const (
	readBytes   = 1 << 20
	settleEvery = time.Second           // bounds how much of the log a restart replays
	leaderReads = 50 * time.Millisecond // interval at which a leader reads its own entries
	againAfter  = time.Second           // delay after a transient error
)

// committed adapts the Raft log to kv.Log.
type committed struct{ *consensus.Group }

func (c committed) Read(ctx context.Context, from uint64) ([]kv.LogEntry, error) {
	entries, err := c.Group.Read(ctx, from, readBytes)
	out := make([]kv.LogEntry, len(entries))
	for i, e := range entries {
		out[i] = kv.LogEntry(e)
	}
	return out, err
}

// tenure adapts a leader's term to kv.Tenure.
type tenure struct{ *consensus.Tenure }

func (t tenure) Await(ctx context.Context, ticket uint64, d kv.Durability) error {
	stage := consensus.Committed
	switch d {
	case kv.LocalSync:
		stage = consensus.Stored
	case kv.RemoteApply:
		stage = consensus.Applied
	}
	return t.Tenure.Await(ctx, ticket, stage)
}

// leadershipCheck returns the leadership check that precedes each statement on a leader. It ensures that the statement sees everything
// that a follower may have shown. After the term has ended it returns the error of a closed store, which ends the session.
func leadershipCheck(t *consensus.Tenure, s Store) func(context.Context) error {
	return func(ctx context.Context) error {
		err := t.Sure(ctx)
		if err == nil {
			s.Reveal(t.Committed())
		} else if over(t) {
			return kv.ErrClosed
		}
		return err
	}
}

// serving is an open store.
type serving struct {
	Store
	tenure *consensus.Tenure // nil while it follows
	relay  *consensus.Tenure // the last term in which it relayed an archive
}

// run keeps a store open and applies the Raft log to it, until the context ends.
func (m *replica) run(ctx context.Context, s *serving) error {
	for ; ; s = nil {
		var err error
		if s == nil {
			s, err = m.openStore(ctx)
		}
		if err == nil {
			err = m.follow(ctx, s)
			m.state.Store(int32(Opening))
			if failed := m.closeStore(ctx, s); failed != nil {
				return failed
			}
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, kv.ErrDeposed):
			m.Log("this node is no longer the leader")
		case errors.Is(err, consensus.ErrImage):
			if err := m.installImage(ctx); err != nil {
				return err
			}
		case errors.Is(err, errRepair), errors.Is(err, kv.ErrCorrupt):
			if err := m.repairStore(ctx, err); err != nil || ctx.Err() != nil {
				return err
			}
		default:
			return err
		}
	}
}

func (m *replica) openStore(ctx context.Context) (*serving, error) {
	log := committed{m.group}
	if !m.images.hasStore() { // a new member's log is empty until it has received a snapshot
		_, err := log.Read(ctx, 1)
		if errors.Is(err, consensus.ErrImage) && !m.images.waiting() {
			return nil, &kv.CorruptionError{File: "FORMAT", Offset: -1, Reason: "the file is missing"}
		}
		return nil, errors.Join(err, consensus.ErrImage)
	}
	s, err := m.owner.Open(ctx, log, m.images.from)
	return &serving{Store: s}, err
}

// closeStore closes a store. A leader that stops transfers the leadership, to avoid waiting for an election.
func (m *replica) closeStore(ctx context.Context, s *serving) error {
	m.images.from(nil)
	r := s.Replica()
	if ctx.Err() == nil {
		r.Depose()
		if stale, ok := s.Store.(StaleReader); ok && s.tenure != nil && over(s.tenure) {
			stale.ServeStale()
			m.awaitLeader(ctx)
		}
		return s.Close(nil)
	}
	return s.Close(func() {
		patient, cancel := context.WithTimeout(m.life, 2*m.Election)
		defer cancel()
		if s.tenure != nil && r.Rest() == nil {
			for last := m.group.Status().Last; r.Next() <= last && m.step(patient, patient, s) == nil; {
			}
		}
		_, _ = r.Settle() // on failure the next start replays more of the log
		if s.leadsOrRelays() {
			r.Depose()
			if !m.keepsLead.Load() {
				_ = m.group.HandOver(patient, 0) // there may be no successor
			}
		}
	})
}

// awaitLeader waits until this node is in contact with a leader, or the context ends.
func (m *replica) awaitLeader(ctx context.Context) {
	for changed := m.group.Changed(); m.group.Status().Leader == 0 && ctx.Err() == nil; changed = m.group.Changed() {
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// follow applies the Raft log to a store.
func (m *replica) follow(ctx context.Context, s *serving) error {
	m.images.from(s.Replica().Image)
	m.group.Applied(s.Replica().Next() - 1)
	defer m.trackDamage(s)()
	if s.tenure == nil {
		m.state.Store(int32(Following))
	}
	for {
		err := m.period(ctx, s)
		if err == nil {
			m.passed(s.Replica())
			var index uint64
			if index, err = s.Replica().Settle(); err == nil {
				m.images.released(index)
				m.group.Release(index)
				if m.readyToRepair(ctx, s) {
					return errRepair
				}
				continue
			}
		}
		switch {
		case s.tenure != nil && over(s.tenure):
			return kv.ErrDeposed
		case ctx.Err() != nil, errors.Is(err, consensus.ErrImage), errors.Is(err, consensus.ErrClosed), errors.Is(err, kv.ErrDeposed), errors.Is(err, kv.ErrClosed), errors.Is(err, kv.ErrCorrupt):
			return err
		}
		// The disk is full, or file descriptors are exhausted. Reads continue meanwhile, and another node has to lead.
		if text := err.Error(); m.trouble.Swap(&text) == nil {
			m.Log("this node cannot follow the log, and will go on trying: %v", err)
		}
		patient, cancel := context.WithTimeout(ctx, againAfter)
		_ = m.group.HandOver(patient, 0)
		<-patient.Done()
		cancel()
	}
}

func over(t *consensus.Tenure) bool {
	select {
	case <-t.Over():
		return true
	default:
		return false
	}
}

// errSettle ends a period early.
var errSettle = errors.New("member: it is time to settle")

// period applies the log until it is time to make the store's progress durable.
func (m *replica) period(ctx context.Context, s *serving) error {
	period, cancel := context.WithTimeout(ctx, settleEvery)
	defer cancel()
	if t := s.tenure; t != nil {
		m.running.Go(func() {
			select {
			case <-t.Over():
				cancel()
			case <-period.Done():
			}
		})
	}
	for period.Err() == nil {
		if err := m.step(ctx, period, s); err == errSettle {
			return nil
		} else if err != nil && (period.Err() == nil || !errors.Is(err, context.DeadlineExceeded)) {
			return err
		}
		if s.tenure != nil {
			_ = clock.Sleep(period, m.Clock, leaderReads)
		}
	}
	if s.tenure != nil && over(s.tenure) {
		return kv.ErrDeposed
	}
	return ctx.Err()
}

// step applies the next entries, and waits for them until waiting ends. It returns errSettle after one of Raft's own entries,
// such as a membership change, since a new member's snapshot must include that.
func (m *replica) step(ctx, waiting context.Context, s *serving) error {
	r := s.Replica()
	entries, err := committed{m.group}.Read(waiting, r.Next())
	if err != nil {
		return err
	}
	var first *kv.LogEntry
	var t *consensus.Tenure
	own, standby := false, s.standby()
	for i, e := range entries {
		if len(e.Data) > 0 {
			continue
		}
		if own = true; s.tenure == nil && standby == nil {
			if t = m.group.Leading(e.Term); t != nil {
				first, entries = &entries[i], entries[:i]
				break
			}
		}
	}
	if err := r.Follow(ctx, entries, s.Watcher()); err != nil {
		return err
	}
	if first != nil {
		err = m.lead(ctx, s, t, *first)
	} else if standby != nil && len(entries) > 0 {
		err = m.leadStandby(ctx, s, standby, entries[len(entries)-1])
	}
	if err != nil {
		return err
	}
	if m.group.Applied(r.Next() - 1); s.tenure != nil { // a follower has too many steps to record each
		m.passed(r)
	}
	if m.trouble.Load() != nil {
		m.trouble.Store(nil)
		m.Log("this node follows the log again")
	}
	if own && ctx != waiting {
		return errSettle
	}
	return nil
}

// lead makes a store the leader's.
func (m *replica) lead(ctx context.Context, s *serving, t *consensus.Tenure, first kv.LogEntry) error {
	err := s.Lead(func() error { return s.Replica().Lead(ctx, tenure{t}, first) }, leadershipCheck(t, s.Store))
	if err != nil && !over(t) {
		return fmt.Errorf("%w: become the leader: %w", kv.ErrClosed, err)
	}
	if s.tenure = t; err != nil {
		return err
	}
	m.state.Store(int32(Leading))
	m.Log("this node is the leader now, in term %d", first.Term)
	return nil
}
