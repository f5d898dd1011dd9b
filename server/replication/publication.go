package replication

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/types"
)

// PublicationTables returns the rows of pg_get_publication_tables.
func (b *Backend) PublicationTables(name any) ([][]any, error) {
	snapshot, err := b.env.Catalog()
	if err != nil || name == nil {
		return nil, err
	}
	return publicationTables(snapshot, name.(string))
}

func publicationTables(snapshot catalog.Snapshot, name string) ([][]any, error) {
	p := system.PublicationNamed(snapshot, name)
	if p == nil {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "publication \"%s\" does not exist", name)
	}
	var rows [][]any
	for _, t := range system.PublishedTables(snapshot, p) {
		var columns []int16
		where := any(nil)
		if t.By != nil {
			if columns = t.By.Columns; t.By.Where != "" {
				where = t.By.Where
			}
		}
		if columns == nil {
			for i := range t.Relation.Columns {
				if c := &t.Relation.Columns[i]; p.Includes(c) || !c.Dropped && !compat.PublishedGenerated.In(snapshot.Level()) {
					columns = append(columns, int16(i+1))
				}
			}
		}
		rows = append(rows, []any{t.Relation.OID, columns, where})
	}
	return rows, nil
}

// tablesOfPublications implements the variadic pg_get_publication_tables. It leaves out partitions that are published via an ancestor.
func (b *Backend) tablesOfPublications(names []*string) (rows [][]any, err error) {
	snapshot, err := b.env.Catalog()
	if err != nil {
		return nil, err
	}
	listed := map[types.OID]bool{}
	for _, name := range names {
		if name == nil {
			return nil, pgerr.New(pgerr.NullValueNotAllowed, "null array element not allowed in this context")
		}
		tables, err := publicationTables(snapshot, *name)
		if err != nil {
			return nil, err
		}
		for _, row := range tables {
			listed[row[0].(types.OID)] = true
			rows = append(rows, append([]any{system.PublicationNamed(snapshot, *name).OID}, row...))
		}
	}
	return slices.DeleteFunc(rows, func(row []any) bool {
		for r := snapshot.Relation(row[1].(types.OID)); r.Bound != nil; r = snapshot.Relation(r.Parents[0]) {
			if listed[r.Parents[0]] {
				return true
			}
		}
		return false
	}), nil
}

// CheckReplicaIdentity rejects UPDATE and DELETE on published tables without a suitable replica identity. It checks only the locked
// partitions.
func CheckReplicaIdentity(snapshot catalog.Snapshot, p *plan.Plan, parts []logical.Use) error {
	if len(p.Overwrites) == 0 || snapshot.Count(desc.ClassPublication) == 0 {
		return nil
	}
	locked := map[types.OID]bool{}
	for _, u := range slices.Concat(p.Uses, parts) {
		locked[u.Relation] = true
	}
	for _, o := range p.Overwrites {
		tables := []*desc.Relation{o.Table}
		if !o.Only && !o.Upsert {
			tables = o.Table.Partitions(snapshot)
		}
		if o.Table.Partition != nil {
			tables = slices.DeleteFunc(tables, func(r *desc.Relation) bool { return r.Partition != nil || !locked[r.OID] })
		}
		if err := checkIdentity(snapshot, tables, o.Command); err != nil {
			return err
		}
	}
	return nil
}

// CheckUpsertIdentity does the same for ON CONFLICT DO UPDATE, when its first row goes to a partition.
func CheckUpsertIdentity(snapshot catalog.Snapshot, p *plan.Plan, part *desc.Relation) error {
	if part.Partition != nil || snapshot.Count(desc.ClassPublication) == 0 {
		return nil
	}
	for above := part; above.Bound != nil; {
		above = snapshot.Relation(above.Parents[0])
		if slices.ContainsFunc(p.Overwrites, func(o plan.Overwrite) bool { return o.Upsert && o.Table.OID == above.OID }) {
			return checkIdentity(snapshot, []*desc.Relation{part}, logical.Update)
		}
	}
	return nil
}

// checkIdentity rejects a command if one of the tables publishes it, and lacks the replica identity for that.
func checkIdentity(snapshot catalog.Snapshot, tables []*desc.Relation, command logical.Command) error {
	change, doing, done, set := desc.Update, "update", "updates", "updating"
	if command == logical.Delete {
		change, doing, done, set = desc.Delete, "delete from", "deletes", "deleting from"
	}
	for _, r := range tables {
		reason, anonymous := system.Unfollowable(snapshot, r, change)
		switch {
		case reason != "":
			return pgerr.Newf(pgerr.InvalidColumnReference, "cannot %s table \"%s\"", doing, r.Name).WithDetail("%s", reason)
		case anonymous:
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot %s table \"%s\" because it does not have a replica identity and publishes %s", doing, r.Name, done).
				WithHint("To enable %s the table, set REPLICA IDENTITY using ALTER TABLE.", set)
		}
	}
	return nil
}
