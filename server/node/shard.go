package node

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"net"
	"time"

	"datapunk/catalog/note"
	"datapunk/catalog/store"
	"datapunk/cluster/link"
	"datapunk/cluster/rpc"
	"datapunk/executor/distribution"
	"datapunk/executor/prefilter"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/commit"
	"datapunk/kv/txn"
	"datapunk/server/cluster/distsql"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/maintenance"
	"datapunk/server/monitor/backends"
	"datapunk/server/runtime/partitions"
)

// startShards sets up the routing of transactions to Raft groups.
func (n *Node) startShards() (err error) {
	n.shards, err = shard.NewNode(n.ctx, shard.Options{Network: shardNetwork{n}, Clock: n.clock, Entropy: rand.Reader, Prefilter: n.prefilter,
		Election: time.Duration(setting.ElectionTimeout.In(n.configuration)) * time.Millisecond})
	if err != nil {
		return err
	}
	n.raftGroups = raftgroup.New(n.ctx, groupHost{host{n}}, n.shards)
	n.shards.Groups, n.shards.Indexes = n.raftGroups, distribution.Indexes{}
	maintenance.BuildInGroup.Handle(n.shards, n.buildShardSegments)
	backends.Handle(n.shards, func(ctx context.Context) (context.Context, *backends.Node, func()) {
		ctx, s, release := host{n}.useService(ctx)
		if s == nil {
			return ctx, nil, release
		}
		return ctx, &s.engine.Sessions, release
	})
	partitions.Add.Handle(n.shards, func(ctx context.Context, _ *txn.DB, r partitions.Request) (none rpc.None, _ error) {
		ctx, s, release := host{n}.useService(ctx)
		defer release()
		if s == nil || s.engine.Follows() {
			return none, commit.ErrNotLeader
		}
		return none, s.engine.CommitPartition(ctx, r)
	})
	n.shards.RPC.HandleStream(distsql.FragmentMethod, func(ctx context.Context, s *rpc.Stream) error { return distsql.ServeStream(ctx, s, host{n}.Share) })
	return nil
}

func (n *Node) prefilter(message []byte) func(context.Context, *kv.Batch) {
	if s := n.service.Load(); s != nil {
		return prefilter.Compile(s.engine.Functions, message)
	}
	return nil
}

// ShardCounters returns those of transactions in several groups.
func (n *Node) ShardCounters() *shard.Counters { return &n.shards.Counters }

// shardNetwork implements rpc.Network by the membership of the meta group.
type shardNetwork struct{ n *Node }

func (w shardNetwork) Self() uint64 {
	if m := w.n.Member(); m != nil {
		return m.ID()
	}
	return 0
}

func (w shardNetwork) Nodes() []uint64 {
	if m := w.n.Member(); m != nil {
		return m.Members()
	}
	return []uint64{0}
}

func (w shardNetwork) Dial(ctx context.Context, node uint64) (net.Conn, error) {
	if m := w.n.Member(); m != nil {
		return m.DialRPC(ctx, node)
	}
	return nil, link.ErrAlone
}

type shardHost struct{ s *service }

var _ shard.DatabaseHost = shardHost{}

func (h shardHost) Sure(ctx context.Context) error { return h.s.engine.VerifyLeadership(ctx) }
func (h shardHost) Watcher() kv.Watcher            { return h.s.engine.NewWatcher() }
func (shardHost) IsCatalog(id kv.StorageID) bool   { return id == store.Storage }

func (shardHost) DatabaseOf(key []byte) uint32 { return binary.BigEndian.Uint32(key[kv.StorageLen:]) }

func (h shardHost) CatchUp(ctx context.Context) error {
	if m := h.s.Member(); m != nil {
		return m.Fresh(ctx, 0)
	}
	return link.ErrAlone
}

func (shardHost) DescribesRow(text []byte) bool {
	kind, _ := note.Split(text)
	return kind == note.Inserted || kind == note.Updated || kind == note.Deleted
}

// lead lets the sessions of this node and of the others write.
func (s *service) lead(sure func(context.Context) error) error {
	s.engine.SetLeadershipCheck(sure)
	if err := s.routed.Lead(); err != nil {
		return err
	}
	s.engine.Lead(sure)
	return nil
}
