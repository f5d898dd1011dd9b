package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/catalog/token"
	"datapunk/types"
)

// Dropped is an object that is about to be dropped, as pg_event_trigger_dropped_objects shows it.
type Dropped struct {
	desc.ID
	Original bool // named by the statement
	Normal   bool // reached through a normal dependency
}

// reportDropped passes the objects to be dropped to event triggers: those that the statement names, then their
// dependents in creation order.
func (d *dropSet) reportDropped(original func(desc.ID) bool) error {
	if d.x.Dropping == nil {
		return nil
	}
	var list []Dropped
	seen := map[desc.ID]bool{}
	add := func(id desc.ID, named, normal bool) {
		if !seen[id] && id.OID != 0 && desc.CommentedClass(id.Class) == 0 {
			seen[id] = true
			list = append(list, Dropped{id, named, normal && !named})
		}
	}
	for _, o := range slices.Backward(d.list) {
		id := o.id
		r := d.x.Writer.Snapshot().Relation(id.OID)
		if id.Class == desc.ClassRelation && r != nil && r.Kind == desc.CompositeRel && id.Sub == 0 {
			add(desc.ID{Class: desc.ClassType, OID: r.RowType}, original(id), true)
			add(id, false, false)
		} else {
			add(id, original(id), o.cause != desc.ID{} && !o.automatic && !d.goesWithOwner(id))
		}
		for _, p := range d.x.embeddedObjects(id) {
			add(p.ID, false, p.Normal)
		}
	}
	slices.SortStableFunc(list, func(a, b Dropped) int {
		switch {
		case a.Original != b.Original && a.Original:
			return -1
		case a.Original != b.Original:
			return 1
		case a.Original:
			return 0
		}
		return int(a.OID) - int(b.OID)
	})
	return d.x.Dropping(list)
}

// reportDroppedPart notifies event triggers that a statement drops a single constraint, default, rule or policy.
func (x dropDDL) reportDroppedPart(class, oid types.OID) error {
	if x.Dropping == nil {
		return nil
	}
	return x.Dropping([]Dropped{{ID: desc.ID{Class: class, OID: oid}, Original: true}})
}

// embeddedObjects returns the objects that are stored in an object's descriptor, and so are dropped with it.
func (x dropDDL) embeddedObjects(id desc.ID) (list []Dropped) {
	snapshot := x.Writer.Snapshot()
	add := func(class, oid types.OID, normal bool) {
		list = append(list, Dropped{ID: desc.ID{Class: class, OID: oid}, Normal: normal})
	}
	switch o := snapshot.Get(id.Class, id.OID).(type) {
	case *desc.Type:
		add(desc.ClassType, o.Array, false)
		if o.Domain != nil {
			for _, c := range o.Domain.Checks {
				add(desc.ClassConstraint, c.OID, false)
			}
		}
	case *desc.Relation:
		for _, k := range system.NotNulls(snapshot, o) {
			if id.Sub == 0 || id.Sub == k.Column {
				add(desc.ClassConstraint, k.OID, false)
			}
		}
		if id.Sub > 0 {
			c := o.Columns[id.Sub-1]
			add(desc.ClassAttrdef, c.DefaultOID, len(token.Relations(c.Default)) > 0)
			return list
		}
		add(desc.ClassType, o.RowType, false)
		add(desc.ClassType, o.RowArray, false)
		if o.View != nil {
			add(desc.ClassRewrite, o.View.RuleOID, true)
		}
		for _, c := range o.Columns {
			add(desc.ClassAttrdef, c.DefaultOID, len(token.Relations(c.Default)) > 0)
		}
		for _, k := range constraintsOf(o) {
			add(desc.ClassConstraint, k.oid, k.kind == 'c')
		}
		for _, r := range o.Rules {
			add(desc.ClassRewrite, r.OID, true)
		}
		for _, p := range o.Policies {
			add(desc.ClassPolicy, p.OID, false)
		}
	}
	return list
}
