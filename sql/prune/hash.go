package prune

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/system"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/vector"
)

// Foreign reports whether a user-defined function hashes a key. That can run only at execution time.
func (f *Filter) Foreign(c catalog.Snapshot) bool {
	for oid := range f.Keys {
		t := c.Relation(oid).Partition
		if t.Strategy == 'h' && slices.ContainsFunc(t.Keys, func(k desc.PartitionKey) bool { return k.Hash >= desc.FirstUser }) {
			return true
		}
	}
	return false
}

// hash returns the hash of a hash-partitioned table's key, ignoring nulls. It is unknown at plan time if the function is
// Foreign.
func (s *search) hash(t *desc.Relation, values []*vector.Vector) (h uint64, known bool, err error) {
	total := uint64(0)
	for i, v := range values {
		if v == nil {
			continue
		}
		k := &t.Partition.Keys[i]
		f := s.env.Functions.Func(system.PartitionHash(k))
		if f == nil || f.OID >= desc.FirstUser && s.env.Routines == nil {
			return 0, false, nil
		}
		value := &expr.Const{Typing: expr.Typing{T: s.catalog.Type(k.Type), M: -1, C: k.Collation}, Value: v}
		call := &expr.Call{Typing: expr.Of(types.Int8), Func: f, Args: []expr.Expr{value, expr.NewConst(types.Int8, partition.HashSeed)}}
		x, err := eval.Compile(call, nil, &eval.Env{Env: s.env})
		if err != nil {
			return 0, false, err
		}
		h, err := x.Value()
		if err != nil {
			return 0, false, err
		}
		total = partition.Combine(total, vector.Of[int64](h)[h.Index(0)])
	}
	return total, true, nil
}
