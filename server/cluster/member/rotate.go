package member

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
	"datapunk/cluster/trust"
	"datapunk/internal/background"
	"datapunk/internal/clock"
	"datapunk/internal/condlock"
)

// rotation is a member's state for replacing the authority and spreading it.
type rotation struct {
	mu        condlock.Mutex // held by the leader while it begins an epoch
	confirmed sync.Map       // consensus.ID → the *trust.Authority that the member is known to have
	warned    sync.Map       // consensus.ID → true once errUnrecognized was logged
	removed   chan struct{}  // another member says that this one was removed
}

func (m *Member) authority() *trust.Authority { return m.keys.Load().authority }

func (m *Member) end() *link.End { return &m.keys.Load().end }

func epochOf(r consensus.Roster) trust.Epoch {
	e := trust.Epoch{Next: uint64(r.Next)}
	for _, x := range r.Members {
		e.Members = append(e.Members, uint64(x.ID))
	}
	return e
}

// RotationDue reports whether a removed node has the current authority.
func (m *Member) RotationDue() bool {
	return epochOf(m.group.Status().Roster).Removed() > m.authority().Epoch().Removed()
}

// Rotate replaces the authority and all members' certificates. It returns when the members that answer have them.
func (m *Member) Rotate(ctx context.Context) error { return m.order(ctx, doRotate, 0) }

// RotateIfDue is Rotate unless no removed node has the current authority.
func (m *Member) RotateIfDue(ctx context.Context) error { return m.order(ctx, doRotateIfDue, 0) }

// rotate runs on the leader.
func (m *Member) rotate(ctx context.Context, always bool) error {
	if m.unpinned(m.group.Status().Roster) != 0 {
		m.spreadKeys(ctx)
	}
	if err := m.replaceAuthority(always); err != nil {
		return err
	}
	m.spreadKeys(ctx)
	return nil
}

// unpinned returns a member that could not receive a new authority, or 0.
func (m *Member) unpinned(r consensus.Roster) consensus.ID {
	for _, x := range r.Members {
		if x.ID != m.self && m.keys.Load().Pinned[uint64(x.ID)] == nil {
			return x.ID
		}
	}
	return 0
}

func (m *Member) replaceAuthority(always bool) error {
	m.rotation.mu.Lock()
	defer m.rotation.mu.Unlock()
	if !always && !m.RotationDue() {
		return nil
	}
	roster := m.group.Status().Roster
	if id := m.unpinned(roster); id != 0 {
		return fmt.Errorf("node %d has not yet run a version that can rotate certificates: upgrade and start it, or remove it", id)
	}
	next, err := m.authority().Rotate(epochOf(roster), m.Entropy)
	if err != nil {
		return err
	}
	if next.Compare(m.authority()) <= 0 { // the roster is outdated
		return consensus.ErrNotLeader
	}
	if err = m.keys.adopt(next); err == nil {
		m.Log("rotated the cluster's certificates (epoch %d); earlier join tokens are no longer valid", next.Epoch().Number)
	}
	return err
}

// removeRejoining removes the old ID of a node that stays under a new one, and so has to keep the authority.
func (m *Member) removeRejoining(ctx context.Context, id consensus.ID) error {
	m.rotation.mu.Lock()
	defer m.rotation.mu.Unlock()
	_, present := find(m.group.Status().Roster, id)
	if err := m.group.Remove(ctx, id); err != nil {
		return err
	}
	if a, e := m.authority(), epochOf(m.group.Status().Roster); present && e.Removed() == a.Epoch().Removed()+1 {
		return m.keys.adopt(a.Advance(e))
	}
	return nil
}

// maintainKeys completes rotations that a crash, an old version or an absent member has held up. It is silent once all agree.
func (m *Member) maintainKeys() {
	for {
		if m.group.Status().Leader == m.self {
			_ = m.replaceAuthority(false) // tried again in the next round; datapunk.health reports a rotation that stays due
		}
		_ = m.keys.reseal() // tried again in the next round
		m.spreadKeys(m.life)
		if clock.Sleep(m.life, m.Clock, m.Election) != nil {
			return
		}
	}
}

// spreadKeys exchanges keys with the members that are not known to have this node's authority.
func (m *Member) spreadKeys(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, m.Patience()/3)
	defer cancel()
	roster, current := m.group.Status().Roster, m.authority()
	var addresses []string
	for _, x := range roster.Members {
		if has, _ := m.rotation.confirmed.Load(x.ID); x.ID != m.self && has != current {
			addresses = append(addresses, m.addresses.resolve(x))
		}
	}
	if addresses != nil && !m.HasLeader() {
		addresses = append(addresses, m.Seeds...)
	}
	var all sync.WaitGroup
	for _, address := range addresses {
		all.Go(func() {
			switch id, err := m.keys.sync(ctx, address, roster); {
			case err == nil:
				m.rotation.confirmed.Store(id, current)
				m.rotation.warned.Delete(id)
			case errors.Is(err, consensus.ErrRemoved):
				background.Wake(m.rotation.removed)
			case errors.Is(err, errUnrecognized):
				if _, again := m.rotation.warned.Swap(id, true); !again {
					m.Log("cannot connect to node %d at %s: %v. If one of them has missed a rotation of certificates, stop it, "+
						"copy %s/%s to it from a working member, and start it again", id, address, err, folder, authorityFile)
				}
			}
		})
	}
	all.Wait()
}

func (m *Member) serveKeys(c *link.Conn) {
	ctx, cancel := context.WithTimeout(m.life, leaderTimeout)
	defer cancel()
	_ = m.keys.exchange(ctx, c, m.group.Status().Roster) // the node that dials reports errors
}
