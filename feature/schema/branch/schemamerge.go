package branch

import (
	"maps"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/schemadiff"
	"datapunk/types/format"
)

// definitions are the objects of a state by name.
type definitions map[string]schemadiff.Definition

func (d definitions) has(name string) bool { return d[name].Text != "" }

func (d definitions) namesByID() map[desc.ID]string {
	names := make(map[desc.ID]string, len(d))
	for name, definition := range d {
		names[definition.ID] = name
	}
	return names
}

// planSchema selects the statements from base to theirs that ours still needs.
func (m *merge) planSchema() error {
	if same, err := sameDescriptors(m.base, m.theirs); same || err != nil {
		return err
	}
	steps, err := schemadiff.Since(m.r.s, m.base.catalog, m.theirs.catalog)
	if err != nil || len(steps) == 0 {
		return err
	}
	var base, ours, theirs definitions
	for of, st := range map[*definitions]state{&base: m.base, &ours: m.ours, &theirs: m.theirs} {
		if *of, err = schemadiff.Definitions(m.r.s, st.catalog); err != nil {
			return err
		}
	}
	baseNames, ourNames := base.namesByID(), ours.namesByID()
	for _, step := range steps {
		if m.lostPartition(step.Partition) {
			continue
		}
		name := step.Object
		if name == "" || ours[name].Text == base[name].Text {
			m.steps = append(m.steps, step)
			continue
		}
		if renamed, found := ourNames[base[name].ID]; found && !ours.has(name) && !base.has(renamed) {
			name = renamed // ours has not dropped it
		}
		if ours[name].Text != theirs[name].Text {
			m.addConflict(step.Object)
		}
	}
	m.additions = ours
	maps.DeleteFunc(m.additions, func(name string, d schemadiff.Definition) bool {
		return d.FromParent || base.has(name) || theirs.has(name) || baseNames[d.ID] != ""
	})
	return nil
}

func (m *merge) addConflict(object string) {
	if !slices.Contains(m.schemaConflicts, object) {
		m.schemaConflicts = append(m.schemaConflicts, object)
	}
}

func (m *merge) conflictError() error {
	return errState("cannot merge because both sides have changed %s", m.schemaConflicts[0]).
		WithDetail("The schema conflicts are: %s.", strings.Join(m.schemaConflicts[:min(len(m.schemaConflicts), 20)], ", ")).
		WithHint("Make these objects the same on both sides, or undo the change on one.")
}

// checkAdditions fails if the statements have dropped something that ours added, such as a partition or a policy, with its table.
func (m *merge) checkAdditions() error {
	if len(m.additions) == 0 {
		return nil
	}
	now, err := schemadiff.Definitions(m.r.s, m.r.x.Writer.Snapshot())
	if err != nil {
		return err
	}
	names := definitions(now).namesByID()
	for _, name := range slices.Sorted(maps.Keys(m.additions)) {
		if !definitions(now).has(name) && names[m.additions[name].ID] == "" {
			return errState("cannot merge because %s would be dropped", name).
				WithDetail("It was added to something that the other side has dropped or created again.").
				WithHint("Drop it first, and add it again after the merge.")
		}
	}
	return nil
}

// checkDroppedColumns records a conflict for a column that one side has dropped, and in which the other has new values.
func (m *merge) checkDroppedColumns(t *tableMerge) error {
	if t.base == nil || t.ours == nil {
		return nil
	}
	ours := m.r.newPair(t.base, t.ours)
	for writer, dropper := range map[*tablePair]*tablePair{ours: t.changes, t.changes: ours} {
		column, err := writer.writesColumnDroppedBy(dropper)
		if err != nil {
			return err
		} else if column != nil {
			m.addConflict("column " + ext.QualifiedName(m.base.catalog, t.base.Desc) + "." + format.QuoteIdent(column.Name))
		}
	}
	return nil
}

// writesColumnDroppedBy returns a column of the common base that p has changed in a row, and that other has dropped, or nil. New rows
// count only if other has also added a column, to which it may have moved the values.
func (p *tablePair) writesColumnDroppedBy(other *tablePair) (*desc.Column, error) {
	var dropped []int // positions in p.to
	for i, k := range p.source {
		if k >= 0 && !slices.Contains(other.source, k) && !p.to.Desc.Columns[i].Generated {
			dropped = append(dropped, i)
		}
	}
	if len(dropped) == 0 {
		return nil, nil
	}
	moved := slices.ContainsFunc(other.to.numbers, func(n int16) bool { return other.source[n-1] < 0 })
	for c, err := range p.net() {
		if err != nil {
			return nil, err
		}
		for _, i := range dropped {
			if k := p.source[i]; c.new != nil && (c.old != nil || moved) && c.new[i] != c.old.at(k) {
				return &p.from.Desc.Columns[k], nil
			}
		}
	}
	return nil, nil
}
