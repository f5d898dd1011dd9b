package store

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/types"
)

// listingKey is the key of a class's list among the incremental memos.
type listingKey types.OID

// list returns the objects of a class in OID order. The result must not be changed.
func (st *state) list(class types.OID) []desc.Object {
	if st.objects.count(class) == 0 {
		return nil
	}
	return st.incremental(listingKey(class), []types.OID{class}, func(previous any, removed, added []desc.Object) any {
		old, _ := previous.([]desc.Object)
		return merged(old, removed, added)
	}).([]desc.Object)
}

// merged returns a copy of a list without some objects and with others. All are in the order of compareObjects.
func merged(old, removed, added []desc.Object) []desc.Object {
	list := make([]desc.Object, 0, len(old)-len(removed)+len(added))
	copyUpTo := func(o desc.Object) {
		n, _ := slices.BinarySearchFunc(old, o, compareObjects)
		list, old = append(list, old[:n]...), old[n:]
	}
	for len(removed)+len(added) > 0 {
		if len(added) == 0 || len(removed) > 0 && compareObjects(removed[0], added[0]) <= 0 {
			copyUpTo(removed[0])
			old, removed = old[1:], removed[1:]
		} else {
			copyUpTo(added[0])
			list, added = append(list, added[0]), added[1:]
		}
	}
	return append(list, old...)
}
