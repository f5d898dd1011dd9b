package session

import (
	"context"
	"iter"
	"math/rand/v2"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/executor/ddl"
	"datapunk/executor/spill"
	"datapunk/executor/tally"
	"datapunk/ext"
	"datapunk/ingest/files"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/server/admission"
	"datapunk/server/call"
	"datapunk/server/client"
	"datapunk/server/eventtrigger"
	"datapunk/server/extscript"
	"datapunk/server/filesource"
	"datapunk/server/follower"
	"datapunk/server/guc"
	"datapunk/server/lo"
	"datapunk/server/maintenance"
	"datapunk/server/member"
	"datapunk/server/partitions"
	"datapunk/server/replication"
	"datapunk/server/replication/subscriber"
	"datapunk/server/sequence"
	"datapunk/server/serverfile"
	"datapunk/server/setting"
	"datapunk/server/simulate"
	"datapunk/server/snapshots"
	"datapunk/server/stats"
	"datapunk/server/tablestats"
	"datapunk/server/textsearch"
	"datapunk/server/tracer"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/charset"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// facade adapts a Session to the Session interfaces of the feature packages, each of which declares and documents the few methods that
// it needs. It is pointer-shaped, so converting it to an interface does not allocate.
type facade struct{ s *Session }

func (f facade) Context() context.Context          { return f.s.env.Context }
func (f facade) PID() int32                        { return f.s.pid }
func (f facade) User() *desc.Role                  { return f.s.user }
func (f facade) Database() *desc.Database          { return f.s.database }
func (f facade) Superuser() bool                   { return f.s.superuser() }
func (f facade) Setting(name string) string        { return f.s.Setting(name) }
func (f facade) Format() *format.Context           { return &f.s.format }
func (f facade) Env() *function.Env                { return &f.s.env }
func (f facade) Results() client.Results           { return f.s.results }
func (f facade) Notice(e *pgerr.Error)             { f.s.notice(e) }
func (f facade) Warn(message string, args ...any)  { f.s.warn(message, args...) }
func (f facade) Now() datetime.Timestamp           { return f.s.engine.Now() }
func (f facade) StatementTime() datetime.Timestamp { return f.s.stmtTime }
func (f facade) TxnTime() datetime.Timestamp       { return f.s.txnTime }
func (f facade) DB() kv.DB                         { return f.s.engine.DB }
func (f facade) System() *system.Catalog           { return f.s.engine.System }
func (f facade) Functions(snapshot catalog.Snapshot) *function.Registry {
	return f.s.functions(snapshot)
}
func (f facade) Binder(sql string, snapshot catalog.Snapshot) *bind.Binder {
	return f.s.binder(sql, snapshot, nil, false)
}
func (f facade) ParamBinder(sql string, snapshot catalog.Snapshot, params []*types.Type) *bind.Binder {
	return f.s.binder(sql, snapshot, params, false)
}
func (f facade) Inspect() introspect.Inspector                           { return f.s.inspect() }
func (f facade) DDL(ctx context.Context, w catalog.Writer) *ddl.Executor { return f.s.ddl(ctx, w) }
func (f facade) ReadOnly() bool                                          { return f.s.readOnly }
func (f facade) Txn() kv.Txn                                             { return f.s.txn }
func (f facade) Begin()                                                  { f.s.begin() }
func (f facade) Commit(ctx context.Context) error                        { return f.s.commit(ctx) }
func (f facade) Rollback()                                               { f.s.end() }
func (f facade) Depth() int                                              { return len(f.s.savepoints) }
func (f facade) Catalog() (catalog.Snapshot, error)                      { return f.s.snapshot() }
func (f facade) CatalogWriter() (catalog.Writer, error)                  { return f.s.changes() }
func (f facade) CatalogChanges() catalog.Writer                          { return f.s.writer }
func (f facade) SearchPath(snapshot catalog.Snapshot, implicit bool) []types.OID {
	return f.s.path(snapshot).Schemas(implicit)
}
func (f facade) TempSchemaOID() types.OID                               { return f.s.temp.OID() }
func (f facade) TempSchema(find func(types.OID) *desc.Schema) types.OID { return f.s.temp.Find(find) }
func (f facade) LockTimeout() int64                                     { return f.s.current().lockTimeout }
func (f facade) LockID(r *desc.Relation) kv.ObjectID                    { return f.s.lockID(r) }
func (f facade) LockRelation(oid types.OID, mode kv.Mode) error {
	return f.s.lockRelations(f.s.env.Context, []logical.Use{{Relation: oid, Mode: uint8(mode)}})
}
func (f facade) InBlock() bool                            { return f.s.inBlock() }
func (f facade) PreventInBlock(command string) error      { return f.s.alone(command) }
func (f facade) PreventOnStandby(command string) error    { return f.s.notOnStandby(command) }
func (f facade) Restricted() bool                         { return f.s.acting == restricted }
func (f facade) AsOwner(owner types.OID) (restore func()) { return f.s.forOwner(owner) }
func (f facade) RunStatement(ctx context.Context, run func(context.Context) error) error {
	return f.s.runStatement(f.s.statementContext(ctx), run)
}
func (f facade) EventTriggers() bool                  { return knob.EventTriggers.In(f.s) && f.s.engine.dryRun == nil }
func (f facade) Replica() bool                        { return f.s.current().replica }
func (f facade) Calls() *call.Stack                   { return f.s.calls }
func (f facade) Space() *spill.Space                  { return f.s.space() }
func (f facade) TempFiles() *spill.Directory          { return f.s.engine.Temporary }
func (f facade) CheckLargeObject(oid types.OID) error { return f.s.largeObjects.Exists(oid) }
func (f facade) InExtensionScript() bool              { return f.s.scripts.Name() != "" }
func (f facade) Terminate(why error)                  { f.s.End(why) }
func (f facade) RecordCommand(id desc.ID, tag string) { f.s.events.RecordObject(id, tag) }
func (f facade) Catalogs() *store.Store               { return f.s.engine.Catalog }
func (f facade) Builtins() *function.Registry         { return f.s.engine.Functions }
func (f facade) MemoryLimit() int64                   { return f.s.engine.Memory.Limit() }
func (f facade) Member() *member.Member               { return f.s.engine.Cluster.Member() }
func (f facade) Promote(ctx context.Context, wait bool, seconds int64) (bool, error) {
	return follower.Promote(ctx, f, wait, seconds)
}
func (f facade) Tally() *tally.Session      { return f.s.tally }
func (f facade) Random() *rand.Rand         { return f.s.random }
func (f facade) Backend() *stats.Backend    { return &f.s.backend }
func (f facade) Backends() []*stats.Backend { return f.s.engine.Backends() }
func (f facade) Peers() []stats.Peer        { return f.s.engine.peers() }
func (f facade) CatalogsInUse() []types.OID { return f.s.readsCatalogs() }
func (f facade) Statistics(snapshot catalog.Snapshot) tablestats.Provider {
	return f.s.statistics(snapshot)
}
func (f facade) LeaveStandbySnapshot() { f.s.standby.On = false }
func (f facade) CorruptionError(err error) *pgerr.Error {
	return f.s.admin(f.s.env.Context).CorruptionError(err)
}
func (f facade) PlanOptions(snapshot catalog.Snapshot, params []*vector.Vector, fixed bool) search.Options {
	return f.s.planOptions(snapshot, params, fixed)
}
func (f facade) Partitions(snapshot catalog.Snapshot, p *plan.Plan, params []*vector.Vector) []logical.Use {
	return partitions.Of(f, snapshot, p, params)
}
func (f facade) LockPartitions(ctx context.Context, snapshot catalog.Snapshot, p *plan.Plan, params []*vector.Vector) ([]logical.Use, error) {
	return f.s.lockParts(ctx, snapshot, p, params)
}
func (f facade) Unpruned(snapshot catalog.Snapshot, a *plan.Append, params []*vector.Vector) []types.OID {
	return partitions.Unpruned(f, snapshot, a, params)
}
func (f facade) ChangedSettings() iter.Seq2[string, string] { return f.s.vars.All() }
func (f facade) ApplySetting(d *setting.Setting)            { f.s.apply(d) }
func (f facade) EffectiveValue(d *setting.Setting) string   { return f.s.valueNow(d) }
func (f facade) CheckRoleFixed(name string) error           { return f.s.steadfast(name) }
func (f facade) CheckRole(setting, name string) error       { return f.s.mayBecome(setting, name) }
func (f facade) CheckAsOf(d *setting.Setting, value string) (string, error) {
	return snapshots.CheckAsOf(f, d, value)
}
func (f facade) Installed(extension string) bool   { return f.s.installed(extension) }
func (f facade) Loaded(extension string) bool      { return f.s.libraryLoaded(extension) }
func (f facade) Encoding() *charset.Set            { return f.s.encoding }
func (f facade) Debug(message string, args ...any) { f.s.Debug(message, args...) }
func (f facade) Locker() kv.Session                { return f.s.kv }
func (f facade) TextSearch() textsearch.Loader     { return textsearch.New(f) }

func (f facade) ForMaintenance(owner types.OID) (restore func()) { return f.s.forMaintenance(owner) }

func (f facade) Settings() *guc.Values                          { return &f.s.vars }
func (f facade) Maintenance() maintenance.Runner                { return f.s.Maintenance() }
func (f facade) Scripts() *extscript.Installer                  { return &f.s.scripts }
func (f facade) Events() *eventtrigger.State                    { return &f.s.events }
func (f facade) Replication() *replication.Backend              { return &f.s.replication }
func (f facade) Host() ext.Host                                 { return f.s.engine.Host }
func (f facade) NodeContext() context.Context                   { return f.s.engine.Context }
func (f facade) TableStats() *tablestats.Node                   { return &f.s.engine.tables }
func (f facade) IsDryRun() bool                                 { return f.s.engine.dryRun != nil }
func (f facade) Queried() bool                                  { return f.s.queried }
func (f facade) MarkQueried()                                   { f.s.queried = true }
func (f facade) Translate(ctx context.Context, err error) error { return f.s.translate(ctx, err) }
func (f facade) AsTableOwner(owner types.OID) func()            { return f.s.forConstraint(owner) }
func (f facade) LockRelations(ctx context.Context, uses []logical.Use) error {
	return f.s.lockRelations(ctx, uses)
}

func (f facade) HasLed() bool { return f.s.engine.role.sure.Load() != nil }
func (f facade) BackendOf(pid int32) *stats.Backend {
	if s := f.s.engine.session(pid); s != nil {
		return &s.backend
	}
	return nil
}

func (f facade) MarkMomentary() { f.s.lifts.momentary = true }

func (f facade) LargeObjects() *lo.Descriptors    { return &f.s.largeObjects }
func (f facade) Sequences() *sequence.Cache       { return &f.s.sequences }
func (f facade) Subscribers() *subscriber.Workers { return f.s.engine.Replication.Subscribers }
func (f facade) OwnCatalogOnly() bool             { return f.s.current().ownCatalog }
func (f facade) HighestRow(storage uint32) (uint64, error) {
	return f.s.engine.rows.Highest(f.s.txn, storage)
}

func (f facade) CheckWritable(c catalog.Snapshot, uses []logical.Use) error {
	return f.s.writable(c, uses)
}
func (f facade) WithDDLHooks(ctx context.Context, sql string, node *pg.Node, run func() (string, error)) (string, error) {
	return f.s.withDDLHooks(ctx, sql, node, run)
}

func (f facade) Follows() bool          { return f.s.engine.Follows() }
func (f facade) FollowsLeader() bool    { return f.s.engine.followsLeader() }
func (f facade) IsMember() bool         { return f.s.engine.Cluster != nil && f.Member() != nil }
func (f facade) IsFragment() bool       { return f.s.kind == admission.FragmentWorker }
func (f facade) CatalogChanged() uint64 { return f.s.engine.role.changed.Load() }
func (f facade) ArchiveStandby() replication.Standby {
	if r := &f.s.engine.Replication; r.OnStandby() {
		return r.Standby
	}
	return nil
}

func (f facade) Follower() *follower.State { return &f.s.standby }
func (f facade) ImportSnapshot(ctx context.Context, name string) error {
	return f.s.engine.exports.Import(ctx, f, name)
}

func (f facade) NodeSettings() knob.Source { return f.s.engine.Configuration }

func (f facade) CreateTempSchema(ctx context.Context) (types.OID, error) { return f.s.temp.Create(ctx) }

func (f facade) ResetPlanner() { f.s.plans.epoch = 0 }
func (f facade) Steer(a *plan.Asked) {
	a.Gather, a.Setup, a.Rows = f.s.current().gather, f.s.planning().setup, !f.s.current().columnar
}

func (f facade) SetEncoding(client *charset.Set)    { f.s.encoding = client }
func (f facade) CheckCopyFile(n *pg.CopyStmt) error { return serverfile.New(f).CheckCopy(n) }
func (f facade) FileStore(c catalog.Snapshot, reader string, interrupt func() error) files.Store {
	return filesource.Store(f, c, reader, interrupt)
}
func (f facade) PlanQuery(c catalog.Snapshot, q *logical.Query) (*plan.Plan, error) {
	return f.s.planQuery(c, q, nil, false)
}
func (f facade) BindLocked(ctx context.Context, bind func(catalog.Snapshot) ([]logical.Use, error)) (catalog.Snapshot, error) {
	return f.s.locked(ctx, bind)
}

func (f facade) InOneSnapshot(fn func() error) error { return language(f).inOneSnapshot(fn) }
func (f facade) InferringBinder(sql string, c catalog.Snapshot, params []*types.Type) *bind.Binder {
	return f.s.binder(sql, c, params, true)
}

func (f facade) Routines() simulate.Routines { return &routines{s: f.s} }

func (f facade) ClientMasked() bool {
	snapshot, err := f.s.snapshot()
	return err != nil || f.s.clientMasked(f.MaskPolicy(snapshot))
}

func (f facade) TraceHook() tracer.Hook { return f.s.current().trace }
func (f facade) Sampler() *rand.Rand    { return f.s.log.sampler }
func (f facade) DetachProfiles() {
	for _, x := range f.s.active {
		x.profile.Detach()
	}
}

func (f facade) StartSpan(name string) *tracer.Span { return f.s.startSpan(name) }
func (f facade) NoticeWithStatement(e *pgerr.Error) {
	f.s.log.hideStatement = true
	f.s.notice(e)
	f.s.log.hideStatement = false
}
