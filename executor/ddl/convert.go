package ddl

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
)

// actions does those of an ALTER TABLE. Columns get their new types first, and then all their values at once: each USING reads the
// row as it was.
func (x *Executor) actions(oid types.OID, list []logical.Action, only bool) error {
	var before catalog.Snapshot
	var retyped []*logical.SetType
	for i, a := range list {
		s, retypes := a.(*logical.SetType)
		if retypes {
			if retyped == nil {
				before = x.Writer.Snapshot()
			}
			retyped = append(retyped, s)
		}
		if err := x.follow(oid, a, only, false); err != nil {
			return err
		}
		if !retypes || slices.ContainsFunc(list[i+1:], setsType) {
			continue
		}
		root := before.Relation(oid)
		for _, old := range root.Family(before) {
			if err := x.convertColumns(old, bind.SameNames(root, old), retyped); err != nil {
				return err
			}
		}
	}
	return nil
}

func setsType(a logical.Action) bool {
	_, ok := a.(*logical.SetType)
	return ok
}

// convertColumns writes a table anew whose columns have other types than in old. numbers are its columns by those of the actions.
func (x *Executor) convertColumns(old *desc.Relation, numbers map[int16]int16, retyped []*logical.SetType) error {
	if old.Source != nil || old.Kind == desc.CompositeRel {
		return nil
	}
	values := map[int16]string{}
	for _, a := range retyped {
		if n := numbers[a.Column]; a.Using != "" || old.Columns[n-1].Type != a.Type {
			values[n] = bind.Renumbered(a.Using, numbers)
		}
	}
	if len(values) == 0 {
		return nil
	}
	if err := x.rewrite(old, x.Writer.Snapshot().Relation(old.OID).Clone(), &changes{exprs: values}, nil); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(old.OID)
	for i := range r.Checks {
		if slices.ContainsFunc(r.Checks[i].Columns, func(n int16) bool { _, ok := values[n]; return ok }) {
			if err := x.validateCheck(r, &r.Checks[i]); err != nil {
				return err
			}
		}
	}
	return nil
}
