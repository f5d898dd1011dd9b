package caches

import (
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/evict"
	"datapunk/internal/pgerr"
	"datapunk/kv/mvcc"
	"datapunk/types"
)

var curveColumns = []ext.Column{
	{Name: "policy", Type: types.Text, Comment: "The eviction policy."},
	{Name: "capacity_bytes", Type: types.Int8, Comment: "The simulated size."},
	{Name: "hit_ratio", Type: types.Float8, Comment: "The predicted share of hits, from 0 to 1."},
	{Name: "miss_ratio", Type: types.Float8, Comment: "One minus that."},
	{Name: "lookups", Type: types.Int8, Comment: "How many of the latest lookups the prediction is about."},
}

var functions = []ext.BuiltinFunction{
	{OID: 15680, Name: "miss_ratio_curve", Grantee: ext.ReadAllStats, Columns: curveColumns, Impl: ext.SetFunction(curve),
		Comment: "Predicts the hit ratio of this node's row cache from a sixteenth to eight times its size. Empty until enough lookups are sampled."},
	{OID: 15681, Name: "cache_simulate", Grantee: ext.ReadAllStats, Columns: curveColumns, Impl: ext.SetFunction(comparePolicies),
		Comment:    "Predicts the hit ratio of this node's row cache under each eviction policy.",
		Parameters: []ext.Parameter{{Name: "size", Type: types.Text, Comment: "A size such as '1 GB'; by default the current one."}}},
	pinnedTables,
}

func curve(s ext.Session, _ ext.Row) ([]ext.Row, error) {
	cache := engine.MonitorOf(s.Host()).RowCache()
	current := cache.Options()
	var sizes []int64
	for doublings := range 8 {
		sizes = append(sizes, current.Capacity<<doublings/16)
	}
	return simulate(s, cache.Trace(), []evict.Policy{current.Policy}, sizes)
}

func comparePolicies(s ext.Session, args ext.Row) ([]ext.Row, error) {
	const maxFactor = 32 // bounds the memory of a simulation
	cache := engine.MonitorOf(s.Host()).RowCache()
	size := cache.Options().Capacity
	if args[0] != nil {
		parsed, err := s.System("SELECT pg_size_bytes($1)", args[0])
		if err != nil {
			return nil, err
		}
		lowest, highest := size/maxFactor, size*maxFactor
		if size = parsed[0][0].(int64); size < lowest || size > highest {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "size must be between %d and %d bytes", lowest, highest).
				WithDetail("The sample covers sizes within a factor of %d of the current one.", maxFactor)
		}
	}
	return simulate(s, cache.Trace(), evict.Policies(), []int64{size})
}

func simulate(s ext.Session, trace *mvcc.Trace, policies []evict.Policy, sizes []int64) (list []ext.Row, _ error) {
	if trace == nil {
		return nil, nil
	}
	for _, policy := range policies {
		for _, size := range sizes {
			if err := s.Context().Err(); err != nil {
				return nil, err
			}
			misses := trace.MissRatio(policy, size)
			list = append(list, ext.Row{string(policy), size, 1 - misses, misses, trace.Lookups()})
		}
	}
	return list, nil
}
