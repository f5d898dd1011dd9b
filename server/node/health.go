package node

import (
	"context"
	"time"

	"datapunk/ext/engine"
	"datapunk/internal/clock"
	"datapunk/server/command/admin"
	"datapunk/server/monitor/health"
)

func (n *Node) wireProbes() {
	n.probes = &health.Probes{Living: n.living, Clock: n.clock, Member: n.Member, Starting: n.starting,
		Disk: &health.DiskProbe{Write: func() error { return health.SyncScratchFile(n.options.Data) }, Clock: clock.Wall{}, Go: func(probe func()) { go probe() }},
		Store: func() *health.Store {
			if s := n.service.Load(); s != nil {
				return s.health()
			}
			return nil
		}}
}

func (s *service) health() *health.Store {
	h := &health.Store{Data: s.options.Data, DB: s.db, Routed: s.engine.DB, Engine: s.engine, Clock: s.clock, Wall: clock.Wall{},
		Configuration: s.configuration, Member: s.Member, Groups: s.raftGroups, Standby: s.standby, Shared: s.sharedStore(), Fence: &s.fence,
		Maintenance: &s.engine.Maintenance, Scrubber: s.scrubber, Tablespaces: s.tablespaces, Migrator: s.migrator,
		Damage: s.Damage, ArchiveStatus: s.ArchiveStatus, Public: s.publicHealth}
	if !s.plaintext.Load() {
		h.Certificate = s.certificate.Load()
	}
	return h
}

func (n *Node) publicHealth() health.Public {
	site, err := n.checkSite()
	return health.Public{Listening: len(n.public.listeners) > 0, Site: site, SiteError: err, Domains: n.acmeConfig().Domains, Certificates: &n.public.certificates}
}

// HealthChecks implements admin.Cluster.
func (s *service) HealthChecks(ctx context.Context) []admin.HealthCheck {
	return s.health().Checks(ctx, s.probes.Disk)
}

// DiskTrouble implements member.Host.
func (h host) DiskTrouble() error { return h.probes.Disk.Trouble() }

// Loads implements engine.Monitor.
func (m monitor) Loads(ctx context.Context, window time.Duration) ([]engine.Load, error) {
	return health.Loads(ctx, m.s.extensions, m.s.Member(), m.s.Cores(), window)
}
