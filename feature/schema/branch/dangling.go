package branch

import (
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/feature/internal/mergehook"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// keepingReferences runs apply, and fails if that breaks a reference which a hook knows. Those that were broken before may stay.
func (m *merge) keepingReferences(apply func() error) error {
	anchors, err := m.changedAnchors()
	if err != nil {
		return err
	}
	before, err := m.dangling(anchors)
	if err == nil {
		err = apply()
	}
	if err != nil {
		return err
	}
	after, err := m.dangling(anchors)
	for anchor, rows := range after {
		if maps.DeleteFunc(rows, func(row string, _ bool) bool { return before[anchor][row] }); len(rows) > 0 {
			now := m.r.x.Writer.Snapshot()
			return pgerr.Newf(pgerr.ForeignKeyViolation, "cannot merge because %s in schema \"%s\" would refer to a deleted row",
				slices.Min(slices.Collect(maps.Keys(rows))), now.Schema(now.Relation(anchor).Schema).Name).
				WithHint("Delete it on the side that has it, and merge again.")
		}
	}
	return err
}

// changedAnchors returns the hooks' anchors in the schemas where theirs has changed rows.
func (m *merge) changedAnchors() (map[types.OID]mergehook.Hook, error) {
	anchors, c := map[types.OID]mergehook.Hook{}, m.ours.catalog
	for _, hook := range mergehook.In(c) {
		for schema := range c.All(desc.ClassSchema) {
			anchor := c.RelationNamed(schema.ID().OID, hook.Anchor)
			if anchor == nil {
				continue
			}
			if changed, err := m.changesSchemaOf(anchor); err != nil {
				return nil, err
			} else if changed {
				anchors[anchor.OID] = hook
			}
		}
	}
	return anchors, nil
}

// changesSchemaOf reports whether theirs has changed or dropped rows in the schema of one of our relations.
func (m *merge) changesSchemaOf(ours *desc.Relation) (bool, error) {
	beside := func(rel *desc.Relation, st state) bool {
		same := counterpart(ours, m.ours.catalog, st.catalog)
		return rel != nil && same != nil && rel.Schema == same.Schema
	}
	for _, pair := range pairTables(m.base, m.theirs) {
		if !beside(pair.from, m.base) && !beside(pair.to, m.theirs) {
			continue
		}
		changed := false
		rows, err := m.r.openRows(m.base, m.theirs, pair)
		if rows != nil && err == nil {
			changed, err = rows.differs()
		}
		if changed || err != nil {
			return changed, err
		}
	}
	return false, nil
}

func (m *merge) dangling(anchors map[types.OID]mergehook.Hook) (map[types.OID]map[string]bool, error) {
	found, now := map[types.OID]map[string]bool{}, m.r.x.Writer.Snapshot()
	for oid, hook := range anchors {
		anchor := now.Relation(oid)
		if anchor == nil {
			continue
		}
		found[oid] = map[string]bool{}
		err := m.r.s.AsTableOwner(anchor.Owner, func() error {
			rows, err := hook.Dangling(m.r.s, now.Schema(anchor.Schema).Name)
			for _, row := range rows {
				found[oid][row] = true
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}
