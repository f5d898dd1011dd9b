package node

import (
	"cmp"
	"context"

	"datapunk/index/column"
	"datapunk/internal/setting"
	"datapunk/kv/shard"
	"datapunk/kv/txn"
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
	o.CacheBytes, o.RowCacheBytes, o.MemtableBytes = cmp.Or(h.options.Cache, m.Blocks), m.Rows, uint64(m.GroupMemtable())
	o.Decoder = column.NewGroupDecoder(h.capacity.columns.Load)
	return o
}
