package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// A row type has two kinds of users that depend on the types of its fields: table columns that store its values, and
// stored expressions that construct them.

// eachTypeUser calls fn for each object that depends on type t, or on an array, domain, range or row type that contains
// t. fn also receives the type that the object uses directly.
func (x alterDDL) eachTypeUser(t types.OID, fn func(t types.OID, user desc.Object) error) error {
	return x.visitTypeUsers(t, map[types.OID]bool{}, fn)
}

func (x alterDDL) visitTypeUsers(t types.OID, visited map[types.OID]bool, fn func(t types.OID, user desc.Object) error) error {
	if err := x.Context.Err(); err != nil || visited[t] {
		return err
	}
	visited[t] = true
	snapshot := x.Writer.Snapshot()
	if typ := snapshot.Type(t); typ != nil && typ.Array != 0 {
		if err := x.visitTypeUsers(typ.Array, visited, fn); err != nil {
			return err
		}
	}
	var users []desc.Object
	for _, id := range snapshot.Dependents(desc.ID{Class: desc.ClassType, OID: t}) {
		if o := snapshot.Get(id.Class, id.OID); !slices.Contains(users, o) {
			users = append(users, o)
		}
	}
	slices.SortFunc(users, func(a, b desc.Object) int { return cmp.Compare(a.ID().OID, b.ID().OID) })
	for _, o := range users {
		if err := fn(t, o); err != nil {
			return err
		}
		within := types.OID(0)
		switch o := o.(type) {
		case *desc.Type:
			if o.Domain != nil && o.Domain.Base == t || o.Range != nil && o.Range.Subtype == t || o.Parts == t {
				within = o.OID
			}
		case *desc.Relation:
			if slices.ContainsFunc(o.Columns, func(c desc.Column) bool { return !c.Dropped && c.Type == t }) {
				within = o.RowType
			}
		}
		if within != 0 {
			if err := x.visitTypeUsers(within, visited, fn); err != nil {
				return err
			}
		}
	}
	return nil
}

// eachColumnOfType calls fn for each table column that stores values of a type, at any depth.
func (x alterDDL) eachColumnOfType(t types.OID, fn func(t *desc.Relation, column *desc.Column) error) error {
	return x.eachTypeUser(t, func(t types.OID, user desc.Object) error {
		r, ok := user.(*desc.Relation)
		if !ok || !r.IsTable() && r.Kind != desc.MatView {
			return nil
		}
		for i := range r.Columns {
			if c := &r.Columns[i]; !c.Dropped && c.Type == t {
				if err := fn(r, c); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// rebuildLabelIndexes rebuilds the indexes whose keys may depend on the labels of an enum: those that pass a column with
// its values to a user's function. No built-in function that returns a label is immutable.
func (x alterDDL) rebuildLabelIndexes(enum types.OID) error {
	var list []types.OID
	err := x.eachColumnOfType(enum, func(t *desc.Relation, column *desc.Column) error {
		n, _ := t.Column(column.Name)
		reads := func(stored string) bool {
			return slices.ContainsFunc(desc.MentionedParts(stored), func(id desc.ID) bool { return id.Class == desc.ClassProc || id.Class == desc.ClassOperator }) && mentionsColumn(stored, n)
		}
		for _, oid := range t.Indexes {
			def := x.Writer.Snapshot().Relation(oid).Index
			if t.Partition == nil && !slices.Contains(list, oid) && (def.HasWholeRow() || reads(def.Predicate) ||
				slices.ContainsFunc(def.Keys, func(k desc.IndexKey) bool { return reads(k.Expr) })) {
				list = append(list, oid)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return x.indexes().rebuildIndexes(list)
}

// checkRowTypeUnused rejects a change to a relation's columns if values of its row type are stored in a table or
// constructed by a stored expression.
func (x alterDDL) checkRowTypeUnused(r *desc.Relation) error {
	refuse := func(user string) error {
		if r.Kind == desc.CompositeRel {
			return pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter type \"%s\" because %s uses it", r.Name, user)
		}
		return pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter table \"%s\" because %s uses its row type", r.Name, user)
	}
	err := x.eachColumnOfType(r.RowType, func(t *desc.Relation, c *desc.Column) error {
		return refuse("column \"" + t.Name + "." + c.Name + "\"")
	})
	if err != nil {
		return err
	}
	return x.eachTypeUser(r.RowType, func(t types.OID, user desc.Object) error {
		if maker := x.describeConstructor(user, desc.ID{Class: desc.ClassType, OID: t}); maker != "" {
			return refuse(maker)
		}
		return nil
	})
}

// constructsType reports whether a stored expression constructs values of a type.
func constructsType(stored string, t desc.ID) bool {
	return mentionsObject(stored, t) && mentionsObject(token.WithoutPassiveTypes(stored), t)
}

// describeConstructor describes the part of an object whose stored expression constructs values of type t, or returns
// "".
func (x alterDDL) describeConstructor(o desc.Object, t desc.ID) string {
	switch o := o.(type) {
	case *desc.Relation:
		return x.describeRelationConstructor(o, t)
	case *desc.Function:
		named := slices.ContainsFunc(o.Body, func(text string) bool { return constructsType(text, t) })
		if named || slices.ContainsFunc(o.Args, func(a desc.Argument) bool { return constructsType(a.Default, t) }) {
			return x.describe(dropTarget{id: o.ID()})
		}
	case *desc.TriggerDef:
		if on := x.Writer.Snapshot().Relation(o.Table); on.RowType != t.OID && constructsType(o.When, t) {
			// OLD and NEW of the table's own row type do not count
			return x.describe(dropTarget{id: o.ID()})
		}
	case *desc.Type:
		if o.Domain == nil {
			return ""
		}
		if constructsType(o.Domain.Default, t) {
			return x.describe(dropTarget{id: o.ID()})
		}
		for _, c := range o.Domain.Checks {
			if constructsType(c.Expr, t) {
				return x.describe(dropTarget{id: desc.ID{Class: desc.ClassConstraint, OID: c.OID}})
			}
		}
	}
	return ""
}

// describeRelationConstructor describes the view query, default, constraint, key, rule or policy of r whose expression
// constructs values of type t. It returns "" if there is none.
func (x alterDDL) describeRelationConstructor(r *desc.Relation, t desc.ID) string {
	if r.View != nil && constructsType(r.View.Query, t) {
		return "rule _RETURN on " + x.describe(dropTarget{id: r.ID()})
	}
	for i := range r.Columns {
		if c := &r.Columns[i]; !c.Dropped && constructsType(c.Default, t) {
			return x.describe(dropTarget{id: desc.ID{Class: desc.ClassAttrdef, OID: c.DefaultOID}, table: r})
		}
	}
	for _, c := range r.Checks {
		if constructsType(c.Expr, t) {
			return x.describe(dropTarget{id: desc.ID{Class: desc.ClassConstraint, OID: c.OID}, table: r})
		}
	}
	if r.Index != nil && (constructsType(r.Index.Predicate, t) || slices.ContainsFunc(r.Index.Keys, func(k desc.IndexKey) bool { return constructsType(k.Expr, t) })) ||
		r.Partition != nil && slices.ContainsFunc(r.Partition.Keys, func(k desc.PartitionKey) bool { return constructsType(k.Expr, t) }) {
		return x.describe(dropTarget{id: r.ID()})
	}
	for _, rule := range r.Rules {
		if constructsType(rule.Cond, t) || slices.ContainsFunc(rule.Actions, func(a desc.RuleAction) bool { return constructsType(a.Query, t) }) {
			return x.describe(dropTarget{id: desc.ID{Class: desc.ClassRewrite, OID: rule.OID}, table: r})
		}
	}
	for _, p := range r.Policies {
		if constructsType(p.Using, t) || constructsType(p.Check, t) {
			return x.policyName(r, p.OID)
		}
	}
	return ""
}
