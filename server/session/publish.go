package session

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/types"
)

// published are the rows of pg_get_publication_tables.
func (x state) published(name any) ([][]any, error) {
	snapshot, err := x.s.snapshot()
	if err != nil || name == nil {
		return nil, err
	}
	p := system.PublicationNamed(snapshot, name.(string))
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
				if !t.Relation.Columns[i].Dropped {
					columns = append(columns, int16(i+1))
				}
			}
		}
		rows = append(rows, []any{t.Relation.OID, columns, where})
	}
	return rows, nil
}

// followable refuses a statement that updates or deletes rows which those who follow a publication could not tell from others.
func followable(snapshot catalog.Snapshot, q *logical.Query, p *plan.Plan) error {
	if snapshot.Count(desc.ClassPublication) == 0 {
		return nil
	}
	for _, with := range q.CTEs {
		if with.Changes {
			if err := followable(snapshot, with.Query, p); err != nil {
				return err
			}
		}
	}
	c := q.Change
	if c == nil || c.Table == nil {
		return nil
	}
	commands := []logical.Command{q.Command}
	for _, w := range c.Whens {
		commands = append(commands, w.Command)
	}
	if c.Conflict != nil && c.Conflict.Update {
		commands = append(commands, logical.Update)
	}
	tables := []*desc.Relation{c.Table.Relation}
	if !c.Table.Only && (q.Command != logical.Insert || c.Table.Relation.Partition != nil) {
		tables = c.Table.Relation.Partitions(snapshot)
	}
	if q.Command != logical.Insert && c.Table.Relation.Partition != nil {
		read := partsOf(p)
		tables = slices.DeleteFunc(tables, func(r *desc.Relation) bool { return !read[r.OID] })
	}
	for _, command := range commands {
		if err := identified(snapshot, tables, command); err != nil {
			return err
		}
	}
	return nil
}

// partsOf are the partitions that a plan may read, whatever its parameters are.
func partsOf(p *plan.Plan) map[types.OID]bool {
	read := map[types.OID]bool{}
	for _, u := range slices.Concat(p.Uses, p.Parts) {
		read[u.Relation] = true
	}
	for _, a := range p.Choices {
		for _, oid := range a.Leaves {
			read[oid] = true
		}
	}
	return read
}

// identified refuses a command if one of the tables publishes it, and lacks the replica identity for that.
func identified(snapshot catalog.Snapshot, tables []*desc.Relation, command logical.Command) error {
	change, doing, done, set := desc.Update, "update", "updates", "updating"
	if command == logical.Delete {
		change, doing, done, set = desc.Delete, "delete from", "deletes", "deleting from"
	} else if command != logical.Update {
		return nil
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
