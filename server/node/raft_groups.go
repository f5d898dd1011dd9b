package node

import (
	"cmp"
	"context"
	"slices"

	"datapunk/index/column"
	"datapunk/internal/setting"
	"datapunk/kv/shard"
	"datapunk/kv/txn"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/raftgroup"
)

// Groups returns the manager of the data groups.
func (n *Node) Groups() *raftgroup.Manager { return n.raftGroups }

// groupHost implements group.Host.
type groupHost struct{ host }

func (h groupHost) Meta(ctx context.Context) (context.Context, *shard.DB, func()) {
	ctx, s, release := h.useService(ctx)
	if s == nil {
		return ctx, nil, release
	}
	return ctx, s.routed, release
}

func (h groupHost) WantedGroups() int { return int(setting.RaftGroups.In(h.configuration)) }

func (h groupHost) StoreOptions() txn.Options {
	o, m := storeOptions(h.options, h.fatal, storeLog{h.journal}), h.budget()
	o.CacheBytes, o.RowCacheBytes, o.MemtableBytes = cmp.Or(h.options.Cache, m.blocks), m.rows, uint64(m.groupMemtable())
	o.Decoder = column.NewGroupDecoder(h.capacity.columns.Load)
	return o
}

// addGroups adds rows about the data groups, if there are any.
func (h *healthChecks) addGroups(ctx context.Context, g *raftgroup.Manager, voters int, cluster member.Report) {
	const name = "raft groups"
	if used, err := g.InUse(ctx); err == nil && !used {
		return
	}
	groups, err := g.Status(ctx)
	if err != nil {
		h.add(name, "failing", "%v", err).Remedy = "Run datapunk check."
		return
	}
	groups = groups[1:]
	voters = min(voters, len(slices.DeleteFunc(slices.Clone(cluster.Nodes), func(n member.Node) bool { return n.State == "drained" })))
	if i := slices.IndexFunc(groups, func(s raftgroup.Status) bool { return s.Leader == 0 }); i >= 0 && cluster.State == "no leader" {
		h.add(name, "failing", "group %d has no leader that this node reaches", groups[i].ID).Remedy = "Restore the quorum first."
	} else if i >= 0 {
		h.add(name, "failing", "group %d has no leader", groups[i].ID).
			Remedy = "Start the nodes that datapunk.raft_groups shows as down. If they are gone for good, CALL datapunk.recover_groups()."
	} else if i := slices.IndexFunc(groups, func(s raftgroup.Status) bool { return s.Weakness(voters) != "" }); i >= 0 {
		h.add(name, "warning", "%s", groups[i].Weakness(voters)).
			Remedy = "Start or replace nodes that are down. Replicas are rebuilt automatically if a node has room."
	} else {
		h.add(name, "ok", "each of %d has a leader and all its replicas", len(groups))
	}
	if i := slices.IndexFunc(groups, func(s raftgroup.Status) bool { return s.CriticalRegion() != "" }); i >= 0 {
		h.add("group regions", "warning", "the loss of region %s would stop group %d", groups[i].CriticalRegion(), groups[i].ID).
			Remedy = "Run nodes in three regions, and rebalance."
	}
}
