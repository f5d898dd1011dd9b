package session

import (
	"context"
	"math/rand/v2"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/executor/ddl"
	"datapunk/ext/object"
	"datapunk/internal/setting"
	"datapunk/planner/plan"
	"datapunk/server/auth/login"
	"datapunk/server/cluster/distsql"
	"datapunk/server/cluster/follower"
	"datapunk/server/command/admin"
	"datapunk/server/command/callcmd"
	"datapunk/server/command/copycmd"
	"datapunk/server/command/ddlcmd"
	"datapunk/server/command/eventtrigger"
	"datapunk/server/command/explaincmd"
	"datapunk/server/command/matview"
	"datapunk/server/command/notify"
	"datapunk/server/command/simulate"
	"datapunk/server/extension/auditing"
	"datapunk/server/extension/extscript"
	"datapunk/server/extension/hooks"
	"datapunk/server/incremental"
	"datapunk/server/maintenance"
	"datapunk/server/monitor/backends"
	"datapunk/server/monitor/profile"
	"datapunk/server/monitor/stats"
	"datapunk/server/monitor/tracer"
	"datapunk/server/replication"
	"datapunk/server/replication/command"
	"datapunk/server/replication/subscriber"
	"datapunk/server/resource/governor"
	"datapunk/server/runtime/deferred"
	"datapunk/server/runtime/domain"
	"datapunk/server/runtime/filesource"
	"datapunk/server/runtime/partitions"
	"datapunk/server/runtime/serverfile"
	"datapunk/server/runtime/systable"
	"datapunk/server/runtime/tempschema"
	"datapunk/server/runtime/textsearch"
	"datapunk/server/runtime/trigger"
	"datapunk/server/session/hinting"
	"datapunk/server/session/interrupt"
	"datapunk/server/session/rebind"
	"datapunk/server/session/snapshots"
	"datapunk/server/session/sqlerror"
	"datapunk/server/session/twophase"
	"datapunk/server/settings/guc"
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// envs are the environments of the packages that work for a session. Each embeds the session's stmtenv.Env, and adds the
// state of the other packages that it uses, and callbacks for what only the session can do.
type envs struct {
	// Utility commands.
	admin     admin.Env
	call      callcmd.Env
	copy      copycmd.Env
	ddl       ddlcmd.Env
	ddlHooks  *ddl.Hooks // nil until the first DDL statement
	events    eventtrigger.Env
	explain   explaincmd.Env
	scripts   extscript.Env
	matview   matview.Env
	notify    notify.Env
	simulate  simulate.Env
	twophase  twophase.Env
	upkeep    maintenance.Env
	views     incremental.Env
	walsender command.Env

	// Services that running SQL calls.
	checks      deferred.Env
	domains     domain.Env
	fileSource  filesource.Env
	partitions  partitions.Env
	replication replication.Env
	serverFiles serverfile.Env
	systable    systable.Env
	temp        tempschema.Env
	trigger     trigger.Env

	// Settings, planning and monitoring.
	audit    auditing.Env
	errors   sqlerror.Env
	hints    hinting.Env
	hooks    hooks.Env
	profile  profile.Env
	rebind   rebind.Env
	settings guc.Env
	stats    stats.Env
	tracer   tracer.Env

	// Other sessions and nodes.
	backends  backends.Env
	distsql   distsql.Env
	follower  follower.Env
	signals   interrupt.Env
	snapshots snapshots.Env
}

// wire connects a new session to its environments. They keep copies of s.calls, s.tally and s.log.sampler, which must be set.
func (s *Session) wire() {
	s.wireStatementEnv()
	s.wireCommands()
	s.wireRuntime()
	s.wireMonitoring()
	s.wireCluster()
}

func (s *Session) wireStatementEnv() {
	e, env := s.engine, &s.env
	env.Node = stmtenv.Node{NodeContext: e.Context, DB: e.DB, Catalogs: e.Catalog, System: e.System, Now: e.Now, DryRun: e.dryRun != nil}

	env.Superuser, env.AsOwner, env.ConcealsSecrets = s.superuser, s.forOwner, s.concealsSecrets
	env.Restricted = func() bool { return s.acting == restricted }
	env.Installed, env.Loaded = s.installed, s.libraryLoaded
	env.Replica = func() bool { return s.current().replica }
	env.Notice, env.Translate, env.Terminate = s.notice, s.translate, s.End

	env.TxnControl = stmtenv.TxnControl{
		Begin: s.begin, Commit: s.commit, Rollback: s.end,
		InBlock: s.inBlock, PreventInBlock: s.preventInTransactionBlock, PreventOnStandby: s.notOnStandby, LockRelations: s.lockRelations,
		Depth:       func() int { return len(s.savepoints) },
		LockTimeout: func() int64 { return s.current().lockTimeout },
	}
	env.Names = stmtenv.Names{
		Catalog: s.snapshot, CatalogWriter: s.changes, Functions: s.functions, Bind: s.binder,
		TempSchema: s.temp.Find, TempSchemaOID: s.temp.OID, CheckLargeObject: s.largeObjects.Exists,
		SearchPath: func(c catalog.Snapshot, implicit bool) []types.OID { return s.path(c).Schemas(implicit) },
	}
}

func (s *Session) wireCommands() {
	e, env, w := s.engine, &s.env, &s.envs
	newDDL, results, extension := s.ddl, s.currentResults, extSession{s}
	w.admin = admin.Env{
		Env: env, ExtensionSession: extension, Settings: &s.vars, Maintenance: s.Maintenance(),
		PathNames: s.pathNames, Results: results, DDL: newDDL, ScriptRunner: scriptRunner{s},
	}
	w.call = callcmd.Env{Env: env, Calls: s.calls, Settings: &s.vars, ExtensionSession: extension, InOneSnapshot: language{s}.inOneSnapshot}
	w.copy = copycmd.Env{
		Env: env, Backend: &s.backend, ExtensionSession: extension, ServerFiles: serverfile.New(&w.serverFiles), Files: &w.fileSource,
		Results: results, Space: s.space, BindLocked: s.locked, CreatedSinceSavepoint: s.createdSinceSavepoint,
		InsertCopied: s.insertCopied, StartQuery: s.startQuery,
		PlanQuery: func(c catalog.Snapshot, q *logical.Query) (*plan.Plan, error) { return s.planQuery(c, q, nil, false) },
	}
	w.ddl = ddlcmd.Env{
		Env: env, Settings: &s.vars, Maintenance: s.Maintenance(), Scripts: &s.scripts, Events: &s.events, Replication: &s.replication,
		DDL: newDDL, CreateTempSchema: s.temp.Create, CheckNotInUse: s.checkNotInUse, AlterOnline: s.alterOnline, AsDefiner: s.switchToDefiner,
	}
	w.events = eventtrigger.Env{Env: env, Calls: s.calls, InExtensionScript: s.inExtensionScript, ObserveDDL: s.observeDDL}
	w.explain = explaincmd.Env{Env: env, ClientMasked: s.messagesMasked}
	w.scripts = extscript.Env{Env: env, ExtensionSession: extension, DDL: newDDL, RunScript: s.runScript}
	w.matview = matview.Env{
		Env: env, DDL: newDDL, ExecAsOwner: s.execAsOwner, RecordCommand: s.events.RecordObject, RefreshIncremental: s.refreshIncremental,
	}
	w.notify = notify.Env{Env: env, Coordinates: s.coordinatesOnFollower, Clustered: s.clustered}
	w.simulate = simulate.Env{
		Env: env, Calls: s.calls, Scripts: &s.scripts, ServerFiles: serverfile.New(&w.serverFiles), Settings: &s.vars, ExtensionSession: extension,
		Statistics: s.statistics, PlanOptions: s.planOptions, MaskPolicy: s.MaskPolicy,
		Routines: func() simulate.Routines { return &routines{s: s} },
	}
	w.twophase = twophase.Env{Env: env, Tally: s.tally}
	w.upkeep = maintenance.Env{
		Env: env, Backend: &s.backend, Incremental: s.incremental(),
		DDL: newDDL, ForMaintenance: s.forMaintenance, RunUpkeep: s.runUpkeep, Space: s.space, Backends: e.Backends,
		Statistics: s.statistics, CorruptionError: s.corruptionError, ExecAsOwner: s.execAsOwner, Do: s.Do,
		MemoryLimit:          func() int64 { return e.Memory.Limit() },
		Random:               func() *rand.Rand { return s.random },
		LeaveStandbySnapshot: func() { s.standby.On = false },
		RunStatement: func(ctx context.Context, run func(context.Context) error) error {
			return s.runStatement(s.statementContext(ctx), run)
		},
	}
	w.views = incremental.Env{
		Env: env, ExtensionSession: extension,
		DDL: newDDL, InSubtransaction: extension.Try, ViewOwner: s.viewOwner, AuditRead: s.auditRead, PlanFragment: s.planFragment,
		RelationInUse: func(oid types.OID) bool { return s.inUse(oid) != nil },
		Local:         func() *incremental.Local { return &s.extensions().views },
	}
	w.walsender = command.Env{Env: env, Settings: &s.vars, Replication: &s.replication, NodeSettings: e.Configuration, LendSnapshot: s.lendSnapshot}
}

func (s *Session) wireRuntime() {
	e, env, w := s.engine, &s.env, &s.envs
	newDDL, extension := s.ddl, extSession{s}
	w.checks = deferred.Env{Env: env, Space: s.space}
	w.domains = domain.Env{Env: env, CheckDomain: s.checkDomain}
	w.fileSource = filesource.Env{
		Env: env, TempFiles: e.Temporary, Host: e.Host, ExtensionSession: extension,
		MarkMomentary: func() { s.lifts.momentary = true },
	}
	w.partitions = partitions.Env{
		Env: env, Settings: &s.vars,
		DDL: newDDL, AsTableOwner: s.forConstraint, CheckWritable: s.writable, WithDDLHooks: s.withDDLHooks, AddPartition: s.addPartition,
	}
	w.replication = replication.Env{
		Env: env, Backend: &s.backend, Results: s.currentResults, DDL: newDDL, Debug: s.Debug,
		Promote: func(ctx context.Context, wait bool, seconds int64) (bool, error) {
			return follower.Promote(ctx, &w.follower, wait, seconds)
		},
	}
	w.serverFiles = serverfile.Env{Env: env, TempFiles: e.Temporary}
	w.systable = systable.Env{
		Env: env, Calls: s.calls, TableStats: &e.tables, LargeObjects: &s.largeObjects, Sequences: &s.sequences, ExtensionSession: extension,
		Backend: &s.backend, Settings: &s.vars, Scripts: &s.scripts, Events: &s.events, Replication: &s.replication, Backends: e.Backends,
		ListedCatalog: s.listedCatalog, Dump: s.dumpState, HighestRow: s.highestRow, MaskPolicy: s.MaskPolicy, MainDenies: s.mainDenies,
		Subscribers:    func() *subscriber.Workers { return e.Replication.Subscribers },
		OwnCatalogOnly: func() bool { return s.current().ownCatalog },
	}
	w.temp = tempschema.Env{Env: env, DDL: newDDL}
	w.trigger = trigger.Env{Env: env, Calls: s.calls}
}

func (s *Session) wireMonitoring() {
	e, env, w := s.engine, &s.env, &s.envs
	w.audit = auditing.Env{Audited: extSession{s}, Auditor: s.auditor, Executions: func() int { return len(s.active) }}
	w.errors = sqlerror.Env{
		Env: env, Backends: e.Backends, BackendOf: e.backendOf, CorruptionError: s.corruptionError,
		HasLed: func() bool { return e.role.sure.Load() != nil },
	}
	w.hints = hinting.Env{Env: env, Settings: &s.vars, Steer: s.steer, ResetPlanner: func() { s.plans.epoch = 0 }}
	w.hooks = hooks.Env{Env: env, Host: e.Host, Builtins: e.Functions, AddLibrary: s.addLibrary}
	w.profile = profile.Env{
		Env: env, Calls: s.calls, Settings: &s.vars, Sampler: s.log.sampler,
		StartSpan: s.startSpan, NoticeWithStatement: s.noticeWithStatement,
	}
	w.rebind = rebind.Env{Env: env, Settings: &s.vars}
	w.settings = guc.Env{
		Env: env, Results: s.currentResults, ApplySetting: s.apply, EffectiveValue: s.valueNow, SetTxnMode: s.setTxnMode,
		CheckRoleFixed: s.checkRoleChange, CheckRole: s.checkSetRole, CheckLevel: e.CheckLevel, CheckCustom: s.checkCustom,
		ImportSnapshot: func(ctx context.Context, name string) error { return e.exports.Import(ctx, &w.snapshots, name) },
		CheckAsOf: func(d *setting.Setting, value string) (string, error) {
			return snapshots.CheckAsOf(&w.snapshots, d, value)
		},
	}
	w.stats = stats.Env{
		Env: env, Tally: s.tally, Backends: e.Backends, Peers: e.peers, CatalogsInUse: s.readsCatalogs,
		ClusterBackends: s.clusterBackends, ClusterLocks: s.clusterLocks,
	}
	w.tracer = tracer.Env{
		Env: env, Backend: &s.backend, Host: e.Host, Sampler: s.log.sampler, DetachProfiles: s.detachProfiles,
		TraceHook: func() tracer.Hook { return s.current().trace },
	}
}

func (s *Session) wireCluster() {
	e, env, w := s.engine, &s.env, &s.envs
	w.backends = backends.Env{Env: env, Host: e.Host, Maintenance: s.Maintenance(), Replication: &s.replication}
	w.distsql = distsql.Env{
		Env: env, Builtins: e.Functions, Partitions: &w.partitions, Settings: &s.vars,
		Space: s.space, Member: e.member, Statistics: s.statistics, PlanOptions: s.planOptions, LockPartitions: s.lockParts,
		Wrote: s.wrote, WritesAnywhere: s.writesAnywhere,
	}
	w.follower = follower.Env{
		Env: env, Member: e.member, Follows: e.Follows, FollowsLeader: e.followsLeader, ArchiveStandby: e.archiveStandby,
		CatalogChanged: e.role.changed.Load, IsFragment: s.kind == login.FragmentWorker,
	}
	w.signals = interrupt.Env{Env: env, ClusterBackends: s.clusterBackends, BackendOf: e.backendOf, Signal: s.signal}
	w.snapshots = snapshots.Env{Env: env, Follower: &s.standby}
}

// ddlHooks returns the hooks of the DDL executor. Most sessions never need them.
func (s *Session) ddlHooks() *ddl.Hooks {
	e, w := s.engine, &s.envs
	if w.ddlHooks != nil {
		return w.ddlHooks
	}
	w.ddlHooks = &ddl.Hooks{
		Session: operators{s}, Tally: s.tally, Progress: &s.backend.Progress,
		MemoryLimit: w.upkeep.MemoryLimit, VolatileError: e.dryRun.VolatileError(),
		Sessions: backends.Others{Node: &e.Sessions, Of: &w.backends}, Objects: object.Roles{Session: extSession{s}}, Tablespaces: e.Tablespaces,
		ForMaintenance: s.forMaintenance, CheckSetting: s.checkStoredSetting, CheckLabel: s.checkLabel, CheckProcedure: s.calls.Check,
		CheckDictionary: textsearch.New(&s.env).Check, Verifier: s.verifier, InheritedSettings: s.loginQuotas, StoredObject: governor.DescribeGroup,
		Emptying: s.incremental().RetractAll, CreateTempSchema: s.temp.Create, PinSequence: s.sequences.Pin, CopyCells: s.sequences.CopyCells,
		HighestRow: s.highestRow,
		Under:      func(config []string) (func(), error) { return s.vars.OverrideAll(config, nil) },
		RefreshView: func(ctx context.Context, schema, name string) error {
			view := &pg.RangeVar{Schemaname: schema, Relname: name, Location: -1}
			_, err := matview.Refresh(ctx, &w.matview, "", &pg.RefreshMatViewStmt{Relation: view})
			return err
		},
	}
	return w.ddlHooks
}
