package compliance

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/feature/internal/copies"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/textutil"
	"datapunk/types"
)

// guardDerived extends holds to what is derived from a held table, and to the types that give its values their meaning.
func guardDerived(s ext.Session, c *ext.DDLCommand, id desc.ID) error {
	switch before := c.Before.Get(id.Class, id.OID).(type) {
	case *desc.Type:
		if after, _ := c.After.Get(id.Class, id.OID).(*desc.Type); after != nil && !keepsLabels(before, after) {
			return guardHeldType(s, c, before.OID)
		}
	case *desc.Relation:
		after := c.After.Relation(id.OID)
		if before.KeepsDropped() && (after == nil || !after.KeepsDropped() || forgetsDropped(before, after)) {
			return guardRetained(s, c, before)
		} else if after != nil && before.RowType != 0 && !keepsColumns(before, after) {
			return guardHeldType(s, c, before.RowType)
		}
	}
	if comment, ok := c.After.Get(id.Class, id.OID).(*desc.Comment); ok {
		id = comment.On
	}
	if r := c.After.Relation(id.OID); (c.Tag == "CREATE TABLE" || c.Tag == "SECURITY LABEL") && derived.KindOf(c.After, r) == derived.ErrorTable {
		return holdErrorTable(s, c.After, r)
	}
	return nil
}

// forgetsDropped reports whether a continuous aggregate has replaced or removed buckets of dropped chunks.
func forgetsDropped(before, after *desc.Relation) bool {
	had, _ := partition.ParseRanges(partition.Parameter(before.Options, desc.DroppedRangesParameter))
	has, _ := partition.ParseRanges(partition.Parameter(after.Options, desc.DroppedRangesParameter))
	return had.Minus(has) != nil
}

func keepsLabels(before, after *desc.Type) bool {
	return !slices.ContainsFunc(before.Labels, func(old types.Label) bool {
		return !slices.ContainsFunc(after.Labels, func(l types.Label) bool { return l.Name == old.Name })
	})
}

func keepsColumns(before, after *desc.Relation) bool {
	return slices.EqualFunc(before.Columns, after.Columns[:min(len(before.Columns), len(after.Columns))],
		func(a, b desc.Column) bool { return a.Name == b.Name && a.Type == b.Type && a.Dropped == b.Dropped })
}

// heldTable returns a table with held rows that meets a condition, or nil. It waits for holds that are being placed.
func heldTable(s ext.Session, c catalog.Snapshot, condition func(*desc.Relation) bool) (*desc.Relation, error) {
	if _, err := extsql.Stored(s, extension, "SELECT version FROM datapunk_compliance.hold_version FOR SHARE"); err != nil {
		return nil, err
	}
	rows, err := extsql.Stored(s, extension, "SELECT DISTINCT relation::oid FROM datapunk_compliance.held_columns")
	for _, row := range rows {
		if r := c.Relation(types.OID(row.Int(0))); r != nil && condition(r) {
			return r, nil
		}
	}
	return nil, err
}

func guardHeldType(s ext.Session, c *ext.DDLCommand, changed types.OID) error {
	uses := func(r *desc.Relation) bool { return derived.UsesType(c.Before, r, changed) }
	for o := range c.Before.All(desc.ClassRelation) {
		if uses(o.(*desc.Relation)) { // the row types of most tables are unused, and their DDL should not wait for holds
			table, err := heldTable(s, c.Before, uses)
			if table == nil {
				return err
			}
			return errHeld(c.Tag, table.Name)
		}
	}
	return nil
}

// guardRetained refuses to discard what a view has saved of a held table's dropped chunks, which exists nowhere else.
func guardRetained(s ext.Session, c *ext.DDLCommand, view *desc.Relation) error {
	table, err := heldTable(s, c.Before, func(r *desc.Relation) bool { return slices.Contains(derived.Copies(c.Before, r, ""), view) })
	if table == nil {
		return err
	}
	// This transaction has deleted the contributions already.
	return ext.WithWorker(s.Context(), s.Host(), ext.Login{Database: s.Database().Name, Application: extension}, func(other ext.Session) error {
		committed, err := other.Catalog()
		if err != nil || committed.Relation(view.OID) == nil {
			return err
		}
		if found, err := copies.Retained(other, committed, committed.Relation(view.OID)); !found {
			return err
		}
		return errHeld(c.Tag, view.Name)
	}, "lock_timeout=5s")
}

// holdErrorTable puts an error table under the holds of its targets that cover all rows.
func holdErrorTable(s ext.Session, c catalog.Snapshot, r *desc.Relation) error {
	whole, err := digest(s, textutil.JSON([]string{}), nil, 0)
	for _, e := range derived.Sources(c, r) {
		if err != nil || e.From == nil || r.Persistence == desc.Temp {
			continue
		}
		var holds []ext.Row
		holds, err = s.System("SELECT hold FROM datapunk_compliance.held_keys WHERE relation = $1::oid::regclass AND digest = $2", partition.Root(c, e.From).OID, whole)
		for i := 0; i < len(holds) && err == nil; i++ {
			err = holdKeys(s, holds[i].Int(0), r, []string{}, [][]byte{whole})
		}
	}
	return err
}
