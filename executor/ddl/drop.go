package ddl

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// dropDDL drops objects together with their dependents.
type dropDDL struct{ authorizer }

// dropTarget is one thing to drop: a catalog object, or a constraint, default, rule or policy of a relation.
type dropTarget struct {
	id    desc.ID
	table *desc.Relation // the relation that holds the constraint, default, rule or policy
	// cause is the dropped object that this one depends on, or zero if the statement names this one. automatic is true
	// if the dependency does not require CASCADE.
	cause     desc.ID
	automatic bool
}

// dropSet collects the objects to drop by a depth-first search of the dependencies, like PostgreSQL's
// findDependentObjects. In list, each object follows its dependents.
type dropSet struct {
	x    dropDDL
	list []dropTarget
	seen map[desc.ID]bool
	// several is true if DROP OWNED drops more objects than it lists, which changes the error message.
	several bool
}

// drop runs DROP. It also drops the objects' automatic dependents, and with CASCADE all others.
func (x dropDDL) drop(u *logical.Drop) error { return x.dropping().drop(u) }

func (x dropDDL) dropping() *dropSet { return &dropSet{x: x, seen: map[desc.ID]bool{}} }

func (d *dropSet) drop(u *logical.Drop) error {
	for _, m := range u.Missing {
		d.x.noticeSkipped(m)
	}
	for _, id := range u.Objects {
		if err := d.lockAndAuthorize(id, u); err != nil {
			return err
		}
		if err := d.checkNotInternal(id, u); err != nil {
			return err
		}
	}
	return d.run(u)
}

// run collects the objects to drop, notifies event triggers, and drops them.
func (d *dropSet) run(u *logical.Drop) error {
	if err := d.collect(u); err != nil {
		return err
	}
	if err := d.reportDropped(func(id desc.ID) bool { return slices.Contains(u.Objects, id) }); err != nil {
		return err
	}
	for _, o := range d.list {
		if err := d.dropOne(o); err != nil {
			return err
		}
	}
	return nil
}

// collect finds all objects that the statement drops, and puts them in d.list. It fails if one of them requires a
// CASCADE that was not given, and otherwise sends the notice that lists them.
func (d *dropSet) collect(u *logical.Drop) error {
	named := map[desc.ID]bool{}
	for _, id := range u.Objects {
		named[id] = true
		if err := d.visit(dropTarget{id: id}); err != nil {
			return err
		}
	}
	for _, o := range d.list {
		if whole, table := d.parentOf(o.id); o.cause.Class == desc.ClassExtension && whole.OID != 0 && !d.seen[whole] && !d.seen[table] {
			return d.requiredError(o.id, whole)
		}
	}
	return d.report(u, named)
}

// parentOf returns, for a partition's index or trigger, the parent object that it was cloned from and the partition.
func (d *dropSet) parentOf(id desc.ID) (whole, table desc.ID) {
	switch o := d.x.object(id).(type) {
	case *desc.TriggerDef:
		return desc.ID{Class: id.Class, OID: o.Parent}, desc.ID{Class: desc.ClassRelation, OID: o.Table}
	case *desc.Relation:
		if o.Index != nil {
			return desc.ID{Class: id.Class, OID: o.Index.Parent}, desc.ID{Class: desc.ClassRelation, OID: o.Index.Table}
		}
	}
	return whole, table
}

// lockAndAuthorize locks a named object and checks that the user may drop it.
func (d *dropSet) lockAndAuthorize(id desc.ID, u *logical.Drop) error {
	x := d.x
	if id.Class == desc.ClassRelation {
		// Readers and writers of an index lock only its table.
		if r := x.Writer.Snapshot().Relation(id.OID); r != nil && r.Index != nil && !u.Concurrently {
			if err := x.lock(r.Index.Table, kv.AccessExclusive); err != nil {
				return err
			}
			if err := x.lock(r.OID, kv.AccessExclusive); err != nil {
				return err
			}
			if err := x.lockPartitionTree(r.Index.Table); err != nil {
				return err
			}
		}
		if err := x.lockForRemoval(id.OID); err != nil {
			return err
		}
	}
	snapshot := x.Writer.Snapshot()
	switch o := snapshot.Get(id.Class, id.OID).(type) {
	case *desc.Relation:
		if err := x.mayDrop(id, o.Schema, u); err != nil {
			return err
		}
		if o.Index == nil {
			return x.alterations().checkIdentitySequenceDrop(o, u.Objects)
		}
		if whole := snapshot.Relation(o.Index.Parent); whole != nil && !slices.Contains(u.Objects, whole.ID()) {
			return x.childIndexError(o)
		}
		if t := snapshot.Relation(o.Index.Table); t != nil && !slices.Contains(u.Objects, t.ID()) {
			for _, k := range t.Uniques {
				if k.Index == o.OID {
					return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop index %s because constraint %s on table %s requires it", o.Name, k.Name, t.Name).
						WithHint("You can drop constraint %s on table %s instead.", k.Name, t.Name)
				}
			}
		}
	case *desc.Type:
		return x.mayDrop(id, o.Schema, u)
	case *desc.Function:
		return x.mayDrop(id, o.Schema, u)
	case *desc.TriggerDef:
		return d.mayDropTrigger(o)
	case *desc.Operator:
		return x.mayDrop(id, o.Schema, u)
	case *desc.OperatorClass, *desc.OperatorFamily:
		_, f := classOf(o)
		return x.mayDrop(id, f.Schema, u)
	case desc.PlacedObject:
		return x.mayDrop(id, o.Place().Schema, u)
	case *desc.Extension, desc.PlainObject:
		if err := x.checkOwner(id); err != nil && !x.controls(id) {
			return err
		}
	case *desc.Schema:
		if err := x.checkOwner(id); err != nil {
			return err
		}
		if o.OID < desc.FirstUser && o.Name != "public" {
			return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop schema %s because it is required by the database system", o.Name)
		}
	}
	return nil
}

// childIndexError returns the error for dropping a partition's index without the partitioned index.
func (x dropDDL) childIndexError(index *desc.Relation) error {
	whole := x.Writer.Snapshot().Relation(index.Index.Parent)
	return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop index %s because index %s requires it", index.Name, whole.Name).
		WithHint("You can drop index %s instead.", whole.Name)
}

// lockAffected locks the relations whose descriptors change when an object is dropped.
func (x dropDDL) lockAffected(o desc.Object) error {
	switch o := o.(type) {
	case *desc.Relation:
		if o.Sequence != nil { // visit does not lock the sequence of an identity column
			return x.lock(o.OID, kv.AccessExclusive)
		}
		for i := range o.ForeignKeys {
			if f := &o.ForeignKeys[i]; f.Parent != 0 && !f.Guard {
				// A partition's copy of its parent's foreign key, which stays in force.
				continue
			}
			if err := x.lock(o.ForeignKeys[i].Target, kv.AccessExclusive); err != nil {
				return err
			}
		}
	case *desc.TriggerDef:
		return x.lock(o.Table, kv.AccessExclusive)
	case *desc.StatisticsObject:
		return x.lock(o.Relation, kv.ShareUpdateExclusive)
	}
	return nil
}

// owningDependency returns the dependency of an object on its owner, or nil. An extension owns its members, and a range
// type its multirange type and constructors.
func (d *dropSet) owningDependency(id desc.ID) *desc.Need {
	if e := system.ExtensionOf(d.x.Writer.Snapshot(), id); e != nil && e.OID != d.x.Extension {
		return &desc.Need{On: e.ID(), Kind: desc.Member}
	}
	if id.Class != desc.ClassType && id.Class != desc.ClassProc {
		return nil
	}
	if o := d.x.object(id); o != nil {
		for _, n := range o.Needs() {
			if n.Kind == desc.Internal {
				return &n
			}
		}
	}
	return nil
}

// checkNotInternal rejects dropping an object without the object that owns it.
func (d *dropSet) checkNotInternal(id desc.ID, u *logical.Drop) error {
	n := d.owningDependency(id)
	if n == nil || slices.Contains(u.Objects, n.On) {
		return nil
	}
	return d.requiredError(id, n.On)
}

// requiredError returns the error for an attempt to drop id alone although it is a part of another object, given as of.
// An example is a member of an extension.
func (d *dropSet) requiredError(id, of desc.ID) error {
	whole := d.x.describe(dropTarget{id: of})
	return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop %s because %s requires it", d.x.describe(dropTarget{id: id}), whole).
		WithHint("You can drop %s instead.", whole)
}

// visit locks an object, and appends its dependents, newest first, and then the object itself to d.list.
func (d *dropSet) visit(o dropTarget) error {
	if d.seen[o.id] {
		return nil
	}
	if t, u := d.exclusionOf(o.id); u != nil && u.Parent == 0 && o.cause != (desc.ID{}) && !d.seen[t.ID()] {
		return d.visit(dropTarget{id: desc.ID{Class: desc.ClassConstraint, OID: u.OID}, table: t, cause: o.cause})
	}
	if n := d.owningDependency(o.id); n != nil && !d.seen[n.On] {
		return d.visit(dropTarget{id: n.On, cause: o.cause, automatic: o.automatic})
	}
	d.seen[o.id] = true
	switch {
	case o.table == nil && o.id.Class == desc.ClassConstraint: // a domain's constraint
		d.list = append(d.list, o)
		return nil
	case o.table != nil:
		d.list = append(d.list, o)
		return d.x.lock(o.table.OID, kv.AccessExclusive)
	case o.id.Class == desc.ClassRelation && o.id.Sub == 0:
		if r := d.x.Writer.Snapshot().Relation(o.id.OID); r != nil && r.Index != nil && o.cause != (desc.ID{}) {
			// Lock the index's table too, since readers and writers of an index lock only the table.
			if err := d.x.lock(r.Index.Table, kv.AccessExclusive); err != nil {
				return err
			}
		}
		if err := d.x.lockForRemoval(o.id.OID); err != nil {
			return err
		}
	case o.id.Class == desc.ClassRelation:
		if err := d.x.lock(o.id.OID, kv.AccessExclusive); err != nil {
			return err
		}
	case o.id.Class == desc.ClassType:
		if _, err := d.x.lockType(o.id.OID, kv.AccessExclusive); err != nil {
			return err
		}
	case o.id.Class == desc.ClassProc:
		if _, err := d.x.lockFunction(o.id.OID, kv.AccessExclusive); err != nil {
			return err
		}
	case desc.CommentedClass(o.id.Class) == 0 && o.id.Class != desc.ClassStatistics:
		// comments and statistics have no dependents
		if err := d.x.lockObject(o.id, kv.AccessExclusive); err != nil {
			return err
		}
	}
	if d.x.object(o.id) == nil {
		return nil
	}
	next := d.dependents(o.id, d.withImplicitTypes(o.id))
	if r := d.x.Writer.Snapshot().Relation(o.id.OID); o.id.Class == desc.ClassRelation && r != nil && r.Index != nil && d.seen[desc.ID{Class: desc.ClassRelation, OID: r.Index.Table}] {
		next = d.namingIndex(r)
	}
	if e, ok := d.x.object(o.id).(*desc.Extension); ok {
		for _, id := range slices.Backward(e.Members) {
			next = append(next, dropTarget{id: id, cause: o.id, automatic: true})
		}
	}
	if o.id.Class == desc.ClassRelation && o.id.Sub != 0 {
		r := d.x.Writer.Snapshot().Relation(o.id.OID)
		next = append(append(next, partsNaming(r, o.id)...), d.referencingKeys(o.id)...)
		// newest first
		slices.SortStableFunc(next, func(a, b dropTarget) int { return cmp.Compare(b.id.OID, a.id.OID) })
		next = append(append(next, generatedFrom(r, o.id)...), d.exclusionsUsing(r, o.id)...)
		for _, oid := range r.Indexes {
			if i := d.x.Writer.Snapshot().Relation(oid); i != nil && indexMentions(i.Index, o.id.Sub) {
				next = append(next, d.namingIndex(i)...)
			}
		}
	}
	for _, n := range next {
		if err := d.visit(n); err != nil {
			return err
		}
	}
	d.list = append(d.list, o)
	return nil
}

// namingIndex returns what names an index in a constant. Its other dependents also depend on its table's columns.
func (d *dropSet) namingIndex(index *desc.Relation) []dropTarget {
	return slices.DeleteFunc(d.dependents(index.ID(), []desc.ID{index.ID()}), func(n dropTarget) bool {
		return n.automatic || n.table != nil && slices.ContainsFunc(n.table.ForeignKeys, func(f desc.ForeignKey) bool {
			return f.OID == n.id.OID || f.Index == index.OID
		})
	})
}

// referencingKeys returns the foreign keys that reference a column, except those that also have it as a referencing
// column and are dropped with it anyway.
func (d *dropSet) referencingKeys(column desc.ID) (list []dropTarget) {
	snapshot := d.x.Writer.Snapshot()
	for _, dep := range slices.Backward(snapshot.Dependents(desc.ID{Class: column.Class, OID: column.OID})) {
		r := snapshot.Relation(dep.OID)
		if dep.Class != desc.ClassRelation || r == nil {
			continue
		}
		for i := range r.ForeignKeys {
			f := &r.ForeignKeys[i]
			if f.Target != column.OID || !slices.Contains(f.Keys, column.Sub) || f.Parent != 0 && !f.Guard ||
				r.OID == column.OID && slices.Contains(f.Columns, column.Sub) {
				continue
			}
			list = append(list, dropTarget{id: desc.ID{Class: desc.ClassConstraint, OID: rootForeignKey(r, f)}, table: r, cause: column})
		}
	}
	return list
}

// dependents returns the direct dependents of an object, newest first, except id itself. faces lists all the IDs under
// which others may depend on the object, such as those of a table and of its row type.
func (d *dropSet) dependents(id desc.ID, faces []desc.ID) (next []dropTarget) {
	for _, on := range faces {
		var list []dropTarget
		dependents := d.x.Writer.Snapshot().Dependents(on)
		for _, dep := range slices.Backward(dependents) {
			if desc.CommentedClass(dep.Class) == 0 {
				dep.Sub = 0
			}
			if other := d.x.object(dep); other != nil && dep != id {
				list = append(list, dependentParts(other, on)...)
			}
		}
		slices.SortStableFunc(list, func(a, b dropTarget) int { // newest first
			return cmp.Or(cmp.Compare(b.id.OID, a.id.OID), cmp.Compare(a.id.Sub, b.id.Sub))
		})
		next = append(next, list...)
	}
	return next
}

// dropDependentsOf drops the dependents of some objects that the caller drops itself. Without CASCADE, it fails if
// there are any.
func (d *dropSet) dropDependentsOf(u *logical.Drop, parts ...desc.ID) error {
	for _, o := range d.dependents(u.Objects[0], parts) {
		if err := d.visit(o); err != nil {
			return err
		}
	}
	if err := d.report(u, nil); err != nil {
		return err
	}
	for _, o := range d.list {
		if err := d.dropOne(o); err != nil {
			return err
		}
	}
	return nil
}

// withImplicitTypes returns an object with the objects that have no descriptor but are dropped with it: its array type,
// its row type, or an extension's operator classes.
func (d *dropSet) withImplicitTypes(id desc.ID) []desc.ID {
	list := []desc.ID{id}
	if id.Sub != 0 {
		return list
	}
	switch o := d.x.object(id).(type) {
	case *desc.Type:
		list = append(list, desc.ID{Class: desc.ClassType, OID: o.Array})
	case *desc.Extension:
		list = append(list, builtinOperatorClasses(o)...)
	case *desc.Relation:
		if o.RowType != 0 {
			list = append(list, desc.ID{Class: desc.ClassType, OID: o.RowType}, desc.ID{Class: desc.ClassType, OID: o.RowArray})
		}
	}
	return list
}

// generatedFrom returns the generated columns that read a column.
func generatedFrom(r *desc.Relation, column desc.ID) []dropTarget {
	var list []dropTarget
	for i := range r.Columns {
		if g := &r.Columns[i]; g.Generated && !g.Dropped && int16(i+1) != column.Sub && mentionsColumn(g.Default, column.Sub) {
			list = append(list, dropTarget{id: desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: int16(i + 1)}, cause: column})
		}
	}
	return list
}

// deleteIndexComments deletes the comments on an index of t and on its constraint.
func (x dropDDL) deleteIndexComments(t *desc.Relation, index types.OID) error {
	for _, u := range t.Uniques {
		if u.Index != index {
			continue
		}
		if err := x.deleteComment(desc.ID{Class: desc.ClassConstraint, OID: u.OID}); err != nil {
			return err
		}
	}
	return x.deleteComment(desc.ID{Class: desc.ClassRelation, OID: index})
}

// dependentParts returns what must be dropped of other when the object or column on is dropped: all of it, or for a
// relation perhaps only some columns, constraints, defaults, rules and policies.
func dependentParts(other desc.Object, on desc.ID) []dropTarget {
	r, ok := other.(*desc.Relation)
	if !ok || len(r.Rules)+len(r.Policies) == 0 {
		return dependentTableParts(other, on)
	}
	bare := r.Clone()
	bare.Rules, bare.Policies = nil, nil
	list := dependentTableParts(bare, on)
	if slices.ContainsFunc(list, func(o dropTarget) bool { return o.id == r.ID() }) {
		return list
	}
	return append(list, partsNaming(r, on)...)
}

// expressionClasses are the classes of objects, such as types and functions, that a table's columns and expressions can
// refer to. When one is dropped with CASCADE, the table loses only those columns and expressions, and is not dropped
// itself.
var expressionClasses = []types.OID{desc.ClassType, desc.ClassProc, desc.ClassCollation, desc.ClassOperator, desc.ClassTSConfig, desc.ClassTSDictionary}

// dependentTableParts does the work of dependentParts for everything except a relation's rules and policies.
func dependentTableParts(other desc.Object, on desc.ID) []dropTarget {
	whole, automatic := false, false
	r, table := other.(*desc.Relation)
	table = table && (r.Kind == desc.Table || r.Kind == desc.ForeignTable || r.Kind == desc.CompositeRel)
	for _, n := range other.Needs() {
		if n.On.Class != on.Class || n.On.OID != on.OID || on.Sub != 0 && n.On.Sub != on.Sub {
			continue
		}
		if n.Deptype() != desc.Normal {
			automatic = true
		}
		whole = whole || table && on.Sub == 0 && slices.Contains(r.Parents, on.OID)
		whole = whole || !table || on.Class != desc.ClassRelation && !slices.Contains(expressionClasses, on.Class) || automatic
	}
	if t, ok := other.(*desc.Type); ok && t.Domain != nil {
		if list := checksNaming(t.Domain.Checks, on); len(list) > 0 && t.Domain.Base != on.OID && !mentionsObject(t.Domain.Default, on) {
			return list
		}
	}
	if whole {
		return []dropTarget{{id: other.ID(), cause: on, automatic: automatic}}
	}
	if !table {
		return nil
	}
	if on.Class == desc.ClassType && r.OfType == on.OID || partitionKeyUses(r, on) {
		return []dropTarget{{id: r.ID(), cause: on}}
	}
	if slices.Contains(expressionClasses, on.Class) {
		return columnsAndExprsUsing(r, on)
	}
	list := columnsAndExprsUsing(r, on)
	for i := range r.ForeignKeys {
		f := &r.ForeignKeys[i]
		if f.Parent != 0 && !f.Guard {
			continue // dropped with the parent's foreign key
		}
		if f.Index == on.OID || f.Target == on.OID && (on.Sub == 0 || slices.Contains(f.Keys, on.Sub)) {
			list = append(list, dropTarget{id: desc.ID{Class: desc.ClassConstraint, OID: rootForeignKey(r, f)}, table: r, cause: on})
		}
	}
	return list
}

// partitionKeyUses reports whether a table's partition key uses an object, so that the table must be dropped with it.
func partitionKeyUses(r *desc.Relation, on desc.ID) bool {
	return r.Partition != nil && slices.ContainsFunc(r.Partition.Keys, func(k desc.PartitionKey) bool {
		for i := range r.Columns {
			if n := int16(i + 1); on.Class == desc.ClassType && r.Columns[i].Type == on.OID && (k.Column == n || mentionsColumn(k.Expr, n)) {
				return true
			}
		}
		return mentionsObject(k.Expr, on)
	})
}

// mentionsObject reports whether a stored expression refers to an object, or to a field of a row value.
func mentionsObject(stored string, on desc.ID) bool {
	return slices.Contains(desc.MentionedParts(stored), on)
}

// checksNaming returns the CHECK constraints that refer to an object.
func checksNaming(checks []desc.Check, on desc.ID) []dropTarget {
	var list []dropTarget
	for i := range checks {
		if c := &checks[i]; mentionsObject(c.Expr, on) {
			list = append(list, dropTarget{id: desc.ID{Class: desc.ClassConstraint, OID: c.OID}, cause: on})
		}
	}
	return list
}

// columnsAndExprsUsing returns the columns, defaults and CHECK constraints of r that use an object such as a type or
// function.
func columnsAndExprsUsing(r *desc.Relation, on desc.ID) []dropTarget {
	list := checksNaming(r.Checks, on)
	for i := range list {
		list[i].table = r
	}
	for i := range r.Columns {
		switch c := &r.Columns[i]; {
		case c.Dropped:
		case on.Class == desc.ClassType && c.Type == on.OID, on.Class == desc.ClassCollation && c.Collation == on.OID:
			list = append(list, dropTarget{id: desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: int16(i + 1)}, cause: on})
		case c.Generated && mentionsObject(c.Default, on):
			list = append(list, dropTarget{id: desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: int16(i + 1)}, cause: on})
		case c.Default != "" && mentionsObject(c.Default, on):
			list = append(list, dropTarget{id: desc.ID{Class: desc.ClassAttrdef, OID: c.DefaultOID}, table: r, cause: on})
		}
	}
	return list
}

// report returns an error if the drop needs CASCADE and lacks it. Otherwise it sends the notice "drop cascades to".
func (d *dropSet) report(u *logical.Drop, named map[desc.ID]bool) error {
	var depends, cascades []string
	for _, o := range slices.Backward(d.list) {
		o = d.asConstraint(o)
		gone := o.table != nil && (d.seen[o.table.ID()] || d.goesWithColumn(o)) || // dropped with its table or column
			o.id.Class == desc.ClassRelation && o.id.Sub != 0 && d.seen[desc.ID{Class: desc.ClassRelation, OID: o.id.OID}]
		if o.automatic || named[o.id] || o.cause == (desc.ID{}) || gone || d.goesWithOwner(o.id) {
			continue
		}
		by := d.x.describe(dropTarget{id: o.cause})
		if o.cause.OID == desc.PLpgSQL {
			by = "language plpgsql"
		}
		depends = append(depends, d.x.describe(o)+" depends on "+by)
		cascades = append(cascades, "drop cascades to "+d.x.describe(o))
	}
	switch {
	case depends == nil:
		return nil
	case !u.Cascade && len(u.Objects) == 1 && !d.several:
		return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop %s because other objects depend on it", d.x.describe(dropTarget{id: u.Objects[0]})).
			WithDetail("%s", strings.Join(depends, "\n")).WithHint("Use DROP ... CASCADE to drop the dependent objects too.")
	case !u.Cascade:
		return pgerr.New(pgerr.DependentObjectsStillExist, "cannot drop desired object(s) because other objects depend on them").
			WithDetail("%s", strings.Join(depends, "\n")).WithHint("Use DROP ... CASCADE to drop the dependent objects too.")
	case len(cascades) == 1:
		d.x.notice(pgerr.SuccessfulCompletion, "%s", cascades[0])
	default:
		e := pgerr.Newf(pgerr.SuccessfulCompletion, "drop cascades to %d other objects", len(cascades))
		if rest := len(cascades) - 100; rest > 0 {
			cascades = append(cascades[:100], fmt.Sprintf("and %d other objects (see server log for list)", rest))
		}
		e.Severity = "NOTICE"
		d.x.Notice(e.WithDetail("%s", strings.Join(cascades, "\n")))
	}
	return nil
}

// asConstraint replaces an index that depends on a dropped extension by the constraint that it enforces, if any, since
// that requires CASCADE.
func (d *dropSet) asConstraint(o dropTarget) dropTarget {
	if t, _ := d.exclusionOf(o.id); t != nil && o.cause.Class == desc.ClassExtension {
		for _, u := range t.Uniques {
			if u.Index == o.id.OID {
				return dropTarget{id: desc.ID{Class: desc.ClassConstraint, OID: u.OID}, table: t, cause: o.cause}
			}
		}
	}
	return o
}

// goesWithColumn reports whether o is a default or CHECK constraint of a column that is being dropped.
func (d *dropSet) goesWithColumn(o dropTarget) bool {
	for i := range o.table.Columns {
		if c := &o.table.Columns[i]; o.id.Class == desc.ClassAttrdef && c.DefaultOID == o.id.OID {
			return d.seen[desc.ID{Class: desc.ClassRelation, OID: o.table.OID, Sub: int16(i + 1)}]
		}
	}
	return slices.ContainsFunc(o.table.Checks, func(c desc.Check) bool {
		return c.OID == o.id.OID && slices.ContainsFunc(c.Columns, func(n int16) bool {
			return d.seen[desc.ID{Class: desc.ClassRelation, OID: o.table.OID, Sub: n}]
		})
	})
}

// goesWithOwner reports whether an object is dropped automatically with another one in the set.
func (d *dropSet) goesWithOwner(id desc.ID) bool {
	if id.Class == desc.ClassConstraint {
		t := system.DomainOf(d.x.Writer.Snapshot(), id.OID)
		return t != nil && d.seen[t.ID()]
	}
	if e := system.ExtensionOf(d.x.Writer.Snapshot(), id); e != nil && d.seen[e.ID()] {
		return true
	}
	if o := d.x.object(id); o != nil && id.Sub == 0 {
		if r, ok := o.(*desc.Relation); ok && r.Index != nil && d.losesColumn(r.Index) {
			return true
		}
		for _, n := range o.Needs() {
			n.On.Sub = 0
			if n.Deptype() != desc.Normal && d.seen[n.On] {
				return true
			}
		}
	}
	return false
}

// losesColumn reports whether an index reads a column that is being dropped.
func (d *dropSet) losesColumn(index *desc.IndexDef) bool {
	t := d.x.Writer.Snapshot().Relation(index.Table)
	for i := range t.Columns {
		n := int16(i + 1)
		if !d.seen[desc.ID{Class: desc.ClassRelation, OID: t.OID, Sub: n}] {
			continue
		}
		if mentionsColumn(index.Predicate, n) || slices.ContainsFunc(index.Keys, func(k desc.IndexKey) bool { return k.Column == n || mentionsColumn(k.Expr, n) }) {
			return true
		}
	}
	return false
}

func (d *dropSet) dropOne(o dropTarget) error {
	x := d.x
	switch keyed := x.tableOrganizedBy(o.id); {
	case keyed != nil && d.seen[keyed.ID()]: // the table is dropped too, so it needs no rewrite
		return x.deleteObject(o.id)
	case o.id.Class == desc.ClassRelation && o.id.Sub != 0:
		return x.alterations().removeColumn(o.id.OID, o.id.Sub)
	case o.id.Class == desc.ClassConstraint && o.table == nil:
		return x.userTypes().removeDomainCheck(o.id.OID)
	case o.table == nil:
		return x.removeObject(o.id)
	case x.Writer.Snapshot().Relation(o.table.OID) == nil:
		return nil
	case o.id.Class == desc.ClassConstraint:
		return x.constraints().removeConstraint(o.table.OID, o.id.OID)
	case o.id.Class == desc.ClassRewrite, o.id.Class == desc.ClassPolicy:
		return x.views().removePart(o.table.OID, o.id)
	}
	return x.changeRelation(o.table.OID, func(r *desc.Relation) {
		for i := range r.Columns {
			if c := &r.Columns[i]; c.DefaultOID == o.id.OID {
				c.Default, c.DefaultOID = "", 0
			}
		}
	})
}

// tableOrganizedBy returns the table whose rows are stored by the primary key index id, or nil if id is no such index.
func (x dropDDL) tableOrganizedBy(id desc.ID) *desc.Relation {
	if i, ok := x.object(id).(*desc.Relation); ok && i.Index != nil {
		if t := x.Writer.Snapshot().Relation(i.Index.Table); t != nil && t.Primary == i.OID {
			return t
		}
	}
	return nil
}

// removeObject deletes one object and its storage, and unlinks it from its table.
func (x dropDDL) removeObject(id desc.ID) error {
	if t := x.tableOrganizedBy(id); t != nil {
		return x.indexes().dropPrimary(t)
	}
	return x.deleteObject(id)
}

// deleteObject deletes one object with its storage, comments and privileges, and removes the references to it from
// other descriptors. Unlike removeObject, it cannot drop the primary key by which a surviving table's rows are stored.
func (x dropDDL) deleteObject(id desc.ID) error {
	if err := x.lockAffected(x.object(id)); err != nil {
		return err
	}
	snapshot := x.Writer.Snapshot()
	if rel := snapshot.Relation(id.OID); id.Class == desc.ClassRelation && rel != nil {
		clustered := false
		if rel.Index != nil {
			if t := snapshot.Relation(rel.Index.Table); t != nil {
				clustered = t.Primary == rel.OID
				if err := x.deleteIndexComments(t, rel.OID); err != nil {
					return err
				}
				if err := x.changeRelation(t.OID, func(t *desc.Relation) {
					t.Indexes = without(t.Indexes, rel.OID)
					t.Uniques = slices.DeleteFunc(t.Uniques, func(u desc.Unique) bool { return u.Index == rel.OID })
				}); err != nil {
					return err
				}
			}
		}
		for _, f := range rel.ForeignKeys {
			if t := snapshot.Relation(f.Target); t != nil && f.Target != rel.OID {
				if err := x.changeRelation(t.OID, func(t *desc.Relation) { t.References = without(t.References, rel.OID) }); err != nil {
					return err
				}
			}
		}
		if err := x.inheritance().unlinkFromParents(rel); err != nil {
			return err
		}
		for _, k := range constraintsOf(rel) {
			if err := x.deleteComment(desc.ID{Class: desc.ClassConstraint, OID: k.oid}); err != nil {
				return err
			}
		}
		for i := range rel.Columns {
			if oid := rel.Columns[i].NotNullDef.OID; oid != 0 {
				if err := x.deleteComment(desc.ID{Class: desc.ClassConstraint, OID: oid}); err != nil {
					return err
				}
			}
		}
		for part := range rel.Dependent() {
			if err := x.deleteComment(part); err != nil {
				return err
			}
		}
		if rel.RowType != 0 {
			if err := x.deleteGrants(desc.ID{Class: desc.ClassType, OID: rel.RowType}); err != nil {
				return err
			}
		}
		if rel.HasStorage() && !clustered {
			x.Txn.DropStorage(kv.StorageID(rel.Storage))
		}
	}
	if t, ok := snapshot.Get(id.Class, id.OID).(*desc.TriggerDef); ok {
		if err := x.triggers().unlistTrigger(t); err != nil {
			return err
		}
	}
	if op, ok := snapshot.Get(id.Class, id.OID).(*desc.Operator); ok {
		if err := x.operators().unlinkOperator(op); err != nil {
			return err
		}
	}
	if id.Class == desc.ClassProc {
		if err := x.deleteGrants(id); err != nil {
			return err
		}
	}
	if t, ok := snapshot.Get(id.Class, id.OID).(*desc.Type); ok {
		if t.Domain != nil {
			for _, c := range append(slices.Clip(t.Domain.Checks), desc.Check{OID: t.OID}) {
				// The extra element covers the domain's NOT NULL constraint, which has the OID of the domain.
				if err := x.deleteComment(desc.ID{Class: desc.ClassConstraint, OID: c.OID}); err != nil {
					return err
				}
			}
		}
		if err := x.deleteGrants(t.ID()); err != nil {
			return err
		}
	}
	return x.Writer.Delete(x.Context, id)
}
