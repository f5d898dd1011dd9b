package admin

import (
	"cmp"
	"io"
	"slices"
	"strconv"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/backup"
	"datapunk/server/pgwire/client"
	"datapunk/types"
	"datapunk/types/format"
)

// restoreSettings hold while a table is recreated, so that its definition and values are read as they were written.
var restoreSettings = []string{"search_path=pg_catalog, pg_temp", "array_nulls=on", "standard_conforming_strings=on", "xmloption=content",
	"datapunk.default_organization=key"}

// tableRestore is the state of recreateTable.
type tableRestore struct {
	*Admin
	from         Reader
	then, before catalog.Snapshot // of from, and of s before the first step
	local        *client.Local
	path         string    // the caller's search_path, on which the bodies of functions may rely
	copies       bool      // the table gets a new name and belongs to the caller
	acceptsLoss  bool      // parts that cannot be made are left out
	owner        types.OID // as whom the user code of the current step runs
	last         []string  // statements that revoke temporary grants
}

// recreateTable copies a table from a Reader, in the current transaction.
func (a *Admin) recreateTable(from pastTables, table types.OID, newName string, acceptsLoss bool) error {
	if from.temporary != nil {
		if err := a.prepareRestored(*from.temporary, a.env.Database.OID, table); err != nil {
			return err
		}
	}
	then, err := from.Catalog()
	if err != nil {
		return err
	}
	r := then.Relation(table)
	if r == nil || r.Kind != desc.Table || r.OID < desc.FirstUser || r.Persistence == desc.Temp {
		return pgerr.New(pgerr.WrongObjectType, "only a table that is not temporary can be restored")
	}
	if newName != "" {
		schema, name, err := tableName(newName)
		if err != nil {
			return err
		}
		newName = format.QuoteIdent(cmp.Or(schema, then.Schema(r.Schema).Name)) + "." + format.QuoteIdent(name)
	}
	before, err := a.env.Catalog()
	if err != nil {
		return err
	}
	m := &tableRestore{Admin: a, from: from, then: then, before: before, acceptsLoss: acceptsLoss,
		local: &client.Local{OnNotice: a.env.Results().Notice}, path: setting.SearchPath.In(a.env)}
	if err := m.checkOwner(r, r.Owner); err != nil {
		return err
	}
	if m.copies = newName != ""; !m.copies {
		if err := cmp.Or(m.refuseOrphanedCode(r), m.refuseSubscribed(r)); err != nil {
			return err
		}
	}
	from.Format().Later = m.laterTypes(r)
	steps, err := queryTexts(a.ctx, from, `SET search_path = ''; SET datapunk.show_organization = always; SET datapunk.default_organization = key;
		BEGIN ISOLATION LEVEL REPEATABLE READ; `+backup.TableSteps(table, newName))
	if err != nil {
		return err
	}
	defer a.env.Redirect(m.local)()
	settings := restoreSettings
	if a.env.Superuser() { // event triggers have seen the table before; other roles must not be able to bypass triggers
		settings = slices.Concat(settings, []string{"session_replication_role=replica"})
	}
	if newName == "" {
		settings = slices.Concat(settings, []string{"default_tablespace=", "default_table_access_method=heap"})
	}
	for _, setting := range settings {
		restore, err := a.env.Override(setting)
		if err != nil {
			return err
		}
		defer restore()
	}
	for _, step := range steps {
		oid, _ := strconv.ParseUint(step[1], 10, 32)
		if err := m.checkOwner(r, cmp.Or(types.OID(oid), r.Owner)); err != nil {
			return err
		}
		owner, err := m.role(cmp.Or(types.OID(oid), r.Owner))
		if m.owner = privilege.DatabaseOwner; owner != nil {
			m.owner = owner.OID
		}
		if err == nil {
			err = m.step(step[0], owner, step[2], step[3])
		}
		if pgerr.Is(err, pgerr.DuplicateTable) && newName == "" && pgerr.Of(err).Hint == "" {
			return pgerr.Of(err).WithHint("Give it a new_name.")
		} else if err != nil {
			return err
		}
	}
	if err := m.keepMasked(r, newName); err != nil {
		return err
	}
	if err := m.confine(r, newName); err != nil {
		return err
	}
	for _, statement := range m.last {
		if err := m.run(statement); err != nil {
			return err
		}
	}
	return m.restoreObjects(r)
}

// restoreObjects brings back the policies, pipelines and other objects of a table that keeps its name.
func (m *tableRestore) restoreObjects(table *desc.Relation) error {
	if m.copies {
		return nil
	}
	return m.from.Do(m.ctx, func(past ext.Session) error {
		view, err := past.Store().View(m.ctx)
		if err != nil {
			return err
		}
		defer view.Close()
		return object.Undrop(m.env.ExtensionSession, object.Source{Session: past, Catalog: m.then, View: view}, table.OID, m.leaveOut)
	})
}

// checkOwner requires the privileges of the role that owned a table or a part of it, and of the role that has its name now: the
// caller gets the rows, and user code runs as that role.
func (m *tableRestore) checkOwner(table *desc.Relation, owner types.OID) error {
	if m.env.Superuser() {
		return nil
	}
	if now, _ := m.role(owner); now != nil && now.OID == owner && privilege.Inherits(m.before, m.env.User.OID, owner) {
		return nil
	}
	return pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of table %s and of all its parts to restore it", table.Name)
}

// role finds today's role for an OID of then, by its name. It is nil if the role is gone.
func (m *tableRestore) role(oid types.OID) (*desc.Role, error) {
	old, now := m.then.Role(oid), m.before.Role(oid)
	if old == nil {
		return now, nil
	}
	namesake, _ := m.before.Find(old.Lookup()).(*desc.Role)
	if namesake == nil && m.copies {
		return nil, nil
	}
	if namesake == nil && now != nil && !now.Superuser { // it would not get the table, so it could not fill it
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "role \"%s\" has the OID that role \"%s\" had then", now.Name, old.Name).
			WithHint("If it is the same role, give it its old name for the restore.")
	}
	return namesake, nil
}

// refuseOrphanedCode refuses a table whose owner is gone if its indexes or statistics call user code. The table would belong to
// the caller, and maintenance would run that code as a superuser.
func (m *tableRestore) refuseOrphanedCode(root *desc.Relation) error {
	for _, r := range root.InheritanceTree(m.then) {
		if owner, err := m.role(r.Owner); err != nil {
			return err
		} else if owner == nil && maintainsUserCode(m.then, r) {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the owner of table \"%s\" does not exist any more", r.Name).
				WithDetail("Expressions of its indexes or statistics would run with your privileges.").
				WithHint("Create role \"%s\" again, or give the table a new_name.", m.then.Role(r.Owner).Name)
		}
		if root.Partition == nil {
			break
		}
	}
	return nil
}

// maintainsUserCode reports whether an index or the partition key of a table names a user's function, operator or type, or
// whether the table has statistics on expressions, which need not be immutable.
func maintainsUserCode(c catalog.Snapshot, table *desc.Relation) bool {
	if table.Partition != nil && slices.ContainsFunc(table.Partition.Keys, func(k desc.PartitionKey) bool { return desc.MentionedParts(k.Expr) != nil }) {
		return true
	}
	for _, oid := range table.Indexes {
		def := c.Relation(oid).Index
		if desc.MentionedParts(def.Predicate) != nil || slices.ContainsFunc(def.Keys, func(k desc.IndexKey) bool { return desc.MentionedParts(k.Expr) != nil }) {
			return true
		}
	}
	for o := range c.All(desc.ClassStatisticsObject) {
		if o := o.(*desc.StatisticsObject); o.Relation == table.OID && len(o.Exprs) > 0 {
			return true
		}
	}
	return false
}

// step does a row of backup.TableSteps.
func (m *tableRestore) step(kind string, owner *desc.Role, statement, source string) error {
	switch kind {
	case "m":
		return m.run(statement)
	case "w":
		if owner != nil {
			return m.run(statement)
		}
		m.inform("NOTICE", "the table's owner does not exist any more, so it belongs to you")
		return nil
	case "u":
		return m.grantUsage(owner, statement)
	case "c":
		return m.refill(statement, source)
	case "q":
		rows, err := queryTexts(m.ctx, m.from, source)
		if err != nil {
			return err
		}
		statement, source = statement+rows[0][0], ""
		m.owner = 0 // a sequence has no expressions, and is not the owner's yet
	}
	switch {
	case source != "" && relationNamed(m.before, source) != nil:
		return nil
	case kind == "g":
		oid, _ := strconv.ParseUint(statement, 10, 32)
		return m.regrant(source, m.then, m.then.Relation(types.OID(oid)))
	}
	failure, err := m.env.Attempt(m.ctx, func() error { return m.run(statement) })
	if err != nil || failure == nil {
		return err
	}
	return m.leaveOut(statement, failure)
}

// leaveOut fails for a part of the table that cannot be made, unless the caller has accepted that.
func (m *tableRestore) leaveOut(part string, cause error) error {
	if !m.acceptsLoss {
		return pgerr.Newf(pgerr.Of(cause).Code, "a part of the table cannot be restored: %s", pgerr.Of(cause).Message).WithDetail("%s", part).
			WithHint("Remove the cause, or leave the part out with accept_loss => true.")
	}
	m.env.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.Warning, Message: "a part of the table was left out: " + pgerr.Of(cause).Message, Detail: part})
	return nil
}

// run runs statements. They get the caller's search path only if they miss a name without it.
func (m *tableRestore) run(sql string) error {
	failure, err := m.env.Attempt(m.ctx, func() error { return m.env.RunScript(m.ctx, sql, m.owner) })
	missing := []pgerr.Code{pgerr.UndefinedFunction, pgerr.UndefinedTable, pgerr.UndefinedObject}
	if err != nil || failure == nil || !slices.Contains(missing, pgerr.Of(failure).Code) {
		return cmp.Or(err, failure)
	}
	return m.withPath(sql)
}

func (m *tableRestore) withPath(sql string) error {
	restore, err := m.env.Override("search_path=" + m.path)
	if err != nil {
		return err
	}
	defer restore()
	return m.env.RunScript(m.ctx, sql, m.owner)
}

// grantUsage lets an owner use the schema of its table until the last step. DROP OWNED takes both away.
func (m *tableRestore) grantUsage(owner *desc.Role, schema string) error {
	in, ok := m.before.Find(desc.Lookup{Class: desc.ClassSchema, Name: schema}).(*desc.Schema)
	if owner == nil || !ok || privilege.Uses(m.before, owner.OID, in) {
		return nil
	}
	what, who := " USAGE ON SCHEMA "+format.QuoteIdent(schema), format.QuoteIdent(owner.Name)
	m.last = append(m.last, "REVOKE"+what+" FROM "+who)
	return m.run("GRANT" + what + " TO " + who)
}

// refill gives a table the rows of a COPY TO of then. Generated columns are plain ones meanwhile: computed again, by today's
// functions and settings, they could get other values.
func (m *tableRestore) refill(table, source string) error {
	w, err := m.env.CatalogWriter()
	if err != nil {
		return err
	}
	made := relationNamed(w.Snapshot(), table)
	if made == nil {
		return pgerr.Newf(pgerr.UndefinedTable, "relation %s does not exist", table)
	}
	plain := made.Clone()
	plain.Restoring = true
	for i := range plain.Columns {
		plain.Columns[i].Generated = false
	}
	if err := w.Put(m.ctx, plain); err != nil {
		return err
	}
	defer m.env.Refilling(m.owner)()
	style := m.from.Format()
	defer func(names format.Names) { style.Names = names }(style.Names)
	style.Names = stableNames{style.Names, w.Snapshot()}
	err = m.local.Pipe(func(out io.Writer) error {
		m.from.Attach(&client.Local{Out: out})
		return m.from.Simple(m.ctx, source)
	}, func() error {
		if made.Owner == m.owner { // else domains are the only user code, see CheckDomain
			defer m.env.AsOwner(m.owner)()
		}
		return m.withPath("COPY " + table + " FROM STDIN")
	})
	if err != nil {
		return err
	}
	filled := w.Snapshot().Relation(made.OID).Clone()
	filled.Restoring = false
	m.warnIfPublished(w.Snapshot(), filled)
	for i, c := range made.Columns {
		filled.Columns[i].Generated = c.Generated
	}
	return w.Put(m.ctx, filled)
}

// warnIfPublished says that subscribers do not get the restored rows. A drop is not replicated, so they still have their own.
func (m *tableRestore) warnIfPublished(c catalog.Snapshot, table *desc.Relation) {
	for o := range c.All(desc.ClassPublication) {
		if as, _ := system.PublishedAs(c, o.(*desc.Publication), table); as != nil {
			m.inform("WARNING", "the restored rows of table \"%s\" are not sent to the subscribers of publication \"%s\"", table.Name, o.Lookup().Name)
		}
	}
}

// stableNames writes values of regclass and similar types so that they mean the same object now.
type stableNames struct {
	format.Names
	now catalog.Snapshot
}

var regClasses = map[string]types.OID{"regclass": desc.ClassRelation, "regproc": desc.ClassProc, "regprocedure": desc.ClassProc, "regoper": desc.ClassOperator,
	"regoperator": desc.ClassOperator, "regnamespace": desc.ClassSchema, "regrole": desc.ClassRole, "regconfig": desc.ClassTSConfig}

// RegOut leaves it at the number for an object that is still there, whose name may be ambiguous or another's by now, and for
// a relation that is gone.
func (n stableNames) RegOut(class string, oid types.OID) (string, bool) {
	of := regClasses[class]
	if oid < desc.FirstUser || class == "regtype" && n.now.Type(oid) != nil || of != 0 && n.now.Get(of, oid) != nil {
		return "", false
	}
	name, ok := n.Names.RegOut(class, oid)
	return name, ok && (class != "regclass" || relationNamed(n.now, name) != nil)
}

// laterTypes is format.Context.Later for a table. It warns of attributes whose values do not come back as they were.
func (m *tableRestore) laterTypes(r *desc.Relation) func(*types.Type) *types.Type {
	later := map[types.OID]*types.Type{}
	var visit func(then, now *types.Type)
	visit = func(then, now *types.Type) {
		if then == nil || now == nil || then.OID < desc.FirstUser || then.Kind != now.Kind || later[then.OID] != nil {
			return
		}
		same := then.OID == now.OID // one that was recreated reads the texts as it would those of a dump
		if same {
			later[then.OID] = now
		}
		visit(then.Elem, now.Elem)
		visit(then.Base, now.Base)
		visit(then.Subtype, now.Subtype)
		for at, f := range then.Fields {
			if same {
				at = slices.IndexFunc(now.Fields, func(g types.Field) bool { return g.Number == f.Number })
			}
			if at >= 0 && at < len(now.Fields) {
				g := now.Fields[at]
				if visit(f.Type, g.Type); g.Mod == f.Mod && (g.Type.OID == f.Type.OID || g.Type.Name == f.Type.Name) && (same || g.Name == f.Name) {
					continue
				}
			}
			m.env.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.Warning, Hint: "datapunk.restore_database gives its values as they were.",
				Message: "attribute \"" + f.Name + "\" of type " + then.Name + " was dropped or changed since"})
		}
	}
	for _, c := range r.Columns {
		if t := m.then.Type(c.Type); !c.Dropped && t != nil && t.OID >= desc.FirstUser {
			if t.IsArray() && t.Elem != nil {
				t = t.Elem
			}
			if in := m.before.Find(m.then.Schema(t.Schema).Lookup()); in != nil {
				visit(t, m.before.TypeNamed(in.ID().OID, t.Name))
			}
		}
	}
	return func(t *types.Type) *types.Type { return later[t.OID] }
}

// regrant gives the relation of a name, if it could be made, the grants of one of then.
func (a *Admin) regrant(name string, then catalog.Snapshot, old *desc.Relation) error {
	w, err := a.env.CatalogWriter()
	if err != nil {
		return err
	}
	if r := relationNamed(w.Snapshot(), name); r != nil {
		return a.env.DDL(a.ctx, w).RestoreGrants(r, then, old)
	}
	return nil
}

// relationNamed finds a name with its schema, or returns nil.
func relationNamed(c catalog.Snapshot, name string) *desc.Relation {
	schema, relation, _ := tableName(name)
	if in := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: schema}); in != nil {
		return c.RelationNamed(in.ID().OID, relation)
	}
	return nil
}

// refuseSubscribed refuses a table whose subscription has skipped its changes since it was dropped, and would go on doing so.
func (m *tableRestore) refuseSubscribed(r *desc.Relation) error {
	for o := range m.then.All(desc.ClassSubscribedTable) {
		t := o.(*desc.SubscribedTable)
		subscription, exists := m.before.Get(desc.ClassSubscription, t.Subscription).(*desc.Subscription)
		if exists && slices.ContainsFunc(r.InheritanceTree(m.then), func(member *desc.Relation) bool { return member.OID == t.Relation }) {
			return pgerr.Unsupported("restoring table \"%s\" of subscription \"%s\" under its own name", r.Name, subscription.Name).
				WithDetail("The table would lack the publisher's changes since then.").
				WithHint("Restore it under a new name. To replicate it again, create an empty table and use ALTER SUBSCRIPTION ... REFRESH PUBLICATION.")
		}
	}
	return nil
}
