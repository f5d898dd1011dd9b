package dml

import (
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// queueReferentialActions queues the ON DELETE or ON UPDATE actions of the foreign keys that reference row i of old.
// cols is the new row, or nil for a deletion.
func (w *tableWriter) queueReferentialActions(old, cols []*vector.Vector, i int) error {
	which := desc.TargetUpdated
	if cols == nil {
		which = desc.TargetDeleted
	}
	return w.eachReference(which, func(child *desc.Relation, def *desc.ForeignKey) error { return w.queueAction(child, def, old, cols, i) })
}

// queueActionsAfterMove queues the actions for a row that has moved to another partition. Foreign keys that reference
// this partition directly see a deletion. Those that reference the partitioned table see an update, which the caller
// queues.
func (w *tableWriter) queueActionsAfterMove(old []*vector.Vector, i int) error {
	return w.eachReference(desc.TargetDeleted, func(child *desc.Relation, def *desc.ForeignKey) error {
		if def.Guard {
			return nil
		}
		return w.queueAction(child, def, old, nil, i)
	})
}

// eachReference calls visit for each foreign key that references the table, if the key's internal trigger of the kind
// which (desc.TargetDeleted or desc.TargetUpdated) is enabled. It skips the copies of a key on the partitions of a
// referencing table, since the partitioned table's key covers their rows.
func (w *tableWriter) eachReference(which int, visit func(*desc.Relation, *desc.ForeignKey) error) error {
	for _, oid := range w.Table.Desc.References {
		child := w.catalog.Relation(oid)
		if child == nil {
			continue
		}
		for f := range child.ForeignKeys {
			def := &child.ForeignKeys[f]
			if def.Target != w.Table.Desc.OID || def.NotEnforced || def.Parent != 0 && !def.Guard || !w.Table.Desc.KeyFires(def.OID, which, w.env.Session.Replica()) {
				continue
			}
			if err := visit(child, def); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *tableWriter) queueAction(child *desc.Relation, def *desc.ForeignKey, old, cols []*vector.Vector, i int) error {
	changed := cols == nil
	for _, n := range def.Keys {
		if old[n-1].Null(i) {
			return nil
		}
		changed = changed || !sameDatum(old[n-1], i, cols[n-1], i)
	}
	if !changed {
		return nil
	}
	var vals []*vector.Vector
	for _, row := range [][]*vector.Vector{cols, old} {
		for _, n := range def.Keys {
			if row != nil {
				vals = append(vals, row[n-1])
			}
		}
	}
	on := op.Constraint{OID: def.OID, Action: op.OnDelete}
	if cols != nil {
		on.Action = op.OnUpdate
	}
	name := actionKey{def, cols != nil, w.env.Session.IsDeferred(on)}
	if w.actions[name] == nil {
		if w.actions == nil {
			w.actions = map[actionKey]*eventQueue{}
		}
		w.actions[name] = w.withLeaseRecall(w.newAction(child, def, name.update, name.suppressed), def)
	}
	return w.actions[name].add(nil, vals, i)
}

// actionKey identifies the ON DELETE or ON UPDATE action of a foreign key.
type actionKey struct {
	def                *desc.ForeignKey
	update, suppressed bool
}

// newAction creates the queue of a referential action. The values of an event are the new key, for an update, followed
// by the old key. The action runs as SQL, so a cascade passes through the batch writer of the referencing table.
func (w *tableWriter) newAction(child *desc.Relation, def *desc.ForeignKey, update, suppressed bool) *eventQueue {
	action, which := def.OnDelete, desc.TargetDeleted
	if update {
		action, which = def.OnUpdate, desc.TargetUpdated
	}
	if action == 0 || suppressed {
		action = 'a'
	}
	// Build the same SQL text as PostgreSQL's referential actions run, because it appears in the CONTEXT of errors.
	name := fromItem(w.catalog, child)
	equal := func(keyText func(k int) string, alias string) string {
		parts := make([]string, len(def.Columns))
		for k, n := range def.Columns {
			key, column := &w.Table.Desc.Columns[def.Keys[k]-1], &child.Columns[n-1]
			parts[k] = table.Equality(w.catalog, table.Operand{Column: key, Text: keyText(k)}, table.Operand{Column: column, Text: alias + safesql.Ident(column.Name).String()})
			if table.Nondeterministic(w.catalog, key) {
				// Only a nondeterministic collation needs COLLATE. Deterministic ones all agree on equality, and
				// leaving the referencing column its own collation lets the query use an index on it.
				parts[k] += table.Collated(w.catalog, key, column)
			}
		}
		return strings.Join(parts, " AND ")
	}
	matches := func(first int) string { return equal(func(k int) string { return "$" + strconv.Itoa(first+k) }, "") }
	where := func(first int) string { return " WHERE " + matches(first) }
	old := func(vals []*vector.Vector) []*vector.Vector { return vals[len(vals)-len(def.Keys):] }
	run := func(sql string, params []*vector.Vector) error {
		return w.env.Runner.For(child.Owner, sql, params, func([]*vector.Vector, int) error { return nil })
	}
	pointing := "SELECT 1 FROM " + name + " x" + where(1) + " LIMIT 1 FOR KEY SHARE OF x"
	check := func(_ []byte, vals []*vector.Vector) error {
		vals = old(vals)
		if action != 'r' { // NO ACTION also looks for another row with the key
			if err := checkLookupPrivilege(w.env, w.catalog, w.Table.Desc, child, def); err != nil {
				return err
			}
		}
		found := false
		err := w.env.Runner.For(child.Owner, pointing, vals, func([]*vector.Vector, int) error {
			found = true
			return nil
		})
		if err != nil || !found {
			return err
		}
		// NO ACTION allows another row to have taken the key's place.
		if action != 'r' {
			there, err := w.referencedKeyExists(def, vals)
			if err != nil || there {
				return err
			}
		}
		return w.stillReferenced(child, def, vals, action == 'r')
	}
	c := &eventQueue{env: w.env, run: check, name: op.InternalTrigger{Table: w.Table.Desc, Constraint: def.Name, OID: def.OID, Which: which}}
	var set []string
	switch {
	case def.Period:
		c.on = constraintOf(def, w.Table)
		c.run = func(_ []byte, vals []*vector.Vector) error { return w.checkStillCovered(child, def, old(vals)) }
		return c
	case action == 'a':
		c.on = constraintOf(def, w.Table)
	case action == 'r':
	case action == 'c':
		sql := "DELETE FROM " + name + where(1)
		if update {
			for k, n := range def.Columns {
				set = append(set, safesql.Ident(child.Columns[n-1].Name).String()+" = $"+strconv.Itoa(k+1))
			}
			sql = "UPDATE " + name + " SET " + strings.Join(set, ", ") + where(1+len(def.Keys))
		}
		c.run = func(_ []byte, vals []*vector.Vector) error { return run(sql, vals) }
	default:
		value, targets := " = NULL", def.Columns
		if action == 'd' {
			value = " = DEFAULT"
		}
		if !update && len(def.SetColumns) > 0 {
			targets = def.SetColumns
		}
		for _, n := range targets {
			set = append(set, safesql.Ident(child.Columns[n-1].Name).String()+value)
		}
		sql := "UPDATE " + name + " SET " + strings.Join(set, ", ") + where(1)
		c.run = func(_ []byte, vals []*vector.Vector) error {
			if err := run(sql, old(vals)); err != nil || action == 'n' {
				return err
			}
			return check(nil, vals) // the defaults may equal the old key
		}
	}
	// selectKeys returns what selects the rows for a batch of events: a second FROM item or "", the WHERE clause, and the
	// parameters. These are nil if the events have to run one by one.
	var selectKeys func(events *vector.Batch) (from, where string, params []*vector.Vector)
	switch width := len(def.Keys); {
	case suppressed:
		return c
	case w.batchesAction(child, def):
		c.batchSize = threshold.ActionBatchKeys
		selectKeys = func(events *vector.Batch) (string, string, []*vector.Vector) {
			arms := make([]string, threshold.ActionBatchKeys)
			for i := range arms {
				arms[i] = matches(1 + i*width)
			}
			return "", " WHERE " + strings.Join(arms, " OR "), oldKeys(events, width)
		}
	case w.runsBySets(child, def, action, update):
		c.minBatch, c.batchSize, c.commutes = threshold.MinBatchChangeRows, threshold.ActionSetKeys, true
		selectKeys = func(events *vector.Batch) (string, string, []*vector.Vector) {
			return keySet(width), " WHERE " + equal(setColumn, "x."), keyArrays(events, width)
		}
	default:
		return c
	}
	// CASCADE on deletion and SET NULL run as one statement for a batch of keys. NO ACTION and RESTRICT are done if no
	// row references any key of the batch.
	c.batch = func(events *vector.Batch) (done bool, err error) {
		keys, whereAny, params := selectKeys(events)
		using, from, joined := "", "", ""
		if keys != "" {
			using, from, joined = " USING "+keys, " FROM "+keys, ", "+keys
		}
		switch {
		case params == nil:
			return false, nil
		case action == 'c' && !update:
			return true, run("DELETE FROM "+name+" x"+using+whereAny, params)
		case action == 'n':
			return true, run("UPDATE "+name+" x SET "+strings.Join(set, ", ")+from+whereAny, params)
		case action != 'a' && action != 'r' || w.env.Session.MayLook(w.Table.Desc) != nil:
			return false, nil
		}
		done = true
		err = w.env.Runner.For(child.Owner, "SELECT 1 FROM "+name+" x"+joined+whereAny+" LIMIT 1 FOR KEY SHARE OF x", params, func([]*vector.Vector, int) error {
			done = false
			return nil
		})
		return done, err
	}
	return c
}

// referencedKeyExists reports whether the referenced table now has a row with the given key.
func (w *tableWriter) referencedKeyExists(def *desc.ForeignKey, vals []*vector.Vector) (bool, error) {
	k, err := newReferencedKey(w.env, w.catalog, def)
	if err != nil {
		return false, err
	}
	key, err := k.find(vals)
	if err != nil || key == nil {
		return false, err
	}
	latest, err := w.env.Txn.Latest(w.env.Context, key)
	k.count(latest.Found)
	return latest.Found, err
}

// fromItem returns the qualified name of a table for a FROM clause, with ONLY unless it is partitioned.
func fromItem(catalog Catalog, r *desc.Relation) string {
	name := safesql.Ident(r.Name).String()
	if s := catalog.Schema(r.Schema); s != nil {
		name = safesql.Ident(s.Name).String() + "." + name
	}
	if r.Partition == nil {
		name = "ONLY " + name
	}
	return name
}

// stillReferenced returns the violation of a foreign key by the update or deletion of the referenced key vals.
func (w *tableWriter) stillReferenced(child *desc.Relation, def *desc.ForeignKey, vals []*vector.Vector, restrict bool) error {
	code, what, referenced := pgerr.ForeignKeyViolation, "foreign key", "still referenced"
	if restrict && compat.RestrictViolation.In(w.catalog.Level()) {
		code, what, referenced = pgerr.RestrictViolation, "RESTRICT setting of foreign key", "referenced"
	}
	e := pgerr.Newf(code, "update or delete on table \"%s\" violates %s constraint \"%s\" on table \"%s\"", w.Table.Desc.Name, what, def.Name, child.Name).
		WithDetail("Key is %s from table \"%s\".", referenced, child.Name)
	if readable(w.env, w.Table.Desc, def.Keys) {
		e.WithDetail("Key (%s)=(%s) is %s from table \"%s\".", columnNames(w.Table.Desc, def.Keys), valueText(w.env, vals, 0), referenced, child.Name)
	}
	if s := w.catalog.Schema(child.Schema); s != nil {
		e.On(s.Name, child.Name)
	}
	e.Constraint = def.Name
	return e
}
