package routine

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/hamt"
	"datapunk/internal/maputil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
)

// built is what has been built from the routines, operators and casts of a catalog. A later catalog builds only those again
// whose descriptors, types or functions have changed.
type built struct {
	users *function.Users
	types hamt.Map[types.OID, *types.Type] // the user-defined types that they refer to
}

var inputClasses = []types.OID{desc.ClassProc, desc.ClassOperator, desc.ClassCast, desc.ClassType, desc.ClassRelation}

func usersOf(own *function.Registry, c catalog.Snapshot) *function.Users {
	return c.MemoIncremental(key{}, inputClasses, func(previous any, removed, added []desc.Object) any {
		u := update{own: own, catalog: c}
		if old, ok := previous.(*built); ok {
			u.users, u.types = old.users, old.types.Clone()
		}
		for _, o := range slices.Concat(removed, added) {
			u.invalidate(o.ID())
		}
		u.replaceCasts(removed, added)
		if u.types.Len() > 0 && (slices.ContainsFunc(removed, u.altersTypes) || slices.ContainsFunc(added, u.renamesArrays)) {
			u.checkTypes()
		}
		u.rebuild()
		return new(u.built)
	}).(*built).users
}

// update brings what was built from an earlier catalog up to date.
type update struct {
	built
	own     *function.Registry
	catalog catalog.Snapshot
	changes function.Changes
}

// invalidate marks a function or operator to be built again, and ignores other objects.
func (u *update) invalidate(id desc.ID) {
	switch id.Class {
	case desc.ClassOperator:
		maputil.Put(&u.changes.Operators, id.OID, nil)
	case desc.ClassProc:
		if maputil.Put(&u.changes.Funcs, id.OID, nil); u.users.Func(id.OID) == nil {
			return
		}
		for _, d := range u.catalog.Dependents(desc.ID{Class: id.Class, OID: id.OID}) {
			if d.Class == desc.ClassOperator {
				u.invalidate(d)
			}
		}
	}
}

func (u *update) replaceCasts(removed, added []desc.Object) {
	for _, o := range removed {
		if d, ok := o.(*desc.Cast); ok {
			maputil.Put(&u.changes.Casts, [2]types.OID{d.Source, d.Target}, nil)
		}
	}
	for _, o := range added {
		if d, ok := o.(*desc.Cast); ok {
			maputil.Put(&u.changes.Casts, [2]types.OID{d.Source, d.Target},
				&types.Cast{OID: d.OID, Source: d.Source, Target: d.Target, Func: d.Func, Context: d.Context, Method: d.Method})
		}
	}
}

// altersTypes reports whether replacing or dropping an object may affect the types of functions and operators.
func (u *update) altersTypes(o desc.Object) bool {
	r, ok := o.(*desc.Relation)
	if !ok || r.RowType == 0 {
		return o.ID().Class == desc.ClassType
	}
	used := func(oid types.OID) bool {
		return u.types.At(oid) != nil || u.catalog.Dependents(desc.ID{Class: desc.ClassType, OID: oid}) != nil
	}
	return used(r.RowType) || used(r.RowArray) || u.renamesArrays(o)
}

// renamesArrays reports whether an object competes for the names of other types' arrays, which are derived by prefixing underscores.
func (u *update) renamesArrays(o desc.Object) bool {
	if class := o.ID().Class; class != desc.ClassType && class != desc.ClassRelation {
		return false
	}
	name := o.Lookup()
	prefixed := desc.Lookup{Class: desc.ClassType, Namespace: name.Namespace, Name: format.ClipName("_" + name.Name)}
	return strings.HasPrefix(name.Name, "_") || u.catalog.Find(prefixed) != nil || u.catalog.RelationNamed(name.Namespace, prefixed.Name) != nil
}

// checkTypes invalidates the users of the types that have changed.
func (u *update) checkTypes() {
	for oid, t := range u.types.Clone().All() {
		if u.catalog.Type(oid) != t {
			u.types.Delete(oid)
			for _, d := range u.catalog.Dependents(desc.ID{Class: desc.ClassType, OID: oid}) {
				u.invalidate(d)
			}
		}
	}
}

// rebuild builds the invalidated functions and operators that still exist.
func (u *update) rebuild() {
	c, changes := u.catalog, u.changes
	if len(changes.Funcs)+len(changes.Operators)+len(changes.Casts) == 0 {
		return
	}
	for oid := range changes.Funcs {
		if d, ok := c.Get(desc.ClassProc, oid).(*desc.Function); ok {
			f := Func(u.own, d, c)
			changes.Funcs[oid] = f
			u.noteTypes(f.Return)
			u.noteTypes(f.Args...)
			u.noteTypes(f.AllArgs...)
		}
	}
	for oid := range changes.Operators {
		d, ok := c.Get(desc.ClassOperator, oid).(*desc.Operator)
		if !ok {
			continue
		}
		f, changed := changes.Funcs[d.Func]
		if !changed {
			f = u.users.Func(d.Func)
		}
		o := &function.Operator{OID: d.OID, Name: d.Name, Schema: d.Schema, Owner: d.Owner, Left: c.Type(d.Left), Right: c.Type(d.Right),
			Result: c.Type(d.Result), Commutator: d.Commutator, Negator: d.Negator, Func: cmp.Or(u.own.Func(d.Func), f),
			Restrict: d.Restrict, Join: d.Join, CanMerge: d.Merges, CanHash: d.Hashes}
		changes.Operators[oid] = o
		u.noteTypes(o.Left, o.Right, o.Result)
	}
	u.users = u.users.Changed(changes)
}

func (u *update) noteTypes(list ...*types.Type) {
	for _, t := range list {
		if t != nil && t.OID >= desc.FirstUser && u.types.At(t.OID) != t {
			u.types.Set(t.OID, t)
		}
	}
}
