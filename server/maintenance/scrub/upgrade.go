package scrub

import (
	"context"
	"slices"
	"strings"

	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/server/maintenance"
	"datapunk/types"
)

// upgrading reports whether this node has, or may get, work of the check after an upgrade.
func (s *Scrubber) upgrading(shared shared) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.record.Old != 0 && (!s.record.Searched || !shared.Upgraded && !s.Node.Follows())
}

// upgrade checks the relations of earlier releases, without waiting for idle time. If it is interrupted, the next round goes on.
func (s *Scrubber) upgrade(ctx context.Context) {
	if s.record.Old == 0 {
		return
	}
	state, err := sharedCell.Load(s.Node.DB)
	replicated := !state.Upgraded && s.checksReplicated()
	if err != nil || s.record.Searched && !replicated {
		return
	}
	byDatabase := map[types.OID][]subject{}
	for t := range s.tables() {
		if t.relation.OID < s.record.Old {
			byDatabase[t.database.OID] = append(byDatabase[t.database.OID], t)
		}
	}
	u := &upgrade{Scrubber: s, ctx: ctx, replicated: replicated}
	for _, tables := range byDatabase {
		u.checkDatabase(tables)
	}
	if u.incomplete || ctx.Err() != nil {
		return
	}
	s.change(func(r *record) { r.Searched = true })
	if s.save(ctx); replicated {
		_ = sharedCell.Update(ctx, s.Node.DB, func(state *shared) error { state.Upgraded = true; return nil }) // else in the next round
	}
}

// upgrade is one attempt at the check.
type upgrade struct {
	*Scrubber
	ctx        context.Context
	replicated bool // it includes views
	incomplete bool
}

// try reports whether work on a relation has succeeded.
func (u *upgrade) try(of subject, work func() error) bool {
	err := u.ctx.Err()
	if err == nil {
		err = pgerr.Guard(work)
	}
	if err != nil && u.failed(u.ctx, of, err) == postponed {
		u.incomplete = true
	}
	return err == nil
}

// checkDatabase keeps wrong segments, which no query reads, until the views have been compared with them.
func (u *upgrade) checkDatabase(tables []subject) {
	var wrong []func() error
	for _, t := range tables {
		u.try(t, func() error {
			rebuild, differs, err := u.search(t)
			if differs {
				wrong = append(wrong, rebuild)
			} else if rebuild != nil && err == nil {
				err = rebuild()
			}
			return err
		})
	}
	if u.replicated && !tables[0].database.NoConnect {
		for _, t := range tables {
			for _, c := range indexesOf(t) {
				u.checkTrigrams(c.subject)
			}
		}
		for _, t := range tables { // a misplaced row cannot be updated in its partition
			if u.isUnplaced(t) {
				u.checkPartition(u.ctx, t)
			}
		}
		u.checkGenerated(tables)
		for o := range tables[0].catalog.All(desc.ClassRelation) { // partitioned tables too
			if r := o.(*desc.Relation); r.OID < u.record.Old && r.Persistence != desc.Temp {
				u.checkForeignKeys(subject{tables[0].database, tables[0].catalog, r})
			}
		}
		u.checkViews(tables, wrong != nil)
	}
	for _, rebuild := range wrong {
		_ = rebuild() // else the round does it
	}
}

// search compares the withheld segments of a table with its rows, and reports the columns in which zeros may have been stored.
func (u *upgrade) search(t subject) (rebuild func() error, differs bool, _ error) {
	r := t.relation
	_, done := u.searched[t.object()]
	if done || u.Node.Follows() && distribution.Placed(u.Node.DB, r) {
		return nil, false, nil
	}
	var exposed, found []int16
	if !u.neverServed[t.database.OID] {
		var err error
		if exposed, found, err = u.Node.FindZeros(u.ctx, t.catalog, r); err != nil {
			return nil, false, err
		}
	}
	for _, segments := range u.Node.SegmentsOf(u.ctx, t.database.OID, r) {
		if !segments.Newest.Withheld() {
			continue
		}
		d, err := u.compareWithheld(u.ctx, t, segments)
		if err != nil {
			return nil, false, err
		}
		rebuild, differs = func() error { return u.rebuildSegments(u.ctx, t, segments) }, d != nil
		for _, n := range maintenance.AffectedColumns(t.catalog, r) {
			if differs && slices.Contains(d.Columns, n) && !slices.Contains(found, n) {
				exposed, found = append(exposed, n), append(found, n)
			}
		}
	}
	if u.searched[t.object()] = exposed; found != nil && r.Kind != desc.MatView {
		u.report(u.ctx, Finding{object: t.object(), Kind: zeros,
			Detail: "release 0.5 may have stored " + wrongValues(r, found) + " of " + t.String(),
			Remedy: "If that release has filled the table by a query, compare those values with the source of the data, also in dumps and in " +
				"tables that were filled from it, and look for rows that were deleted because of them." + thenAcknowledge}, "")
	}
	return rebuild, differs, nil
}

// wrongValues says what some columns may have.
func wrongValues(r *desc.Relation, columns []int16) string {
	var parts []string
	for _, composite := range []bool{false, true} {
		some := slices.DeleteFunc(slices.Clone(columns), func(n int16) bool { return (len(r.Columns[n-1].DroppedFields) > 0) != composite })
		if len(some) > 0 && composite {
			parts = append(parts, "shifted attributes in "+maintenance.ColumnNames(r, some))
		} else if len(some) > 0 {
			parts = append(parts, "zeros in place of values in "+maintenance.ColumnNames(r, some))
		}
	}
	return strings.Join(parts, " and ")
}

// checkViews compares incremental views with their queries, and the others if they read a column that may have had zeros. One of
// those may just be old, so it is refreshed only if the wrong segments still give exactly its rows.
func (u *upgrade) checkViews(tables []subject, wrongSegments bool) {
	var views []subject
	exposed, current := map[types.OID]bool{}, map[types.OID]bool{}
	for _, t := range tables {
		for _, n := range u.searched[t.object()] {
			for _, r := range derived.Copies(t.catalog, t.relation, t.relation.Columns[n-1].Name) {
				exposed[r.OID] = true
			}
		}
	}
	for _, t := range tables {
		if r := t.relation; r.Kind == desc.MatView && !r.View.Empty && (exposed[r.OID] || r.Maintenance() != desc.Manual) && !u.checkedViews[t.object()] {
			views = append(views, t)
		}
	}
	slices.SortFunc(views, func(a, b subject) int { // sources first
		return len(derived.Upstream(a.catalog, a.relation)) - len(derived.Upstream(b.catalog, b.relation))
	})
	for _, v := range views {
		if current[v.relation.OID] = v.relation.Maintenance() != desc.Manual; wrongSegments && !current[v.relation.OID] {
			verdict, _ := u.compareView(maintenance.ReadingWithheld(u.ctx), v)
			current[v.relation.OID] = verdict == maintenance.Equal
		}
	}
	for _, v := range views {
		u.checkedViews[v.object()] = u.try(v, func() error { return u.checkView(v, exposed[v.relation.OID], current[v.relation.OID]) })
	}
}

func (u *upgrade) compareView(ctx context.Context, v subject) (verdict maintenance.Verdict, err error) {
	err = u.inSession(v.database, func(m maintenance.Runner) (err error) {
		verdict, err = m.CompareViewUnattended(background.Mark(ctx), v.relation)
		return err
	})
	return verdict, err
}

// checkView refreshes a view that differs from its query although it is current, and reports an exposed one that is not shown to be right.
func (u *upgrade) checkView(v subject, exposed, current bool) error {
	verdict, err := u.compareView(u.ctx, v)
	readsSuspect := slices.ContainsFunc(derived.Upstream(v.catalog, v.relation), func(e derived.Edge) bool {
		return e.From != nil && e.From.Kind == desc.MatView && slices.ContainsFunc(u.record.Findings, func(f Finding) bool {
			return f.Kind == zeros && f.object == object{v.database.OID, e.From.OID}
		})
	})
	if verdict == maintenance.Equal && !readsSuspect || err != nil && maintenance.Transient(err) {
		return err
	} else if verdict == maintenance.Differs && current {
		err := u.inSession(v.database, func(m maintenance.Runner) error {
			return m.Unattended(background.Mark(u.ctx), func(ctx context.Context) error { return m.RefreshView(ctx, v.relation.OID) })
		})
		if err == nil {
			u.differed.Add(1)
			u.rebuilt.Add(1)
			u.report(u.ctx, v.repaired("%v differed from its query, and was refreshed", v), "")
		}
		return err
	} else if exposed {
		u.report(u.ctx, v.lasting(zeros, "Refresh it, after correcting its tables."+thenAcknowledge,
			"release 0.5 may have computed %v from wrong values", v), "")
	}
	return nil
}

// neverServedBy05 lists the databases that come from release 0.3 or earlier.
func neverServedBy05(e *maintenance.Node) map[types.OID]bool {
	all := map[types.OID]bool{}
	shared, _ := e.Catalog.Latest(0)
	for d := range shared.All(desc.ClassDatabase) {
		db := d.(*desc.Database) // 0.4 introduced ASCIICase, and 0.5 marked each older database that it served
		all[db.OID] = !db.ASCIICase && db.OID != desc.EmptyDatabase && db.SessionUserEntry() == ""
	}
	return all
}
