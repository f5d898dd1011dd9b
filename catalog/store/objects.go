package store

import (
	"iter"

	"datapunk/catalog/desc"
	"datapunk/internal/hamt"
	"datapunk/types"
)

// objectMap holds descriptors, grouped by class.
type objectMap struct {
	groups hamt.Groups[types.OID, desc.ID, desc.Object]
}

// groupOf returns the group of a class. Readers list all comments as one class.
func groupOf(class types.OID) types.OID {
	if class == desc.ClassSharedComment || desc.CommentedClass(class) != 0 {
		return desc.ClassComment
	}
	return class
}

func (m *objectMap) at(id desc.ID) desc.Object     { return m.groups.At(groupOf(id.Class), id) }
func (m *objectMap) set(id desc.ID, o desc.Object) { m.groups.Set(groupOf(id.Class), id, o) }
func (m *objectMap) remove(id desc.ID)             { m.groups.Delete(groupOf(id.Class), id) }
func (m *objectMap) count(class types.OID) int     { return m.groups.Len(groupOf(class)) }
func (m *objectMap) clone() objectMap              { return objectMap{m.groups.Clone()} }

// class returns a clone of the objects of a class.
func (m *objectMap) class(class types.OID) hamt.Map[desc.ID, desc.Object] {
	return m.groups.Group(groupOf(class))
}

// all iterates over the objects in no particular order.
func (m *objectMap) all() iter.Seq2[desc.ID, desc.Object] {
	return func(yield func(desc.ID, desc.Object) bool) {
		for group := range m.groups.Keys() {
			for id, o := range m.groups.In(group) {
				if !yield(id, o) {
					return
				}
			}
		}
	}
}

func (m *objectMap) empty() bool {
	for range m.groups.Keys() {
		return false
	}
	return true
}

// differences iterates over the objects that were added, replaced or removed since an earlier version of the map.
func (m *objectMap) differences(earlier *objectMap) iter.Seq[desc.ID] {
	return func(yield func(desc.ID) bool) {
		for group := range m.groups.Keys() {
			for id := range hamt.Missing(m.class(group), earlier.class(group)) {
				if !yield(id) {
					return
				}
			}
		}
		for group := range earlier.groups.Keys() {
			for id := range hamt.Missing(earlier.class(group), m.class(group)) {
				if m.at(id) == nil && !yield(id) {
					return
				}
			}
		}
	}
}
