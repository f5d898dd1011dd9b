package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"datapunk/ext"
	"datapunk/internal/background"
	"datapunk/internal/omitted"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/txn"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/standby"
	"datapunk/server/cluster/upgrade"
	"datapunk/server/extension/exthost"
	"datapunk/server/extension/extscript"
	"datapunk/server/maintenance/scrub"
	"datapunk/server/maintenance/tablespace"
	"datapunk/server/monitor/serverlog"
	"datapunk/server/pgwire/connection"
	"datapunk/server/resource/cachecontrol"
	"datapunk/server/session"
	"datapunk/server/session/sqlerror"
)

// service is an open store, and all that is served from it. A node by itself has one for all its life. A member of a cluster
// gets another when it has lost its place as leader, or has got an image.
type service struct {
	*Node
	db          *txn.DB
	routed      *shard.DB // db with the other groups
	engine      *session.Engine
	sessions    *connection.Sessions
	extensions  *exthost.Host
	caches      *cachecontrol.Controller
	peerCaches  peerCaches
	watcher     kv.Watcher      // of a member or standby
	standby     *standby.Replay // nil unless the store was opened as a standby's
	replayState *txn.ReplayState
	drilling    sync.Mutex // held through a recovery drill
	scrubber    *scrub.Scrubber
	tablespaces *tablespace.Mover
	migrator    *extscript.Migrator

	cancelWork func()
	endWork    func() // ends the work in the background, and waits for it
	work       sync.WaitGroup
	endArchive func() // archives the last commits

	versionGate upgrade.Gate
}

// openService opens the directory and recovers what is in it. With a log the store follows that; see member.Host.
func (n *Node) openService(ctx context.Context, log kv.Log, waiting func(image func(string) error)) (_ *service, err error) {
	o, s := n.options, &service{Node: n, cancelWork: func() {}, endWork: func() {}, endArchive: func() {}}
	options := storeOptions(o, n.fatal, storeLog{n.journal})
	if setting.LogCheckpoints.In(given(o.Settings)) {
		options.OnFlush = (&serverlog.Checkpoints{Journal: n.journal, Memory: memoryOf(o).All}).Flushed
	}
	replays, err := standby.Load(o.Data)
	if log != nil && replays != nil { // left by a crash while the cluster was founded
		replays, err = nil, standby.Remove(o.Data)
	}
	if err != nil {
		return nil, err
	}
	options.Waiting, options.Member = waiting, replays != nil
	switch s.db, err = txn.Join(ctx, options, log); {
	case errors.Is(err, kv.ErrInUse):
		return nil, fmt.Errorf("the directory %s is used by another node", o.Data)
	case errors.Is(err, kv.ErrPreparedLimit):
		return nil, fmt.Errorf("%w: increase max_prepared_transactions (currently %s)", err, cmp.Or(o.Settings["max_prepared_transactions"], "0"))
	case err != nil:
		return nil, err
	}
	if s.routed, err = n.shards.Open(ctx, s.db, shardHost{s}); err != nil {
		s.db.Close()
		return nil, err
	}
	if err = s.open(log != nil || replays != nil); err == nil && (replays != nil || log != nil && s.replayState.Value() != nil) {
		err = s.openStandby(replays)
	}
	if err != nil {
		s.peerCaches.close()
		s.routed.Detach()
		s.db.Close()
		return nil, err
	}
	return s, nil
}

func (s *service) open(follows bool) (err error) {
	ctx, o := s.ctx, s.options
	if err := s.own(); err != nil {
		return err
	}
	if n := s.db.TakenBack(); n > 0 {
		s.journal.Printf("took back %d bytes of commits that no majority had", n)
	}
	if s.replayState, err = s.db.ReplayState(replayCell()); err != nil {
		return err
	}
	if s.engine, err = newEngine(ctx, s.routed, s.clock, s.options); err != nil {
		return err
	}
	if member.Is(o.Data) {
		upgrade.SummarizeFeatures(s.engine.Catalog)
	}
	if err := s.engine.Catalog.ReadSummaries(ctx); err != nil {
		s.journal.Printf("could not read the summaries of databases: %v", err)
	}
	if err := s.engine.Catalog.LoadUnsummarized(); err != nil {
		return err
	}
	if err := upgrade.RaiseFormatForDatabases(s.db, s.engine.Catalog.Latest); err != nil {
		return err
	}
	s.openSessions()
	e := s.engine
	e.Configuration, e.Reload, e.RotateLog, e.Cluster, e.PIDs = s.configuration, s.Reload, s.journal.Rotate, s, &s.pids
	e.WriteLog = s.journal.Write
	e.Integrity = s
	s.openTablespaces()
	s.versionGate.Cluster, e.Catalog.Gate = gatedCluster{s}, &s.versionGate
	if omitted.Any() {
		e.Catalog.Supported, e.Catalog.Gate = upgrade.CheckOmitted, upgrade.OmissionGate{Gate: e.Catalog.Gate, Fatal: s.fatal}
	}
	if member.Is(o.Data) {
		s.versionGate.Start(e.Catalog)
	}
	if follows {
		s.watcher = s.routed.Watch(e.Follow())
	} else if err := s.routed.Lead(); err != nil {
		return err
	}
	if err := s.limits(o); err != nil {
		return err
	}
	e.Results.Configure(s.configuration)
	s.openCaches()
	s.openPeerCaches()
	s.openExtensions()
	s.openGovernor()
	s.openReplication()
	if err := s.openBackups(ctx, o); err != nil {
		return err
	}
	e.Stats().Archive = e.Backups.Keeper
	if err := e.Stats().Load(o.Data); err != nil {
		s.journal.Printf("%v", err)
	}
	if err := e.Maintenance.ReadSegments(ctx); err != nil {
		return err
	}
	if err := s.openScrubber(ctx); err != nil || follows {
		return err
	}
	if err := cmp.Or(s.completePromotion(), s.takeOver(), e.Replication.Slots.Check()); err != nil {
		return err
	}
	if err := e.DropOrphans(ctx); err != nil {
		return err
	}
	s.migrator.RunRequired(ctx)
	return s.setPassword(ctx, true)
}

// takeOver finds what the sessions of before have left: of the last start, or of the last leader.
func (s *service) takeOver() error {
	if err := upgrade.CheckCatalogOmitted(s.engine.Catalog); err != nil {
		return err
	}
	if err := s.engine.Replication.Slots.Load(); err != nil {
		return err
	}
	return s.engine.FindOrphans()
}

// startWork begins the work in the background.
func (s *service) startWork() {
	ctx, cancel := context.WithCancel(s.ctx)
	daemon := s.daemon()
	s.cancelWork = cancel
	s.endWork = func() { cancel(); s.work.Wait(); s.extensions.Runner.Wait() }
	s.work.Go(func() { s.releaseMemory(ctx) })
	s.work.Go(func() { s.followMachine(ctx) })
	s.work.Go(func() { daemon.Autovacuum(ctx) })
	s.work.Go(func() { s.scrubber.Run(ctx) })
	s.work.Go(func() { daemon.ExchangeRowCounts(ctx) })
	s.work.Go(func() { daemon.ReclaimMovedShards(ctx) })
	s.work.Go(func() { daemon.MaintainShardSegments(ctx) })
	s.work.Go(func() { s.controlCaches(ctx) })
	s.work.Go(func() { s.tablespaces.Run(ctx) })
	s.work.Go(func() { daemon.MergeIndexes(ctx) })
	s.work.Go(func() { daemon.MergePostingLists(ctx) })
	if g := s.engine.Governor; g != nil {
		s.work.Go(func() { g.Run(ctx) })
	}
	for _, e := range ext.All() {
		if e.Background != nil {
			s.work.Go(func() { e.Background(background.Mark(ctx), s.extensions) })
		}
	}
	s.work.Go(func() { s.sessions.WatchClients(ctx, s.clock) })
	s.work.Go(func() { s.engine.WatchWorkers(ctx) })
	s.work.Go(func() { s.superviseCluster(ctx) })
	s.startCertificates(ctx)
	if !s.engine.Follows() {
		s.work.Go(func() {
			s.openAdoptedShards(ctx)
			daemon.ResumeBuilds(ctx)
			daemon.ResumeRewrites(ctx)
			daemon.DropLeftovers(ctx)
		})
		s.replicate(ctx)
		s.extensions.Runner.Lead(ctx)
		s.endArchive = s.archive(s.ctx)
	}
}

// Replica and Watcher are those of member.Store.
func (s *service) Replica() kv.Replica { return s.db.Replica() }
func (s *service) Watcher() kv.Watcher { return s.watcher }

// Reveal is that of member.Store.
func (s *service) Reveal(ticket uint64) { s.db.Reveal(ticket) }

// Lead is that of member.Store.
func (s *service) Lead(lead func() error, sure func(context.Context) error) error {
	if !s.engine.Follows() { // it is the first of its cluster
		if err := lead(); err != nil {
			return err
		}
		return s.lead(sure)
	}
	s.endWork()
	err := lead()
	if errors.Is(err, kv.ErrLockNotAvailable) { // a reader is in the way of a prepared transaction, which gets its locks now
		s.sessions.EndAll(&pgerr.Error{Severity: "FATAL", Code: pgerr.AdminShutdown, Message: "terminating connection because this node becomes the leader"})
		err = lead()
		s.sessions.Reopen()
	}
	if err != nil {
		return err
	}
	if err := cmp.Or(s.completePromotion(), s.takeOver(), s.setPassword(s.ctx, false)); err != nil {
		return err
	}
	if err := s.prepareToLead(); err != nil {
		return err
	}
	if err := s.lead(sure); err != nil {
		return err
	}
	s.startWork()
	return nil
}

// Close is that of member.Store.
func (s *service) Close(rest func()) error {
	if s.standby != nil {
		s.standby.Close()
	}
	why := sqlerror.Terminated()
	s.closedService.Store(s)
	if s.Node.service.Store(nil); !s.stopping() {
		if why = sqlerror.Deposed(); s.engine.Follows() {
			why = &pgerr.Error{Severity: "FATAL", Code: pgerr.AdminShutdown, Message: "terminating connection because this node was too far behind or damaged, and starts anew from a copy"}
		}
	}
	s.engine.Maintenance.Closing.Store(true)
	s.cancelWork() // first, so that jobs count as interrupted and not as failed
	var ended sync.WaitGroup
	ended.Go(s.endWork)
	s.sessions.EndAll(why)
	ended.Wait()
	s.extensions.Close()
	s.endArchive()
	s.peerCaches.close()
	_ = s.engine.Catalog.SaveSummaries(context.WithoutCancel(s.ctx), true) // a failure only slows the next start
	s.routed.Detach()
	if rest != nil {
		rest()
	}
	if err := s.engine.Stats().Save(s.options.Data); err != nil {
		s.journal.Printf("could not save statistics: %v", err)
	}
	s.caches.Close()
	return s.db.Close()
}

// useService returns the open service, or nil, and keeps its store open until release.
func (n *Node) useService(ctx context.Context) (_ context.Context, _ *service, release func()) {
	s := n.service.Load()
	if s == nil {
		return ctx, nil, func() {}
	}
	ctx, release, ok := s.sessions.Use(ctx)
	if !ok {
		return ctx, nil, release
	}
	return ctx, s, release
}
