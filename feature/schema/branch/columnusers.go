package branch

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
)

// checkNewUsers records a conflict if a side has begun to use a column whose name the other side has given to another column.
// Definitions are merged by name, so the user would end up with the wrong column.
func (m *merge) checkNewUsers(base *tableState, i int, side descendant) error {
	before, err := base.usersOf(i)
	if err != nil {
		return err
	}
	after, err := side.usersOf(side.positions[i])
	if slices.ContainsFunc(after, func(u columnUser) bool { return !slices.Contains(before, u) }) {
		m.addConflictBecause(base.columnLabel(i), "one has given its name to another column, and the other has added or changed an object that uses it")
	}
	return err
}

// columnUser identifies an object across branches.
type columnUser struct {
	desc.Lookup
	definition string
}

// usersOf lists the constraints, catalog objects and objects of features that refer to a column.
func (t *tableState) usersOf(position int) (users []columnUser, err error) {
	c, column := t.state.catalog, desc.ID{Class: desc.ClassRelation, OID: t.Desc.OID, Sub: int16(position + 1)}
	for _, id := range c.Dependents(column) {
		user := columnUser{Lookup: desc.Lookup{Class: id.Class}}
		if o := c.Get(id.Class, id.OID); o != nil {
			user.Name = o.Lookup().Name
			if trigger, ok := o.(*desc.TriggerDef); ok {
				user.Name = trigger.Name
			}
		}
		users = append(users, user)
	}
	for _, name := range t.partsUsing(column.Sub) {
		users = append(users, columnUser{definition: name})
	}
	objects, err := t.r.objects(t.state).List()
	for _, o := range objects {
		for _, d := range o.Dependencies() {
			if d.ID == column {
				users = append(users, columnUser{desc.Lookup{Name: o.String()}, o.Definition()})
			}
		}
	}
	return users, err
}

// partsUsing names the table's own constraints, policies and indexes that refer to a column.
func (t *tableState) partsUsing(column int16) (names []string) {
	add := func(name string, columns []int16, expressions ...string) {
		if slices.Contains(columns, column) || slices.ContainsFunc(expressions, func(e string) bool { return slices.Contains(token.Columns(e), column) }) {
			names = append(names, name)
		}
	}
	for _, check := range t.Desc.Checks {
		add(check.Name, check.Columns)
	}
	for _, key := range t.Desc.ForeignKeys {
		add(key.Name, key.Columns)
	}
	for _, policy := range t.Desc.Policies {
		add(policy.Name, nil, policy.Using, policy.Check)
		for _, need := range policy.Depends {
			if need.On.OID == t.Desc.OID {
				add(policy.Name, []int16{need.On.Sub})
			}
		}
	}
	for _, oid := range t.Desc.Indexes {
		rel := t.state.catalog.Relation(oid)
		for _, key := range rel.Index.Keys {
			add(rel.Name, []int16{key.Column}, key.Expr, rel.Index.Predicate)
		}
	}
	return names
}
