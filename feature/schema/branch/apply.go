package branch

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/feature/internal/schemadiff"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/parser"
	"datapunk/types"
)

// apply changes the schema, and then the rows. DDL that our old rows do not satisfy, such as a new constraint, is repeated afterwards.
func (m *merge) apply() error {
	postponed, err := m.runEarlySteps()
	if err != nil {
		return err
	}
	if err := m.settleEnums(); err != nil {
		return err
	}
	if err := m.writeRows(); err != nil {
		return err
	}
	for _, step := range postponed {
		err := m.r.s.Try(func() error { return m.runStep(step) })
		if pgerr.Is(err, pgerr.InvalidForeignKey) {
			if err = m.completeIndexes(); err == nil {
				err = m.runStep(step)
			}
		}
		if err != nil {
			return err
		}
	}
	for _, finish := range []func() error{m.completeIndexes, m.checkDefinitions, m.mergeOrigins, m.mergeRetained, m.mergeBuckets,
		m.runHooks, m.reportCredentials} {
		if err := finish(); err != nil {
			return err
		}
	}
	return m.r.advanceSequences(m.theirs, func(*desc.Relation) bool { return true })
}

// runEarlySteps returns the steps that have to follow the rows.
func (m *merge) runEarlySteps() ([]schemadiff.Step, error) {
	var postponed, refreshes []schemadiff.Step
	for _, step := range m.steps {
		if strings.HasPrefix(step.SQL, "REFRESH ") {
			refreshes = append(refreshes, step)
			continue
		}
		if strings.HasPrefix(step.SQL, "SECURITY LABEL FOR pgsodium ") { // it may name a new key
			if err := m.mergeConfiguration(); err != nil {
				return nil, err
			}
		}
		if strings.HasSuffix(step.SQL, " NOT VALID") { // their rows need not satisfy it
			postponed = append(postponed, step)
			continue
		}
		err := m.r.s.Try(func() error { return m.runStep(step) })
		if err == nil {
			continue
		}
		code := pgerr.Of(err).Code // a foreign key may need an index that is not complete yet
		if code[:2] != "22" && code[:2] != "23" && code != pgerr.InvalidForeignKey && len(postponed) == 0 || m.r.ctx.Err() != nil {
			return nil, err
		}
		if add, constrain, ok := splitNotNull(step); ok && pgerr.Is(err, pgerr.NotNullViolation) {
			if err := m.runStep(add); err != nil {
				return nil, err
			}
			step = constrain
		}
		postponed = append(postponed, step)
	}
	return append(postponed, refreshes...), nil
}

// splitNotNull splits ADD COLUMN … NOT NULL in two, so that rows can be filled in between.
func splitNotNull(step schemadiff.Step) (add, constrain schemadiff.Step, ok bool) {
	list, err := parser.Parse(step.SQL)
	if err != nil || len(list) != 1 || len(list[0].Node.GetAlterTableStmt().GetCmds()) != 1 {
		return step, step, false
	}
	alter := list[0].Node.GetAlterTableStmt()
	column := alter.Cmds[0].GetAlterTableCmd().GetDef().GetColumnDef()
	if len(column.GetConstraints()) != 1 || !strings.HasSuffix(step.SQL, " NOT NULL") {
		return step, step, false
	}
	add, constrain = step, step
	add.SQL = step.SQL[:column.Constraints[0].GetConstraint().GetLocation()]
	constrain.SQL = "ALTER TABLE " + ext.QuoteName(alter.Relation.Schemaname) + "." + ext.QuoteName(alter.Relation.Relname) +
		" ALTER COLUMN " + ext.QuoteName(column.Colname) + " SET NOT NULL"
	return add, constrain, true
}

func (m *merge) runStep(step schemadiff.Step) error {
	// The server installs its own extensions on first use, which an earlier step may have been.
	if name := strings.TrimPrefix(step.Object, "extension "); object.OnDemand(name) &&
		m.ours.catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: name}) == nil {
		return m.r.s.Install(name)
	}
	err := m.prepareAttach(step.SQL)
	if err == nil {
		err = m.r.s.RunDDL(step.SQL)
	}
	if err != nil {
		e := pgerr.Of(err)
		e.Where = strings.TrimPrefix(e.Where+"\nmerge of "+step.Object, "\n")
		return e
	}
	return nil
}

// settleEnums lets the merged rows use the labels that the merge has added. A rollback removes both.
func (m *merge) settleEnums() error {
	for o := range m.r.x.Writer.Snapshot().All(desc.ClassType) {
		if t := o.(*desc.Type); slices.ContainsFunc(t.Labels, func(l types.Label) bool { return l.New }) {
			if err := m.r.x.Replace(t.ID(), t.AsCommitted()); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeRows applies the edits of all tables. Foreign keys are checked when all are written.
func (m *merge) writeRows() error {
	writers, err := m.configurationWriters()
	if err != nil {
		return err
	}
	for _, t := range m.tables {
		w, err := m.newTableWriter(t)
		if err != nil {
			return err
		} else if w == nil {
			continue
		}
		if err := m.r.x.LockToMerge(w.target); err != nil {
			return err
		}
		if err := m.checkProtection(w); err != nil {
			return err
		}
		if err := m.checkOIDs(w); err != nil {
			return err
		}
		writers = append(writers, w)
	}
	return m.write(writers)
}

func (m *merge) write(writers []*tableWriter) error {
	tables := sliceutil.Map(writers, func(w *tableWriter) *desc.Relation { return w.target })
	originals := m.withoutSideEffects(m.r.x.Writer.Snapshot(), tables)
	for original, passive := range originals {
		if err := m.r.x.Replace(original.ID(), passive); err != nil {
			return err
		}
	}
	err := m.r.s.CheckAfter(func() error {
		for _, w := range writers {
			if err := m.r.s.AsTableOwner(w.target.Owner, w.write); err != nil {
				return err
			}
		}
		return nil
	})
	for original := range originals {
		if err == nil {
			err = m.r.x.Replace(original.ID(), original)
		}
	}
	return err
}

// withoutSideEffects returns descriptors under which changes to some tables fire no triggers, rules or referential actions, since
// theirs has the effects of those already. Their foreign keys are deferred instead. The keys of the result are the present descriptors.
func (m *merge) withoutSideEffects(c catalog.Snapshot, tables []*desc.Relation) map[desc.Object]desc.Object {
	changed, written := map[desc.Object]desc.Object{}, map[types.OID]bool{}
	for _, rel := range tables {
		for written[rel.OID] = true; rel.Bound != nil; written[rel.OID] = true {
			rel = c.Relation(rel.Parents[0])
		}
	}
	edit := func(rel *desc.Relation) *desc.Relation {
		if changed[rel] == nil {
			changed[rel] = rel.Clone()
		}
		return changed[rel].(*desc.Relation)
	}
	for oid := range written {
		rel := c.Relation(oid)
		for _, trigger := range rel.Triggers {
			original := c.Get(desc.ClassTrigger, trigger).(*desc.TriggerDef)
			changed[original] = m.duringMerge(c, original)
		}
		for i := range rel.Rules {
			edit(rel).Rules[i].Enabled = 'D'
		}
		for _, from := range append([]types.OID{oid}, rel.References...) {
			if m.excludesRows(from) { // a deleted user takes our sessions along
				continue
			}
			holder := c.Relation(from)
			for i, key := range holder.ForeignKeys {
				if written[from] || written[key.Target] {
					key.Deferrable, key.Deferred, key.OnDelete, key.OnUpdate, key.SetColumns = true, true, 'a', 'a', nil
					edit(holder).ForeignKeys[i] = key
				}
			}
		}
	}
	return changed
}

// advanceSequences moves each selected sequence that its counterpart in another state has passed, so that it stays clear of the rows
// taken from there.
func (r *repository) advanceSequences(other state, selected func(*desc.Relation) bool) error {
	now := r.x.Writer.Snapshot()
	for o := range other.catalog.All(desc.ClassRelation) {
		theirs := o.(*desc.Relation)
		if theirs.Kind != desc.SequenceKind || theirs.Persistence == desc.Temp {
			continue
		}
		ours := counterpart(theirs, other.catalog, now)
		if ours == nil || !selected(ours) {
			continue
		}
		target, used, err := r.s.SequenceState(theirs)
		if err != nil {
			return err
		}
		last, called, err := r.s.SequenceState(ours)
		if err != nil {
			return err
		}
		behind := last < target == (ours.Sequence.Increment > 0) && last != target || last == target && used && !called
		if !behind || target < ours.Sequence.Min || target > ours.Sequence.Max {
			continue
		}
		if err := privilege.Relation(ours).Allows(now, r.s.User().OID, desc.Update); err != nil && system.ExtensionOf(now, ours.ID()) == nil {
			return err
		}
		if err := r.s.AdvanceSequence(ours, target, used); err != nil {
			return err
		}
	}
	return nil
}
