package node

import (
	"datapunk/ext/engine"
	"datapunk/server/cluster/peercache"
	"datapunk/server/maintenance/tablespace"
)

func (s *service) openTablespaces() {
	s.tablespaces = &tablespace.Mover{Context: s.living, Meta: s.db, Routed: s.routed, Catalog: s.engine.Catalog, Clock: s.clock,
		EachReplica: s.eachReplica, Follows: s.engine.Follows, IsStandby: s.IsStandby, Logf: s.journal.Printf,
		Setting: func(name string) string { return s.extensions.Setting(name) },
		Peers:   func() *peercache.Cold { return s.peerCaches.cold }}
	s.engine.Tablespaces = s.tablespaces
}

// Tablespaces implements engine.Monitor.
func (m monitor) Tablespaces() engine.Tablespaces { return m.s.tablespaces }

// addTablespaces adds a check if there are any. It only warns, since the node still serves its other data.
func (h *healthChecks) addTablespaces(t *tablespace.Mover) {
	if inUse, err := t.Health(); err != nil {
		h.add("tablespaces", "warning", "%v", err).Remedy = "Check the mount, or the S3 endpoint and keys. datapunk.tablespaces lists all."
	} else if inUse {
		h.add("tablespaces", "ok", "the last requests succeeded")
	}
}
