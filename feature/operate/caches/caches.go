// Package caches provides the views, functions and metrics of a node's caches.
package caches

import (
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/types"
)

func init() {
	ext.Register(ext.Extension{Name: "caches", Views: []ext.View{view, warmingView, forecastView}, BuiltinFunctions: functions,
		Metrics: []ext.MetricSet{metrics, warmingMetrics}})
}

func peerColumns(p *engine.PeerStats) ext.Row {
	if p == nil {
		return ext.Row{nil, nil, nil, nil}
	}
	return ext.Row{p.Hits, p.Misses, p.Served, p.Failures}
}

var view = ext.View{OID: 15360, Name: "cache_stats", Grantee: ext.ReadAllStats, Rows: rows,
	Comment: "The caches of this node, with counters since its store was opened. A value that a cache does not track is null.",
	Columns: []ext.Column{
		{Name: "cache", Type: types.Text, Comment: "block, row, range, plan, result or tablespace."},
		{Name: "policy", Type: types.Text, Comment: "The eviction policy."},
		{Name: "entries", Type: types.Int8, Comment: "Cached blocks, keys, pages or results."},
		{Name: "bytes", Type: types.Int8, Comment: "Their size."},
		{Name: "capacity_bytes", Type: types.Int8, Comment: "The size at which eviction begins."},
		{Name: "hits", Type: types.Int8, Comment: "Lookups that the cache answered."},
		{Name: "misses", Type: types.Int8, Comment: "Lookups that it did not answer."},
		{Name: "hit_ratio", Type: types.Float8, Comment: "The share of hits, from 0 to 1; null before the first lookup."},
		{Name: "evictions", Type: types.Int8, Comment: "Entries removed for space or age."},
		{Name: "invalidations", Type: types.Int8, Comment: "Misses that found an outdated entry."},
		{Name: "bypasses", Type: types.Int8, Comment: "Queries that asked for the cache and could not use it."},
		{Name: "pinned_bytes", Type: types.Int8, Comment: "The size of the entries that are pinned."},
		{Name: "peer_hits", Type: types.Int8, Comment: "Lookups that another node answered."},
		{Name: "peer_misses", Type: types.Int8, Comment: "Lookups that no other node answered."},
		{Name: "peer_served", Type: types.Int8, Comment: "Lookups of other nodes that this one answered."},
		{Name: "peer_failures", Type: types.Int8, Comment: "Calls to other nodes that failed, timed out or were refused."},
	}}

var metrics = ext.MetricSet{Name: "datapunk_cache", Labels: []string{"cache"},
	Query: `SELECT cache, entries, bytes, capacity_bytes, hits, misses, evictions, invalidations, bypasses, pinned_bytes,
		peer_hits, peer_misses, peer_served, peer_failures FROM pg_datapunk.cache_stats`,
	Metrics: []ext.Metric{
		ext.Gauge.Named("entries", "Cached blocks, keys or results."),
		ext.Gauge.Named("bytes", "Size of the entries."),
		ext.Gauge.Named("capacity_bytes", "The size at which eviction begins."),
		ext.Counter.Named("hits_total", "Lookups that the cache answered."),
		ext.Counter.Named("misses_total", "Lookups that the cache did not answer."),
		ext.Counter.Named("evictions_total", "Entries removed for space or age."),
		ext.Counter.Named("invalidations_total", "Misses that found an outdated entry."),
		ext.Counter.Named("bypasses_total", "Queries that asked for the cache and could not use it."),
		ext.Gauge.Named("pinned_bytes", "Size of the pinned entries."),
		ext.Counter.Named("peer_hits_total", "Lookups that another node answered."),
		ext.Counter.Named("peer_misses_total", "Lookups that no other node answered."),
		ext.Counter.Named("peer_served_total", "Lookups of other nodes that this one answered."),
		ext.Counter.Named("peer_failures_total", "Calls to other nodes that failed, timed out or were refused."),
	}}

func rows(s ext.Session, _ func(string) bool) (list []ext.Row, _ error) {
	for _, c := range engine.MonitorOf(s.Host()).Caches() {
		var ratio any
		if lookups := c.Hits + c.Misses; lookups > 0 {
			ratio = float64(c.Hits) / float64(lookups)
		}
		list = append(list, append(ext.Row{c.Name, orNull(c.Policy), orNull(c.Entries), orNull(c.Bytes), orNull(c.Capacity), c.Hits, c.Misses,
			ratio, orNull(c.Evictions), orNull(c.Invalidations), orNull(c.Bypasses), orNull(c.Pinned)}, peerColumns(c.Peers)...))
	}
	return list, nil
}

func orNull[T any](p *T) any {
	if p == nil {
		return nil
	}
	return *p
}
