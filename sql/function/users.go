package function

import (
	"cmp"
	"slices"
	"sync"

	"datapunk/internal/hamt"
	"datapunk/types"
)

// Users has the user-defined functions, operators and casts of a catalog. It is immutable, and nil is empty.
type Users struct {
	funcs           hamt.Map[types.OID, *Func]
	funcsByName     hamt.Map[schemaName, []*Func] // each by OID
	operators       hamt.Map[types.OID, *Operator]
	operatorsByName hamt.Map[string, []*Operator] // likewise
	casts           hamt.Map[[2]types.OID, *types.Cast]

	funcList     func() []*Func // by OID; built on first use
	operatorList func() []*Operator
}

// Func returns the function of an OID, or nil.
func (u *Users) Func(oid types.OID) *Func {
	if u == nil {
		return nil
	}
	return u.funcs.At(oid)
}

// Operator returns the operator of an OID, or nil.
func (u *Users) Operator(oid types.OID) *Operator {
	if u == nil {
		return nil
	}
	return u.operators.At(oid)
}

// Changes replaces user-defined objects. A nil value removes one.
type Changes struct {
	Funcs     map[types.OID]*Func
	Operators map[types.OID]*Operator
	Casts     map[[2]types.OID]*types.Cast // by source and target
}

// Changed returns a copy with some changes. Its cost depends on these and their overloads.
func (u *Users) Changed(c Changes) *Users {
	next := new(Users)
	if u != nil {
		*next = Users{funcs: u.funcs.Clone(), funcsByName: u.funcsByName.Clone(), operators: u.operators.Clone(),
			operatorsByName: u.operatorsByName.Clone(), casts: u.casts.Clone()}
	}
	replace(&next.funcs, &next.funcsByName, c.Funcs, funcOID, func(f *Func) schemaName { return schemaName{f.Schema, f.Name} })
	replace(&next.operators, &next.operatorsByName, c.Operators, operatorOID, func(o *Operator) string { return o.Name })
	for key, cast := range c.Casts {
		if cast == nil {
			next.casts.Delete(key)
		} else {
			next.casts.Set(key, cast)
		}
	}
	next.funcList = sync.OnceValue(func() []*Func { return sorted(next.funcs, funcOID) })
	next.operatorList = sync.OnceValue(func() []*Operator { return sorted(next.operators, operatorOID) })
	return next
}

func funcOID(f *Func) types.OID         { return f.OID }
func operatorOID(o *Operator) types.OID { return o.OID }

// replace applies changes to the objects of one kind. It copies the list of each affected name once.
func replace[N comparable, T any](byOID *hamt.Map[types.OID, *T], byName *hamt.Map[N, []*T], changes map[types.OID]*T,
	oidOf func(*T) types.OID, nameOf func(*T) N) {
	lists := map[N][]*T{}
	find := func(o *T) (name N, list []*T, at int) {
		name = nameOf(o)
		list, copied := lists[name]
		if !copied {
			list = slices.Grow(slices.Clip(byName.At(name)), 1)
		}
		at, _ = slices.BinarySearchFunc(list, oidOf(o), func(o *T, oid types.OID) int { return cmp.Compare(oidOf(o), oid) })
		return name, list, at
	}
	for oid, o := range changes {
		if old := byOID.At(oid); old != nil {
			name, list, at := find(old)
			lists[name] = slices.Delete(list, at, at+1)
			byOID.Delete(oid)
		}
		if o != nil {
			name, list, at := find(o)
			lists[name] = slices.Insert(list, at, o)
			byOID.Set(oid, o)
		}
	}
	for name, list := range lists {
		if len(list) == 0 {
			byName.Delete(name)
		} else {
			byName.Set(name, slices.Clip(list))
		}
	}
}

func sorted[T any](byOID hamt.Map[types.OID, *T], oidOf func(*T) types.OID) []*T {
	list := make([]*T, 0, byOID.Len())
	for _, o := range byOID.All() {
		list = append(list, o)
	}
	slices.SortFunc(list, func(a, b *T) int { return cmp.Compare(oidOf(a), oidOf(b)) })
	return list
}
