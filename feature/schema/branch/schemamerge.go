package branch

import (
	"maps"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/feature/internal/schemadiff"
	"datapunk/internal/sliceutil"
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
		if step.Object == "" || m.lostPartition(step.Partition) { // the merge has its own settings
			continue
		}
		name := step.Object
		if ours[name].Text == base[name].Text {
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
	m.intended = definitions{}
	for name, d := range theirs {
		added := !base.has(name) && baseNames[d.ID] == "" && !d.FromParent && (d.ID.Sub == 0 || d.Shape != "")
		if added && !ours.has(name) || base[name].Shape != "" && ours[name].Shape == base[name].Shape && d.Shape != base[name].Shape {
			m.intended[name] = d
		}
	}
	m.additions = ours
	maps.DeleteFunc(m.additions, func(name string, d schemadiff.Definition) bool {
		return d.FromParent || base.has(name) || theirs.has(name) || baseNames[d.ID] != ""
	})
	return nil
}

func (m *merge) addConflict(object string) {
	m.schemaConflicts = sliceutil.AppendUnique(m.schemaConflicts, object)
}

func (m *merge) addConflictBecause(object, reason string) {
	if m.addConflict(object); m.reasons == nil {
		m.reasons = map[string]string{}
	}
	m.reasons[object] = ": " + reason
}

func (m *merge) conflictError() error {
	return errState("cannot merge because both sides have changed %s%s", m.schemaConflicts[0], m.reasons[m.schemaConflicts[0]]).
		WithDetail("The schema conflicts are: %s.", strings.Join(m.schemaConflicts[:min(len(m.schemaConflicts), 20)], ", ")).
		WithHint("Make the same change on both sides, or undo it on one.")
}

// checkDefinitions fails if the statements have not produced what theirs has, or have dropped something that ours added, such as
// a partition or a policy, with its table.
func (m *merge) checkDefinitions() error {
	if len(m.additions)+len(m.intended) == 0 {
		return nil
	}
	now, err := schemadiff.Definitions(m.r.s, m.r.x.Writer.Snapshot())
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(m.intended)) {
		if !definitions(now).has(name) || now[name].Shape != m.intended[name].Shape {
			return errState("cannot merge because %s would not be as the other side has defined it", name).WithHint("Make that change on this side first.")
		}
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
