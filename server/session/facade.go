package session

import (
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/executor/ddl"
	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/call"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
)

// facade adapts a Session to the Session interfaces of the feature packages, each of which declares and documents the few methods that
// it needs. It is pointer-shaped, so converting it to an interface does not allocate.
type facade struct{ s *Session }

func (f facade) Context() context.Context   { return f.s.env.Context }
func (f facade) PID() int32                 { return f.s.pid }
func (f facade) User() *desc.Role           { return f.s.user }
func (f facade) Database() *desc.Database   { return f.s.database }
func (f facade) Superuser() bool            { return f.s.superuser() }
func (f facade) Setting(name string) string { return f.s.Setting(name) }
func (f facade) Format() *format.Context    { return &f.s.format }
func (f facade) Env() *function.Env         { return &f.s.env }
func (f facade) Notice(e *pgerr.Error)      { f.s.notice(e) }
func (f facade) DB() kv.DB                  { return f.s.engine.DB }
func (f facade) System() *system.Catalog    { return f.s.engine.System }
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
func (f facade) LockRelation(oid types.OID, mode kv.Mode) error {
	return f.s.lockRelations(f.s.env.Context, []logical.Use{{Relation: oid, Mode: uint8(mode)}})
}
func (f facade) InBlock() bool                         { return f.s.inBlock() }
func (f facade) PreventOnStandby(command string) error { return f.s.notOnStandby(command) }
func (f facade) Restricted() bool                      { return f.s.acting == restricted }
func (f facade) Replica() bool                         { return f.s.current().replica }
func (f facade) Calls() *call.Stack                    { return f.s.calls }
func (f facade) Space() *spill.Space                   { return f.s.space() }
func (f facade) TempFiles() *spill.Directory           { return f.s.engine.Temporary }
func (f facade) CheckLargeObject(oid types.OID) error  { return f.s.largeObjects.Exists(oid) }
func (f facade) InExtensionScript() bool               { return f.s.scripts.Name() != "" }
func (f facade) Terminate(why error)                   { f.s.End(why) }
func (f facade) RecordCommand(id desc.ID, tag string)  { f.s.events.RecordObject(id, tag) }
