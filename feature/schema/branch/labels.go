package branch

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/types"
)

// alignLabels has all three states print the values of enums under the labels that they will have after the merge. Renaming a
// label then changes no row.
func (m *merge) alignLabels() {
	states := []*state{&m.base, &m.ours, &m.theirs}
	amended := map[*state][]desc.Object{}
	for o := range m.base.catalog.All(desc.ClassType) {
		base, renamed := o.(*desc.Type), map[string]string{}
		for _, st := range states[1:] {
			for _, l := range m.enumIn(st.catalog, base).Labels {
				if old := baseLabel(base, l); old != nil && old.Name != l.Name {
					renamed[old.Name] = l.Name
				}
			}
		}
		for _, st := range states {
			if enum := m.enumIn(st.catalog, base); len(renamed) > 0 && enum.Labels != nil {
				amended[st] = append(amended[st], relabeled(enum, base, renamed))
			}
		}
	}
	for st, enums := range amended {
		st.types = store.Amend(st.catalog, enums...)
	}
}

// enumIn returns the counterpart of a type of the base, or an empty one.
func (m *merge) enumIn(c catalog.Snapshot, base *desc.Type) *desc.Type {
	if t, ok := c.Get(desc.ClassType, base.OID).(*desc.Type); ok {
		return t
	}
	if schema := c.Find(m.base.catalog.Schema(base.Schema).Lookup()); schema != nil {
		if t, ok := c.Find(desc.Lookup{Class: desc.ClassType, Namespace: schema.ID().OID, Name: base.Name}).(*desc.Type); ok {
			return t
		}
	}
	return &desc.Type{}
}

// baseLabel returns the label of an enum that has the OID of l, or nil.
func baseLabel(enum *desc.Type, l types.Label) *types.Label {
	if i := slices.IndexFunc(enum.Labels, func(other types.Label) bool { return other.OID == l.OID }); i >= 0 {
		return &enum.Labels[i]
	}
	return nil
}

// relabeled applies renames of the base's labels to a copy of an enum. A label that a merge has added has another OID, and matches by name.
func relabeled(enum, base *desc.Type, renamed map[string]string) *desc.Type {
	out := enum.Clone()
	for _, old := range base.Labels {
		name, found := renamed[old.Name]
		for i, l := range enum.Labels {
			if found && (l.OID == old.OID || l.Name == old.Name && baseLabel(enum, old) == nil) {
				out.Labels[i].Name = name
			}
		}
	}
	return out
}

func labelNames(c catalog.Snapshot, oid types.OID) (names []string) {
	if t, ok := c.Get(desc.ClassType, oid).(*desc.Type); ok {
		for _, l := range t.Labels {
			names = append(names, l.Name)
		}
	}
	return names
}
