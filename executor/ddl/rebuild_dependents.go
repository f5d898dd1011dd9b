package ddl

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
)

// rebuildDDL rebuilds the views, rules, policies and triggers that depend on a column whose type changes.
type rebuildDDL struct{ authorizer }

// With datapunk.rebuild_dependents, a column may change its type under views, rules, policies and triggers. Their
// definitions are printed before the change and bound again after it. The descriptors are updated in place, so that
// OIDs, owners, privileges, comments and options stay. The current role has to own what is rebuilt, as it would to drop
// and create it.

// dependents holds the saved definitions during one statement.
type dependents struct {
	before  catalog.Snapshot
	saved   map[desc.ID]bool
	views   []dependent // each view precedes the views that it reads
	parts   []dependent // rules, policies and triggers
	retyped map[desc.ID]bool
	// emptied lists the materialized views that lost their rows in the change, in the order in which to refresh them.
	emptied []types.OID
}

// dependent is an object that may have to be rebuilt.
type dependent struct {
	id       desc.ID
	relation types.OID // the view itself, or the relation of the rule, policy or trigger
	needs    []desc.Need
	sql      string
}

// rebuildSettings ensure that a printed definition has the same meaning when it is parsed again.
var rebuildSettings = []string{"search_path=pg_catalog, pg_temp", "standard_conforming_strings=on", "extra_float_digits=3",
	"DateStyle=ISO", "IntervalStyle=postgres", "array_nulls=on", "transform_null_equals=off", "lc_monetary=C"}

func columnID(relation types.OID, n int16) desc.ID {
	return desc.ID{Class: desc.ClassRelation, OID: relation, Sub: n}
}

// retypedColumns returns the columns whose type the ALTER TABLE actions change, in r and in its partitions or
// inheritance children.
func retypedColumns(s catalog.Snapshot, r *desc.Relation, actions []logical.Action) (list []desc.ID) {
	for _, a := range actions {
		if a, ok := a.(*logical.SetType); ok && !a.Generated && int(a.Column) <= len(r.Columns) {
			for _, member := range r.InheritanceTree(s) {
				n, _ := member.Column(r.Columns[a.Column-1].Name)
				list = append(list, columnID(member.OID, n))
			}
		}
	}
	return list
}

// changedColumns lists the columns of a view whose types differ in a new list of columns.
func changedColumns(view *desc.Relation, columns []desc.Column) (list []desc.ID) {
	for i, c := range view.Columns {
		if !sameValues(c, columns[i]) || c.Collation != columns[i].Collation {
			list = append(list, columnID(view.OID, int16(i+1)))
		}
	}
	return list
}

// isRebuilt reports whether an object will be rebuilt after the current type change.
func (x rebuildDDL) isRebuilt(id desc.ID) bool { return x.dependents != nil && x.dependents.saved[id] }

// partsRefusing returns the rules and policies of r that block changing a column's type, because they depend on the
// column and will not be rebuilt.
func (x rebuildDDL) partsRefusing(r *desc.Relation, column desc.ID) []dropTarget {
	return slices.DeleteFunc(partsNaming(r, column), func(part dropTarget) bool { return x.isRebuilt(part.id) })
}

// saveDependents saves the definitions of all objects that depend on some columns, directly or through views, if
// datapunk.rebuild_dependents is on.
func (x rebuildDDL) saveDependents(columns []desc.ID) error {
	if x.dependents = nil; len(columns) == 0 || x.Under == nil || !setting.RebuildDependents.In(x.Env.Settings) {
		return nil
	}
	leave, err := x.Under(rebuildSettings)
	if err != nil {
		return err
	}
	defer leave()
	x.dependents = &dependents{before: x.Writer.Snapshot(), saved: map[desc.ID]bool{}, retyped: map[desc.ID]bool{}}
	for _, column := range columns {
		x.dependents.retyped[column] = true
		if err := x.saveDependentsOf(column); err != nil {
			return err
		}
	}
	return nil
}

// saveDependentsOf saves the definitions of the objects that depend on a column, or on any part of a view if on.Sub is
// 0. It recurses into dependent views.
func (x rebuildDDL) saveDependentsOf(on desc.ID) error {
	d := x.dependents
	isNew := func(id desc.ID, needs []desc.Need) bool {
		found := !d.saved[id] && slices.ContainsFunc(needs, func(n desc.Need) bool {
			return n.On == on || on.Sub == 0 && n.On.Class == on.Class && n.On.OID == on.OID
		})
		d.saved[id] = d.saved[id] || found
		return found
	}
	save := func(list *[]dependent, r *desc.Relation, id desc.ID, needs []desc.Need) error {
		sql, err := x.redefinition(r, id)
		*list = append(*list, dependent{id, r.OID, needs, sql})
		return err
	}
	whole := columnID(on.OID, 0)
	for _, id := range slices.Concat(d.before.Dependents(on), d.before.Dependents(whole), []desc.ID{whole}) {
		var err error
		switch o := d.before.Get(id.Class, id.OID).(type) {
		case *desc.TriggerDef:
			if o.Table == on.OID && isNew(o.ID(), o.Depends) {
				err = save(&d.parts, d.before.Relation(o.Table), o.ID(), o.Depends)
			}
		case *desc.Relation:
			if o.View != nil && o.OID != on.OID && isNew(o.ID(), o.Depends) {
				err = cmp.Or(x.saveDependentsOf(o.ID()), save(&d.views, o, o.ID(), o.Depends))
			}
			for part, needs := range o.Dependent() {
				if isNew(part, needs) {
					err = cmp.Or(err, save(&d.parts, o, part, needs))
				}
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// redefinition returns a statement that recreates the current definition of a view, rule, policy or trigger.
func (x rebuildDDL) redefinition(r *desc.Relation, id desc.ID) (string, error) {
	name := format.QuoteIdent(x.Writer.Snapshot().Schema(r.Schema).Name) + "." + format.QuoteIdent(r.Name)
	switch id.Class {
	case desc.ClassRelation:
		query, _, err := x.Env.Names.Definition("view", id.OID, 0, false)
		return "CREATE VIEW " + name + " AS " + query, err
	case desc.ClassRewrite:
		rule, _, err := x.Env.Names.Definition("rule", id.OID, 0, false)
		return "CREATE OR REPLACE" + strings.TrimPrefix(rule, "CREATE"), err
	case desc.ClassPolicy:
		p := r.Policies[slices.IndexFunc(r.Policies, func(p desc.Policy) bool { return p.OID == id.OID })]
		sql := "ALTER POLICY " + format.QuoteIdent(p.Name) + " ON " + name
		for _, clause := range [][2]string{{" USING (", p.Using}, {" WITH CHECK (", p.Check}} {
			if clause[1] != "" {
				text, _, err := x.Env.Names.Expression(clause[1], r.OID, 0)
				if err != nil {
					return "", err
				}
				sql += clause[0] + text + ")"
			}
		}
		return sql, nil
	}
	trigger, _, err := x.Env.Names.Definition("trigger", id.OID, 0, false)
	return trigger, err
}

// rebuildDependents recreates the views, rules, policies and triggers that use a column whose type has changed, from
// the definitions that saveDependents has saved. It then refreshes the materialized views that were emptied.
func (x rebuildDDL) rebuildDependents() error {
	d := x.dependents
	if d == nil {
		return nil
	}
	slices.Reverse(d.views)
	for _, o := range slices.Concat(d.views, d.parts) {
		if !slices.ContainsFunc(o.needs, func(n desc.Need) bool { return d.retyped[n.On] }) {
			continue
		}
		if err := x.rebuildDependent(o); err != nil {
			e, what := *pgerr.Of(err), dropTarget{id: o.id, table: x.Writer.Snapshot().Relation(o.relation)}
			if what.table == nil || err == ErrChanged {
				return err
			}
			e.Position = 0 // it points into a generated statement
			return e.WithWhere("while rebuilding %s", x.describe(what))
		}
	}
	x.dependents = nil
	for _, oid := range d.emptied {
		snapshot := x.Writer.Snapshot()
		view := snapshot.Relation(oid)
		x.Txn.NextCommand()
		if err := x.RefreshView(x.Context, snapshot.Schema(view.Schema).Name, view.Name); err != nil {
			return err
		}
	}
	return nil
}

func (x rebuildDDL) rebuildDependent(o dependent) error {
	r := x.Writer.Snapshot().Relation(o.relation)
	if r == nil { // the statement has also dropped a column, with CASCADE
		return nil
	}
	if err := x.checkRelationOwner(r); err != nil {
		return err
	}
	if err := x.lock(r.OID, kv.AccessExclusive); err != nil {
		return err
	}
	now, saved := storedDefinition(x.Writer.Snapshot(), o), storedDefinition(x.dependents.before, o)
	if now == "" { // dropped, or a trigger without WHEN
		return nil
	} else if now != saved {
		return catalog.ConcurrentUpdateError()
	}
	leave, err := x.Under(rebuildSettings)
	if err != nil {
		return err
	}
	defer leave()
	statements, err := parser.Parse(o.sql)
	if err != nil {
		return err
	}
	binder := x.env.Bind(o.sql, x.Writer.Snapshot(), nil, false)
	binder.Notice = func(*pgerr.Error) {}
	// Bind as the relation's owner, because parsing a constant may run a domain's CHECK constraints. Privileges are
	// still checked for the current role, which the binder has already captured.
	restore := x.env.AsOwner(r.Owner)
	bound, err := ddlbind.New(binder).Bind(statements[0].Node)
	if restore(); err != nil {
		return err
	}
	switch u := bound.(type) {
	case *logical.CreateView:
		if err := x.retypeView(x.Writer.Snapshot().Relation(r.OID), u.Columns); err != nil {
			return err
		}
		return x.changeRelation(r.OID, func(r *desc.Relation) { r.View.Query, r.View.Origins, r.Depends = u.Query, u.Origins, u.Needs })
	case *logical.CreateTrigger:
		trigger := *x.object(o.id).(*desc.TriggerDef)
		trigger.When = u.Trigger.When
		return x.Writer.Put(x.Context, &trigger)
	case *logical.ChangeParts:
		changed := x.Writer.Snapshot().Relation(r.OID).Clone()
		if err := u.Change(changed); err != nil {
			return err
		}
		for i, rule := range x.Writer.Snapshot().Relation(r.OID).Rules {
			changed.Rules[i].Enabled = rule.Enabled
		}
		return x.Writer.Put(x.Context, changed)
	}
	return pgerr.Internal("cannot rebuild %T", bound)
}

// storedDefinition returns the stored expressions of a dependent, to detect concurrent changes. It returns "" if there
// are none.
func storedDefinition(s catalog.Snapshot, o dependent) (text string) {
	if trigger, ok := s.Get(o.id.Class, o.id.OID).(*desc.TriggerDef); ok {
		return trigger.When
	}
	r := s.Relation(o.relation)
	switch {
	case r == nil:
		return ""
	case r.ID() == o.id:
		return r.View.Query
	}
	for _, rule := range r.Rules {
		if rule.OID == o.id.OID {
			text = rule.Cond
			for _, action := range rule.Actions {
				text += ";" + action.Query
			}
		}
	}
	for _, p := range r.Policies {
		if p.OID == o.id.OID {
			text = p.Using + ";" + p.Check
		}
	}
	return text
}

// retypeView gives the columns of a view the types of its new query. A materialized view whose rows do not fit them is
// emptied.
func (x rebuildDDL) retypeView(view *desc.Relation, columns []desc.Column) error {
	changed := changedColumns(view, columns)
	if len(changed) == 0 {
		return nil
	}
	if err := x.alterations().checkRowTypeUnused(view); err != nil {
		return err
	}
	snapshot := x.Writer.Snapshot()
	binder, keepsRows, rebound := x.env.Bind("", snapshot, nil, false), true, map[int16]bool{}
	for _, id := range changed {
		from, to := view.Columns[id.Sub-1], columns[id.Sub-1]
		rebound[id.Sub] = from.Type != to.Type
		keepsRows = keepsRows && from.Collation == to.Collation && ddlbind.New(binder).Widens(snapshot.Type(from.Type), from.Mod, snapshot.Type(to.Type), to.Mod)
	}
	if view.Kind == desc.MatView && !keepsRows {
		if view.KeepsDropped() && !view.View.Empty {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "materialized view \"%s\" would lose the rows of dropped partitions", view.Name).
				WithHint("Reset its parameter %s first.", desc.KeepDroppedParameter)
		}
		if err := x.storage().truncateStorage(view.OID); err != nil {
			return err
		}
		if !view.View.Empty {
			x.dependents.emptied = append(x.dependents.emptied, view.OID)
		}
	}
	for _, id := range changed {
		x.dependents.retyped[id] = true
		to := columns[id.Sub-1]
		action := &logical.SetType{Column: id.Sub, Type: to.Type, Mod: to.Mod, Collation: to.Collation}
		if err := x.alterations().setType(x.Writer.Snapshot().Relation(view.OID), action); err != nil {
			return err
		}
	}
	return x.alterations().reindexColumns(view.OID, rebound, nil)
}
