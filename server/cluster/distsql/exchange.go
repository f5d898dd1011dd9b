package distsql

import (
	"encoding/binary"

	"datapunk/executor/distribution"
	"datapunk/kv/shard"
	"datapunk/kv/shard/placement"
	"datapunk/planner/fragment"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/vector"
)

func (h *planner) exchanges() *fragment.Exchanges {
	m := shard.Of(h.env.Txn).Placement()
	return &fragment.Exchanges{Of: h.distributions, Rows: h.rowsOf, Hashable: distribution.Hashable, Functions: h.env.Builtins,
		Groups: func(d fragment.Distribution) int { return len(m.Colocation(d.Colocation).Groups()) }}
}

// prune returns the buckets that a cut's conditions leave. It keeps one at least, since an aggregate needs a fragment.
func (h *planner) prune(cut *fragment.ShardCut) placement.BucketSet {
	p := distribution.Pruner{Env: &eval.Env{Env: &h.env.Eval, Params: h.params}, Distributes: func(id expr.ColumnID) bool { return cut.Columns[id] }}
	set := p.Buckets(cut.Conditions...)
	if set == nil {
		return placement.AllBuckets()
	} else if !set.Has(placement.AnyBucket) {
		set.Add(0)
	}
	return *set
}

// bitmapOf returns the second argument of distribution.InBuckets.
func bitmapOf(set *placement.BucketSet) *vector.Vector {
	var bits []byte
	for _, word := range set {
		bits = binary.LittleEndian.AppendUint64(bits, word)
	}
	v := vector.New(types.Bytea, 1)
	v.SetBytes(0, bits)
	return vector.NewConst(v, 0)
}

// inBuckets makes tests for the bitmap in a parameter.
func inBuckets(param int) func(*expr.Column) expr.Expr {
	return func(key *expr.Column) expr.Expr {
		return &expr.Call{Typing: expr.Bool(), Func: distribution.InBuckets, Args: []expr.Expr{key, &expr.Param{Typing: expr.Of(types.Bytea), N: param}}}
	}
}
