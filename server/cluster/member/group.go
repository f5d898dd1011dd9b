package member

import (
	"cmp"
	"context"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
	"datapunk/internal/clock"
	"datapunk/internal/durable"
	"datapunk/kv"
)

// GroupReplica is a node's replica of a data group. It has a Raft log and an ID of its own. Certificates, addresses and gossip are
// those of the node's Member, so the "address" in a group's roster is a node's ID.
type GroupReplica struct {
	replica
	// SnapshotRate limits the snapshots that it sends, in bytes per second, unless it is 0.
	SnapshotRate atomic.Int64

	node   *Member
	id     kv.GroupID
	opened atomic.Bool // self and group are set
	seenOn sync.Map    // consensus.ID → the node from which it last called, which may have rejoined under a new ID
}

// groupHeader begins a link for Group. What follows is as on a link for its Purpose: Log or Repair.
type groupHeader struct {
	Group    kv.GroupID
	From, To consensus.ID
	Purpose  link.Purpose
}

// GroupAddress returns a node's address in the roster of a data group.
func GroupAddress(node uint64) string { return strconv.FormatUint(node, 10) }

// NodeOf returns the node of a member of a data group.
func NodeOf(x consensus.Member) uint64 {
	node, _ := strconv.ParseUint(x.Address, 10, 64)
	return node
}

// LogDirectory returns where the directory of a node or of a group's replica has its Raft log.
func LogDirectory(data string) string { return filepath.Join(data, folder, logFolder) }

// RecordedID returns the ID that the replica in a directory last ran under, or 0. It does not need the Raft log.
func RecordedID(data string) consensus.ID {
	p, _ := readPeers(filepath.Join(data, folder))
	return p.Self
}

// Publish durably gives a complete directory its final name.
func Publish(from, to string) error {
	if err := durable.SyncTree(from); err != nil {
		return err
	}
	return durable.Rename(from, to)
}

// OpenGroup starts the replica in a directory. It has to be closed before the Member.
func (m *Member) OpenGroup(id kv.GroupID, data string, host StoreHost) (_ *GroupReplica, err error) {
	r := &GroupReplica{node: m, id: id}
	log := func(format string, args ...any) { m.Log("group %d: "+format, append([]any{id}, args...)...) }
	r.init(m.life, Options{Data: data, Election: m.Election, Clock: m.Clock, Log: log}, host, r.dial)
	o := r.logOptions(r.policy)
	o.SendImage = func(ctx context.Context, w io.Writer) error { return r.sendImage(ctx, throttled{ctx, w, r}) }
	if err = r.images.open(data); err == nil {
		r.group, err = consensus.Open(o)
	}
	if err != nil {
		r.endLife()
		return nil, err
	}
	r.self = r.group.Status().Self
	r.opened.Store(true)
	m.hosted.Store(id, r)
	r.startFollowing(nil)
	r.running.Go(func() {
		select {
		case err := <-r.group.Failed():
			host.Fatal(err)
		case <-r.life.Done():
		}
	})
	return r, nil
}

// Close stops the replica. A leader hands over first.
func (r *GroupReplica) Close() error {
	r.Rest()
	r.node.hosted.CompareAndDelete(r.id, r)
	r.endLife()
	defer r.running.Wait()
	return r.group.Close()
}

// Raft returns the Raft group, to change its members or its leader.
func (r *GroupReplica) Raft() *consensus.Group { return r.group }

// Trouble returns why the replica cannot follow its log, or "".
func (r *GroupReplica) Trouble() string {
	return *cmp.Or(r.repair.cause.Load(), r.trouble.Load(), new(""))
}

// policy promotes every learner that has caught up. Which replicas there are, and which one leads, is up to the meta leader.
func (r *GroupReplica) policy() consensus.Policy {
	p := consensus.Policy{Voters: math.MaxInt, KeepBytes: r.node.Policy().KeepBytes}
	if r.node.Region != "" && r.opened.Load() { // so that commits wait for the nearest majority
		p.Regions = map[consensus.ID]string{}
		for _, x := range r.group.Status().Roster.Members {
			facts, _ := r.node.gossip.Of(NodeOf(x))
			p.Regions[x.ID] = facts.Region
		}
		p.Regions[r.self] = r.node.Region
	}
	return p
}

func (r *GroupReplica) dial(ctx context.Context, to consensus.Member, p link.Purpose) (*link.Conn, error) {
	if !r.opened.Load() {
		return nil, consensus.ErrClosed
	}
	node := NodeOf(to)
	if seen, ok := r.seenOn.Load(to.ID); ok && !slices.Contains(r.node.Members(), node) {
		node = seen.(uint64)
	}
	c, err := r.node.dial(ctx, node, link.Group)
	if err != nil {
		return nil, err
	}
	if err := link.Send(c, groupHeader{r.id, r.self, to.ID, p}); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// serveGroup passes a link to the replica that it is for, until its node is removed from the cluster.
func (m *Member) serveGroup(c *link.Conn) {
	defer m.closeOnRemoval(c)()
	var h groupHeader
	_ = c.SetReadDeadline(m.Clock.Now().Add(m.Patience()))
	if link.Receive(c, &h) != nil {
		return
	}
	_ = c.SetReadDeadline(time.Time{})
	found, _ := m.hosted.Load(h.Group)
	r, ok := found.(*GroupReplica)
	if !ok || r.self != h.To {
		return
	}
	defer context.AfterFunc(r.life, func() { c.Close() })()
	r.seenOn.Store(h.From, c.Peer)
	switch h.Purpose {
	case link.Log:
		r.group.Serve(h.From, c)
	case link.Repair:
		r.serveSnapshot(c)
	}
}

func (m *Member) closeOnRemoval(c *link.Conn) (stop func()) {
	return m.watched.add(c, func(s *consensus.Status) bool { return !s.Roster.Knows(consensus.ID(c.Peer)) })
}

// minSnapshotRate keeps a receiver from taking a throttled snapshot for a stalled one.
const minSnapshotRate = 64 << 10

// throttled applies SnapshotRate.
type throttled struct {
	ctx context.Context
	w   io.Writer
	r   *GroupReplica
}

func (t throttled) Write(p []byte) (int, error) {
	if rate := t.r.SnapshotRate.Load(); rate > 0 {
		pause := time.Duration(len(p)) * time.Second / time.Duration(max(rate, minSnapshotRate))
		if err := clock.Sleep(t.ctx, t.r.Clock, pause); err != nil {
			return 0, err
		}
	}
	return t.w.Write(p)
}

// Locality returns the last known region and zone of another node.
func (m *Member) Locality(node uint64) (region, zone string) {
	facts, _ := m.gossip.Of(node)
	return facts.Region, facts.Zone
}
