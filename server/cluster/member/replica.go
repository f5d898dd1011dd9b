package member

import (
	"context"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
	"datapunk/kv"
)

// StoreHost owns the store of a replica.
type StoreHost interface {
	// Open opens the store as a follower, and serves readers from it. While it waits for the log, image copies the store.
	Open(ctx context.Context, log kv.Log, waiting func(image func(dir string) error)) (Store, error)
	// Room returns an error if the store would refuse a write of that size. As the disk fills, large writes are refused first.
	Room(bytes int) error
	// Fatal reports an error from which the replica cannot recover.
	Fatal(error)
}

// replica keeps a store in step with a Raft log. It is what the meta group and the data groups have in common.
type replica struct {
	Options
	owner      StoreHost
	connect    connector
	dir        string
	self       consensus.ID
	group      *consensus.Group
	images     images
	repair     repair
	milestones milestones

	life      context.Context
	endLife   func()
	running   sync.WaitGroup // the goroutines that end with life
	stop      func()         // ends following
	stopped   chan struct{}  // closed when the store is closed for good
	state     atomic.Int32   // a State
	trouble   atomic.Pointer[string]
	keepsLead atomic.Bool // see SkipHandOver
}

// connector makes a link to another replica of the same group.
type connector func(context.Context, consensus.Member, link.Purpose) (*link.Conn, error)

func (m *replica) init(ctx context.Context, o Options, owner StoreHost, connect connector) {
	m.Options, m.owner, m.connect = o, owner, connect
	m.dir, m.stopped = filepath.Join(o.Data, folder), make(chan struct{})
	m.life, m.endLife = context.WithCancel(context.WithoutCancel(ctx))
}

func (m *replica) logOptions(policy func() consensus.Policy) consensus.Options {
	return consensus.Options{Dir: filepath.Join(m.dir, logFolder), Clock: m.Clock, Election: m.Election, Policy: policy, Log: m.Log,
		SendImage: m.sendImage, ReceiveImage: m.images.receive,
		Room:    func(int) error { return m.owner.Room(0) }, // the log continues after commits are refused, since a DROP must be replicated
		Cramped: func() bool { return m.owner.Room(largeWrite) != nil || m.repair.cause.Load() != nil },
		Dial: func(ctx context.Context, to consensus.Member) (net.Conn, error) {
			c, err := m.connect(ctx, to, link.Log)
			if err != nil {
				return nil, err
			}
			return c, nil
		}}
}

// startFollowing begins with a store that is open already, or with none.
func (m *replica) startFollowing(s *serving) {
	var ctx context.Context
	ctx, m.stop = context.WithCancel(m.life)
	m.running.Go(func() {
		defer close(m.stopped)
		if err := m.run(ctx, s); err != nil {
			m.owner.Fatal(err)
		}
	})
	m.running.Go(m.recordPeers)
}
