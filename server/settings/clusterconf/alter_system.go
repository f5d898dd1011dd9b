package clusterconf

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"datapunk/internal/clusterversion"
	"datapunk/internal/condlock"
	"datapunk/internal/durable"
	"datapunk/internal/pgerr"
	"datapunk/server/cluster/member"
	"datapunk/server/node/identity"
)

// ALTER SYSTEM and the access rules are the state of a cluster (Shared). The members' files give the first version. A change
// goes to the leader, and each member copies the result into its files.

// adoptedFile exists once the cluster has had the values that ALTER SYSTEM stored on this node alone.
const adoptedFile = "cluster/system-adopted"

// sharedCopy is a member's progress in copying one cell.
type sharedCopy struct {
	mu      condlock.Mutex // held during a change of the cell or of the copy
	of      identity.ID
	version uint64
	failure string // the last one that was logged
}

// isNews reports whether a cell is ahead of the copy. A follower's store may lag behind a change that this node has made.
func (c *sharedCopy) isNews(cell Shared) bool {
	return cell.Version > 0 && (cell.Of != c.of || cell.Version > c.version)
}

func (c *sharedCopy) reached(cell Shared) { c.of, c.version = cell.Of, cell.Version }

// logFailure logs an error unless it repeats the last one.
func (n *Node) logFailure(c *sharedCopy, what string, err error) {
	if err == nil {
		c.failure = ""
	} else if c.failure != err.Error() {
		c.failure = err.Error()
		n.Logf("could not apply the cluster's %s: %v", what, err)
	}
}

// sharingMember returns the node's membership if the cluster shares its configuration. A standby cluster cannot write to its store, and
// releases before 0.6 would not report their changes.
func (n *Node) sharingMember() *member.Member {
	m := n.Member()
	if m == nil || n.IsStandby() {
		return nil
	}
	if status, certain := m.ClusterVersion(); certain && status.Active < clusterversion.VerifiesCopies {
		return nil
	}
	return m
}

// loadShared returns a cell, or the zero value if it belongs to another history.
func (s Store) loadShared(cell identity.Cell[Shared]) (Shared, error) {
	shared, err := cell.Load(s.DB)
	if err != nil || shared.Version == 0 {
		return shared, err
	}
	state, err := identity.Load(s.DB)
	if err != nil || shared.Of != state.ID {
		return Shared{}, err
	}
	return shared, nil
}

// changeShared runs on the leader. With onlyFirst, it leaves a cell that has a version.
func (s Store) changeShared(ctx context.Context, change Change, onlyFirst bool) (result Shared, err error) {
	state, err := identity.Load(s.DB)
	if err != nil {
		return result, err
	}
	err = change.Cell.Update(ctx, s.DB, func(shared *Shared) (err error) {
		first := shared.Version == 0 || shared.Of != state.ID
		if first {
			if *shared = (Shared{Of: state.ID}); change.Cell == SystemCell {
				shared.Values, err = s.Configuration.SharedSystem()
			}
		}
		if first || !onlyFirst {
			shared.Apply(change)
		}
		result = *shared
		return err
	})
	return result, err
}

func (n *Node) askToChange(m *member.Member, change Change) (result Shared, err error) {
	ctx, cancel := context.WithTimeout(n.Context, 2*m.Election)
	defer cancel()
	err = m.AskLeader(ctx, AskChange, change, &result)
	return result, err
}

// ShareSystem implements guc.ShareFunc.
func (n *Node) ShareSystem(change Change, write func() error) error {
	n.system.mu.Lock()
	defer n.system.mu.Unlock()
	m := n.sharingMember()
	if m == nil {
		return write()
	}
	var err error
	if change.Offer, err = n.unsharedSystem(); err != nil {
		return err
	}
	result, err := n.askToChange(m, change)
	if err != nil {
		return pgerr.Newf(pgerr.CannotConnectNow, "could not store the setting in the cluster: %v", err)
	}
	if err := write(); err != nil {
		return err
	}
	return n.adoptSystem(result)
}

// unsharedSystem returns this node's values of ALTER SYSTEM, until it has adopted the cluster's.
func (n *Node) unsharedSystem() (map[string]string, error) {
	if _, err := os.Stat(filepath.Join(n.Data, adoptedFile)); !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return n.Configuration.SharedSystem()
}

// offerSystem adds those to the cell, which would otherwise remove them from the only file that has them.
func (s Store) offerSystem(ctx context.Context, cell Shared, leads bool) (Shared, error) {
	own, err := s.unsharedSystem()
	change := Change{Cell: SystemCell, Offer: own}
	if err != nil || len(own) == 0 {
		return cell, err
	} else if leads {
		return s.changeShared(ctx, change, false)
	}
	return s.askToChange(s.Member(), change)
}

// adoptSystem copies the cell of ALTER SYSTEM. The caller holds the copy's mutex.
func (n *Node) adoptSystem(cell Shared) error {
	marker := filepath.Join(n.Data, adoptedFile)
	if _, err := os.Stat(marker); err != nil {
		if err := durable.WriteFile(marker, nil, 0o600); err != nil {
			return err
		}
	}
	changed, err := n.Configuration.AdoptSystem(cell.Values)
	if err == nil {
		n.system.reached(cell)
	}
	if changed == nil {
		return err
	}
	n.Logf("the cluster's ALTER SYSTEM has changed %s", strings.Join(changed, ", "))
	return cmp.Or(err, n.SystemChanged(changed))
}

// syncShared brings this member's copies up to date. A leader first stores what the cluster lacks.
func (s Store) syncShared(ctx context.Context, leads bool) {
	ctx, cancel := context.WithTimeout(ctx, 2*s.Member().Election) // logins wait meanwhile
	defer cancel()
	leads = leads && s.sharingMember() != nil
	system := &s.system
	system.mu.Lock()
	cell, err := s.loadShared(SystemCell)
	if err == nil && cell.Version == 0 && leads {
		cell, err = s.changeShared(ctx, Change{Cell: SystemCell}, true)
	}
	if err == nil && system.isNews(cell) {
		if cell, err = s.offerSystem(ctx, cell, leads); err == nil {
			err = s.adoptSystem(cell)
		}
	}
	s.logFailure(system, "ALTER SYSTEM", err)
	system.mu.Unlock()
	if leads && len(s.Member().Members()) == 1 { // before another joins
		s.storeFirstRules(ctx)
	}
	_ = s.SyncRules() // logins report it
}
