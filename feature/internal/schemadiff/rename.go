package schemadiff

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/feature/internal/origin"
	"datapunk/internal/textutil"
	"datapunk/types"
)

// renamer applies renames to a copy of the old catalog, and collects their statements.
type renamer struct {
	original, from, to *model
	catalog            catalog.Snapshot // of from, with the renames since it was read
	steps              []Step
	// related is set if one catalog is known to descend from the other.
	related bool
}

// compare plans the way from one model to another.
func compare(from, to *model, related bool) (*planner, error) {
	r := &renamer{original: from, from: from, to: to, catalog: from.catalog, related: related}
	// Each stage changes names that the keys of the next one contain.
	isContainer := func(o *object) bool { return o.rank <= schemaRank }
	isPart := func(o *object) bool {
		return o.column != nil || o.with != desc.ID{} || o.rank == sequenceRank || o.rank == functionRank
	}
	for _, stage := range []func(*object) bool{isContainer, func(o *object) bool { return !isContainer(o) && !isPart(o) }, isPart} {
		for _, o := range r.from.objects {
			if n := r.successor(o); stage(o) && n != nil && r.isRenamed(o, n) {
				r.rename(o, n)
			}
		}
		if _, err := r.refresh(); err != nil {
			return nil, err
		}
	}
	r.renameLabels()
	for again := true; again; {
		var err error
		if _, err = r.refresh(); err != nil {
			return nil, err
		}
		r.retireTypes()
		if again, err = r.refresh(); err != nil {
			return nil, err
		}
	}
	p := newPlanner(r.from, to)
	p.renames, p.original = r.steps, from
	return p.plan(), nil
}

// refresh reads the old catalog again if it has changed.
func (r *renamer) refresh() (changed bool, err error) {
	if r.catalog == r.from.catalog {
		return false, nil
	}
	if r.from, err = r.from.read(r.catalog, r.from.scope); err == nil {
		r.catalog = r.from.catalog
	}
	return true, err
}

// successor returns the new object that an old one may have been renamed to, or nil.
func (r *renamer) successor(o *object) *object {
	if o.column != nil && r.to.byKey[o.key] == nil {
		if table := r.to.byKey[r.from.byID[o.with].key]; table != nil && table.rank == tableRank {
			k := origin.Renamed(o.source.(*desc.Relation), int(o.id.Sub)-1, table.source.(*desc.Relation))
			if k < 0 {
				return nil
			}
			return r.to.byID[columnID(table.id.OID, int16(k+1))]
		}
	}
	return r.to.byID[o.id]
}

// isRenamed reports whether an object and its successor, which no name pairs with others, are the same.
func (r *renamer) isRenamed(o, n *object) bool {
	if r.to.byKey[o.key] != nil || r.from.byKey[n.key] != nil || o.naming == nil || n.naming == nil ||
		o.naming.rename == "" || o.naming.evidence != n.naming.evidence {
		return false
	}
	if o.id.Class == desc.ClassRelation && o.rank == defaultRank { // an identity's sequence stays with its column
		return r.from.byID[o.with].key == r.to.byID[n.with].key || o.with == n.with && r.isRenamed(r.from.byID[o.with], r.to.byID[n.with])
	}
	if o.column == nil || r.related || o.column.typeClause == n.column.typeClause || o.column.DefaultOID != 0 && o.column.DefaultOID == n.column.DefaultOID {
		return true
	}
	// Two branches may each have added a column of this number. They have not if they share a later column or dropped slot.
	old, now := o.source.(*desc.Relation).Columns, n.source.(*desc.Relation).Columns
	for i := int(o.id.Sub); i < min(len(old), len(now)); i++ {
		if old[i].Name == now[i].Name || old[i].Dropped || now[i].Dropped {
			return true
		}
	}
	return false
}

func (r *renamer) add(o *object, sql string) {
	if was := r.original.byID[o.id]; was != nil {
		o = was
	}
	r.steps = append(r.steps, Step{Object: o.label, SQL: sql})
}

// rename gives an object the name and the schema of its counterpart.
func (r *renamer) rename(o, n *object) {
	schema := o.naming.schema
	if schema != 0 {
		schema = r.schemaNamed(r.to.catalog.Schema(n.naming.schema))
	}
	if o.naming.name != n.naming.name {
		r.vacate(o, o.source.Lookup().Namespace, n.naming.name)
		r.add(o, o.naming.rename+r.from.ident(n.naming.name)+textutil.When(o.column != nil && o.rank == typeRank, " CASCADE"))
		r.apply(o, o.naming.schema, n.naming.name)
	}
	if schema != o.naming.schema {
		r.vacate(o, schema, n.naming.name)
		r.prepareMove(o, schema)
		r.add(o, "ALTER "+o.target+" SET SCHEMA "+r.from.ident(r.catalog.Schema(schema).Name))
		r.apply(o, schema, n.naming.name)
	}
}

// prepareMove removes what keeps a relation from moving to a schema: a sequence's owning column, or the holders of the names that
// a table's indexes and sequences have.
func (r *renamer) prepareMove(o *object, schema types.OID) {
	d, ok := r.catalog.Get(o.id.Class, o.id.OID).(*desc.Relation)
	if !ok {
		return
	}
	if d.Owned != nil {
		r.add(o, "ALTER "+o.target+" OWNED BY NONE")
		r.catalog = store.Amend(r.catalog, edited(d, func(c *desc.Relation) { c.Owned = nil })...)
	}
	for _, id := range withParts(r.catalog, o.id)[1:] {
		if id.Class == desc.ClassRelation {
			r.vacate(o, schema, r.catalog.Relation(id.OID).Name)
		}
	}
}

// schemaNamed returns the old catalog's schema of the same name as one of the new catalog, and creates it if necessary.
func (r *renamer) schemaNamed(s *desc.Schema) types.OID {
	if found := r.catalog.Find(s.Lookup()); found != nil {
		return found.ID().OID
	}
	created := &desc.Schema{OID: ^s.OID, Name: s.Name, Grants: []desc.Grant{}} // without an owner, so that one is set
	r.catalog, r.from.scope = store.Amend(r.catalog, created), append(slices.Clip(r.from.scope), created.ID())
	r.steps = append(r.steps, Step{Object: "schema " + r.from.ident(s.Name), SQL: "CREATE SCHEMA " + r.from.ident(s.Name)})
	return created.OID
}

// vacate moves aside a relation or type of another kind that has the name which an object is about to get.
func (r *renamer) vacate(o *object, schema types.OID, name string) {
	if o.id.Sub != 0 || o.id.Class != desc.ClassRelation && o.id.Class != desc.ClassType {
		return
	}
	for _, class := range []types.OID{desc.ClassRelation, desc.ClassType} {
		if d := r.catalog.Find(desc.Lookup{Class: class, Namespace: schema, Name: name}); d != nil && d.ID() != o.id && r.from.byID[d.ID()] != nil {
			r.moveAside(r.from.byID[d.ID()])
		}
	}
}

func (r *renamer) moveAside(o *object) {
	const longestPrefix = 40
	name := fmt.Sprintf("%s_old_%d", strings.ToValidUTF8(o.naming.name[:min(len(o.naming.name), longestPrefix)], ""), o.id.OID)
	r.add(o, o.naming.rename+r.from.ident(name))
	r.apply(o, o.naming.schema, name)
}

// renameLabels renames the values of enums.
func (r *renamer) renameLabels() {
	for _, o := range r.from.objects {
		old, _ := o.source.(*desc.Type)
		n := r.to.byKey[o.key]
		if old == nil || old.Labels == nil || n == nil || n.id != o.id {
			continue
		}
		names := map[types.OID]string{}
		for _, l := range n.source.(*desc.Type).Labels {
			names[l.OID] = l.Name
		}
		renamed, steps := old.Clone(), len(r.steps)
		rename := func(i int, name string) {
			r.add(o, "ALTER "+o.target+" RENAME VALUE "+literal(renamed.Labels[i].Name)+" TO "+literal(name))
			renamed.Labels[i].Name = name
		}
		for i, l := range old.Labels {
			name, ok := names[l.OID]
			if !ok || name == l.Name {
				continue
			}
			if holder := slices.IndexFunc(renamed.Labels, func(other types.Label) bool { return other.Name == name }); holder >= 0 {
				if _, moves := names[old.Labels[holder].OID]; !moves {
					continue
				}
				rename(holder, fmt.Sprint("renamed_", old.Labels[holder].OID))
			}
			rename(i, name)
		}
		if len(r.steps) > steps {
			r.catalog = store.Amend(r.catalog, renamed)
		}
	}
}

// retireTypes moves aside the types and collations that cannot be altered. Their columns then differ from those of the new catalog,
// and are converted before the old type is dropped.
func (r *renamer) retireTypes() {
	retired := map[*object]bool{}
	for _, o := range r.from.objects {
		n := r.to.byKey[o.key]
		if n == nil || o.rank != typeRank || o.naming == nil || o.compared() == n.compared() {
			continue
		}
		if o.column != nil { // ALTER ATTRIBUTE refuses a type that columns have
			if o = r.from.byID[o.with]; !r.isStored(o) {
				continue
			}
		} else if _, ok := n.alterFrom(o); ok && !r.usesNewLabel(o, n) {
			continue
		}
		if !retired[o] {
			retired[o] = true
			r.moveAside(o)
		}
	}
}

func (r *renamer) isStored(composite *object) bool {
	d := composite.source.(*desc.Relation)
	return len(r.catalog.Dependents(desc.ID{Class: desc.ClassType, OID: d.RowType}))+len(r.catalog.Dependents(desc.ID{Class: desc.ClassType, OID: d.RowArray})) > 0
}

// usesNewLabel reports whether a definition may have a value that is added to an enum. A transaction cannot use what it has added.
func (r *renamer) usesNewLabel(o, n *object) bool {
	cast := "'::" + strings.TrimPrefix(n.target, "TYPE ")
	for _, label := range n.shape {
		if slices.Contains(o.shape, label) {
			continue
		}
		label = label[strings.Index(label, "'")+1 : len(label)-1]
		for _, user := range r.to.objects {
			if user.rank == linkRank && strings.Contains(user.create, "'"+label+"'") || strings.Contains(user.create, label+cast) ||
				strings.Contains(user.create, cast+"[]") && strings.Contains(user.create, label) {
				return true
			}
		}
	}
	return false
}

// apply changes the name and the schema of an object in the catalog, with all that follows them.
func (r *renamer) apply(o *object, schema types.OID, name string) {
	var changed []desc.Object
	switch d := r.catalog.Get(o.source.ID().Class, o.source.ID().OID).(type) {
	case *desc.Relation:
		changed = r.renamedRelations(d, o, schema, name)
	case *desc.Schema:
		changed = edited(d, func(c *desc.Schema) { c.Name = name })
	case *desc.Role:
		changed = edited(d, func(c *desc.Role) { c.Name = name })
	case *desc.Database:
		changed = edited(d, func(c *desc.Database) { c.Name = name })
	case *desc.Type:
		changed = edited(d, func(c *desc.Type) { c.Schema, c.Name = schema, name })
	case *desc.Function:
		changed = edited(d, func(c *desc.Function) { c.Schema, c.Name = schema, name })
	case *desc.TriggerDef:
		changed = edited(d, func(c *desc.TriggerDef) { c.Name = name })
	case *desc.OperatorFamily:
		changed = edited(d, func(c *desc.OperatorFamily) { c.Schema, c.Name = schema, name })
	case *desc.OperatorClass:
		changed = edited(d, func(c *desc.OperatorClass) { c.Schema, c.Name = schema, name })
	case desc.PlacedObject:
		c := d.Duplicate()
		c.Place().Schema, c.Place().Name, changed = schema, name, []desc.Object{c}
	case desc.PlainObject:
		c := d.Copy()
		c.Common().Name, changed = name, []desc.Object{c}
	}
	r.catalog = store.Amend(r.catalog, changed...)
	if in := o.source.Lookup().Namespace; o.id == o.source.ID() && r.from.catalog.Schema(in) != nil { // for a second statement in this stage
		respell := strings.NewReplacer(r.from.qualified(in, o.naming.name), r.from.qualified(in, name)).Replace
		o.target, o.naming.rename, o.naming.name = respell(o.target), respell(o.naming.rename), name
	}
}

// edited returns a changed copy of a descriptor.
func edited[T any, P interface {
	*T
	desc.Object
}](d P, edit func(P)) []desc.Object {
	c := *d
	edit(&c)
	return []desc.Object{P(&c)}
}

func (r *renamer) renamedRelations(table *desc.Relation, o *object, schema types.OID, name string) (changed []desc.Object) {
	edit := func(oid types.OID) *desc.Relation {
		c := r.catalog.Relation(oid).Clone()
		changed = append(changed, c)
		return c
	}
	if o.id.Class == desc.ClassRelation && o.id.Sub == 0 {
		c := edit(o.id.OID)
		if c.Name = name; schema == 0 || schema == c.Schema {
			return changed
		}
		c.Schema = schema
		for _, id := range withParts(r.catalog, o.id)[1:] {
			if id.Class == desc.ClassRelation { // indexes and owned sequences move with their table
				edit(id.OID).Schema = schema
			}
		}
		return changed
	}
	for _, member := range table.InheritanceTree(r.catalog) {
		c := edit(member.OID)
		if _, column := c.Column(o.naming.name); o.column != nil && column != nil {
			column.Name = name
		}
		for i := range c.Checks {
			if k := &c.Checks[i]; k.OID == o.id.OID || o.id.Class == desc.ClassConstraint && k.Inherited > 0 && k.Name == o.naming.name {
				k.Name = name
			}
		}
		for i := range c.Uniques {
			if c.Uniques[i].OID == o.id.OID {
				c.Uniques[i].Name, edit(c.Uniques[i].Index).Name = name, name
			}
		}
		if i := slices.IndexFunc(c.ForeignKeys, func(f desc.ForeignKey) bool { return f.OID == o.id.OID }); i >= 0 {
			c.ForeignKeys[i].Name = name
		}
		if i := slices.IndexFunc(c.Rules, func(x desc.Rule) bool { return x.OID == o.id.OID }); i >= 0 {
			c.Rules[i].Name = name
		}
		if i := slices.IndexFunc(c.Policies, func(p desc.Policy) bool { return p.OID == o.id.OID }); i >= 0 {
			c.Policies[i].Name = name
		}
	}
	return changed
}
