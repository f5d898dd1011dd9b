package branch

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/feature/internal/mergehook"
	"datapunk/types"
)

func (m *merge) runHooks() (err error) {
	now := m.r.x.Writer.Snapshot()
	for _, hook := range mergehook.In(now) {
		if err == nil && hook.Finish != nil && len(m.steps) > 0 {
			err = hook.Finish(m.r.s, m.ours.catalog, now)
		}
	}
	return err
}

// fires reports whether a trigger stays enabled during the merge.
func (m *merge) fires(t *desc.TriggerDef) bool {
	return m.r.current == m.r.root && slices.ContainsFunc(mergehook.In(m.ours.catalog), func(h mergehook.Hook) bool { return h.Invalidates != nil && h.Invalidates(t) })
}

// checkIndivisible records a conflict for each table that a hook lists, and that the sides have changed differently.
func (m *merge) checkIndivisible() error {
	listed := map[types.OID]bool{}
	for _, hook := range mergehook.In(m.r.catalog) {
		if hook.Indivisible == nil {
			continue
		}
		rows, err := hook.Indivisible(m.r.s)
		if err != nil {
			return err
		}
		for _, row := range rows {
			listed[types.OID(row.Int(0))] = true
		}
	}
	for _, t := range m.tables {
		conflict := t.ours != nil && listed[t.ours.Desc.OID]
		for _, p := range [][2]*tableState{{t.base, t.theirs}, {t.base, t.ours}, {t.ours, t.theirs}} {
			if !conflict {
				break
			}
			var err error
			if conflict, err = m.r.newPair(p[0], p[1]).differs(); err != nil {
				return err
			}
		}
		if conflict {
			m.addConflictBecause("table "+t.name, "its rows are valid only together")
		}
	}
	return nil
}
