package session

import (
	"context"
	"iter"
	"math/rand/v2"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/executor/ddl"
	"datapunk/executor/spill"
	"datapunk/executor/tally"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/server/call"
	"datapunk/server/client"
	"datapunk/server/member"
	"datapunk/server/setting"
	"datapunk/server/stats"
	"datapunk/server/tablestats"
	"datapunk/server/textsearch"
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
	return f.s.searchPath(snapshot, implicit)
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
	return f.s.promote(ctx, wait, seconds)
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
func (f facade) LeaveStandbySnapshot() { f.s.standby.on = false }
func (f facade) CorruptionError(err error) *pgerr.Error {
	return f.s.admin(f.s.env.Context).CorruptionError(err)
}
func (f facade) PlanOptions(snapshot catalog.Snapshot, params []*vector.Vector, fixed bool) search.Options {
	return f.s.planOptions(snapshot, params, fixed)
}
func (f facade) Partitions(snapshot catalog.Snapshot, p *plan.Plan, params []*vector.Vector) []logical.Use {
	return f.s.partsOf(snapshot, p, params)
}
func (f facade) LockPartitions(ctx context.Context, snapshot catalog.Snapshot, p *plan.Plan, params []*vector.Vector) ([]logical.Use, error) {
	return f.s.lockParts(ctx, snapshot, p, params)
}
func (f facade) Unpruned(snapshot catalog.Snapshot, a *plan.Append, params []*vector.Vector) []types.OID {
	return f.s.unpruned(snapshot, a, params)
}
func (f facade) ChangedSettings() iter.Seq2[string, string] { return f.s.vars.All() }
func (f facade) ApplySetting(d *setting.Setting)            { f.s.apply(d) }
func (f facade) EffectiveValue(d *setting.Setting) string   { return f.s.valueNow(d) }
func (f facade) CheckRoleFixed(name string) error           { return f.s.steadfast(name) }
func (f facade) CheckRole(setting, name string) error       { return f.s.mayBecome(setting, name) }
func (f facade) CheckAsOf(d *setting.Setting, value string) (string, error) {
	return f.s.asOfValue(d, value)
}
func (f facade) Installed(extension string) bool   { return f.s.installed(extension) }
func (f facade) Loaded(extension string) bool      { return f.s.libraryLoaded(extension) }
func (f facade) Encoding() *charset.Set            { return f.s.encoding }
func (f facade) Debug(message string, args ...any) { f.s.Debug(message, args...) }
func (f facade) Locker() kv.Session                { return f.s.kv }
func (f facade) TextSearch() textsearch.Loader     { return textsearch.New(f) }

func (f facade) ForMaintenance(owner types.OID) (restore func()) { return f.s.forMaintenance(owner) }
