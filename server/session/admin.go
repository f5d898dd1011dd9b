package session

import (
	"cmp"
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext/datapunk"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/auth/login"
	"datapunk/server/command/admin"
	"datapunk/server/command/ddlcmd"
	"datapunk/server/maintenance/integrity"
	"datapunk/server/pgwire/client"
	"datapunk/server/session/snapshots"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/charset"
)

// Admin implements datapunk.Session.
func (x extSession) Admin() datapunk.Admin { return x.s.admin(x.s.env.Eval.Context) }

func (s *Session) admin(ctx context.Context) *admin.Admin {
	e := s.engine
	return admin.New(ctx, &s.envs.admin, admin.Node{Store: e.Store(), Settings: e.Configuration, Maintenance: &e.Maintenance,
		Cluster: e.Cluster, Backups: e.Backups, Integrity: e.Integrity})
}

// Store returns the engine's data as a source of restores.
func (e *Engine) Store() admin.Store {
	return admin.Store{DB: e.DB, Catalog: e.Catalog, OpenReader: e.openReader,
		ReadAt:         func(at kv.Timestamp, fn func(kv.View) error) error { return snapshots.InPast(e.Context, e.DB, at, fn) },
		DropTempTables: func(ctx context.Context) error { return cmp.Or(e.FindOrphans(), e.DropOrphans(ctx)) }}
}

func (s *Session) corruptionError(err error) *pgerr.Error {
	return s.admin(s.env.Context()).CorruptionError(err)
}

// scriptRunner implements admin.ScriptRunner.
type scriptRunner struct{ s *Session }

func (a scriptRunner) Override(setting string) (func(), error) { return a.s.vars.Override(setting) }

func (a scriptRunner) Redirect(to client.Results) func() {
	results, encoding := a.s.results, a.s.env.Encoding
	a.s.results, a.s.env.Encoding = to, charset.Find("UTF8")
	return func() { a.s.results, a.s.env.Encoding = results, encoding }
}

func (a scriptRunner) Refilling(owner types.OID) func() {
	before := a.s.refilling
	a.s.refilling = owner
	return func() { a.s.refilling = before }
}

func (a scriptRunner) RunScript(ctx context.Context, sql string, owner types.OID) error {
	s := a.s
	list, err := parser.Parse(sql)
	for i := 0; i < len(list) && err == nil; i++ {
		if node := list[i].Node; node.GetCopyStmt() != nil || parser.IsQuery(node) { // refill, and setval
			_, err = s.run(ctx, sql, &list[i])
		} else {
			_, err = s.runDDL(ctx, list[i].Text, node, func() (string, error) {
				_, err := ddlcmd.RunFor(ctx, &s.envs.ddl, sql, node, owner)
				return "", err
			})
		}
		if err == nil {
			err = s.finishStatement()
		}
	}
	if err != nil {
		e := pgerr.Of(s.translate(ctx, err))
		e.Position = 0
		return e
	}
	return nil
}

func (a scriptRunner) Attempt(ctx context.Context, run func() error) (failure, err error) {
	s := a.s
	at := len(s.savepoints)
	s.mark("")
	defer s.release(at)
	if failure = run(); failure == nil || ctx.Err() != nil {
		return nil, failure
	}
	return failure, s.backTo(at)
}

// pastReader implements admin.Reader.
type pastReader struct{ *Session }

func (r pastReader) Catalog() (catalog.Snapshot, error) { return r.snapshot() }

// openReader opens a superuser session for a restore. It does not count towards the connection limits, and ignores
// the settings of roles and databases.
func (e *Engine) openReader(database types.OID, at kv.Timestamp, searchPath string) (admin.Reader, error) {
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return nil, err
	}
	d, _ := shared.Get(desc.ClassDatabase, database).(*desc.Database)
	if d == nil {
		return nil, pgerr.New(pgerr.UndefinedDatabase, "the current database did not exist then").WithHint("Use datapunk.restore_database.")
	}
	s, err := e.open(e.PID(), login.RestoreWorker, shared.Role(desc.Superuser).Name, d.Name, map[string]string{"search_path": searchPath, "client_encoding": "UTF8",
		"datestyle": "ISO", "intervalstyle": "postgres", "extra_float_digits": "3", "statement_timeout": "0", "standard_conforming_strings": "on",
		"lc_monetary": "C", "row_security": "off", "quote_all_identifiers": "off", "default_transaction_isolation": "read committed"})
	if err == nil {
		s.past.Fixed = at
		s.vars.Invalidate()
	}
	return pastReader{s}, err
}

// Objects lists the owners of all storages.
func (e *Engine) Objects() integrity.Objects {
	return integrity.List(e.Catalog, &e.Maintenance.Segments)
}

// Rebuild rebuilds derived data of the session's database.
func (s *Session) Rebuild(ctx context.Context, o integrity.Object) error {
	return s.statement(ctx, func(ctx context.Context) error {
		s.begin()
		defer s.end()
		return s.admin(ctx).Rebuild(o)
	})
}
