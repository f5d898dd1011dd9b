// Package member runs a node as a member of a cluster. It connects the Raft log (cluster/consensus) to the store (kv.Replica),
// admits new nodes, sends them snapshots, and reports their status. Decision 023 has the rationale.
//
// A member outlives its store. The store is closed and reopened when the member has lost the leadership or has received a
// snapshot. The Raft log keeps running meanwhile, so the member still votes.
package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/cluster/gossip"
	"datapunk/cluster/link"
	"datapunk/internal/clock"
	"datapunk/internal/clusterversion"
	"datapunk/internal/network"
	"datapunk/kv"
)

// The names of a member's folder in the data directory, and of the files in it.
const (
	folder        = "cluster"
	authorityFile = "authority.key" // written last; its presence marks the directory as a member's
	logFolder     = "log"
)

// largeWrite is the size of a write that a store refuses as soon as disk space is low.
const largeWrite = 1 << 20

// Options of a member.
type Options struct {
	Data     string
	Address  string   // at which the others reach this node
	Guessed  bool     // Address was not configured, and the node listens on all interfaces
	Seeds    []string // where other members may be found if their recorded addresses are outdated
	Region   string
	Zone     string
	Version  string
	Election time.Duration
	Policy   func() consensus.Policy
	Clock    clock.Clock
	Network  network.Network // nil: TCP
	Entropy  io.Reader
	Log      func(format string, args ...any)
	Host     Host
	// RequiredVersion, if not nil, returns the cluster version that the catalog needs, as far as it has been read.
	RequiredVersion func() clusterversion.Version
	// ServeRPC, if not nil, serves a link from DialRPC until it ends.
	ServeRPC func(from uint64, conn net.Conn)
}

// Host is the interface of the node that runs a member.
type Host interface {
	StoreHost
	// Roles returns a digest of everything that decides who may connect, or nil while no store is open.
	Roles() []byte
	// IsStandby reports whether the open store belongs to a standby cluster.
	IsStandby() bool
	// Sessions returns the number of open sessions.
	Sessions() int
	// Share runs a fragment of the leader's query until the context ends. The host closes w if it does not write a complete
	// answer.
	Share(ctx context.Context, order []byte, w io.WriteCloser)
	// DiskTrouble returns an error if the disk is stalled or failing. It does not wait.
	DiskTrouble() error
	// ComparedSettings returns the values of the settings that should agree among members.
	ComparedSettings() string
	// SystemDigest returns link.Expectation.System.
	SystemDigest() string
	// Prove implements link.End.Prove.
	Prove(challenge string) string
	// Answer handles a member's AskLeader on the leader, and AskAll on any member.
	Answer(ctx context.Context, question string, body []byte) (any, error)
}

// Store is an open store, with the services that run on it.
type Store interface {
	Replica() kv.Replica
	Watcher() kv.Watcher
	// Lead calls lead, and then lets sessions write. Each statement must first call sure to verify the leadership.
	Lead(lead func() error, sure func(context.Context) error) error
	// Damage lists the damage that has been found in the store's files, and RecordDamage adds to it.
	Damage() []kv.CorruptionError
	RecordDamage(*kv.CorruptionError)
	// Reveal makes the commits up to a ticket visible, once a majority has them.
	Reveal(ticket uint64)
	// Close ends the sessions and closes the store. rest, if not nil, is called between the two.
	Close(rest func()) error
}

// StaleReader is a Store that can serve old snapshots after it has been deposed. It stays open until there is a new leader,
// since only that can decide which of its last commits survive.
type StaleReader interface {
	// ServeStale ends all other uses of the store. Close follows.
	ServeStale()
}

// Member is one node of a cluster.
type Member struct {
	replica   // of the meta group
	lock      io.Closer
	keys      *keyring
	router    *link.Router
	rotation  rotation
	gossip    *gossip.Gossip
	gossips   atomic.Bool // gossip has started
	watched   watched
	versions  versions
	idle      idleLinks
	balancer  balancer
	addresses addressBook
	retired   chan consensus.ID // gets the member whose forced recovery has replaced this cluster
	hosted    sync.Map          // kv.GroupID → *GroupReplica

	ready chan struct{}   // closed when links may be made
	ended context.Context // an already cancelled context, for calls that must not wait
}

// State is the state of a member's store.
type State int32

// The states.
const (
	Opening State = iota // waiting for a snapshot, or for Raft to decide the fate of its last commits
	Following
	Leading
)

// State returns the state of the replica's store.
func (m *replica) State() State { return State(m.state.Load()) }

// ID returns the member's ID.
func (m *Member) ID() uint64 { return uint64(m.self) }

// Is reports whether a data directory belongs to a cluster member.
func Is(data string) bool {
	_, err := os.Stat(filepath.Join(data, folder, authorityFile))
	return err == nil
}

// Open starts the member of a directory. Its store is opened when it can be.
func Open(ctx context.Context, o Options) (*Member, error) {
	m, err := open(ctx, o)
	if err == nil {
		m.start(nil)
	}
	return m, err
}

func open(ctx context.Context, o Options) (_ *Member, err error) {
	m := &Member{ready: make(chan struct{})}
	m.init(ctx, o, o.Host, m.dialAt)
	var end func()
	m.ended, end = context.WithCancel(m.life)
	end()
	if m.lock, err = lock(o.Data); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			m.shut()
		}
	}()
	authority, err := readAuthority(m.dir)
	if err == nil {
		if err := sealSecrets(m.dir, authority); err != nil { // a full disk must not prevent the start; maintainKeys tries again
			m.Log("could not encrypt the cluster's keys: %v", err)
		}
	}
	if err := cmp.Or(m.checkFenced(), err, m.versions.load(m.dir)); err != nil {
		return nil, err
	}
	if err := m.images.open(o.Data); err != nil {
		return nil, err
	}
	m.group, err = m.openLog(ctx, authority, m.logOptions(m.policy))
	if err != nil {
		return nil, err
	}
	m.self = m.group.Status().Self
	if m.keys != nil { // it has rejoined
		authority = m.authority()
	}
	m.retired, m.rotation.removed = make(chan consensus.ID, 1), make(chan struct{}, 1)
	own := link.End{Network: o.Network, Stranger: m.CheckRetired, System: o.Host.SystemDigest, Prove: o.Host.Prove}
	if m.keys, err = openKeyring(m.dir, m.self, authority, own, o.Entropy); err != nil {
		return nil, err
	}
	m.router = link.NewRouter(ctx, link.RouterOptions{Self: m.ID(), Clock: o.Clock, Election: o.Election, End: m.end, Members: m.Members, Address: m.addressOf,
		Log: o.Log})
	close(m.ready)
	m.gossip, err = gossip.Start(ctx, gossip.Options{Self: uint64(m.self), Clock: o.Clock, Dial: m.dial, Members: m.Members, Facts: m.facts})
	m.gossips.Store(err == nil)
	return m, err
}

// policy returns the configured policy, with the regions and zones known from gossip.
func (m *Member) policy() consensus.Policy {
	p := m.Policy()
	if m.gossips.Load() {
		p.Zones, p.Regions = map[consensus.ID]string{}, map[consensus.ID]string{}
		for id, facts := range m.gossip.Known() {
			p.Zones[consensus.ID(id)] = facts.Zone
			if facts.Region != "" {
				p.Regions[consensus.ID(id)] = facts.Region
			}
		}
	}
	return p
}

// start begins to follow, with a store that is open already or with none.
func (m *Member) start(s *serving) {
	m.startFollowing(s)
	m.running.Go(m.watch)
	m.running.Go(func() { m.router.Run(m.life) })
	m.running.Go(m.rememberVersions)
	m.running.Go(m.readdress)
	m.running.Go(m.discover)
	m.running.Go(m.awaitRetirement)
	m.running.Go(m.maintainKeys)
	m.announceRecovery()
	m.running.Go(func() {
		err := consensus.ErrRemoved
		select {
		case err = <-m.group.Failed():
		case <-m.rotation.removed:
		case <-m.life.Done():
			return
		}
		if errors.Is(err, consensus.ErrRemoved) {
			err = fmt.Errorf("node %d was removed from its cluster: its directory is of no more use, and a new one can join", m.self)
		} else if errors.Is(err, consensus.ErrSetBack) {
			err = fmt.Errorf("node %[1]d has lost commits that it had confirmed to its cluster: %[2]s is an older copy of its directory, or its disk has lost writes. "+
				"The other nodes go on. Put the newest directory back, or replace the node: CALL datapunk.remove_node('%[1]d') on another one, "+
				"then start this one with an empty directory, --join and a new token", m.self, m.Data)
		}
		m.Host.Fatal(err)
	})
}

// Rest closes the store. A leader first transfers the leadership.
func (m *replica) Rest() {
	m.stop()
	<-m.stopped
}

// SkipHandOver tells Rest that no successor would have a majority.
func (m *replica) SkipHandOver() { m.keepsLead.Store(true) }

// Close stops the member.
func (m *Member) Close() error {
	m.Rest()
	return m.shut()
}

func (m *Member) shut() (err error) {
	if m.gossip != nil {
		m.gossip.Close()
	}
	m.endLife()
	if m.group != nil {
		err = m.group.Close()
	}
	m.running.Wait()
	return errors.Join(err, m.lock.Close())
}

// Members returns the IDs of all members.
func (m *Member) Members() (ids []uint64) {
	for _, x := range m.group.Status().Roster.Members {
		ids = append(ids, uint64(x.ID))
	}
	return ids
}

func (m *Member) facts() gossip.Facts {
	f := gossip.Facts{Region: m.Region, Zone: m.Zone, Version: m.Version, Level: int(clusterversion.Current), Sessions: m.Host.Sessions(), Settings: m.Host.ComparedSettings()}
	if m.router != nil {
		copy(f.Relayed[:], m.router.Relayed())
	}
	if text := cmp.Or(m.repair.cause.Load(), m.trouble.Load()); text != nil {
		f.Trouble = *text
	} else if err := m.Host.DiskTrouble(); err != nil {
		f.Trouble = err.Error()
	}
	return f
}

// find looks a member up in a roster.
func find(r consensus.Roster, id consensus.ID) (consensus.Member, bool) {
	i := slices.IndexFunc(r.Members, func(x consensus.Member) bool { return x.ID == id })
	if i < 0 {
		return consensus.Member{}, false
	}
	return r.Members[i], true
}

func (m *Member) dial(ctx context.Context, id uint64, p link.Purpose) (*link.Conn, error) {
	to, ok := m.awaitMember(ctx, consensus.ID(id))
	if !ok {
		return nil, fmt.Errorf("node %d is not known here", id)
	}
	return m.dialAt(ctx, to, p)
}

// addressOf returns where a member listens, or "" if it is not in the roster.
func (m *Member) addressOf(id uint64) string {
	if x, known := find(m.group.Status().Roster, consensus.ID(id)); known {
		return m.addresses.resolve(x)
	}
	return ""
}

// Alone reports whether the cluster has no other member.
func (m *Member) Alone() bool { return len(m.group.Status().Roster.Members) == 1 }

// awaitMember finds a member in the roster. A follower can be asked about a new one before its log has the admission, so an ID that
// has not been issued yet is awaited for an election timeout.
func (m *Member) awaitMember(ctx context.Context, id consensus.ID) (consensus.Member, bool) {
	timeout, stop := m.Clock.After(m.Election)
	defer stop()
	for {
		changed := m.group.Changed()
		if roster := m.group.Status().Roster; id < roster.Next {
			return find(roster, id)
		}
		select {
		case <-changed:
			continue
		case <-timeout:
		case <-ctx.Done():
		}
		return consensus.Member{}, false
	}
}

// DialRPC connects to another member's Options.ServeRPC.
func (m *Member) DialRPC(ctx context.Context, id uint64) (net.Conn, error) {
	c, err := m.dial(ctx, id, link.RPC)
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (m *Member) dialAt(ctx context.Context, to consensus.Member, p link.Purpose) (*link.Conn, error) {
	select {
	case <-m.ready:
		if p == link.Log || p == link.Group {
			if err := m.checkVersion(ctx, to); err != nil {
				return nil, err
			}
		}
		return m.router.Dial(ctx, m.addresses.resolve(to), uint64(to.ID), p)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Serve handles an inbound link from another node until it ends. It passes the link of a proxied session to session.
func (m *Member) Serve(raw net.Conn, session func(*link.Conn)) {
	c, err := m.end().Accept(m.life, raw)
	if err != nil {
		return // the dialing side reports the error
	}
	defer context.AfterFunc(m.life, func() { c.Close() })()
	defer m.router.Track(c)()
	from := consensus.ID(c.Peer)
	switch {
	case c.Purpose == link.Join:
		m.serveJoin(c)
	case c.Purpose == link.Keys:
		m.serveKeys(c)
	case c.Purpose == link.Log: // a removed member is served too, so that it learns of its removal
		m.group.Serve(from, c)
	case !m.group.Status().Roster.Knows(from):
	case c.Purpose == link.Probe:
		defer m.closeOnRemoval(c)()
		m.router.ServeProbe(c)
	case c.Purpose == link.Relay:
		m.router.ServeRelay(m.life, c)
	case c.Purpose == link.Relayed:
		m.Serve(c, session)
	case c.Purpose == link.Call:
		m.answer(c)
	case c.Purpose == link.Session:
		defer m.watched.add(c, func(s *consensus.Status) bool { return s.Peers[from].Silent > goneAfter*m.Election })()
		session(c)
	case c.Purpose == link.RPC && m.ServeRPC != nil:
		defer m.closeOnRemoval(c)()
		m.ServeRPC(c.Peer, c)
	case c.Purpose == link.Group:
		m.serveGroup(c)
	case c.Purpose == link.Repair:
		m.serveSnapshot(c)
	case c.Purpose == link.Share:
		m.serveFragments(c)
	case c.Purpose == link.Packets, c.Purpose == link.Gossip:
		m.gossip.Serve(c)
	}
}

// ErrBehind is returned when a node cannot learn the leader's commit index in time, or cannot catch up to it.
var ErrBehind = errors.New("member: no leader is known, or this node is far behind")

// Patience is how long a client waits for a leader, or for its node to catch up.
func (m *replica) Patience() time.Duration { return 10 * m.Election }

// Fresh waits until the store has everything that was committed more than staleness ago.
func (m *Member) Fresh(ctx context.Context, staleness time.Duration) error {
	if m.group.Fresh(m.ended, staleness) == nil { // the common case needs no timer
		return nil
	}
	patient, cancel := context.WithTimeout(ctx, m.Patience())
	defer cancel()
	if m.group.Fresh(patient, staleness) == nil {
		return nil
	}
	return cmp.Or(ctx.Err(), ErrBehind)
}

// FreshInRemoteRegion reports whether the leader is in another region, and this node is known to be within a staleness of it.
// It does not wait.
func (m *Member) FreshInRemoteRegion(staleness time.Duration) bool {
	leader, _ := m.gossip.Of(uint64(m.group.Status().Leader))
	return m.Region != "" && leader.Region != "" && leader.Region != m.Region && m.group.Fresh(m.ended, staleness) == nil
}

// TryFresh is Fresh for a caller that goes on in any case. It waits for one election timeout at most, and only if there is a leader.
func (m *Member) TryFresh(staleness time.Duration) {
	if m.group.Fresh(m.ended, staleness) != nil && m.HasLeader() {
		ctx, cancel := context.WithTimeout(m.life, m.Election)
		defer cancel()
		_ = m.group.Fresh(ctx, staleness)
	}
}
