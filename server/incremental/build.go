package incremental

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/catalog/privilege"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/server/incremental/dataflow"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// checkSource refuses a relation whose rows can change without a writer that captures it.
func checkSource(r *desc.Relation) error {
	if r.OID < desc.FirstUser || !r.HasRows() || r.Persistence != desc.Permanent {
		return pgerr.Newf(pgerr.FeatureNotSupported, "relation \"%s\" is not supported on incrementally maintainable materialized view", r.Name).
			WithDetail("Only permanent tables and materialized views report their changes.")
	}
	return nil
}

// checkFeed requires the TRIGGER privilege, since a view slows the writers of its tables, and can make them fail.
func checkFeed(s catalog.Snapshot, view, source *desc.Relation) error {
	if err := checkSource(source); err != nil {
		return err
	}
	if err := privilege.Relation(source).Allows(s, view.Owner, desc.Trigger); err != nil {
		return pgerr.Of(err).WithHint("The owner of an incremental view needs the TRIGGER privilege on its tables.")
	}
	return nil
}

func membersOf(s catalog.Snapshot, f desc.Feed) []*desc.Relation {
	if f.Only {
		return []*desc.Relation{s.Relation(f.Table)}
	}
	members := s.Relation(f.Table).InheritanceTree(s)
	for _, r := range members {
		if r.Leaving != 0 { // it counts until its DETACH CONCURRENTLY is complete
			members = append(members, s.Relation(r.Leaving).InheritanceTree(s)...)
		}
	}
	return members
}

// describe compiles a view, and returns the definition of its state.
func (m Maintainer) describe(s catalog.Snapshot, view *desc.Relation) (*desc.Dataflow, error) {
	d, _, err := m.describeWithRoutines(s, view)
	return d, err
}

func (m Maintainer) describeWithRoutines(s catalog.Snapshot, view *desc.Relation) (d *desc.Dataflow, routines []types.OID, err error) {
	err = m.env.ViewOwner(s, view.Owner)(true, func(env *op.Env) error {
		c, err := m.compile(s, view, env)
		if err == nil {
			d = &desc.Dataflow{View: view.OID, Feeds: c.Feeds, Fingerprint: c.Fingerprint(), Deferred: view.Maintenance() == desc.Deferred}
			routines = c.Routines
		}
		return err
	})
	return d, routines, err
}

// Check reports why a view's query cannot be maintained. Privileges are left to Refresh, since a restore grants them later.
func (m Maintainer) Check(s catalog.Snapshot, view *desc.Relation) error {
	if _, err := m.describe(s, view); !pgerr.Is(err, pgerr.InsufficientPrivilege) {
		return err
	}
	return nil
}

// excludeWriters locks the tables of a view (M3), and returns the definition that holds under those locks.
func (m Maintainer) excludeWriters(view types.OID) (*desc.Dataflow, error) {
	for locked := map[types.OID]bool{}; ; {
		s, err := m.env.Catalog()
		if err != nil {
			return nil, err
		} else if s.Relation(view) == nil {
			return nil, catalog.ConcurrentUpdateError()
		}
		d, err := m.describe(s, s.Relation(view))
		if err != nil {
			return nil, err
		}
		before, state := len(locked), catalog.DataflowState(s, view)
		for _, f := range d.Feeds {
			for _, r := range membersOf(s, f) {
				if locked[r.OID] = true; r.View != nil && r.View.Empty {
					return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "materialized view \"%s\" has not been populated", r.Name)
				} else if err := checkSource(r); err != nil {
					return nil, err
				} else if m.env.RelationInUse(r.OID) && (state == nil || tapsOf(s, state.Dataflow.Feeds, r) == nil) { // its writer would not capture
					return nil, pgerr.Newf(pgerr.ObjectInUse, "cannot create an incremental view on \"%s\" because it is being used by active queries in this session", r.Name)
				} else if err := m.env.LockRelation(r.OID, kv.ShareMode); err != nil {
					return nil, err
				}
			}
		}
		if len(locked) == before {
			return d, nil
		}
	}
}

// Populate computes a new view and its state from the tables, and returns the number of its rows.
func (m Maintainer) Populate(view types.OID) (rows int64, err error) {
	return m.build(view, false, m.fill)
}

// Refresh is Populate for an existing view, which may have saved contributions. With empty it removes the rows and the state.
func (m Maintainer) Refresh(view types.OID, empty bool) (rows int64, err error) {
	return m.build(view, empty, func(s catalog.Snapshot, c *dataflow.Circuit) error {
		if err := m.fill(s, c); err != nil {
			return err
		}
		return m.mergeRetained(s, s.Relation(view), c)
	})
}

// RefreshStatement runs REFRESH MATERIALIZED VIEW. CONCURRENTLY only applies what is queued, unless the view is stale.
func (m Maintainer) RefreshStatement(s catalog.Snapshot, view types.OID, empty, concurrently bool) error {
	if state := catalog.DataflowState(s, view); concurrently && state != nil {
		if err := m.CatchUp(view); err != nil {
			return err
		} else if _, _, stale, err := m.Status(state); stale == "" || err != nil {
			return err
		}
	}
	_, err := m.Refresh(view, empty)
	return err
}

func (m Maintainer) build(view types.OID, empty bool, fill func(catalog.Snapshot, *dataflow.Circuit) error) (rows int64, err error) {
	w, err := m.env.CatalogWriter()
	if err != nil {
		return 0, err
	}
	var d *desc.Dataflow
	if !empty {
		if d, err = m.excludeWriters(view); err != nil {
			return 0, err
		} else if feedsOn(w.Snapshot(), d, view) {
			return 0, cycleError()
		} else if err := m.env.AuditRead(w.Snapshot(), needsOf(w.Snapshot(), d)); err != nil {
			return 0, err
		}
	}
	x := m.env.DDL(m.env.Context(), w)
	indexes, err := x.Refresh(view, empty, false)
	if err == nil {
		err = x.SetDataflow(view, d, true)
	}
	if err == nil {
		err = m.env.Txn.Note((&note.Truncation{Database: w.Snapshot().Database(), Tables: []types.OID{view}}).Note(), false)
	}
	if err == nil && !empty {
		rows, err = m.run(view, func(c *dataflow.Circuit) error { return fill(w.Snapshot(), c) })
	}
	if m.env.Txn.NextCommand(); err != nil {
		return 0, err
	}
	return rows, m.env.DDL(m.env.Context(), w).BuildViewIndexes(view, indexes)
}

// needsOf returns what a view reads of its tables.
func needsOf(s catalog.Snapshot, d *desc.Dataflow) (needs []*logical.Need) {
	for _, f := range d.Feeds {
		need := &logical.Need{Relation: f.Table, Level: s.Level(), Privilege: desc.Select}
		need.Columns = sliceutil.Map(f.Columns, func(n int16) logical.ColumnNeed { return logical.ColumnNeed{Column: n, Privilege: desc.Select} })
		needs = append(needs, need)
	}
	return needs
}

func cycleError() error {
	return pgerr.New(pgerr.InvalidObjectDefinition, "an incremental view cannot depend on itself")
}

// feedsOn reports whether the changes of a view reach a dataflow.
func feedsOn(s catalog.Snapshot, d *desc.Dataflow, view types.OID) bool {
	return slices.ContainsFunc(d.Feeds, func(f desc.Feed) bool {
		state := catalog.DataflowState(s, f.Table)
		return f.Table == view || state != nil && feedsOn(s, state.Dataflow, view)
	})
}

// fill pushes all rows. It starts with the last feed, so that a left join does not pad rows whose partners are still to come.
func (m Maintainer) fill(s catalog.Snapshot, c *dataflow.Circuit) error {
	if err := c.Start(); err != nil {
		return err
	}
	for i, f := range slices.Backward(c.Feeds) {
		for _, r := range membersOf(s, f) {
			if err := m.eachRow(s, r, tapsOf(s, c.Feeds[i:i+1], r)[0], func(row []byte) error { return c.Push(i, row, 1) }); err != nil {
				return err
			}
		}
		if err := c.Propagate(); err != nil {
			return err
		}
	}
	return nil
}

// eachRow reads the rows that a table has itself, encoded for a feed.
func (m Maintainer) eachRow(s catalog.Snapshot, rel *desc.Relation, from tap, fn func(row []byte) error) error {
	t, err := table.Open(rel, s)
	if err != nil || rel.Partition != nil {
		return err
	}
	numbers := slices.DeleteFunc(slices.Sorted(slices.Values(from.columns)), func(n int16) bool { return n == 0 })
	decoded, byNumber := make([]*vector.Vector, len(numbers)), make([]*vector.Vector, len(rel.Columns))
	var row []byte
	return m.scan(t.Storage().Span(), &kv.Batch{Expansion: t.Expansion(numbers)}, func(b *kv.Batch) (err error) {
		for k, n := range numbers {
			decoded[k] = vector.New(t.Types[n-1], b.Len())
			byNumber[n-1] = decoded[k]
		}
		for i := 0; i < b.Len() && err == nil; i++ {
			if err = t.Decode(m.env.Txn, b.Value(i), numbers, decoded, i); err == nil {
				row = from.encode(row[:0], byNumber, i)
				err = fn(row)
			}
		}
		return err
	})
}
