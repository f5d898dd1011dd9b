package session

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strconv"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/server/backup"
	"datapunk/server/client"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
)

// remakeSettings hold while a table is made again. Its texts have to mean what they meant, and event triggers have done their
// work on it when it was first made.
var remakeSettings = []string{"search_path=pg_catalog, pg_temp", "array_nulls=on", "standard_conforming_strings=on", "xmloption=content",
	"session_replication_role=replica"}

// remaking is a table on its way from a session that reads the past.
type remaking struct {
	s, from      *Session
	then, before catalog.Snapshot // of from, and of s before the first step
	local        *client.Local
	path         string    // the caller's search_path, on which the bodies of functions may rely
	copies       bool      // the table gets a new name and belongs to the caller
	owner        types.OID // as whom the user code of the current step runs
	last         []string  // statements that take back what was lent
}

// transplant makes a table of another session's here, within this one's transaction.
func (s *Session) transplant(ctx context.Context, from *Session, table types.OID, newName string) error {
	then, err := from.snapshot()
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
	before, err := s.snapshot()
	if err != nil {
		return err
	}
	results, encoding := s.results, s.encoding
	m := &remaking{s: s, from: from, then: then, before: before, local: &client.Local{OnNotice: results.Notice}, path: knob.SearchPath.In(s)}
	if m.copies = newName != ""; !m.copies {
		if err := m.refuseOrphanedCode(r); err != nil {
			return err
		}
	}
	from.format.Later = m.laterTypes(r)
	steps, err := from.texts(ctx, `SET search_path = ''; BEGIN ISOLATION LEVEL REPEATABLE READ; `+backup.TableSteps(table, newName))
	if err != nil {
		return err
	}
	defer func() { s.results, s.encoding = results, encoding }()
	s.results, s.encoding = m.local, from.encoding
	settings := remakeSettings
	if newName == "" {
		settings = slices.Concat(settings, []string{"default_tablespace=", "default_table_access_method=heap"})
	}
	for _, setting := range settings {
		restore, err := s.vars.Override(setting)
		if err != nil {
			return err
		}
		defer restore()
	}
	for _, step := range steps {
		oid, _ := strconv.ParseUint(step[1], 10, 32)
		owner, err := m.role(cmp.Or(types.OID(oid), r.Owner))
		if m.owner = privilege.DatabaseOwner; owner != nil {
			m.owner = owner.OID
		}
		if err == nil {
			err = m.step(ctx, step[0], owner, step[2], step[3])
		}
		if pgerr.Is(err, pgerr.DuplicateTable) && newName == "" {
			return pgerr.Of(err).WithHint("Give it a new_name.")
		} else if err != nil {
			return err
		}
	}
	for _, statement := range m.last {
		if err := m.run(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// role finds today's role for an OID of then, by its name. It is nil if the role is gone.
func (m *remaking) role(oid types.OID) (*desc.Role, error) {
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
func (m *remaking) refuseOrphanedCode(root *desc.Relation) error {
	for _, r := range root.Family(m.then) {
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
func (m *remaking) step(ctx context.Context, kind string, owner *desc.Role, statement, source string) error {
	switch kind {
	case "m":
		return m.run(ctx, statement)
	case "w":
		if owner != nil {
			return m.run(ctx, statement)
		}
	case "u":
		return m.lend(ctx, owner, statement)
	case "c":
		return m.refill(ctx, statement, source)
	case "q":
		rows, err := m.from.texts(ctx, source)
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
		return m.s.regrant(ctx, source, m.then, m.then.Relation(types.OID(oid)))
	}
	failure, err := m.s.attempt(ctx, func() error { return m.run(ctx, statement) })
	if failure != nil {
		m.s.notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.Warning, Message: "a part of the table was left out: " + pgerr.Of(failure).Message, Detail: statement})
	}
	return err
}

// run runs statements. They get the caller's search path only if they miss a name without it.
func (m *remaking) run(ctx context.Context, sql string) error {
	failure, err := m.s.attempt(ctx, func() error { return m.runAll(ctx, sql) })
	missing := []pgerr.Code{pgerr.UndefinedFunction, pgerr.UndefinedTable, pgerr.UndefinedObject}
	if err != nil || failure == nil || !slices.Contains(missing, pgerr.Of(failure).Code) {
		return cmp.Or(err, failure)
	}
	return m.withPath(ctx, sql)
}

func (m *remaking) withPath(ctx context.Context, sql string) error {
	restore, err := m.s.vars.Override("search_path=" + m.path)
	if err != nil {
		return err
	}
	defer restore()
	return m.runAll(ctx, sql)
}

// lend lets an owner use the schema of its table until the last step. DROP OWNED takes both away.
func (m *remaking) lend(ctx context.Context, owner *desc.Role, schema string) error {
	in, ok := m.before.Find(desc.Lookup{Class: desc.ClassSchema, Name: schema}).(*desc.Schema)
	if owner == nil || !ok || privilege.Uses(m.before, owner.OID, in) {
		return nil
	}
	what, who := " USAGE ON SCHEMA "+format.QuoteIdent(schema), format.QuoteIdent(owner.Name)
	m.last = append(m.last, "REVOKE"+what+" FROM "+who)
	return m.run(ctx, "GRANT"+what+" TO "+who)
}

// refill gives a table the rows of a COPY TO of then. Generated columns are plain ones meanwhile: computed again, by today's
// functions and settings, they could get other values.
func (m *remaking) refill(ctx context.Context, table, source string) error {
	w, err := m.s.changes()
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
	if err := w.Put(ctx, plain); err != nil {
		return err
	}
	m.s.refilling, m.from.format.Names = m.owner, lastingNames{names{m.from.inspect(), m.from}, w.Snapshot()}
	defer func() { m.s.refilling, m.from.format.Names = 0, names{m.from.inspect(), m.from} }()
	err = m.local.Pipe(func(out io.Writer) error {
		m.from.Attach(&client.Local{Out: out})
		return m.from.Simple(ctx, source)
	}, func() error {
		if made.Owner == m.owner { // else domains are the only user code, see CheckDomain
			defer m.s.forOwner(m.owner)()
		}
		return m.withPath(ctx, "COPY "+table+" FROM STDIN")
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
	return w.Put(ctx, filled)
}

// warnIfPublished says that subscribers do not get the restored rows. A drop is not replicated, so they still have their own.
func (m *remaking) warnIfPublished(c catalog.Snapshot, table *desc.Relation) {
	for o := range c.All(desc.ClassPublication) {
		if as, _ := system.PublishedAs(c, o.(*desc.Publication), table); as != nil {
			m.s.inform("WARNING", "the restored rows of table \"%s\" are not sent to the subscribers of publication \"%s\"", table.Name, o.Lookup().Name)
		}
	}
}

// lastingNames writes values of regclass and its kin so that they mean the same object now.
type lastingNames struct {
	names
	now catalog.Snapshot
}

var lastingClasses = map[string]types.OID{"regclass": desc.ClassRelation, "regproc": desc.ClassProc, "regprocedure": desc.ClassProc, "regoper": desc.ClassOperator,
	"regoperator": desc.ClassOperator, "regnamespace": desc.ClassSchema, "regrole": desc.ClassRole, "regconfig": desc.ClassTSConfig}

// RegOut leaves it at the number for an object that is still there, whose name may be ambiguous or another's by now, and for
// a relation that is gone.
func (n lastingNames) RegOut(class string, oid types.OID) (string, bool) {
	of := lastingClasses[class]
	if oid < desc.FirstUser || class == "regtype" && n.now.Type(oid) != nil || of != 0 && n.now.Get(of, oid) != nil {
		return "", false
	}
	name, ok := n.names.RegOut(class, oid)
	return name, ok && (class != "regclass" || relationNamed(n.now, name) != nil)
}

// laterTypes is format.Context.Later for a table. It warns of attributes whose values do not come back as they were.
func (m *remaking) laterTypes(r *desc.Relation) func(*types.Type) *types.Type {
	later := map[types.OID]*types.Type{}
	var visit func(then, now *types.Type)
	visit = func(then, now *types.Type) {
		if then == nil || now == nil || then.OID < desc.FirstUser || then.Kind != now.Kind || later[then.OID] != nil {
			return
		}
		same := then.OID == now.OID // one that was made anew reads the texts as it would those of a dump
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
			m.s.notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.Warning, Hint: "datapunk.restore_database gives its values as they were.",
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
func (s *Session) regrant(ctx context.Context, name string, then catalog.Snapshot, old *desc.Relation) error {
	w, err := s.changes()
	if err != nil {
		return err
	}
	if r := relationNamed(w.Snapshot(), name); r != nil {
		return s.ddl(ctx, w).RestoreGrants(r, then, old)
	}
	return nil
}

// relationNamed finds a name with its schema, or gives nil.
func relationNamed(c catalog.Snapshot, name string) *desc.Relation {
	schema, relation, _ := tableName(name)
	if in := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: schema}); in != nil {
		return c.RelationNamed(in.ID().OID, relation)
	}
	return nil
}

// runAll runs the statements of a text within the current one. Those that define something run user code as the table's owner.
func (m *remaking) runAll(ctx context.Context, sql string) error {
	s := m.s
	list, err := parser.Parse(sql)
	for i := 0; i < len(list) && err == nil; i++ {
		if node := list[i].Node; node.GetCopyStmt() != nil || parser.IsQuery(node) { // refill, and setval
			_, err = s.run(ctx, sql, &list[i])
		} else {
			_, err = s.events.Run(ctx, node, func() (string, error) {
				_, err := s.defineFor(ctx, sql, node, m.owner)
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

// attempt undoes a step that fails. After err nothing can go on.
func (s *Session) attempt(ctx context.Context, run func() error) (failure, err error) {
	at := len(s.savepoints)
	s.mark("")
	defer s.release(at)
	if failure = run(); failure == nil || ctx.Err() != nil {
		return nil, failure
	}
	return failure, s.backTo(at)
}
