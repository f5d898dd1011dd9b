package session

import (
	"cmp"
	"context"
	"strings"
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/executor/procedure"
	"datapunk/ext"
	"datapunk/ext/engine/dryrun"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/server/client"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types"
	"datapunk/types/vector"
)

// dryRun implements dryrun.Session. dryrun_skip.go has what it does not execute.
type dryRun struct {
	s       *Session
	store   *dryrun.Store
	guessed bool // the statement has got null instead of the result of a user's function
}

// DryRun opens the only session of a private engine.
func (x extSession) DryRun() (dryrun.Session, error) {
	caller, node := x.s, x.s.engine
	d := &dryRun{store: dryrun.NewStore()}
	d.store.OnLock = d.skipForeignTable
	e := &Engine{dryRun: d, DB: d.store, Catalog: node.Catalog.Fork(d.store, caller.database.OID, caller.writer), PIDs: new(atomic.Int32),
		Context: node.Context, Functions: node.Functions, System: node.System, Now: node.Now, Entropy: node.Entropy, Aside: node.Aside,
		Verifier: node.Verifier, Zone: node.Zone, Configuration: node.Configuration, Memory: node.Memory, Temporary: node.Temporary, Start: node.Start}
	e.Cores.Store(1)
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return nil, err
	}
	login := cmp.Or(shared.Role(caller.login.OID), caller.login) // it may have been renamed
	if d.s, err = e.Init().open(caller.pid, extensionWorker, login.Name, caller.database.Name, nil); err != nil {
		return nil, err
	}
	d.inherit(caller)
	return d, nil
}

// inherit copies the caller's state. A dry run is writable and in the present even if the caller is not.
func (d *dryRun) inherit(caller *Session) {
	s := d.s
	s.Attach(&client.Local{})
	s.env.Context, s.env.Routines, s.stmtTime = caller.env.Context, nullRoutines{&routines{s: s}, d}, caller.stmtTime
	s.temp = caller.temp.For(facade{s})
	set := func(name, value string) { _ = s.vars.SetInitial(name, value, "override") } // a value that is no longer valid is left out
	for name, value := range caller.vars.All() {
		if !strings.HasPrefix(name, "transaction_") && name != "datapunk.as_of" && name != "role" && value != s.Setting(name) {
			set(name, value)
		}
	}
	_ = s.vars.Set("role", knob.Role.In(caller), false) // after session_authorization, which resets it
	set("default_transaction_read_only", "off")
	s.vars.Commit()
	s.user, s.acting = caller.user, caller.acting
	s.log.onNotice = func(e *pgerr.Error) {
		if loudness(e.Severity) >= loudness("notice") && s.scripts.Name() == "" {
			d.store.Effects.Notices = append(d.store.Effects.Notices, e)
		}
	}
	for name, p := range caller.statements {
		s.statements[name] = &Prepared{sql: p.sql, statement: p.statement, Params: p.Params}
	}
}

func (d *dryRun) Close()                             { d.s.Close() }
func (d *dryRun) Catalog() (catalog.Snapshot, error) { return d.s.snapshot() }

func (d *dryRun) Binder(sql string, params ...*types.Type) (*bind.Binder, error) {
	snapshot, err := d.s.snapshot()
	if err != nil {
		return nil, err
	}
	return d.s.binder(sql, snapshot, params, false), nil
}

func (d *dryRun) Parse(sql string) (string, []parser.Statement, error) {
	sql, err := d.s.conformed(sql)
	if err != nil {
		return "", nil, err
	}
	list, err := d.s.parse(sql)
	return sql, list, err
}

func (d *dryRun) Compile(c *function.Call) (*procedure.Program, error) { return d.s.calls.Compile(c) }

func (d *dryRun) Within(f *function.Func, fn func() error) (err error) {
	s := d.s
	s.begin()
	s.mark("")
	defer func(at int, block bool) {
		err = cmp.Or(err, s.backTo(at))
		s.savepoints, s.block = s.savepoints[:at], block
	}(len(s.savepoints)-1, s.block)
	s.block = true
	leave, err := s.assume(f)
	if err != nil {
		return err
	}
	if leave != nil {
		defer leave()
	}
	return fn()
}

func (d *dryRun) Run(sql string, st *parser.Statement) (dryrun.Effects, error) {
	s, ctx := d.s, d.s.env.Context
	d.store.Reset()
	d.guessed, s.log.node = false, st.Node
	run := func() error { return pgerr.Guard(func() error { return d.execute(ctx, sql, st) }) }
	var err error
	if s.block && st.Node.GetTransactionStmt() == nil && st.Node.GetVariableSetStmt() == nil {
		err = language{s}.Within(run)
	} else {
		err = run()
	}
	if s.passOn(); !s.block {
		if err == nil {
			err = s.holdCursors(ctx)
		}
		if s.closePortals(); err == nil {
			err = s.commit(ctx)
		}
		s.end()
	}
	return d.store.Effects, d.classify(ctx, err)
}

// execute runs a statement. A query may have parameters, whose types are inferred.
func (d *dryRun) execute(ctx context.Context, sql string, st *parser.Statement) error {
	s := d.s
	if !parser.IsQuery(stmt.SelectInto(st.Node)) {
		if _, err := s.run(ctx, sql, st); err != nil {
			return err
		}
		return s.finishStatement()
	}
	p := &Prepared{sql: sql, statement: st, anyValues: true}
	if _, err := s.analyzeQuery(p, st.Node, nil); err != nil {
		return err
	}
	var params []*vector.Vector
	for _, t := range p.Params {
		params = append(params, vector.NullConst(t))
	}
	x, err := s.prepareIn(ctx, p, st.Node, params)
	if err != nil {
		return err
	}
	defer x.close()
	return x.unreadable
}

// classify replaces an error that the dry run itself may have caused.
func (d *dryRun) classify(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	e := pgerr.Of(d.s.translate(ctx, err))
	if _, noSession := ext.SessionOf(&d.s.env); e.Message == pgerr.Of(noSession).Message {
		return dryrun.Skip("contact other servers or use the state of extensions")
	}
	if e.Code == pgerr.UndefinedObject && (strings.HasPrefix(e.Message, "large object") || strings.HasPrefix(e.Message, "prepared transaction")) {
		return dryrun.Skip("see large objects or prepared transactions")
	}
	if d.guessed && !strings.HasPrefix(string(e.Code), "427") && e.Code != pgerr.InsufficientPrivilege {
		return errSkippedRoutine()
	}
	return e
}
