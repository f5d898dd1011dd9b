package branch

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/feature/internal/schemadiff"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// merge is a three-way merge of theirs into ours. It is all or nothing: with unresolved conflicts nothing is applied.
type merge struct {
	r                  *repository
	base, ours, theirs state
	resolved           map[string]side
	// tables are those whose rows theirs may have changed.
	tables []*tableMerge
	steps  []schemadiff.Step
	// buckets are those of dropped chunks that theirs has changed.
	buckets []changedBuckets
	// schemaConflicts names the objects that both sides have changed differently.
	schemaConflicts []string
	reasons         map[string]string // for some of them
	// intended are the objects that the steps have to create, and the columns that they have to change.
	intended definitions
	// configured is set once the configuration tables are merged. With overwrites, their rows win there without any check.
	configured, overwrites bool
	// additions are the objects that only ours has added. It is empty if there are no steps.
	additions definitions
}

func (r *repository) newMerge(ours, theirs revision) (m *merge, err error) {
	base, err := r.base(ours, theirs)
	if err != nil {
		return nil, err
	}
	m = &merge{r: r}
	if m.base, err = r.open(commitRevision(base)); err != nil {
		return nil, err
	}
	if m.theirs, err = r.open(theirs); err != nil {
		return nil, err
	}
	m.ours, err = r.open(ours)
	return m, err
}

// plan compares the schemas, and matches the tables.
func (m *merge) plan() error {
	if err := m.planSchema(); err != nil {
		return err
	}
	m.alignLabels()
	incompatible := m.alignAttributes()
	if err := m.planTables(); err != nil {
		return err
	}
	if err := m.checkIndivisible(); err != nil {
		return err
	}
	if err := m.checkAttributes(incompatible); err != nil {
		return err
	}
	return m.checkConversions()
}

func (m *merge) planTables() error {
	m.tables = nil
	for _, p := range pairTables(m.base, m.theirs) {
		ours := counterpart(p.from, m.base.catalog, m.ours.catalog)
		if p.from == nil {
			ours = counterpart(p.to, m.theirs.catalog, m.ours.catalog)
		}
		var conflict bool
		var err error
		name := cmp.Or(displayName(m.ours.catalog, ours), displayName(m.theirs.catalog, p.to))
		switch { // a table that has become partitioned counts as dropped
		case withRows(p.to) == nil && withRows(ours) != nil:
			conflict, err = m.r.rowsDiffer(m.base, m.ours, relationPair{p.from, ours})
		case withRows(p.to) != nil && withRows(p.from) != nil && withRows(ours) == nil:
			conflict, err = m.r.rowsDiffer(m.base, m.theirs, p)
		case withRows(p.to) != nil:
			var t *tableMerge
			if t, err = m.newTableMerge(name, p.from, ours, p.to); err == nil {
				conflict, err = t.checkKeys()
			}
			if err == nil && !conflict {
				m.tables = append(m.tables, t)
			}
		}
		if err != nil {
			return err
		} else if conflict {
			m.addConflict("table " + name)
		}
	}
	return nil
}

// conflicts counts the conflicts of each table that is not resolved.
func (m *merge) conflicts() (map[*tableMerge]int, error) {
	counts := map[*tableMerge]int{}
	for _, t := range m.tables {
		if t.ours == nil || m.resolved[t.name] != undecided {
			continue
		}
		for e, err := range t.edits() {
			if err != nil {
				return nil, err
			} else if e.conflict {
				counts[t]++
			}
		}
	}
	return counts, nil
}

func mergeCommand(r *repository, words []string) (ext.Row, error) {
	line, err := parseOptions("dolt_merge", words, messageOption, authorOption, option{long: "abort"}, option{long: "no-ff"})
	b := r.branch(r.current.OID)
	switch {
	case err != nil:
		return nil, err
	case line.has("abort") && b.Merge == nil:
		return nil, errState("there is no merge to abort")
	case line.has("abort"):
		b.Merge = nil
		return ext.Row{nil, 0, 0, "merge aborted"}, nil
	case len(line.operands) != 1:
		return nil, errInvalid("dolt_merge takes one branch or commit")
	}
	rev, err := r.resolve(line.operands[0])
	if err != nil {
		return nil, err
	}
	upToDate, source := ext.Row{nil, 0, 0, "Everything up-to-date"}, rev.commit
	switch {
	case !rev.moment.IsZero():
		_, err = r.commitOf(rev)
	case rev.database == r.current:
		return upToDate, nil
	case source == nil:
		source, err = r.snapshot(rev.database, fmt.Sprintf("State of '%s' when it was merged", rev.text))
	}
	if err != nil {
		return nil, err
	}
	pending := &pendingMerge{Source: source.Hash, Message: fmt.Sprintf("Merge '%s' into %s", rev.text, r.nameOf(r.current))}
	if line.has("message") {
		pending.Message = line.values["message"]
	}
	b.Merge = nil // a new merge replaces a pending one
	switch outcome, err := r.runMerge(pending); {
	case err != nil:
		return nil, err
	case outcome == unchanged:
		return upToDate, nil
	case outcome == conflicted:
		b.Merge = pending
		return ext.Row{nil, 0, 1, "conflicts found"}, nil
	}
	c, err := r.commitWorking(line, pending.Message, source.Hash)
	if err != nil {
		return nil, err
	}
	return ext.Row{c.Hash, 0, 0, "merge successful"}, nil
}

// completeMerge is dolt_commit while a merge is pending.
func (r *repository) completeMerge(line commandLine, pending *pendingMerge) (any, error) {
	outcome, err := r.runMerge(pending)
	if err != nil {
		return nil, err
	} else if outcome == conflicted {
		return nil, errState("the merge has unresolved conflicts").
			WithHint("See dolt_conflicts, and call dolt_conflicts_resolve() or dolt_merge('--abort').")
	}
	c, err := r.commitWorking(line, pending.Message, pending.Source)
	if err != nil {
		return nil, err
	}
	return c.Hash, nil
}

type outcome uint8

const (
	unchanged outcome = iota
	conflicted
	merged
)

// losslessText makes the text of every value read back as that value.
var losslessText = []string{"DateStyle=ISO, MDY", "IntervalStyle=postgres", "array_nulls=on", "xmloption=content", "lc_monetary=C"}

// runMerge applies a merge to the current branch unless it has conflicts.
func (r *repository) runMerge(pending *pendingMerge) (result outcome, err error) {
	settings := append(slices.Clip(losslessText), "datapunk.rebuild_dependents=on")
	if r.s.Setting("session_replication_role") == "replica" { // which checks no foreign keys
		settings = append(settings, "session_replication_role=origin")
	}
	if _, err := r.repeatErasures(true); err != nil {
		return result, err
	}
	err = r.s.WithSettings(settings, func() error {
		m, err := r.newMerge(r.working(), commitRevision(r.commits[pending.Source]))
		if err != nil {
			return err
		}
		if err := m.planBuckets(); err != nil {
			return err
		}
		if differ, err := r.statesDiffer(m.base, m.theirs); !differ && m.buckets == nil || err != nil {
			return err
		}
		if err := m.checkLargeObjects(); err != nil {
			return err
		}
		m.resolved = pending.Resolved
		if err := m.lock(); err != nil {
			return err
		}
		if err := m.checkMigrations(); err != nil {
			return err
		}
		if err := m.plan(); err != nil {
			return err
		}
		if len(m.schemaConflicts) > 0 {
			return m.conflictError()
		}
		counts, err := m.conflicts()
		if result = conflicted; err != nil || len(counts) > 0 {
			return err
		}
		result = merged
		return m.keepingErased(func() error {
			return object.Merge(r.objects(m.base), r.objects(m.theirs), func() error { return m.keepingReferences(m.apply) })
		})
	})
	return result, err
}

// checkMigrations refuses tables under a pgroll migration (docs/format/evolution.md). Its triggers keep old and new columns equal,
// and a merge fires none.
func (m *merge) checkMigrations() error {
	for _, st := range []state{m.ours, m.theirs} {
		for _, rel := range tablesOf(st.catalog) {
			if _, column := rel.Column("_pgroll_state"); column != nil {
				return errState("cannot merge while a migration of table %s is active", ext.QualifiedName(st.catalog, rel)).
					WithHint("Call pgroll.complete() or pgroll.rollback() first.")
			}
		}
	}
	return nil
}

func (m *merge) checkLargeObjects() error {
	for _, other := range []state{m.base, m.ours} {
		if same, err := m.r.sameLargeObjects(other, m.theirs); same || err != nil {
			return err
		}
	}
	return pgerr.Unsupported("merging changes of large objects")
}

// lock checks the ownership of our tables whose rows or definition theirs has changed, keeps writers out of them, and reads ours again.
func (m *merge) lock() (err error) {
	for locked, more := map[desc.ID]bool{}, true; more; {
		more = false
		for _, p := range pairTables(m.base, m.theirs) {
			ours := cmp.Or(counterpart(p.from, m.base.catalog, m.ours.catalog), counterpart(p.to, m.theirs.catalog, m.ours.catalog))
			if ours == nil || locked[ours.ID()] {
				continue
			}
			changed, err := m.r.summaryRow(m.base, m.theirs, p)
			if err != nil {
				return err
			} else if changed == nil {
				continue
			}
			if err := m.r.x.LockToMerge(ours); err != nil {
				return err
			}
			locked[ours.ID()], more = true, true
		}
		if m.ours, err = m.r.open(m.r.working()); err != nil {
			return err
		}
	}
	return nil
}

func resolveCommand(r *repository, words []string) (any, error) {
	line, err := parseOptions("dolt_conflicts_resolve", words, option{long: "ours"}, option{long: "theirs"})
	pending := r.branch(r.current.OID).Merge
	switch {
	case err != nil:
		return nil, err
	case len(line.values) != 1 || len(line.operands) == 0:
		return nil, errInvalid("dolt_conflicts_resolve takes --ours or --theirs, and tables or .")
	case pending == nil:
		return nil, errState("no merge is pending")
	}
	m, err := r.pendingMerge()
	if err != nil {
		return nil, err
	}
	counts, err := m.conflicts()
	if err != nil {
		return nil, err
	}
	choice, resolved := theirSide, map[string]side{}
	if line.has("ours") {
		choice = ourSide
	}
	maps.Copy(resolved, pending.Resolved)
	for _, name := range line.operands {
		tables := slices.Collect(maps.Keys(counts))
		if name != "." {
			if _, tables, err = m.named(name); err != nil {
				return nil, err
			}
		}
		for _, t := range tables {
			resolved[t.name] = choice
		}
	}
	pending.Resolved = resolved
	return 0, nil
}

// pendingMerge plans the merge that is pending in the current branch. It returns nil if there is none.
func (r *repository) pendingMerge() (*merge, error) {
	pending := r.branch(r.current.OID).Merge
	if pending == nil {
		return nil, nil
	}
	m, err := r.newMerge(r.working(), commitRevision(r.commits[pending.Source]))
	if err != nil {
		return nil, err
	}
	m.resolved = pending.Resolved
	return m, m.plan()
}

// named returns our table of a name, and the merges of it or of its partitions.
func (m *merge) named(name string) (root *desc.Relation, tables []*tableMerge, err error) {
	if root, err = m.r.existingTable(m.ours, name); err != nil {
		return nil, nil, err
	}
	family := map[*desc.Relation]bool{root: true}
	for _, p := range pairPartitions(state{}, m.ours, relationPair{to: root}) {
		family[p.to] = true
	}
	tables = sliceutil.Filter(m.tables, func(t *tableMerge) bool { return family[t.ours.relation()] })
	return root, tables, nil
}

func (r *repository) existingTable(st state, name string) (*desc.Relation, error) {
	rel, err := r.findTable(st.catalog, name)
	if rel == nil && err == nil {
		err = pgerr.Newf(pgerr.UndefinedTable, "table \"%s\" does not exist", name)
	}
	return rel, err
}
