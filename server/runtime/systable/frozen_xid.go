package systable

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/executor/op"
	"datapunk/types/vector"
)

// frozenXIDStep is the step by which relfrozenxid and datfrozenxid follow the transaction counter.
const frozenXIDStep = 512

// showFrozenXID returns a batch of pg_class or pg_database with a recent transaction in place of system.FrozenXID. No row is ever in
// danger of wraparound, so the age that monitoring watches must stay small. Other relations are returned unchanged.
func showFrozenXID(rel *desc.Relation, numbers []int16, batch *vector.Batch, env *op.Env) *vector.Batch {
	var column int16
	switch rel.OID {
	case desc.ClassRelation:
		column, _ = rel.Column("relfrozenxid")
	case desc.ClassDatabase:
		column, _ = rel.Column("datfrozenxid")
	}
	if column == 0 || batch.N == 0 || !slices.Contains(numbers, column) {
		return batch
	}
	now := env.Activity.XID(false) // from which age() counts
	if now == 0 {
		now = env.Activity.NextXID()
	}
	recent := max(int64(uint32(now)/frozenXIDStep*frozenXIDStep), system.FrozenXID)
	stored := batch.Cols[column-1]
	shown := vector.New(stored.Type, batch.N)
	for i, xid := range vector.Of[int64](stored)[:batch.N] {
		if xid == system.FrozenXID {
			xid = recent
		}
		vector.Of[int64](shown)[i] = xid
	}
	out := &vector.Batch{N: batch.N, Cols: slices.Clone(batch.Cols)}
	out.Cols[column-1] = shown
	return out
}
