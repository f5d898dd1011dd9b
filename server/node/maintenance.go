package node

import (
	"context"
	"time"

	"datapunk/catalog/desc"
	"datapunk/cluster/rpc"
	"datapunk/ext/engine"
	"datapunk/internal/clusterversion"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/server/auth/login"
	"datapunk/server/cluster/peercache"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/maintenance"
	"datapunk/server/maintenance/scrub"
	"datapunk/server/maintenance/tablespace"
	"datapunk/server/monitor/serverlog"
	"datapunk/server/session"
)

// daemon returns the background loops of maintenance.
func (s *service) daemon() *maintenance.Daemon {
	e := s.engine
	return &maintenance.Daemon{Node: &e.Maintenance, Routed: s.routed, Shards: s.shards,
		Naptime: time.Duration(setting.AutovacuumNaptime.In(given(s.options.Settings))) * time.Second,
		NewAutovacuum: func(user, database string) (maintenance.Runner, func(), error) {
			return runnerOf(e.NewAutovacuum(user, database))
		},
		NewMerger: func(user, database string) (maintenance.Runner, func(), error) {
			return runnerOf(e.NewMerger(user, database))
		},
		Busy: e.Busy, IsStandby: s.IsStandby, Migrate: s.migrator.Run, DropOrphans: e.DropOrphans, RetainStorages: e.RetainStorages,
		ResumeBuild: e.ResumeBuild, ResumeRewrite: e.ResumeRewrite, Log: s.logAutovacuum, Logf: s.journal.Printf}
}

func runnerOf(own *session.Session, err error) (_ maintenance.Runner, close func(), _ error) {
	if err != nil {
		return maintenance.Runner{}, nil, err
	}
	return own.Maintenance(), own.Close, nil
}

func (n *Node) logAutovacuum(e *pgerr.Error) {
	n.journal.Write(&serverlog.Line{Error: e, Backend: login.AutovacuumWorker})
}

func (s *service) openScrubber(ctx context.Context) (err error) {
	s.engine.Maintenance.EachReplica = s.eachReplica
	s.scrubber, err = scrub.Open(ctx, scrub.Host{
		Node: &s.engine.Maintenance,
		Connect: func(database string) (maintenance.Runner, func(), error) {
			shared, _ := s.engine.Catalog.Latest(0) // only a database can be missing
			return runnerOf(s.engine.NewScrubber(shared.Role(desc.Superuser).Name, database))
		},
		ClusterVersion: func() clusterversion.Version { return monitor{s}.ClusterVersion().Active },
		UsedCPU:        processCPU,
		Origin:         s.db.Origin,
		ForgetResults:  s.engine.Results.Clear,
		Log:            s.logAutovacuum,
	})
	if err == nil {
		s.engine.Maintenance.Misplaced = s.scrubber.Misplaced
	}
	return err
}

// Scrubber implements admin.Integrity.
func (s *service) Scrubber() *scrub.Scrubber { return s.scrubber }

// buildShardSegments handles maintenance.BuildInGroup. If the node or the database is not ready, the next round of autovacuum does it.
func (n *Node) buildShardSegments(ctx context.Context, store *txn.DB, b maintenance.ShardBuild) (none rpc.None, _ error) {
	ctx, s, release := host{n}.useService(ctx)
	defer release()
	if s == nil {
		return none, nil
	}
	shared, _ := s.engine.Catalog.Latest(0) // only a database can be missing
	d, ok := shared.Get(desc.ClassDatabase, b.Database).(*desc.Database)
	if !ok || d.NoConnect {
		return none, nil
	}
	own, err := s.engine.NewAutovacuum(shared.Role(desc.Superuser).Name, d.Name)
	if err != nil {
		return none, nil
	}
	defer own.Close()
	return none, own.Maintenance().BuildShardSegments(ctx, store, b)
}

// eachReplica calls fn for the store of the meta group, and then for the open stores of data groups.
func (s *service) eachReplica(ctx context.Context, fn func(context.Context, kv.GroupID, *txn.DB)) {
	fn(ctx, kv.MetaGroup, s.db)
	if s.raftGroups == nil { // an offline tool
		return
	}
	_ = s.raftGroups.EachStore(ctx, func(ctx context.Context, store *raftgroup.Store) error {
		fn(ctx, store.Group, store.DB)
		return nil
	})
}

func (s *service) openTablespaces() {
	s.tablespaces = &tablespace.Mover{Context: s.living, Meta: s.db, Routed: s.routed, Catalog: s.engine.Catalog, Clock: s.clock,
		EachReplica: s.eachReplica, Follows: s.engine.Follows, IsStandby: s.IsStandby, Logf: s.journal.Printf,
		Setting: func(name string) string { return s.extensions.Setting(name) },
		Peers:   func() *peercache.Cold { return s.peerCaches.cold }}
	s.engine.Tablespaces = s.tablespaces
}

// Tablespaces implements engine.Monitor.
func (m monitor) Tablespaces() engine.Tablespaces { return m.s.tablespaces }
