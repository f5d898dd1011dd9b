package member

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
	"datapunk/cluster/trust"
	"datapunk/internal/clock"
	"datapunk/internal/durable"
	"datapunk/kv"
)

// A forced recovery makes one member a new cluster, and fences the members of the old one (decision 027).

const (
	fencedFile = "fenced" // in an old member: the reason why it must not start
	formerFile = "former" // in the recovered member: holds formerMembers

	announceFor   = 30 * 24 * time.Hour
	leaderTimeout = 2 * time.Second // for each member that Isolate asks whether it leads
)

// formerMembers lists where the members of the old cluster were.
type formerMembers struct {
	Addresses []string  `json:"addresses"`
	Until     time.Time `json:"until"`
}

// Isolated is what Isolate has found.
type Isolated struct {
	Last, Committed uint64 // entries of the Raft log: all, and those known to have had a majority
}

// Isolate makes the stopped member of a directory the only one of a new cluster, whose authority retires the old one.
// With dry it changes nothing.
func Isolate(ctx context.Context, o Options, dry bool) (x Isolated, err error) {
	if !Is(o.Data) {
		return x, fmt.Errorf("%s is not the directory of a member of a cluster", o.Data)
	}
	held, err := lock(o.Data)
	if err != nil {
		return x, err
	}
	defer held.Close()
	dir := filepath.Join(o.Data, folder)
	if !exists(filepath.Join(o.Data, parts[len(parts)-1])) && !exists(filepath.Join(dir, receivedFolder)) && !exists(filepath.Join(dir, installingFolder)) {
		return x, fmt.Errorf("the node of %s never got the cluster's data", o.Data)
	}
	if x.Last, x.Committed, err = consensus.Isolate(filepath.Join(dir, logFolder), true); err != nil || dry {
		return x, err
	}
	next, err := retireAuthority(ctx, o, dir)
	if err != nil {
		return x, err
	}
	if _, _, err := consensus.Isolate(filepath.Join(dir, logFolder), false); err != nil {
		return x, err
	}
	_, roster, err := consensus.Membership(filepath.Join(dir, logFolder))
	if err == nil {
		err = writeAuthority(dir, next.Advance(epochOf(roster))) // the old members never had it, so no rotation is due
	}
	return x, errors.Join(err, os.RemoveAll(filepath.Join(dir, fencedFile)), durable.SyncDir(dir))
}

// retireAuthority replaces the authority in a member's folder, unless the cluster still has a leader.
func retireAuthority(ctx context.Context, o Options, dir string) (*trust.Authority, error) {
	self, roster, err := consensus.Membership(filepath.Join(dir, logFolder))
	if err != nil {
		return nil, err
	}
	old, err := readAuthority(dir)
	if errors.Is(err, kv.ErrCorrupt) { // the old members cannot be notified
		old, err = trust.New(o.Entropy)
	}
	if err != nil {
		return nil, err
	}
	keys, err := openKeyring(dir, self, old, link.End{Network: o.Network}, o.Entropy)
	if err != nil {
		return nil, err
	}
	keys.catchUp(ctx, roster)
	current := keys.Load()
	former := formerMembers{Until: o.Clock.Now().Add(announceFor)}
	for _, x := range roster.Members {
		if leads(ctx, &current.end, x.Address) {
			return nil, fmt.Errorf("the cluster still has a leader at %s, which a recovery would shut down. "+
				"Start this node as usual, or stop the others first", x.Address)
		}
		former.Addresses = append(former.Addresses, x.Address)
	}
	next, err := current.authority.Succeed(uint64(self), o.Entropy, current.Own)
	if err != nil {
		return nil, err
	}
	text, _ := json.Marshal(former)
	if err := durable.WriteFile(filepath.Join(dir, formerFile), text, 0o600); err != nil {
		return nil, err
	}
	if err := os.RemoveAll(filepath.Join(dir, nodeKeyFile)); err != nil { // so that old members are not given the new authority
		return nil, err
	}
	return next, writeAuthority(dir, next)
}

// leads reports whether the cluster's leader answers at an address.
func leads(ctx context.Context, end *link.End, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	c, err := end.Dial(ctx, address, 0, link.Call)
	if err != nil {
		return false
	}
	r, err := exchange(ctx, c, request{Do: doReport})
	return err == nil && !r.NotLeader
}

// announceRecovery keeps showing the new authority at the old members' addresses. They see it anyway when they call a member
// of the new cluster, but none may be at an address that they know.
func (m *Member) announceRecovery() {
	var former formerMembers
	if text, err := os.ReadFile(filepath.Join(m.dir, formerFile)); err != nil || json.Unmarshal(text, &former) != nil {
		return
	}
	for _, address := range former.Addresses {
		m.running.Go(func() {
			for m.Clock.Now().Before(former.Until) {
				if !slices.ContainsFunc(m.group.Status().Roster.Members, func(x consensus.Member) bool { return x.Address == address }) {
					_ = m.end().Announce(m.life, address) // usually nobody is there
				}
				if clock.Sleep(m.life, m.Clock, m.Election/2) != nil { // sooner than they can elect a leader
					return
				}
			}
		})
	}
}

// Retirements returns the proofs of the forced recoveries that led to this cluster.
func (m *Member) Retirements() []byte { return m.authority().Retirements() }

// CheckRetired fences this member if the proofs show that its cluster was replaced. A node that had been removed from the
// cluster does not speak for it.
func (m *Member) CheckRetired(proofs trust.Retirements) {
	by := consensus.ID(m.authority().RetiredBy(proofs))
	for id, key := range m.keys.Load().Pinned {
		if by == 0 && proofs.SignedBy(key) == id {
			by = consensus.ID(id)
		}
	}
	if m.group.Status().Roster.Knows(by) {
		select {
		case m.retired <- by:
		default:
		}
	}
}

// awaitRetirement stops the member permanently once CheckRetired has fenced it.
func (m *Member) awaitRetirement() {
	select {
	case <-m.life.Done():
	case by := <-m.retired:
		m.stop()
		reason := fmt.Sprintf("node %d is fenced: datapunk recover on node %d has replaced its cluster. "+
			"Move %s aside, since it may have commits that the new cluster lacks, and join with an empty directory and a new token",
			m.self, by, m.Data)
		m.Host.Fatal(errors.Join(errors.New(reason), durable.WriteFile(filepath.Join(m.dir, fencedFile), []byte(reason), 0o600)))
	}
}

// checkFenced fails if the member was fenced before this start.
func (m *Member) checkFenced() error {
	path := filepath.Join(m.dir, fencedFile)
	reason, err := os.ReadFile(path)
	if os.IsNotExist(err) {
		return nil
	}
	return errors.Join(fmt.Errorf("%s: %s", path, reason), err)
}
