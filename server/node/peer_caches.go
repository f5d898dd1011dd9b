package node

import (
	"runtime"
	"runtime/debug"
	"time"

	"datapunk/ext/engine"
	"datapunk/internal/setting"
	"datapunk/server/cluster/peercache"
	"datapunk/server/session/resultcache"
)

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
