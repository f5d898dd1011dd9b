package session

import (
	"cmp"
	"context"
	"strings"
	"sync/atomic"

	"datapunk/ext/engine/dryrun"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/sliceutil"
	"datapunk/server/auth/login"
	"datapunk/server/command/simulate"
	"datapunk/server/pgwire/client"
	"datapunk/server/session/message"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types/vector"
)

// dryRun implements simulate.Statements.
type dryRun struct{ s *Session }

// DryRun opens the only session of a private engine.
func (x extSession) DryRun() (dryrun.Session, error) {
	caller, node := x.s, x.s.engine
	d := &simulate.Run{Store: dryrun.NewStore()}
	e := &Engine{dryRun: d, DB: d.Store, Catalog: node.Catalog.Fork(d.Store, caller.env.Database.OID, caller.env.CatalogChanges), PIDs: new(atomic.Int32),
		Context: node.Context, Functions: node.Functions, System: node.System, Now: node.Now, Entropy: node.Entropy, Aside: node.Aside,
		Verifier: node.Verifier, Zone: node.Zone, Configuration: node.Configuration, Memory: node.Memory, Temporary: node.Temporary, Start: node.Start}
	e.Cores.Store(1)
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return nil, err
	}
	loginRole := cmp.Or(shared.Role(caller.login.OID), caller.login) // it may have been renamed
	s, err := e.Init().open(caller.env.PID, login.ExtensionWorker, loginRole.Name, caller.env.Database.Name, nil)
	if err != nil {
		return nil, err
	}
	d.Attach(&s.envs.simulate, dryRun{s})
	s.inherit(caller, d)
	return d, nil
}

// inherit copies the caller's state. A dry run is writable and in the present even if the caller is not.
func (s *Session) inherit(caller *Session, d *simulate.Run) {
	s.Attach(&client.Local{})
	s.env.Eval.Context, s.env.StatementTime = caller.env.Eval.Context, caller.env.StatementTime
	s.temp = caller.temp.For(&s.envs.temp)
	set := func(name, value string) { _ = s.vars.SetInitial(name, value, "override") } // a value that is no longer valid is left out
	for name, value := range caller.vars.All() {
		if !strings.HasPrefix(name, "transaction_") && name != "datapunk.as_of" && name != "role" && value != s.Setting(name) {
			set(name, value)
		}
	}
	_ = s.vars.Set("role", setting.Role.In(caller), false) // after session_authorization, which resets it
	set("default_transaction_read_only", "off")
	s.vars.Commit()
	s.env.User, s.acting = caller.env.User, caller.acting
	s.log.onNotice = func(e *pgerr.Error) {
		if message.ClientRank(e.Severity) >= message.ClientRank("notice") && s.scripts.Name() == "" {
			d.Store.Effects.Notices = append(d.Store.Effects.Notices, e)
		}
	}
	for name, p := range caller.statements {
		s.statements[name] = &Prepared{sql: p.sql, statement: p.statement, Params: p.Params}
	}
}

func (d dryRun) Close() { d.s.Close() }

func (d dryRun) Parse(sql string) (string, []parser.Statement, error) {
	sql, err := d.s.conformed(sql)
	if err != nil {
		return "", nil, err
	}
	list, err := d.s.parse(sql)
	return sql, list, err
}

func (d dryRun) Within(f *function.Func, fn func() error) (err error) {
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

func (d dryRun) Atomically(st *parser.Statement, run func() error) (err error) {
	s, ctx := d.s, d.s.env.Eval.Context
	s.log.node = st.Node
	if s.block && st.Node.GetTransactionStmt() == nil && st.Node.GetVariableSetStmt() == nil {
		err = language{s}.Within(run)
	} else {
		err = run()
	}
	if s.flushNotices(); !s.block {
		if err == nil {
			err = s.holdCursors(ctx)
		}
		if s.closePortals(); err == nil {
			err = s.commit(ctx)
		}
		s.end()
	}
	return err
}

func (d dryRun) Execute(ctx context.Context, sql string, st *parser.Statement) error {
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
	params := sliceutil.Map(p.Params, vector.NullConst)
	x, err := s.prepareIn(ctx, p, st.Node, params)
	if err != nil {
		return err
	}
	defer x.close()
	return x.unreadable
}
