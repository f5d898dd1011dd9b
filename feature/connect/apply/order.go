package apply

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/feature/connect/load"
	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

// A broker's topics have no common order. This file refuses the referential actions that could then reach the wrong rows.

// Dependencies returns the foreign keys with actions between some targets.
func Dependencies(c catalog.Snapshot, targets []types.OID) (list []connector.Dependency) {
	for child, oid := range targets {
		r := c.Relation(oid)
		if r == nil {
			continue
		}
		for _, member := range r.InheritanceTree(c) {
			for _, f := range member.ForeignKeys {
				actions := actionsOf(f.OnDelete, f.OnUpdate)
				for parent, oid := range targets {
					if p := c.Relation(oid); oid == f.Target && actions != 0 && !f.NotEnforced {
						list = append(list, connector.Dependency{Name: f.Name, Parent: parent, Child: child,
							OnDelete: actions&op.OnDelete != 0, OnKeyUpdate: actions&op.OnUpdate != 0,
							OnAnyUpdate: actions&op.OnUpdate != 0 && !subset(columnNames(p, f.Keys), load.PrimaryKey(p))})
					}
				}
			}
		}
	}
	return list
}

func (t *table) errUnordered(f *desc.ForeignKey) error {
	return pgerr.Newf(pgerr.FeatureNotSupported, "cannot run the action of foreign key \"%s\" without the order of the source's transactions", f.Name).
		WithDetail("The change of \"%s\" may be older than the rows that refer to it.", t.Loader.Target.Name).
		WithHint("Carry both tables in one pipeline with transaction_topic, or remove the action. " +
			"If keys are never used again, set the option on_cascade of the parent's foreign table to 'continue'.")
}

// checkOrder refuses a deletion or key update that would run a referential action on a table whose own messages may have overtaken it.
func (t *table) checkOrder(records []record.Record) error {
	for _, f := range t.constraints.unordered[t] {
		actions := actionsOf(f.OnDelete, f.OnUpdate)
		for i := range records {
			if r := &records[i]; r.Err == nil && !r.Unchecked &&
				(r.Op == record.Delete && actions&op.OnDelete != 0 || actions&op.OnUpdate != 0 && t.changesKey(r)) {
				return t.errUnordered(f)
			}
		}
	}
	return nil
}

// checkReferencedColumns is checkOrder for the referenced columns outside the key. Messages lack their old values, so it compares the
// new rows with the target's, and with each other.
func (t *table) checkReferencedColumns(c changes) error {
	inserts := c.batch.Op == record.Insert && !t.Loader.Upsert
	if t.constraints == nil || inserts || c.batch.Op == record.Delete || c.batch.Op == record.Truncate || c.records[0].Unchecked {
		return nil
	}
	key, written := t.mapping.key, t.written(c.rows)
	for _, f := range t.constraints.unordered[t] {
		parent := t.catalog.Relation(f.Target)
		referenced := without(columnNames(parent, f.Keys), key)
		if actionsOf(f.OnDelete, f.OnUpdate)&op.OnUpdate == 0 || len(referenced) == 0 {
			continue
		}
		if !subset(key, written) || slices.ContainsFunc(f.Keys, func(n int16) bool { return parent.Columns[n-1].Generated }) {
			return t.errUnordered(f)
		}
		if referenced = slices.DeleteFunc(referenced, func(name string) bool { return !subset([]string{name}, written) }); len(referenced) == 0 {
			continue
		}
		columns := slices.Concat(key, referenced)
		changed := safesql.Format("%s AND (%s) AND (%s) IS NOT TRUE", equal("t", "b", key), equal("t", "t", referenced), equal("t", "b", referenced))
		n, err := t.run(safesql.Format("WITH b AS (%s) SELECT FROM b JOIN %s t ON %[3]s UNION ALL SELECT FROM b JOIN b t ON %[3]s",
			t.project(t.mapping.query, columns, columns), t.name, changed), c.rows, nil)
		if err != nil {
			return err
		} else if n > 0 {
			return t.errUnordered(f)
		}
	}
	return nil
}
