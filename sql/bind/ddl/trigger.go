package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// relationKinds has the names of the kinds of relation in error messages.
var relationKinds = map[desc.RelKind]string{desc.ForeignTable: "a foreign table", desc.Table: "a table", desc.ViewKind: "a view", desc.MatView: "a materialized view", desc.Index: "an index",
	desc.SequenceKind: "a sequence", desc.CompositeRel: "a composite type"}

// createTrigger binds CREATE TRIGGER.
func (b *Binder) createTrigger(n *pg.CreateTrigStmt) (logical.Utility, error) {
	c := &logical.CreateTrigger{Replace: n.Replace}
	t := &c.Trigger
	rel, _, err := b.alterTarget(n.Relation, false)
	if err != nil {
		return nil, err
	}
	t.Name, t.Table, t.Type = n.Trigname, rel.OID, desc.Fires(n.Timing)|desc.Fires(n.Events)
	if n.Row {
		t.Type |= desc.ForRow
	}
	for _, a := range n.Args {
		t.Args = append(t.Args, a.GetString_().GetSval())
	}
	if n.Isconstraint {
		t.Constraint, t.Deferrable, t.Deferred = 1, n.Deferrable, n.Initdeferred // the OID is assigned later
	}
	if err := b.checkTriggerRelation(rel, t, len(n.TransitionRels) > 0); err != nil {
		return nil, err
	}
	if n.Isconstraint {
		if n.Constrrel != nil {
			from, _, err := b.alterTarget(n.Constrrel, false)
			if err != nil {
				return nil, err
			}
			t.From = from.OID
		}
	}
	if held, _ := privilege.HeldOn(b.Catalog, b.User, rel.Owner, 'r', rel.Grants, rel.OID); held&desc.Trigger == 0 {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for %s %s", strings.TrimPrefix(strings.TrimPrefix(relationKinds[rel.Kind], "a "), "an "), rel.Name)
	}
	if rel.Owner != b.User {
		if err := privilege.CheckUnmasked(b.Catalog, b.User, "create a trigger on another role's table"); err != nil {
			return nil, err
		}
	}
	if err := checkTriggerDefinition(t, n.WhenClause != nil, len(n.Columns) > 0); err != nil {
		return nil, err
	}
	if err := transitions(rel, t, n); err != nil {
		return nil, err
	}
	if n.WhenClause != nil {
		if err := b.StoreTriggerCondition(rel, t, n.WhenClause); err != nil {
			return nil, err
		}
	}
	if t.Function, err = b.triggerFunction(bind.Names(n.Funcname)); err != nil {
		return nil, err
	}
	for _, name := range bind.Names(n.Columns) {
		k, _ := rel.Column(name)
		if k == 0 {
			return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, rel.Name)
		}
		if slices.Contains(t.Columns, k) {
			return nil, pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" specified more than once", name)
		}
		t.Columns = append(t.Columns, k)
		t.Depends = append(t.Depends, desc.Need{On: desc.ID{Class: desc.ClassRelation, OID: rel.OID, Sub: k}})
	}
	return c, nil
}

// checkTriggerRelation checks that a kind of relation can have a kind of trigger.
func (b *Binder) checkTriggerRelation(rel *desc.Relation, t *desc.TriggerDef, transition bool) error {
	wrong := func(detail string) error {
		return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is %s", rel.Name, relationKinds[rel.Kind]).WithDetail("%s", detail)
	}
	switch rel.Kind {
	case desc.Table:
		if t.Type&desc.InsteadOf != 0 {
			return wrong("Tables cannot have INSTEAD OF triggers.")
		}
		if rel.Partition != nil && transition && t.Type&desc.ForRow != 0 {
			return pgerr.Newf(pgerr.FeatureNotSupported, "\"%s\" is a partitioned table", rel.Name).
				WithDetail("ROW triggers with transition tables are not supported on partitioned tables.")
		}
	case desc.ForeignTable:
		switch {
		case t.Type&desc.InsteadOf != 0:
			return wrong("Foreign tables cannot have INSTEAD OF triggers.")
		case t.Constraint != 0:
			return wrong("Foreign tables cannot have constraint triggers.")
		case transition:
			return wrong("Triggers on foreign tables cannot have transition tables.")
		}
	case desc.ViewKind:
		if t.Type&desc.InsteadOf == 0 && t.Type&desc.ForRow != 0 {
			return wrong("Views cannot have row-level BEFORE or AFTER triggers.")
		}
		if t.Type&desc.OnTruncate != 0 {
			return wrong("Views cannot have TRUNCATE triggers.")
		}
	default:
		what := strings.TrimPrefix(strings.TrimPrefix(relationKinds[rel.Kind], "a "), "an ")
		plural := what + "s"
		if strings.HasSuffix(what, "x") {
			plural = what + "es"
		}
		return pgerr.Newf(pgerr.WrongObjectType, "relation \"%s\" cannot have triggers", rel.Name).WithDetail("This operation is not supported for %s.", plural)
	}
	return nil
}

// checkTriggerDefinition makes the checks that do not depend on the table.
func checkTriggerDefinition(t *desc.TriggerDef, when, columns bool) error {
	unsupported := func(message string) error { return pgerr.New(pgerr.FeatureNotSupported, message) }
	switch {
	case t.Type&desc.ForRow != 0 && t.Type&desc.OnTruncate != 0:
		return unsupported("TRUNCATE FOR EACH ROW triggers are not supported")
	case t.Type&desc.InsteadOf == 0:
	case t.Type&desc.ForRow == 0:
		return unsupported("INSTEAD OF triggers must be FOR EACH ROW")
	case when:
		return unsupported("INSTEAD OF triggers cannot have WHEN conditions")
	case columns:
		return unsupported("INSTEAD OF triggers cannot have column lists")
	}
	return nil
}

// transitions parses REFERENCING.
func transitions(rel *desc.Relation, t *desc.TriggerDef, n *pg.CreateTrigStmt) error {
	wrong := func(message string) error { return pgerr.New(pgerr.InvalidObjectDefinition, message) }
	for _, node := range n.TransitionRels {
		r := node.GetTriggerTransition()
		events := t.Type & (desc.OnInsert | desc.OnDelete | desc.OnUpdate)
		switch {
		case !r.IsTable:
			return pgerr.New(pgerr.FeatureNotSupported, "ROW variable naming in the REFERENCING clause is not supported").WithHint("Use OLD TABLE or NEW TABLE for naming transition tables.")
		case rel.Kind == desc.ViewKind:
			return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is a view", rel.Name).WithDetail("Triggers on views cannot have transition tables.")
		case t.Type&desc.ForRow != 0 && rel.Bound != nil:
			return pgerr.New(pgerr.FeatureNotSupported, "ROW triggers with transition tables are not supported on partitions")
		case t.Type&desc.ForRow != 0 && len(rel.Parents) > 0:
			return pgerr.New(pgerr.FeatureNotSupported, "ROW triggers with transition tables are not supported on inheritance children")
		case t.Type&desc.Before != 0:
			return wrong("transition table name can only be specified for an AFTER trigger")
		case t.Type&desc.OnTruncate != 0:
			return pgerr.New(pgerr.FeatureNotSupported, "TRUNCATE triggers with transition tables are not supported")
		case events&(events-1) != 0:
			return pgerr.New(pgerr.FeatureNotSupported, "transition tables cannot be specified for triggers with more than one event")
		case len(n.Columns) > 0:
			return pgerr.New(pgerr.FeatureNotSupported, "transition tables cannot be specified for triggers with column lists")
		case r.IsNew && events&(desc.OnInsert|desc.OnUpdate) == 0:
			return wrong("NEW TABLE can only be specified for an INSERT or UPDATE trigger")
		case r.IsNew && t.NewTable != "":
			return wrong("NEW TABLE cannot be specified multiple times")
		case !r.IsNew && events&(desc.OnDelete|desc.OnUpdate) == 0:
			return wrong("OLD TABLE can only be specified for a DELETE or UPDATE trigger")
		case !r.IsNew && t.OldTable != "":
			return wrong("OLD TABLE cannot be specified multiple times")
		}
		if r.IsNew {
			t.NewTable = r.Name
		} else {
			t.OldTable = r.Name
		}
		if t.NewTable != "" && t.NewTable == t.OldTable {
			return wrong("OLD TABLE name and NEW TABLE name cannot be the same")
		}
	}
	return nil
}

// triggerFunction finds the function that a trigger calls.
func (b *Binder) triggerFunction(parts []string) (types.OID, error) {
	return b.functionReturning(types.Trigger, parts)
}

// functionReturning finds a trigger's function, which must have no arguments and return type t.
func (b *Binder) functionReturning(t *types.Type, parts []string) (types.OID, error) {
	name := parts[len(parts)-1]
	list := b.LookupFunctions(name)
	if len(parts) > 1 {
		schema, err := b.UsableQualifierSchema(parts, -1)
		if err != nil {
			return 0, err
		}
		list = b.Functions.NamedIn(schema, name)
	}
	at := slices.IndexFunc(list, func(f *function.Func) bool { return len(f.Args) == 0 })
	if at < 0 {
		return 0, pgerr.Newf(pgerr.UndefinedFunction, "function %s() does not exist", strings.Join(parts, "."))
	}
	f := list[at]
	written := *f
	written.Name = strings.Join(parts, ".") // as the error has it
	if err := b.CheckExecute(&written); err != nil {
		return 0, err
	}
	if f.Return != t {
		return 0, pgerr.Newf(pgerr.InvalidObjectDefinition, "function %s must return type %s", strings.Join(parts, "."), t.Name)
	}
	return f.OID, nil
}

// triggerOf finds a trigger of a table by name.
func (b *Binder) triggerOf(rel *desc.Relation, name string) (*desc.TriggerDef, error) {
	t, ok := b.Catalog.Find(desc.Lookup{Class: desc.ClassTrigger, Namespace: rel.OID, Name: name}).(*desc.TriggerDef)
	if !ok {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "trigger \"%s\" for table \"%s\" does not exist", name, rel.Name)
	}
	return t, nil
}

// triggerActions are the actions of ALTER TABLE on triggers.
var triggerActions = map[pg.AlterTableType]*logical.EnableTriggers{pg.AlterTableType_AT_EnableTrig: {Enabled: 'O'}, pg.AlterTableType_AT_DisableTrig: {Enabled: 'D'},
	pg.AlterTableType_AT_EnableReplicaTrig: {Enabled: 'R'}, pg.AlterTableType_AT_EnableAlwaysTrig: {Enabled: 'A'},
	pg.AlterTableType_AT_EnableTrigAll: {Enabled: 'O'}, pg.AlterTableType_AT_DisableTrigAll: {Enabled: 'D'},
	pg.AlterTableType_AT_EnableTrigUser: {Enabled: 'O', User: true}, pg.AlterTableType_AT_DisableTrigUser: {Enabled: 'D', User: true}}

// dropTrigger binds DROP TRIGGER.
func (b *Binder) dropTrigger(d *logical.Drop, n *pg.DropStmt) (logical.Utility, error) {
	d.What = "TRIGGER"
	for _, o := range n.Objects {
		parts := bind.Names(o.GetList().GetItems())
		of, name := rangeVar(parts[:len(parts)-1]), parts[len(parts)-1]
		if missing := b.missingTable(parts[:len(parts)-1]); missing != "" && n.MissingOk {
			d.Missing = append(d.Missing, missing)
			continue
		}
		rel, _, err := b.alterTarget(of, false)
		if err != nil {
			return nil, err
		}
		t, err := b.triggerOf(rel, name)
		if err != nil {
			if !n.MissingOk {
				return nil, err
			}
			d.Missing = append(d.Missing, "trigger \""+name+"\" for relation \""+strings.Join(parts[:len(parts)-1], ".")+"\"")
			continue
		}
		d.Objects = append(d.Objects, t.ID())
	}
	return d, nil
}

// missingTable names, for IF EXISTS, the missing schema or table of a trigger, rule or policy; "" if the table exists.
func (b *Binder) missingTable(name []string) string {
	of := rangeVar(name)
	if rel, _ := b.FindRelation(of); rel != nil && catalog.IsBuiltin(rel.OID) {
		return userDefined("relation", rel.Name)
	}
	rel, err := b.FindRelation(of)
	switch {
	case rel != nil && err == nil:
		return ""
	case of.Schemaname != "" && b.FindSchema(of.Schemaname) == 0:
		return "schema \"" + of.Schemaname + "\""
	}
	return "relation \"" + strings.Join(name, ".") + "\""
}
