package branch

import (
	"maps"
	"regexp"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/budget"
)

// retainedTable has what incremental views have saved of dropped partitions.
const retainedTable = "datapunk_retained.contributions"

// contributions are those of one view: their contents by id.
type contributions map[string]string

func (c contributions) without(other contributions) contributions {
	rest := contributions{}
	for id, content := range c {
		if _, found := other[id]; !found {
			rest[id] = content
		}
	}
	return rest
}

// includes compares contents as multisets.
func (c contributions) includes(other contributions) bool {
	return len(c.matching(other)) == len(other)
}

func retainedIn(c catalog.Snapshot) *desc.Relation {
	if e, ok := c.Find(desc.Lookup{Class: desc.ClassExtension, Name: "datapunk_retained"}).(*desc.Extension); ok {
		for _, id := range e.Members {
			if rel, ok := c.Get(id.Class, id.OID).(*desc.Relation); ok && plainName(c, rel) == retainedTable {
				return rel
			}
		}
	}
	return nil
}

// contributionsOf reads those of a view, which may be nil.
func (r *repository) contributionsOf(st state, view *desc.Relation) (contributions, error) {
	saved := contributions{}
	rows, err := r.openRows(state{}, st, relationPair{to: retainedIn(st.catalog)})
	if rows == nil || view == nil {
		return saved, err
	}
	var memory budget.Growth
	for c, err := range rows.all() {
		if err == nil && c.new[0].text == ext.QualifiedName(st.catalog, view) {
			saved[c.new[1].text], err = c.new[2].text, memory.Add(c.new.size())
		}
		if err != nil {
			return nil, err
		}
	}
	return saved, nil
}

// mergeRetained merges the contributions of each view. Those that the DDL has just saved are replaced by theirs, which also have
// the changes before the drop.
func (m *merge) mergeRetained() error {
	changed, err := m.r.rowsDiffer(m.base, m.theirs, relationPair{retainedIn(m.base.catalog), retainedIn(m.theirs.catalog)})
	if !changed && len(m.steps) == 0 || err != nil {
		return err
	}
	for o := range m.theirs.catalog.All(desc.ClassRelation) {
		if theirs := o.(*desc.Relation); theirs.KeepsDropped() && !theirs.Windowed() {
			if err := m.mergeContributions(theirs); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *merge) mergeContributions(theirs *desc.Relation) error {
	now, err := m.r.open(m.r.working())
	if err != nil {
		return err
	}
	target := counterpart(theirs, m.theirs.catalog, now.catalog)
	if target == nil || !target.KeepsDropped() {
		return nil
	}
	base, ours := counterpart(theirs, m.theirs.catalog, m.base.catalog), counterpart(target, now.catalog, m.ours.catalog)
	var ofBase, ofOurs, ofTheirs, present contributions
	for _, v := range []struct {
		saved *contributions
		in    state
		view  *desc.Relation
	}{{&ofBase, m.base, base}, {&ofOurs, m.ours, ours}, {&ofTheirs, m.theirs, theirs}, {&present, now, target}} {
		if *v.saved, err = m.r.contributionsOf(v.in, v.view); err != nil {
			return err
		}
	}
	ourNew, theirNew := ofOurs.without(ofBase), ofTheirs.without(ofBase)
	if target.Windowed() { // ours has turned its contributions into buckets
		if len(theirNew) > 0 {
			return errContributions(now.catalog, target)
		}
		return nil
	}
	overlap, conflict, err := m.comparePartitions(theirs)
	if err != nil {
		return err
	}
	wanted := ofOurs.without(ofBase.without(ofTheirs))
	switch {
	case conflict, len(ourNew) > 0 && m.redefinedView(m.theirs, base, theirs), len(theirNew) > 0 && m.redefinedView(m.ours, base, ours):
		return errContributions(now.catalog, target)
	case !overlap:
	case theirNew.includes(ourNew):
		wanted = wanted.without(ourNew)
	case ourNew.includes(theirNew):
		wanted = wanted.without(ourNew.matching(theirNew))
	default:
		return errContributions(now.catalog, target)
	}
	maps.Copy(wanted, theirNew)
	if len(theirNew) > 0 && target.BucketColumn() > 0 { // they may have dropped chunks that ours never had
		if err := m.addDropped(target, droppedRanges(theirs)); err != nil {
			return err
		}
	}
	return m.storeContributions(target, present, wanted)
}

var originMember = regexp.MustCompile(`^\{"origin":"[^"]*",`)

// withoutOrigin removes the member that names a contribution's storage, which differs between branches.
func withoutOrigin(content string) string { return originMember.ReplaceAllString(content, "{") }

// matching returns one contribution with the content of each of some others.
func (c contributions) matching(other contributions) contributions {
	counts, found := map[string]int{}, contributions{}
	for _, content := range other {
		counts[withoutOrigin(content)]++
	}
	for id, content := range c {
		rows := withoutOrigin(content)
		if counts[rows]--; counts[rows] >= 0 {
			found[id] = content
		}
	}
	return found
}

func errContributions(c catalog.Snapshot, view *desc.Relation) error {
	return errState("cannot merge what materialized view %s has saved of dropped partitions", displayName(c, view)).
		WithDetail("One side has dropped or detached partitions, and the other has changed their rows or created the view again.")
}

// redefinedView reports whether a side has replaced a view of the base by another.
func (m *merge) redefinedView(st state, base, view *desc.Relation) bool {
	return base != nil && view != nil && base.OID != view.OID && (m.descendsDirectly(st) || len(base.Columns) != len(view.Columns))
}

// comparePartitions examines the partitions that one of their views read in the base. overlap reports that both sides have removed
// one, and conflict that theirs has detached one whose rows ours has changed.
func (m *merge) comparePartitions(view *desc.Relation) (overlap, conflict bool, err error) {
	flow := catalog.DataflowState(m.theirs.catalog, view.OID)
	if flow == nil {
		return true, false, nil
	}
	for _, feed := range flow.Dataflow.Feeds {
		table := counterpart(m.theirs.catalog.Relation(feed.Table), m.theirs.catalog, m.base.catalog)
		if table == nil {
			continue
		}
		for _, base := range table.InheritanceTree(m.base.catalog)[1:] {
			ours, theirs := counterpart(base, m.base.catalog, m.ours.catalog), counterpart(base, m.base.catalog, m.theirs.catalog)
			if theirs != nil && len(theirs.Parents) > 0 {
				continue
			}
			if ours == nil || len(ours.Parents) == 0 {
				overlap = true
			} else if conflict, err = m.r.rowsDiffer(m.base, m.ours, relationPair{base, ours}); conflict || err != nil {
				return overlap, conflict, err
			}
		}
	}
	return overlap, false, nil
}

func (m *merge) storeContributions(view *desc.Relation, present, wanted contributions) error {
	if maps.Equal(present, wanted) {
		return nil
	}
	if err := m.r.x.LockToMerge(view); err != nil {
		return err
	}
	name := ext.QualifiedName(m.r.x.Writer.Snapshot(), view)
	for id := range present.without(wanted) {
		if _, err := m.r.s.System("DELETE FROM datapunk_retained.contributions WHERE view = $1 AND id = $2::uuid", name, id); err != nil {
			return err
		}
	}
	for id, content := range wanted.without(present) {
		if _, err := m.r.s.System("INSERT INTO datapunk_retained.contributions VALUES ($1, $2::uuid, $3)", name, id, content); err != nil {
			return err
		}
	}
	if view.View.Empty || len(present) == len(wanted) && present.includes(wanted) {
		return nil
	}
	return m.r.s.RunDDL("REFRESH MATERIALIZED VIEW " + name)
}
