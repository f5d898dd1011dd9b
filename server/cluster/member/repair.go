package member

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/internal/clock"
	"datapunk/internal/quarantine"
	"datapunk/internal/retry"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/store"
	"datapunk/kv/stream"
)

// A member whose store is damaged replaces it with a snapshot that it fetches from a healthy member (decision 026). It keeps its
// Raft log and goes on voting. As long as no member offers a snapshot, it serves what it can from the damaged store.

// repairEvery is the pause after a search for a healthy member, in election timeouts.
const repairEvery = 3

// errRepair ends following, so that the store can be replaced.
var errRepair = errors.New("member: the store is to be repaired")

// repair is the state of a member's repair of its store. All but cause and source belong to the goroutine that follows the log.
type repair struct {
	cause    atomic.Pointer[string]  // nil while no damage is known
	source   atomic.Pointer[serving] // the open store
	known    []kv.CorruptionError    // outlives the store that has found it
	next     time.Time               // of the next search
	failures int                     // consecutive failed attempts
}

// storeDamage returns the damage that a snapshot would repair.
func storeDamage(s Store) []kv.CorruptionError {
	return slices.DeleteFunc(s.Damage(), func(d kv.CorruptionError) bool {
		return !strings.HasPrefix(d.File, "rows/") && !strings.HasPrefix(d.File, stream.Folder+"/")
	})
}

// trackDamage passes the known damage on to a store that was opened again. done is called before it is closed.
func (m *replica) trackDamage(s *serving) (done func()) {
	for _, damage := range m.repair.known {
		if exists(filepath.Join(m.Data, damage.File)) {
			s.RecordDamage(&damage)
		}
	}
	m.repair.source.Store(s)
	return func() {
		m.repair.source.Store(nil)
		m.repair.known = storeDamage(s)
	}
}

// readyToRepair reports whether the store is damaged and a healthy member can replace it. A leader hands over first.
func (m *replica) readyToRepair(ctx context.Context, s *serving) bool {
	damage := storeDamage(s)
	if len(damage) == 0 {
		m.repair.cause.Store(nil)
		return false
	}
	if m.repair.cause.Store(new(damage[0].Error())); m.Clock.Now().Before(m.repair.next) {
		return false
	}
	m.repair.next = m.Clock.Now().Add(repairEvery * m.Election)
	if !slices.ContainsFunc(m.sources(), func(x consensus.Member) bool { return m.offersSnapshot(ctx, x) }) {
		return false
	}
	if s.tenure == nil {
		return true
	}
	_ = s.Replica().Rest() // otherwise sequences would have a gap
	return m.stepDown(ctx) == nil
}

func (m *replica) stepDown(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, m.Patience())
	defer cancel()
	return m.group.HandOver(ctx, 0)
}

// sources lists the other members, the leader last: it has the most to do.
func (m *replica) sources() (list []consensus.Member) {
	s := m.group.Status()
	for _, x := range s.Roster.Members {
		if x.ID != m.self && x.ID != s.Leader {
			list = append(list, x)
		}
	}
	if leader, known := find(s.Roster, s.Leader); known && s.Leader != m.self {
		list = append(list, leader)
	}
	return list
}

// repairStore replaces the store, which is closed. If the cause is errRepair the old store is still usable, and is opened again
// after a failure. Otherwise the member keeps trying.
func (m *replica) repairStore(ctx context.Context, cause error) error {
	usable := errors.Is(cause, errRepair)
	if !usable {
		m.repair.cause.Store(new(cause.Error()))
	}
	for told := ""; ; {
		if !usable && len(m.sources()) == 0 {
			return cause
		}
		if told == "" {
			m.Log("repairing this node from another member: %s", *m.repair.cause.Load())
		}
		_ = m.stepDown(ctx) // it may have been elected meanwhile
		err := m.fetchFromAny(ctx)
		if err == nil {
			// A store takes the lead at the first entry of its term, and the snapshot may be past that of the present one.
			for m.group.Status().Leader == m.self && m.stepDown(ctx) != nil && clock.Sleep(ctx, m.Clock, askEvery) == nil {
			}
			return m.installImage(ctx)
		}
		if ctx.Err() == nil && err.Error() != told {
			m.Log("could not repair this node yet: %v", err)
		}
		told = err.Error()
		pause := retry.Policy{First: m.Election / 4, Max: 64 * m.Election}.Delay(m.repair.failures)
		m.repair.failures++
		m.repair.next = m.Clock.Now().Add(repairEvery*m.Election + pause)
		if usable || clock.Sleep(ctx, m.Clock, min(pause, m.Patience())) != nil {
			return nil
		}
	}
}

func (m *replica) fetchFromAny(ctx context.Context) error {
	var failures []string
	for _, x := range m.sources() {
		err := m.fetchSnapshot(ctx, x)
		if err == nil {
			return nil
		}
		failures = append(failures, fmt.Sprintf("node %d: %v", x.ID, err))
	}
	return errors.New(strings.Join(failures, "; "))
}

// installImage replaces the closed store with the snapshot that was received. Damaged files go to the quarantine.
func (m *replica) installImage(ctx context.Context) error {
	cause := m.repair.cause.Load()
	if cause == nil {
		return m.images.install()
	}
	names := sliceutil.Map(m.repair.known, func(damage kv.CorruptionError) string { return damage.File })
	found, _ := store.CheckFiles(ctx, m.Data, func(float64) {}) // an error must not prevent the repair
	for _, damage := range found {
		names = append(names, damage.File)
	}
	if ctx.Err() != nil {
		return nil
	}
	kept, err := quarantine.Keep(m.Data, *cause, names...)
	if err == nil {
		err = m.images.install()
	}
	if err != nil {
		return err
	}
	m.repair.known, m.repair.failures = nil, 0
	m.repair.cause.Store(nil)
	m.Log("this node is repaired; its damaged files are in %s", kept)
	return nil
}
