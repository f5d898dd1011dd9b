package routine

import (
	"slices"
	"sort"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/sql/function"
	"datapunk/types"
)

// kept are the functions of a database's last catalog. Each statement that changes the catalog makes another, in which
// nearly all functions are the same: only the others are made again.
type kept struct {
	descriptors []*desc.Function // by OID
	settled     []bool           // of each, so that the descriptors that stay need not be read
	users       function.Users
	typing      any // of the catalog
}

// functions are the users' functions of a catalog.
func functions(own *function.Registry, c catalog.Snapshot) function.Users {
	old := &kept{}
	if found, ok := own.RoutineCache.Load(c.Database()); ok {
		old = found.(*kept)
	}
	now := &kept{typing: c.TypesToken(), descriptors: make([]*desc.Function, 0, c.Count(desc.ClassProc))}
	now.users.Funcs = make([]*function.Func, 0, c.Count(desc.ClassProc))
	now.settled = make([]bool, 0, c.Count(desc.ClassProc))
	gone, come := map[*function.Func]bool{}, []*function.Func(nil)
	k, sameTypes := 0, old.typing == now.typing
	for o := range c.All(desc.ClassProc) {
		d := o.(*desc.Function)
		if k < len(old.descriptors) && old.descriptors[k] == d && (old.settled[k] || sameTypes) {
			now.descriptors, now.settled, now.users.Funcs = append(now.descriptors, d), append(now.settled, old.settled[k]), append(now.users.Funcs, old.users.Funcs[k])
			k++
			continue
		}
		now.settled = append(now.settled, settled(d))
		for ; k < len(old.descriptors) && old.descriptors[k].OID < d.OID; k++ {
			gone[old.users.Funcs[k]] = true
		}
		var f *function.Func
		if k < len(old.descriptors) && old.descriptors[k].OID == d.OID {
			if f = old.users.Funcs[k]; old.descriptors[k] != d || !hasTypesOf(c, f) {
				gone[f], f = true, nil
			}
			k++
		}
		if f == nil {
			f = Func(own, d, c)
			come = append(come, f)
		}
		now.descriptors, now.users.Funcs = append(now.descriptors, d), append(now.users.Funcs, f)
	}
	for ; k < len(old.descriptors); k++ {
		gone[old.users.Funcs[k]] = true
	}
	now.users.Named = merged(old.users.Named, gone, come)
	own.RoutineCache.Store(c.Database(), now)
	return now.users
}

// settled reports whether a function uses only built-in types. A user-defined type may change while the function's descriptor
// does not.
func settled(d *desc.Function) bool {
	return d.Return < desc.FirstUser && !slices.ContainsFunc(d.Args, func(a desc.Argument) bool { return a.Type >= desc.FirstUser })
}

// hasTypesOf reports whether the types of a function's signature are still those of a catalog.
func hasTypesOf(c catalog.Snapshot, f *function.Func) bool {
	changed := func(t *types.Type) bool { return t == nil || c.Type(t.OID) != t }
	return !changed(f.Return) && !slices.ContainsFunc(f.Args, changed) && !slices.ContainsFunc(f.AllArgs, changed)
}

// merged is a list in the order of names without some functions, and with others.
func merged(old []*function.Func, gone map[*function.Func]bool, come []*function.Func) []*function.Func {
	slices.SortFunc(come, function.ByName)
	out := make([]*function.Func, 0, len(old)+len(come))
	for _, f := range come {
		at := sort.Search(len(old), func(i int) bool { return function.ByName(f, old[i]) < 0 })
		out, old = append(append(out, old[:at]...), f), old[at:]
	}
	if out = append(out, old...); len(gone) == 0 {
		return out
	}
	return slices.DeleteFunc(out, func(f *function.Func) bool { return gone[f] })
}
