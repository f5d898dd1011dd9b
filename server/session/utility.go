package session

import (
	"context"
	"errors"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/call"
	"datapunk/server/governor"
	"datapunk/server/locking"
	"datapunk/server/maintenance"
	"datapunk/server/matview"
	"datapunk/server/setting"
	"datapunk/server/textsearch"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types"
)

// utility runs what is no query.
func (s *Session) utility(ctx context.Context, sql string, st *parser.Statement) (string, error) {
	if err := s.unrestricted(st.Node); err != nil {
		return "", err
	}
	if d := s.engine.dryRun; d != nil {
		if handled, err := d.intercept(sql, st.Node); handled {
			return "", err
		}
	}
	switch n := st.Node.Node.(type) {
	case *pg.Node_VariableSetStmt:
		return s.variableSet(ctx, n.VariableSetStmt)
	case *pg.Node_LoadStmt:
		return "LOAD", s.load(n.LoadStmt.Filename)
	case *pg.Node_AlterSystemStmt:
		return "ALTER SYSTEM", s.vars.AlterSystem(n.AlterSystemStmt.Setstmt)
	case *pg.Node_VariableShowStmt:
		return "SHOW", s.vars.Show(n.VariableShowStmt.Name)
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
		return s.prepareStatement(ctx, sql, st.Text, n.PrepareStmt)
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
		return locking.New(facade{s}).LockTable(ctx, sql, n.LockStmt)
	case *pg.Node_CopyStmt:
		return s.copyStmt(ctx, sql, st)
	case *pg.Node_VacuumStmt:
		return s.Maintenance().Vacuum(ctx, sql, n.VacuumStmt)
	case *pg.Node_ReindexStmt:
		return s.events.Run(ctx, st.Node, func() (string, error) {
			return s.Maintenance().Reindex(ctx, sql, n.ReindexStmt, s.events.RecordObject)
		})
	case *pg.Node_ClusterStmt:
		return s.Maintenance().Cluster(ctx, sql, n.ClusterStmt)
	}
	if what := stmt.NonTransactional(st.Node); what != "" {
		if err := s.alone(what); err != nil {
			return "", err
		}
	}
	return s.runDDL(ctx, st.Text, st.Node, func() (string, error) { return s.definition(ctx, sql, st) })
}

// definition runs a statement that changes the catalog.
func (s *Session) definition(ctx context.Context, sql string, st *parser.Statement) (string, error) {
	s.begin()
	if n := st.Node.GetCreateSchemaStmt(); n != nil && len(n.SchemaElts) > 0 {
		return s.createSchema(ctx, sql, n)
	}
	if n := st.Node.GetImportForeignSchemaStmt(); n != nil {
		return ddlbind.ImportTag, s.importSchema(ctx, sql, n)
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
			return s.Maintenance().CreateConcurrently(ctx, w, u)
		}
	case *logical.Drop:
		if u.Concurrently {
			return s.Maintenance().DropConcurrently(ctx, w, u)
		}
		if len(u.Objects) == 1 && u.Objects[0].Class == desc.ClassSubscription {
			return s.replication.DropSubscription(ctx, w, u)
		}
	case *logical.Alter:
		for _, a := range u.Actions {
			if d, ok := a.(*logical.Detach); ok && d.Concurrently {
				return s.Maintenance().DetachConcurrently(ctx, w, u, d)
			}
		}
	case *logical.CreatePlain:
		if u.Object.ID().Class == desc.ClassSubscription {
			return s.replication.CreateSubscription(ctx, w, u)
		}
	case *logical.AlterPlain:
		if u.Refresh != nil {
			return s.replication.AlterSubscription(ctx, w, u)
		}
	}
	return x.RunOrRebind(change)
}

// ddl makes an executor of changes to the catalog.
func (s *Session) ddl(ctx context.Context, w catalog.Writer) *ddl.Executor {
	if s.calls.Depth() > 0 {
		s.task().StopReclaiming() // an index expression may create and fill tables
	}
	env := s.env
	env.Context, env.Functions = ctx, s.functions(w.Snapshot())
	return s.events.Observe(ctx, s.scripts.Observe(&ddl.Executor{MemoryLimit: s.engine.Memory.Limit(), Context: ctx, Txn: s.txn, Writer: w, Database: s.database.OID, User: s.user.OID, SessionUser: s.sessionUser().OID, OuterUser: s.outerUser().OID, LockTimeout: s.current().lockTimeout,
		Notice: s.notice, Bind: s.binder, Env: &env, Session: operators{s}, Tally: s.tally, Progress: &s.backend.Progress, Indexing: stmt.IndexCommand(s.log.node), SearchPath: func() []types.OID { return s.searchPath(w.Snapshot(), true) },
		ForOwner: s.forOwner, ForMaintenance: s.forMaintenance, Tablespaces: s.engine.Tablespaces, VolatileError: s.engine.dryRun.volatileError(),
		Sequences: &s.sequences, Catalog: s.engine.Catalog, Verifier: s.verifier, Sessions: others{s},
		CheckSetting: s.checkStoredSetting, CheckProcedure: s.calls.Check, CheckDictionary: textsearch.New(facade{s}).Check,
		Under:             func(config []string) (func(), error) { return s.vars.OverrideAll(config, nil) },
		InheritedSettings: s.loginQuotas,
		RefreshView: func(schema, name string) error {
			_, err := matview.Refresh(ctx, facade{s}, "", &pg.RefreshMatViewStmt{Relation: &pg.RangeVar{Schemaname: schema, Relname: name, Location: -1}})
			return err
		},
		StoredObject: governor.DescribeGroup,
		Emptying:     s.incremental().Retract,
		CheckLabel:   s.checkLabel,
		PinSequence:  s.sequences.Pin,
		CopyCells:    func(source kv.Txn, from, to uint32) error { return s.sequences.CopyCells(ctx, source, from, to) }, TempSchema: func() (types.OID, error) { return s.temp.Create(ctx) }, Temporary: s.temp.Find(w.Snapshot().Schema)})).Careful()
}

func (s *Session) variableSet(ctx context.Context, n *pg.VariableSetStmt) (string, error) {
	s.vars.BeginImplicit()
	switch n.Kind {
	case pg.VariableSetKind_VAR_RESET_ALL:
		return "RESET", s.vars.ResetAll(false)
	case pg.VariableSetKind_VAR_RESET:
		return "RESET", s.vars.Reset(n.Name)
	case pg.VariableSetKind_VAR_SET_DEFAULT:
		return "SET", s.vars.Reset(n.Name)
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
			if err := s.vars.Set(name, parser.ConstText(d.Arg), n.Name == "TRANSACTION"); err != nil {
				return "", err
			}
		}
		return "SET", nil
	case pg.VariableSetKind_VAR_SET_CURRENT:
		if d := setting.Find(n.Name); d != nil {
			return "SET", s.vars.Set(d.Name, s.Setting(d.Name), n.IsLocal)
		}
		value, _, err := s.vars.Get(n.Name, false)
		if err != nil {
			return "", err
		}
		return "SET", s.vars.Set(n.Name, value, n.IsLocal)
	}
	if n.IsLocal && !s.inBlock() { // in a pipeline it holds until Sync all the same
		s.notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.NoActiveSqlTransaction, Message: "SET LOCAL can only be used in transaction blocks"})
	}
	return "SET", s.vars.Set(n.Name, ddlbind.SettingValue(n), n.IsLocal)
}

// load is LOAD, which does nothing for the libraries of extensions that are built in: there are no others.
func (s *Session) load(file string) error {
	name := libraryName(file)
	_, known := s.engine.Functions.Symbol(file, "")
	switch {
	case !s.superuser() && !strings.HasPrefix(file, "$libdir/plugins/"):
		return pgerr.Newf(pgerr.InsufficientPrivilege, "access to library \"%s\" is not allowed", file)
	case name == hintPlan:
		s.hinting.loaded = true
		s.addLibrary(name)
		return nil
	case ext.Find(name) != nil && ext.Find(name).NeedsLoad:
		s.addLibrary(name)
		return nil
	case known, name == "plpgsql":
		return nil
	}
	if err := ddlbind.LibraryName(file); err != nil {
		return err
	}
	return pgerr.Newf(pgerr.UndefinedFile, "could not access file \"%s\": No such file or directory", file)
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
		if err := s.vars.ResetAll(true); err != nil {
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

// Maintenance returns the runner of maintenance commands in this session.
func (s *Session) Maintenance() maintenance.Runner { return s.engine.Maintenance.Runner(facade{s}) }
