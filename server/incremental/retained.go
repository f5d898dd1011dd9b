package incremental

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/incremental/dataflow"
	"datapunk/types"
)

// A view with keep_dropped saves the contribution of each table that leaves it in the table of this extension (feature/analytics/retained).
// A refresh, such as the one that ends a restore, merges them back.
const retainedExtension = "datapunk_retained"

func hasRetained(s catalog.Snapshot) bool {
	return s.Find(desc.Lookup{Class: desc.ClassExtension, Name: retainedExtension}) != nil
}

// queryRetained runs a statement on all that is committed, as the bootstrap superuser, and returns its last row or nil.
func (m Maintainer) queryRetained(sql string, args ...any) (last ext.Row, err error) {
	x := m.env.ExtensionSession
	err = x.As(desc.Superuser, func() error {
		_, err := x.Run(ext.Query{SQL: sql, Args: args, Newest: true, Each: func(r ext.Row) error {
			last = r
			return nil
		}})
		return err
	})
	return last, err
}

// retain saves the contribution of a table, as it was before a statement, to the feeds that it has left.
func (m Maintainer) retain(before catalog.Snapshot, state, table *desc.Relation, taps []tap) error {
	if len(taps) == 0 {
		return nil
	}
	if err := m.env.ExtensionSession.Install(retainedExtension); err != nil {
		return err
	} else if err := m.env.LockRelation(state.Dataflow.View, kv.AccessShare); err != nil { // against a change of its name
		return err
	}
	s, err := m.env.Catalog()
	if err != nil {
		return err
	}
	view := s.Relation(state.Dataflow.View)
	if view == nil {
		return nil
	}
	save := func(k *dataflow.Contribution) error {
		content, err := json.Marshal(struct {
			OID   types.OID `json:"oid"` // checkNotRetained relies on the order
			Table string    `json:"table"`
			*dataflow.Contribution
		}{table.OID, placeOf(before, table), k})
		if err == nil && len(k.Rows)+len(k.Groups) > 0 {
			_, err = m.queryRetained("INSERT INTO datapunk_retained.contributions (view, content) VALUES ($1, $2)", ext.QualifiedName(s, view), string(content))
		}
		return err
	}
	// Freeing runs the circuit over queued changes, which may fail. The rows then stay in the state.
	for _, free := range []bool{true, false} {
		summarized := false
		err = m.env.InSubtransaction(func() (err error) {
			summarized, err = m.summarize(view.OID, free, func(c *dataflow.Circuit) error {
				return m.eachRow(before, table, taps[0], func(row []byte) error { return c.Push(0, row, 1) })
			}, save)
			return err
		})
		if err == nil && summarized || err != nil && isTransient(err) {
			return err
		}
	}
	// Saving the rows needs no query, so a broken view does not prevent the statement.
	return m.env.ViewOwner(s, view.Owner)(true, func(env *op.Env) (err error) {
		for i := 0; i < len(taps) && err == nil; i++ {
			err = m.retainRows(before, env, table, taps[i], save)
		}
		return err
	})
}

// placeOf returns the name of a table with its partition bounds. A table that has the name and other bounds is a new one.
func placeOf(s catalog.Snapshot, table *desc.Relation) string {
	var bounds []*desc.PartitionBound
	for r := table; r.Bound != nil && len(r.Parents) > 0; r = s.Relation(r.Parents[0]) {
		bounds = append(bounds, r.Bound)
	}
	text, _ := json.Marshal(bounds) // they cannot fail
	return fmt.Sprintf("%s %.8x", ext.QualifiedName(s, table), sha256.Sum256(text))
}

// checkNotRetained refuses the return of a table whose rows a view still counts, unless it is empty. Its OID outlasts a rewrite and
// a new name, and its name and bounds a restore.
func (m Maintainer) checkNotRetained(s catalog.Snapshot, view, table *desc.Relation, t tap) error {
	if !view.KeepsDropped() || !hasRetained(s) {
		return nil
	}
	name, _ := json.Marshal(placeOf(s, table)) // a string cannot fail
	row, err := m.queryRetained(`SELECT 1 FROM datapunk_retained.contributions
		WHERE view = $1 AND (starts_with(content, $2) OR strpos(content, $3) = strpos(content, ',')) LIMIT 1`,
		ext.QualifiedName(s, view), fmt.Sprintf(`{"oid":%d,`, table.OID), fmt.Sprintf(`,"table":%s,`, name))
	if row == nil || err != nil {
		return err
	}
	refusal := pgerr.Newf(pgerr.FeatureNotSupported, "attaching \"%s\" again is not supported, since materialized view \"%s\" would count its rows twice", table.Name, view.Name).
		WithHint("Attach it empty and insert the rows that are new, or reset the view's parameter %s and refresh it.", desc.KeepDroppedParameter)
	m.latest = true
	return m.eachRow(s, table, t, func([]byte) error { return refusal })
}

// summarize saves partial aggregates of the rows that push supplies, and reports whether it could. With free, they also replace the
// rows in the state.
func (m Maintainer) summarize(oid types.OID, free bool, push func(*dataflow.Circuit) error, save func(*dataflow.Contribution) error) (done bool, err error) {
	s, err := m.env.Catalog()
	if err != nil {
		return false, err
	}
	view, state, possible := s.Relation(oid), catalog.DataflowState(s, oid), false
	err = m.env.ViewOwner(s, view.Owner)(true, func(env *op.Env) error {
		c, err := m.compile(s, view, env)
		possible = err == nil && state != nil && c.Fingerprint() == state.Dataflow.Fingerprint && c.CanSummarize()
		if !possible || free && c.StoresRows() {
			return err
		}
		done = true
		return c.Summarize(false, func() error { return push(c) }, save)
	})
	if done || !possible || err != nil {
		return done, err
	}
	if err := m.ApplyFor(oid); err != nil {
		return false, err
	} else if err := m.CatchUp(oid); err != nil {
		return false, err
	}
	_, err = m.run(oid, func(c *dataflow.Circuit) error {
		done = true
		return c.Summarize(true, func() error { return push(c) }, save)
	})
	return done, err
}

// markRetainsStates keeps releases out that would ignore the partial states of a view.
func (m Maintainer) markRetainsStates(state *desc.Relation) error {
	w, err := m.env.CatalogWriter()
	if err != nil {
		return err
	}
	d := *state.Dataflow
	d.RetainsStates = true
	return m.env.DDL(m.env.Context(), w).SetDataflow(d.View, &d, false)
}

func (m Maintainer) retainRows(s catalog.Snapshot, env *op.Env, table *desc.Relation, t tap, save func(*dataflow.Contribution) error) error {
	columns := slices.Repeat([]*types.Type{types.Text}, len(t.columns))
	for i, n := range t.columns {
		if n != 0 {
			columns[i] = s.Type(table.Columns[n-1].Type)
		}
	}
	k, bytes := &dataflow.Contribution{Feed: t.feed}, 0
	err := m.eachRow(s, table, t, func(row []byte) error {
		if bytes += len(row) + 20*(1+len(columns)); bytes > dataflow.ContributionBytes {
			if err := save(k); err != nil {
				return err
			}
			k.Rows, bytes = nil, len(row)
		}
		return k.AddRow(env.Env.Format, columns, row)
	})
	if err != nil {
		return err
	}
	return save(k)
}

// mergeRetained adds the saved contributions of a view to its new state. Each is read by a query of its own, so that the circuit
// never runs as the superuser.
func (m Maintainer) mergeRetained(s catalog.Snapshot, view *desc.Relation, c *dataflow.Circuit) error {
	if !view.KeepsDropped() || !hasRetained(s) {
		return nil
	}
	for id := "00000000-0000-0000-0000-000000000000"; ; {
		row, err := m.queryRetained("SELECT id, content FROM datapunk_retained.contributions WHERE view = $1 AND id > $2::uuid ORDER BY view, id LIMIT 1",
			ext.QualifiedName(s, view), id)
		if row == nil || err != nil {
			return err
		}
		var k dataflow.Contribution
		if id = row.Text(0); json.Unmarshal([]byte(row.Text(1)), &k) != nil {
			return pgerr.Newf(pgerr.DataCorrupted, "row %s of datapunk_retained.contributions is invalid", id)
		}
		if err := c.Merge(&k); err != nil && !isTransient(err) {
			return new(*pgerr.Of(err)).WithHint("Resetting the view's parameter %s discards what it has saved of dropped partitions.", desc.KeepDroppedParameter)
		} else if err != nil {
			return err
		}
	}
}

// followNames keeps the saved contributions under the names of their views, and discards those that no view keeps any longer.
func (m Maintainer) followNames(before, after catalog.Snapshot, changed []desc.ID) error {
	if !hasRetained(after) {
		return nil
	}
	relations := map[types.OID]bool{}
	for _, id := range changed {
		if id.Class == desc.ClassRelation {
			relations[id.OID] = true
		} else if id.Class == desc.ClassSchema {
			for o := range after.All(desc.ClassRelation) {
				if r := o.(*desc.Relation); r.Schema == id.OID {
					relations[r.OID] = true
				}
			}
		}
	}
	for oid := range relations {
		if from, to := retainedName(before, oid), retainedName(after, oid); from != to {
			if err := m.moveRetained(oid, from, to); err != nil {
				return err
			}
		}
	}
	return nil
}

// retainedName returns "" for a relation that does not exist or keeps nothing.
func retainedName(s catalog.Snapshot, oid types.OID) string {
	if r := s.Relation(oid); r != nil && r.KeepsDropped() {
		return ext.QualifiedName(s, r)
	}
	return ""
}

func (m Maintainer) moveRetained(view types.OID, from, to string) error {
	const discard = "DELETE FROM datapunk_retained.contributions WHERE view = $1"
	err := m.env.LockRelation(view, kv.AccessExclusive)
	switch {
	case err != nil:
	case to == "":
		_, err = m.queryRetained(discard, from)
	case from == "" && m.env.ExtensionSession.Superuser(): // a restore may load the contributions first
	default: // what a partial restore has left under the name is another view's
		if _, err = m.queryRetained(discard, to); err == nil {
			_, err = m.queryRetained("UPDATE datapunk_retained.contributions SET view = $2 WHERE view = $1", from, to)
		}
	}
	return err
}
