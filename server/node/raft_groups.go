package node

import (
	"cmp"
	"context"

	"datapunk/internal/knob"
	"datapunk/kv/shard"
	"datapunk/kv/store"
	"datapunk/kv/txn"
	"datapunk/server/group"
	"datapunk/server/member"
)

// Groups returns the manager of the data groups.
func (n *Node) Groups() *group.Manager { return n.raftGroups }

// groupHost implements group.Host.
type groupHost struct{ host }

func (h groupHost) Meta(ctx context.Context) (context.Context, *shard.DB, func()) {
	ctx, s, release := h.useService(ctx)
	if s == nil {
		return ctx, nil, release
	}
	return ctx, s.routed, release
}

func (h groupHost) WantedGroups() int { return int(knob.RaftGroups.In(h.configuration)) }

func (h groupHost) StoreOptions() txn.Options {
	o, m := storeOptions(h.options, h.fatal, storeLog{h.journal}), h.budget()
	o.CacheBytes, o.RowCacheBytes, o.MemtableBytes = cmp.Or(h.options.Cache, m.blocks), m.rows, uint64(m.groupMemtable())
	o.Upgraded = func(format int) bool { return format <= store.FormatGroups || h.Member().AllAt(member.Reads(format)) }
	return o
}
