package store

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/types"
)

// listing caches the objects of a class in OID order, with the IDs that have changed since it was sorted. Changing one object
// thus does not require sorting all the others again.
type listing struct {
	objects []desc.Object
	changed []desc.ID
}

// inherit copies the listings of the state from which st was cloned.
func (st *state) inherit(from *state) {
	from.lists.Range(func(class, list any) bool {
		l := *list.(*listing)
		l.changed = slices.Clip(l.changed)
		st.lists.Store(class, &l)
		return true
	})
}

// relist notes that an object was put or removed.
func (st *state) relist(id desc.ID) {
	if desc.CommentedClass(id.Class) != 0 { // readers list all comments as one class
		st.lists.Delete(desc.ClassComment)
		st.lists.Delete(desc.ClassSharedComment)
	}
	list, ok := st.lists.Load(id.Class)
	if !ok {
		return
	}
	l := list.(*listing)
	if l.changed = append(l.changed, id); len(l.changed) > len(l.objects)/2+fewChanges {
		st.lists.Delete(id.Class)
	}
}

// list returns the objects of a class in OID order. The result must not be changed.
func (st *state) list(class types.OID) []desc.Object {
	old, ok := st.lists.Load(class)
	if ok && len(old.(*listing).changed) == 0 {
		return old.(*listing).objects
	}
	var list []desc.Object
	if ok {
		list = old.(*listing).now(st)
	} else {
		comment := class == desc.ClassComment || class == desc.ClassSharedComment
		for id, o := range st.objects.all() {
			if id.Class == class || comment && desc.CommentedClass(id.Class) != 0 {
				list = append(list, o)
			}
		}
		slices.SortFunc(list, func(a, b desc.Object) int {
			x, y := a.ID(), b.ID()
			return cmp.Or(cmp.Compare(x.OID, y.OID), cmp.Compare(x.Sub, y.Sub))
		})
	}
	st.lists.Store(class, &listing{objects: list})
	return list
}

// now returns the list with the changes merged in.
func (l *listing) now(st *state) []desc.Object {
	changed := slices.Clone(l.changed)
	slices.SortFunc(changed, func(a, b desc.ID) int { return cmp.Compare(a.OID, b.OID) })
	changed = slices.Compact(changed)
	out := make([]desc.Object, 0, len(l.objects)+len(changed))
	at := 0
	for _, id := range changed {
		to, _ := slices.BinarySearchFunc(l.objects[at:], id.OID, func(o desc.Object, oid types.OID) int { return cmp.Compare(o.ID().OID, oid) })
		to += at
		out = append(out, l.objects[at:to]...)
		if at = to; at < len(l.objects) && l.objects[at].ID().OID == id.OID {
			at++
		}
		if o := st.objects.at(id); o != nil {
			out = append(out, o)
		}
	}
	return append(out, l.objects[at:]...)
}
