package node

import (
	"context"
	"runtime"
	"runtime/debug"
	"time"

	"datapunk/ext/engine"
	"datapunk/internal/setting"
	"datapunk/kv/mvcc"
	"datapunk/kv/txn"
	"datapunk/kv/warming"
	"datapunk/server/cluster/peercache"
	"datapunk/server/resource/cachecontrol"
	"datapunk/server/session/resultcache"
)

// askHotKeys is a follower's question for a page of the leader's hot keys.
const askHotKeys = "list its hot keys"

func (s *service) openCaches() {
	initial := storeOptions(s.options, nil, nil)
	s.caches = &cachecontrol.Controller{DB: s.db, Columns: &s.engine.Maintenance.Segments.Cache, Catalog: s.engine.Catalog, Settings: s.configuration, Memory: s.engine.Memory,
		Defaults: cachecontrol.Sizes{Rows: initial.RowCacheBytes, Blocks: initial.CacheBytes},
		Warmer:   warming.New(s.db.RowCache(), s.options.Data), Clock: s.clock, Logf: s.journal.Printf}
	s.caches.Apply()
}

func (s *service) controlCaches(ctx context.Context) {
	if !s.engine.Follows() {
		s.caches.Run(ctx, nil)
		return
	}
	s.caches.Run(ctx, func(ctx context.Context, offset int) (page warming.Page, err error) {
		if m := s.Member(); m != nil {
			err = m.AskLeader(ctx, askHotKeys, offset, &page)
		}
		return page, err
	})
}

// RowCache and Warmer implement engine.Monitor.
func (m monitor) RowCache() *mvcc.Cache   { return m.s.db.RowCache().Cache }
func (m monitor) Warmer() *warming.Warmer { return m.s.caches.Warmer }

// Caches implements engine.Monitor.
func (m monitor) Caches() []engine.CacheStats {
	blocks, rows := m.s.db.Caches()
	growth, _ := m.s.caches.Growth()
	blocks.Capacity += growth
	row := storeCache("row", string(m.RowCache().Options().Policy), rows)
	row.Evictions, row.Pinned = &rows.Evictions, &rows.PinnedBytes
	pages := m.s.db.RangeCache()
	ranges := storeCache("range", "clock", pages)
	ranges.Evictions = &pages.Evictions
	hits, misses := m.s.engine.PlanCacheCounts()
	r := m.s.engine.Results.Stats()
	return append([]engine.CacheStats{
		storeCache("block", "clockpro", blocks),
		row,
		ranges,
		{Name: "plan", Hits: hits, Misses: misses},
		{Name: "result", Policy: new(string(r.Policy)), Hits: r.Hits, Misses: r.Misses, Entries: &r.Entries, Bytes: &r.Bytes,
			Capacity: &r.Capacity, Evictions: &r.Evictions, Invalidations: &r.Invalidations, Bypasses: &r.Bypasses,
			Peers: peerStats(m.s.peerCaches.results.Stats())},
	}, m.s.tablespaces.CacheStats()...)
}

func storeCache(name, policy string, u txn.CacheUsage) engine.CacheStats {
	return engine.CacheStats{Name: name, Policy: &policy, Hits: u.Hits, Misses: u.Misses, Entries: &u.Entries, Bytes: &u.Bytes, Capacity: &u.Capacity}
}

// ResultCache returns the statistics of the result cache.
func (n *Node) ResultCache() resultcache.Stats { return n.service.Load().engine.Results.Stats() }

// peerLookupsPerElection divides the election timeout, which reflects the network, to give the deadline of a lookup.
const peerLookupsPerElection = 4

// peerCaches are the caches that a service shares with other nodes.
type peerCaches struct {
	results *peercache.Exchange[resultcache.PeerLookup]
	cold    *peercache.Cold
}

func (s *service) openPeerCaches() {
	election := time.Duration(setting.ElectionTimeout.In(s.configuration)) * time.Millisecond
	o := peercache.Options{RPC: s.shards.RPC, Build: setting.Product + " " + runtime.GOARCH, Timeout: election / peerLookupsPerElection}
	if info, ok := debug.ReadBuildInfo(); ok {
		o.Build += " " + info.GoVersion + " " + info.Main.Version
	}
	s.peerCaches = peerCaches{s.engine.Results.Share(o, s.db), peercache.NewCold(o, s.db, &s.engine.Maintenance.Segments)}
	s.peerCaches.configure(s.configuration)
}

func (p peerCaches) configure(node setting.Source) {
	p.results.Enable(setting.CachePeers.In(node))
	p.cold.Enable(setting.CachePeers.In(node))
}

func (p peerCaches) close() {
	if p.results != nil {
		p.results.Close()
		p.cold.Close()
	}
}

func peerStats(s peercache.Stats) *engine.PeerStats { return new(engine.PeerStats(s)) }
