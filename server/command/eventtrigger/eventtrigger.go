// Package eventtrigger fires event triggers around DDL commands and collects what these create, alter and drop.
package eventtrigger

import (
	"context"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/runtime/call"
	"datapunk/server/runtime/tempschema"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/introspect"
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Calls *call.Stack

	// ObserveDDL returns the function that gets the objects of the command that begins, whether or not there are event triggers;
	// or nil. tag is empty for a dropped object.
	ObserveDDL        func() func(tag, objectType, identity string)
	InExtensionScript func() bool
}

// State tracks the DDL commands that one session is running.
type State struct {
	env     *Env
	current *command // nil unless there are event triggers or an Observer
}

// New returns the State of a session.
func New(env *Env) State { return State{env: env} }

// RecordObject adds an object to pg_event_trigger_ddl_commands.
func (ev *State) RecordObject(id desc.ID, tag string) {
	if h := ev.current; h != nil {
		h.changed = append(h.changed, changedObject{ID: id, tag: tag})
	}
}

// RecordMain is Record under the tag of the running command.
func (ev *State) RecordMain(change logical.Utility) {
	if ev.current != nil {
		ev.Record(change, ev.current.tag)
	}
}

// The objects that a command creates or alters are derived from the descriptors that it writes, and only if the database has event
// triggers.

// command is a statement that event triggers watch.
type command struct {
	outer   *command
	tag     string
	event   string // whose triggers run
	written []desc.Object
	before  catalog.Snapshot
	changed []changedObject
	dropped [][]any
	rewrite types.OID // the table that is about to be written again, and why
	reason  int32
}

// changedObject is a row of pg_event_trigger_ddl_commands. Names are resolved when it is read.
type changedObject struct {
	desc.ID
	tag, objectType string
	scripted        bool // by an extension
}

// recorder records what a statement writes to the catalog.
type recorder struct {
	catalog.Writer
	to *command
}

func (r recorder) Put(ctx context.Context, o desc.Object) error {
	if o.ID().Class != desc.ClassStatistics { // statistics are not objects
		r.to.written = append(r.to.written, o)
	}
	return r.Writer.Put(ctx, o)
}

// Run runs a statement with the event triggers that it sets off.
func (ev *State) Run(ctx context.Context, node *pg.Node, run func() (string, error)) (string, error) {
	tag := ddlbind.CommandTag(node)
	if !ddlbind.FiresEventTriggers(tag) {
		return run()
	}
	ev.env.Begin()
	snapshot, err := ev.env.Catalog()
	observe := ev.env.ObserveDDL()
	if err != nil || snapshot.Count(desc.ClassEventTrigger) == 0 && observe == nil {
		return run()
	}
	h := &command{outer: ev.current, tag: tag, before: snapshot}
	ev.current = h
	defer func() { ev.current = h.outer }()
	if err := ev.fire(ctx, h, "ddl_command_start"); err != nil {
		return "", err
	}
	result, err := run()
	if err != nil {
		return "", err
	}
	if observe != nil {
		if err := ev.report(h, observe); err != nil {
			return "", err
		}
	}
	if len(h.dropped) > 0 {
		if err := ev.fire(ctx, h, "sql_drop"); err != nil {
			return "", err
		}
	}
	return result, ev.fire(ctx, h, "ddl_command_end")
}

// fire runs the triggers of an event, in the order of their names.
func (ev *State) fire(ctx context.Context, h *command, event string) error {
	if !ev.enabled() {
		return nil
	}
	snapshot, err := ev.env.Catalog()
	if err != nil {
		return err
	}
	unfiltered := h.tag != "REINDEX" || compat.ReindexEvents.In(snapshot.Level())
	var list []*desc.EventTrigger
	for o := range snapshot.All(desc.ClassEventTrigger) {
		t := o.(*desc.EventTrigger)
		replica := ev.env.Replica()
		fires := t.Enabled == 'A' || t.Enabled == 'R' && replica || (t.Enabled == 'O' || t.Enabled == 0) && !replica
		if t.Event == event && fires && (t.Tags == nil && unfiltered || slices.Contains(t.Tags, h.tag)) {
			list = append(list, t)
		}
	}
	slices.SortFunc(list, func(a, b *desc.EventTrigger) int { return strings.Compare(a.Name, b.Name) })
	around := h.event
	h.event = event
	defer func() { h.event = around }()
	for _, t := range list {
		ev.env.Eval.Context = ctx
		fn := ev.env.Functions(snapshot).Func(t.Function)
		if err := ev.env.Calls.FireEventTrigger(fn, t.OID, event, h.tag); err != nil {
			return err
		}
		ev.env.Txn.NextCommand()
	}
	return nil
}

// Observe hooks x, so that the running command records its writes, drops and table rewrites.
func (ev *State) Observe(ctx context.Context, x *ddl.Executor) *ddl.Executor {
	h := ev.current
	if h == nil {
		return x
	}
	x.Writer = recorder{x.Writer, h}
	x.Dropping = func(list []ddl.Dropped) error {
		for _, d := range list {
			row, err := ev.droppedRow(d)
			if err != nil {
				return err
			}
			if row != nil {
				h.dropped = append(h.dropped, row)
			}
		}
		return nil
	}
	x.Rewriting = func(table types.OID, why int32) error {
		h.rewrite, h.reason = table, why
		return ev.fire(ctx, h, "table_rewrite")
	}
	return x
}

// droppedRow returns a row of pg_event_trigger_dropped_objects, or nil for an object that is not reported.
func (ev *State) droppedRow(d ddl.Dropped) ([]any, error) {
	if d.Class == desc.ClassStatistics || d.Class == desc.ClassEventTrigger {
		return nil, nil
	}
	c, err := introspect.New(ev.env.Env).Describe(d.Class, d.OID, int32(d.Sub))
	if c == nil || err != nil {
		return nil, err
	}
	schema, name := tempAlias(unquoted(c.Schema)), any(unquoted(c.Name))
	if c.Name == "" || d.Sub != 0 {
		name = nil
	}
	switch d.Class {
	case desc.ClassAttrdef, desc.ClassPolicy, desc.ClassTrigger: // of a table
		schema = c.Names[0]
	}
	args := c.Args
	if args == nil {
		args = []string{}
	}
	return []any{d.Class, d.OID, int32(d.Sub), d.Original, d.Normal, schema == "pg_temp", c.Kind, ext.NullIf(schema, ""), name, c.Identity, c.Names, args}, nil
}

func unquoted(name string) string {
	if n := len(name); n > 1 && name[0] == '"' {
		return strings.ReplaceAll(name[1:n-1], `""`, `"`)
	}
	return name
}

// tempAlias replaces the name of a temporary schema by pg_temp.
func tempAlias(schema string) string {
	if strings.HasPrefix(schema, tempschema.Prefix) {
		return "pg_temp"
	}
	return schema
}

// Record finds out which objects a statement, or a part of one, has created or changed.
func (ev *State) Record(change logical.Utility, tag string) {
	h := ev.current
	if p, ok := change.(*logical.ChangeParts); h == nil || ok && strings.HasPrefix(p.What, "DROP") {
		return
	}
	written := h.written
	h.written = nil
	add := func(id desc.ID, tag string) {
		if !slices.ContainsFunc(h.changed, func(c changedObject) bool { return c.ID == id && c.tag == tag }) {
			h.changed = append(h.changed, changedObject{ID: id, tag: tag, scripted: ev.env.InExtensionScript()})
		}
	}
	switch u := change.(type) {
	case *logical.Grant:
		h.changed = append(h.changed, changedObject{tag: tag, objectType: grantObjectTypes[u.Class]})
		return
	case *logical.DefaultGrants:
		h.changed = append(h.changed, changedObject{tag: tag, objectType: grantObjectTypes[u.Class] + "S"})
		return
	case *logical.Drop, *logical.DropOwned, *logical.ReassignOwned:
		return
	case *logical.SecurityLabel:
		add(u.On, tag)
		return
	case *logical.Comment:
		add(u.On, tag)
		return
	case *logical.Rename:
		id := u.Object
		if r := ev.env.CatalogChanges.Snapshot().Relation(id.OID); u.Part == logical.ColumnPart && r != nil {
			id.Sub, _ = r.Column(u.New)
		}
		add(id, tag)
		return
	case *logical.FollowExtension:
		add(u.Object, tag)
		return
	case *logical.SetSchema:
		add(u.Object, tag)
		return
	case *logical.ChangeOwner:
		add(u.Object, tag)
		return
	}
	var fresh []desc.Object
	keys, seen := false, map[desc.ID]bool{}
	for _, o := range written {
		r, _ := o.(*desc.Relation)
		if r != nil && r.Index == nil {
			keys = keys || r.Partition == nil && slices.ContainsFunc(r.ForeignKeys, func(f desc.ForeignKey) bool { return !f.Guard && f.Parent == 0 })
		}
		if !seen[o.ID()] && h.before.Get(o.ID().Class, o.ID().OID) == nil && desc.CommentedClass(o.ID().Class) == 0 && desc.GrantedClass(o.ID().Class) == 0 {
			fresh = append(fresh, ev.env.CatalogChanges.Snapshot().Get(o.ID().Class, o.ID().OID))
		}
		seen[o.ID()] = true
	}
	h.before = ev.env.CatalogChanges.Snapshot()
	main, sequences := false, []desc.ID(nil)
	if a, ok := change.(*logical.Alter); ok && a.Bound != nil {
		main = true
		defer func() {
			add(a.Bound.ID(), tag)
			for _, id := range sequences {
				add(id, "ALTER SEQUENCE")
			}
		}()
	}
	slices.SortStableFunc(fresh, func(a, b desc.Object) int { return int(a.ID().OID) - int(b.ID().OID) })
	for _, o := range fresh {
		r, ok := o.(*desc.Relation)
		switch {
		case o == nil || slices.ContainsFunc(o.Needs(), func(n desc.Need) bool { return n.Kind == desc.Internal || n.Kind == desc.Member }):
		case !ok:
			main = true
			add(o.ID(), tag)
		case r.Kind == desc.CompositeRel:
			main = true
			add(desc.ID{Class: desc.ClassType, OID: r.RowType}, tag)
		case r.Kind == desc.SequenceKind && r.Owned != nil:
			add(r.ID(), "CREATE SEQUENCE")
			sequences = append(sequences, r.ID())
		case r.Index != nil && main && tag != "CREATE INDEX":
			if _, alters := change.(*logical.Alter); !alters && r.Index.Parent == 0 {
				add(r.ID(), "CREATE INDEX")
			}
		case r.Index != nil && r.Index.Parent != 0:
		default:
			main = true
			add(r.ID(), tag)
		}
	}
	if t, ok := change.(*logical.CreateTable); ok && main && len(fresh) > 0 {
		if keys {
			for _, o := range fresh {
				if r, ok := o.(*desc.Relation); ok && r.Kind == desc.Table && r.Name == t.Name {
					add(r.ID(), "ALTER TABLE")
				}
			}
		}
		for _, id := range sequences {
			add(id, "ALTER SEQUENCE")
		}
	}
	if p, ok := change.(*logical.ChangeParts); ok && p.Bound != nil {
		if part := changedPart(p.Bound, ev.env.CatalogChanges.Snapshot().Relation(p.Bound.OID)); part != nil {
			add(*part, tag)
		}
		return
	}
	if !main && len(written) > 0 {
		add(written[0].ID(), tag)
	}
}

// changedPart finds the rule or policy by which two versions of a relation differ.
func changedPart(old, now *desc.Relation) *desc.ID {
	for i := range now.Rules {
		r := &now.Rules[i]
		if !slices.ContainsFunc(old.Rules, func(o desc.Rule) bool { return o.OID == r.OID && o.Name == r.Name && o.Cond == r.Cond }) {
			return &desc.ID{Class: desc.ClassRewrite, OID: r.OID}
		}
	}
	for i := range now.Policies {
		p := &now.Policies[i]
		same := func(o desc.Policy) bool {
			return o.OID == p.OID && o.Name == p.Name && o.Using == p.Using && o.Check == p.Check && slices.Equal(o.Roles, p.Roles)
		}
		if !slices.ContainsFunc(old.Policies, same) {
			return &desc.ID{Class: desc.ClassPolicy, OID: p.OID}
		}
	}
	return nil
}

// grantObjectTypes are the words for the classes of privilege.Defaults.
var grantObjectTypes = map[byte]string{'r': "TABLE", 's': "SEQUENCE", 'f': "FUNCTION", 'T': "TYPE", 'n': "SCHEMA", 'l': "LANGUAGE", 'L': "LARGE OBJECT"}

// Rows returns the rows of the functions that event triggers call.
func (ev *State) Rows(source string) ([][]any, error) {
	h := ev.current
	outside := func(kind string) error {
		return pgerr.Newf(pgerr.ERIEEventTriggerProtocolViolated, "%s() can only be called in %s event trigger function", source, kind)
	}
	switch source {
	case "pg_event_trigger_dropped_objects":
		if h == nil || h.event != "sql_drop" {
			return nil, outside("a sql_drop")
		}
		return h.dropped, nil
	case "pg_event_trigger_table_rewrite_oid", "pg_event_trigger_table_rewrite_reason":
		if h == nil || h.event != "table_rewrite" {
			return nil, outside("a table_rewrite")
		}
		return [][]any{{h.rewrite, h.reason}}, nil
	}
	if h == nil || h.event == "" {
		return nil, outside("an")
	}
	var rows [][]any
	for _, c := range h.changed {
		if c.objectType != "" {
			rows = append(rows, []any{nil, nil, nil, c.tag, c.objectType, nil, nil, false, nil})
			continue
		}
		o, err := introspect.New(ev.env.Env).Describe(c.Class, c.OID, int32(c.Sub))
		if err != nil {
			return nil, err
		}
		if o == nil {
			continue
		}
		rows = append(rows, []any{c.Class, c.OID, int32(c.Sub), c.tag, o.Kind, ext.NullIf(tempAlias(o.Schema), ""), o.Identity, c.scripted, nil})
	}
	return rows, nil
}

// enabled reports whether event triggers fire in the session.
func (ev *State) enabled() bool { return setting.EventTriggers.In(ev.env) && !ev.env.DryRun }
