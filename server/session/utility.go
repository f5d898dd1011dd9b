package session

import (
	"context"
	"errors"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/ddl"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/call"
	"datapunk/server/client"
	"datapunk/server/matview"
	"datapunk/server/setting"
	"datapunk/server/textsearch"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

// utility runs what is no query.
func (s *Session) utility(ctx context.Context, sql string, st *parser.Statement) (string, error) {
	if err := s.unrestricted(st.Node); err != nil {
		return "", err
	}
	switch n := st.Node.Node.(type) {
	case *pg.Node_VariableSetStmt:
		return s.variableSet(ctx, n.VariableSetStmt)
	case *pg.Node_LoadStmt:
		return "LOAD", s.load(n.LoadStmt.Filename)
	case *pg.Node_AlterSystemStmt:
		return "ALTER SYSTEM", s.alterSystem(n.AlterSystemStmt.Setstmt)
	case *pg.Node_VariableShowStmt:
		return "SHOW", s.variableShow(n.VariableShowStmt.Name)
	case *pg.Node_DiscardStmt:
		return s.discard(n.DiscardStmt)
	case *pg.Node_DeallocateStmt:
		name := n.DeallocateStmt.Name
		if name == "" {
			clear(s.statements)
			return "DEALLOCATE ALL", nil
		}
		if s.statements[name] == nil {
			return "", noStatement(name)
		}
		delete(s.statements, name)
		return "DEALLOCATE", nil
	case *pg.Node_PrepareStmt:
		return s.prepareStatement(ctx, sql, n.PrepareStmt)
	case *pg.Node_ExecuteStmt:
		return s.executeStatement(ctx, sql, n.ExecuteStmt)
	case *pg.Node_CallStmt:
		return s.call(ctx, sql, n.CallStmt)
	case *pg.Node_DoStmt:
		tag, err := s.do(ctx, sql, n.DoStmt)
		if err != nil && strings.Contains(pgerr.Of(err).Where, "compilation of ") {
			call.PlaceInBody(sql, err)
		}
		return tag, err
	case *pg.Node_DeclareCursorStmt:
		return s.declare(ctx, sql, n.DeclareCursorStmt)
	case *pg.Node_FetchStmt:
		return s.fetch(ctx, n.FetchStmt)
	case *pg.Node_ClosePortalStmt:
		return s.closeCursor(n.ClosePortalStmt)
	case *pg.Node_ExplainStmt:
		return "EXPLAIN", s.explain(ctx, sql, n.ExplainStmt)
	case *pg.Node_ListenStmt:
		return "LISTEN", s.listen(n.ListenStmt.Conditionname)
	case *pg.Node_UnlistenStmt:
		s.begin()
		s.notify.Unlisten(n.UnlistenStmt.Conditionname)
		return "UNLISTEN", nil
	case *pg.Node_NotifyStmt:
		return "NOTIFY", s.notify.Notify(n.NotifyStmt.Conditionname, n.NotifyStmt.Payload)
	case *pg.Node_RefreshMatViewStmt:
		return s.events.Run(ctx, st.Node, func() (string, error) { return matview.Refresh(ctx, facade{s}, sql, n.RefreshMatViewStmt) })
	case *pg.Node_CheckPointStmt:
		return "CHECKPOINT", s.checkpoint()
	case *pg.Node_ConstraintsSetStmt:
		return "SET CONSTRAINTS", s.checks.SetConstraints(n.ConstraintsSetStmt)
	case *pg.Node_LockStmt:
		return s.lockTable(ctx, sql, n.LockStmt)
	case *pg.Node_CopyStmt:
		return s.copyStmt(ctx, sql, st)
	case *pg.Node_VacuumStmt:
		return s.vacuumStmt(ctx, sql, n.VacuumStmt)
	case *pg.Node_ReindexStmt:
		return s.reindexStmt(ctx, sql, n.ReindexStmt)
	case *pg.Node_ClusterStmt:
		return s.clusterStmt(ctx, sql, n.ClusterStmt)
	}
	if what := aloneOnly(st.Node); what != "" {
		if err := s.alone(what); err != nil {
			return "", err
		}
	}
	return s.events.Run(ctx, st.Node, func() (string, error) { return s.definition(ctx, sql, st) })
}

// definition runs a statement that changes the catalog.
func (s *Session) definition(ctx context.Context, sql string, st *parser.Statement) (string, error) {
	s.begin()
	if n := st.Node.GetCreateSchemaStmt(); n != nil && len(n.SchemaElts) > 0 {
		return s.createSchema(ctx, sql, n)
	}
	change, err := s.define(ctx, sql, st.Node)
	if err != nil {
		if st.Node.GetCreateFunctionStmt() != nil {
			call.PlaceInBody(sql, err)
		}
		return "", err
	}
	return change.Tag(), nil
}

// aloneOnly names a statement that may not be part of a transaction block.
func aloneOnly(n *pg.Node) string {
	switch n := n.Node.(type) {
	case *pg.Node_CreatedbStmt:
		return "CREATE DATABASE"
	case *pg.Node_DropdbStmt:
		return "DROP DATABASE"
	case *pg.Node_CreateTableSpaceStmt:
		return "CREATE TABLESPACE"
	case *pg.Node_DropTableSpaceStmt:
		return "DROP TABLESPACE"
	case *pg.Node_IndexStmt:
		if n.IndexStmt.Concurrent {
			return "CREATE INDEX CONCURRENTLY"
		}
	case *pg.Node_DropStmt:
		if n.DropStmt.Concurrent {
			return "DROP INDEX CONCURRENTLY"
		}
	}
	return ""
}

// define runs a statement that changes the catalog, again if what it is about was changed
// before it could be locked.
func (s *Session) define(ctx context.Context, sql string, node *pg.Node) (logical.Utility, error) {
	return s.defineFor(ctx, sql, node, 0)
}

// defineFor is define on behalf of an object's owner, unless that is 0: the statement has the current role's privileges, but all
// expressions that it evaluates run as the owner.
func (s *Session) defineFor(ctx context.Context, sql string, node *pg.Node, owner types.OID) (logical.Utility, error) {
	made, err := s.sequencesOf(ctx, sql, node)
	if err != nil {
		return nil, err
	}
	for {
		change, err := s.defineOnce(ctx, sql, node, made, owner)
		if !errors.Is(err, ddl.ErrChanged) {
			return change, err
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
	}
}

func notReadOnly(tag string) error {
	return pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s in a read-only transaction", tag)
}

// sequencesOf makes the sequences of new columns, which expressions of their table may name.
func (s *Session) sequencesOf(ctx context.Context, sql string, node *pg.Node) ([]logical.Serial, error) {
	create, alter := node.GetCreateStmt(), node.GetAlterTableStmt()
	if create == nil && alter == nil || s.readOnly {
		return nil, nil
	}
	w, err := s.changes()
	if err != nil {
		return nil, err
	}
	b := s.binder(sql, w.Snapshot(), nil, false)
	b.Notice = func(*pgerr.Error) {} // they come when all of the statement is bound
	var of *desc.Relation
	var t *logical.CreateTable
	if create != nil {
		t, err = ddlbind.New(b).Sequences(create)
	} else {
		of, t = ddlbind.New(b).AddedSequences(alter)
	}
	if err != nil || t == nil || t.Serial == nil { // what is wrong is said then too
		return nil, nil
	}
	return t.Serial, s.ddl(ctx, w).SerialSequences(t, of)
}

// withSequences gives a statement the sequences that are there already, in their order.
func withSequences(change logical.Utility, made []logical.Serial) {
	switch u := change.(type) {
	case *logical.CreateTable:
		for i := range made {
			u.Serial[i].Made = made[i].Made
		}
	case *logical.Alter:
		for _, a := range u.Actions {
			if a, ok := a.(*logical.AddColumn); ok && a.Serial != nil && len(made) > 0 {
				a.Serial.Made, made = made[0].Made, made[1:]
			}
		}
	}
}

// defineOnce binds the statement and runs it; made are sequences of a new table that are there already.
func (s *Session) defineOnce(ctx context.Context, sql string, node *pg.Node, made []logical.Serial, owner types.OID) (logical.Utility, error) {
	for _, c := range node.GetAlterTableStmt().GetCmds() {
		if c.GetAlterTableCmd().Def.GetPartitionCmd().GetConcurrent() {
			if err := s.alone("ALTER TABLE ... DETACH CONCURRENTLY"); err != nil {
				return nil, err
			}
		}
	}
	if tag := ddlbind.CommandTag(node); s.readOnly && tag != "" {
		return nil, notReadOnly(tag)
	} else if s.readOnly && node.GetTruncateStmt() != nil {
		return nil, notReadOnly("TRUNCATE TABLE")
	}
	w, err := s.changes()
	if err != nil {
		return nil, err
	}
	b := s.binder(sql, w.Snapshot(), nil, false)
	b.Itself = func(t *logical.CreateTable, text string) (named bool, err error) {
		if named = s.inspect().WillName(w.Snapshot(), t, text); named && t.OID == 0 {
			t.OID, err = w.NewOID(ctx)
		}
		return named, err
	}
	x := s.ddl(ctx, w)
	x.Text = sql
	if owner != 0 { // b and x keep the current role
		defer s.forOwner(owner)()
	}
	change, err := ddlbind.New(b).Bind(node)
	if err != nil && b.WantsTemporary {
		if _, err := s.temp.Create(ctx); err != nil {
			return nil, err
		}
		return s.defineOnce(ctx, sql, node, made, owner)
	}
	if err != nil {
		return nil, err
	}
	if s.readOnly {
		return nil, notReadOnly(change.Tag())
	}
	withSequences(change, made)
	if err := s.checks.CheckNotInUse(change, s.inUse); err != nil {
		return nil, err
	}
	if err := s.inspect().KeepBounds(w.Snapshot(), change); err != nil {
		return nil, err
	}
	s.queried = true
	x.Uses = b.Uses()
	if err := s.change(ctx, x, w, change); err != nil {
		return nil, err
	}
	s.txn.NextCommand()
	s.events.Record(change, ddlbind.CommandTag(node))
	return change, nil
}

func (s *Session) change(ctx context.Context, x *ddl.Executor, w catalog.Writer, change logical.Utility) error {
	switch u := change.(type) {
	case *logical.CreateExtension:
		return s.scripts.Create(ctx, w, u)
	case *logical.UpdateExtension:
		return s.scripts.Update(ctx, w, u)
	case *logical.CreateIndex:
		if u.Concurrently {
			return s.createConcurrently(ctx, w, u)
		}
	case *logical.Drop:
		if u.Concurrently {
			return s.dropConcurrently(ctx, w, u)
		}
		if len(u.Objects) == 1 && u.Objects[0].Class == desc.ClassSubscription {
			return s.unsubscribe(ctx, w, u)
		}
	case *logical.Alter:
		for _, a := range u.Actions {
			if d, ok := a.(*logical.Detach); ok && d.Concurrently {
				return s.detachConcurrently(ctx, w, u, d)
			}
		}
	case *logical.CreatePlain:
		if u.Object.ID().Class == desc.ClassSubscription {
			return s.createSubscription(ctx, w, u)
		}
	case *logical.AlterPlain:
		if u.Refresh != nil {
			return s.alterSubscription(ctx, w, u)
		}
	}
	return x.RunOrRebind(change)
}

// ddl makes an executor of changes to the catalog.
func (s *Session) ddl(ctx context.Context, w catalog.Writer) *ddl.Executor {
	env := s.env
	env.Context, env.Functions = ctx, s.functions(w.Snapshot())
	return s.events.Observe(ctx, s.scripts.Observe(&ddl.Executor{Context: ctx, Txn: s.txn, Writer: w, Database: s.database.OID, User: s.user.OID, SessionUser: s.sessionUser().OID, OuterUser: s.outerUser().OID, LockTimeout: s.current().lockTimeout,
		Notice: s.notice, Bind: s.binder, Env: &env, Session: operators{s}, Tally: s.tally, Progress: &s.progress, Indexing: s.indexing(), SearchPath: func() []types.OID { return s.searchPath(w.Snapshot(), true) },
		ForOwner: s.forOwner, Sequences: &s.sequences, Catalog: s.engine.Catalog, Verifier: s.verifier, Sessions: others{s},
		CheckSetting: s.check, CheckProcedure: s.calls.Check, CheckDictionary: textsearch.New(facade{s}).Check,
		Under:       func(config []string) (func(), error) { return s.under(config, nil) },
		PinSequence: s.sequences.Pin,
		CopyCells:   func(source kv.Txn, from, to uint32) error { return s.sequences.CopyCells(ctx, source, from, to) }, TempSchema: func() (types.OID, error) { return s.temp.Create(ctx) }, Temporary: s.temp.Find(w.Snapshot().Schema)})).Careful()
}

func (s *Session) variableSet(ctx context.Context, n *pg.VariableSetStmt) (string, error) {
	s.tentative = s.txn == nil
	switch n.Kind {
	case pg.VariableSetKind_VAR_RESET_ALL:
		return "RESET", s.resetAll(false)
	case pg.VariableSetKind_VAR_RESET:
		return "RESET", s.reset(n.Name)
	case pg.VariableSetKind_VAR_SET_DEFAULT:
		return "SET", s.reset(n.Name)
	case pg.VariableSetKind_VAR_SET_MULTI:
		if n.Name != "SESSION CHARACTERISTICS" && !s.inBlock() {
			s.notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.NoActiveSqlTransaction, Message: "SET TRANSACTION can only be used in transaction blocks"})
		}
		if n.Name == "TRANSACTION SNAPSHOT" {
			s.begin()
			return "SET", s.takeSnapshot(ctx, parser.ConstText(n.Args[0]))
		}
		for _, a := range n.Args {
			d := a.GetDefElem()
			name := d.Defname
			if n.Name == "SESSION CHARACTERISTICS" {
				name = "default_" + name
			}
			if err := s.set(name, parser.ConstText(d.Arg), n.Name == "TRANSACTION", false); err != nil {
				return "", err
			}
		}
		return "SET", nil
	case pg.VariableSetKind_VAR_SET_CURRENT:
		if d := setting.Find(n.Name); d != nil {
			return "SET", s.set(d.Name, s.Setting(d.Name), n.IsLocal, false)
		}
		value, _, err := settings{s}.Get(n.Name, false)
		if err != nil {
			return "", err
		}
		return "SET", s.set(n.Name, value, n.IsLocal, false)
	}
	if n.IsLocal && !s.inBlock() { // in a pipeline it holds until Sync all the same
		s.notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.NoActiveSqlTransaction, Message: "SET LOCAL can only be used in transaction blocks"})
	}
	return "SET", s.set(n.Name, ddlbind.SettingValue(n), n.IsLocal, false)
}

// load is LOAD, which does nothing for the libraries of extensions that are built in: there are no others.
func (s *Session) load(file string) error {
	name := strings.TrimSuffix(strings.TrimPrefix(file, "$libdir/"), ".so")
	_, known := s.engine.Functions.Symbol(file, "")
	switch {
	case !s.superuser() && !strings.HasPrefix(file, "$libdir/plugins/"):
		return pgerr.Newf(pgerr.InsufficientPrivilege, "access to library \"%s\" is not allowed", file)
	case name == hintPlan:
		s.hinting.loaded = true
		s.epoch++
		return nil
	case known, name == "plpgsql":
		return nil
	}
	if err := ddlbind.LibraryName(file); err != nil {
		return err
	}
	return pgerr.Newf(pgerr.UndefinedFile, "could not access file \"%s\": No such file or directory", file)
}

// alterSystem changes the file of settings for all sessions, which the next reload or start reads.
func (s *Session) alterSystem(n *pg.VariableSetStmt) error {
	if err := s.alone("ALTER SYSTEM"); err != nil {
		return err
	}
	all := n.Kind == pg.VariableSetKind_VAR_RESET_ALL
	switch {
	case s.superuser():
	case all:
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to perform ALTER SYSTEM RESET ALL")
	case !s.granted(n.Name, desc.AlterSystem):
		return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to set parameter \"%s\"", n.Name)
	}
	if all {
		return s.engine.Configuration.change("", nil)
	}
	d := setting.Find(n.Name)
	switch {
	case d == nil:
		return pgerr.Newf(pgerr.UndefinedObject, "unrecognized configuration parameter \"%s\"", n.Name)
	case d.Context == setting.Internal || slices.Contains(unfiled, d.Name):
		return pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed", n.Name)
	case n.Kind != pg.VariableSetKind_VAR_SET_VALUE:
		return s.engine.Configuration.change(n.Name, nil)
	}
	value := ddlbind.SettingValue(n)
	if _, err := s.value(d, value); err != nil {
		return err
	}
	if strings.Contains(value, "\n") {
		return pgerr.New(pgerr.InvalidParameterValue, "parameter value for ALTER SYSTEM must not contain a newline")
	}
	return s.engine.Configuration.change(n.Name, &value)
}

// unfiled are settings that no file may have.
var unfiled = []string{"config_file", "data_directory", "transaction_deferrable", "transaction_isolation", "transaction_read_only", "role", "session_authorization"}

func (s *Session) variableShow(name string) error {
	one := func(cols []client.Column, rows [][]string) error {
		if err := s.results.Columns(cols); err != nil {
			return err
		}
		b := &vector.Batch{N: len(rows)}
		for c := range cols {
			v := vector.New(types.Text, len(rows))
			for r := range rows {
				v.SetString(r, rows[r][c])
			}
			b.Cols = append(b.Cols, v)
		}
		return s.results.Batch(b)
	}
	if strings.EqualFold(name, "all") {
		var rows [][]string
		all := setting.All()
		for i := range all {
			if about := setting.Describe(all[i].Name); about.Category != "" && (s.superuser() || !setting.Private(all[i].Name)) && (all[i].Extension == "" || s.installed(all[i].Extension)) {
				rows = append(rows, []string{all[i].Name, s.show(&all[i]), about.Short})
			}
		}
		return one(showColumns(name), rows)
	}
	if d := setting.Find(name); d != nil {
		if err := s.mayShow(d); err != nil {
			return err
		}
		return one(showColumns(name), [][]string{{s.show(d)}})
	}
	if v, ok := s.settings[strings.ToLower(name)]; ok {
		return one(showColumns(name), [][]string{{v}})
	}
	return pgerr.Newf(pgerr.UndefinedObject, "unrecognized configuration parameter \"%s\"", name)
}

func (s *Session) discard(n *pg.DiscardStmt) (string, error) {
	switch n.Target {
	case pg.DiscardMode_DISCARD_ALL:
		if err := s.alone("DISCARD ALL"); err != nil {
			return "", err
		}
		s.closeCursors()
		clear(s.statements)
		s.notify.UnlistenAll()
		s.kv.UnlockAllAdvisory()
		if err := s.resetAll(true); err != nil {
			return "", err
		}
		if err := s.temp.Drop(s.engine.Context); err != nil {
			return "", err
		}
		s.sequences.Discard()
		return "DISCARD ALL", nil
	case pg.DiscardMode_DISCARD_PLANS:
		return "DISCARD PLANS", nil
	case pg.DiscardMode_DISCARD_SEQUENCES:
		s.sequences.Discard()
		return "DISCARD SEQUENCES", nil
	}
	return "DISCARD TEMP", s.temp.Drop(s.engine.Context)
}
