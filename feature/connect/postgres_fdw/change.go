package postgres_fdw

import (
	"cmp"
	"context"
	"slices"

	"datapunk/ingest/record"
	"datapunk/server/replication/logicalrep"
	"datapunk/types"
)

// relation is a table or partition as the log has it at the current position.
type relation struct {
	*logicalrep.Relation
	targets []*relationTarget
}

// relationTarget is a table that gets the changes of a relation.
type relationTarget struct {
	index   int
	numbers []int   // of the relation's columns
	checked witness // the last transaction for which its labels were read

	// The rest is derived from the table as it was last used.
	from    *followed
	table   *record.Table
	columns []logicalrep.Column // with the table's names
	sources []*remoteColumn     // nil for a dropped one
	added   []remoteColumn      // that the relation lacks yet
}

// addRelation takes the description that precedes a relation's changes, and is sent again after DDL.
func (x *stream) addRelation(ctx context.Context, described *logicalrep.Relation) (err error) {
	owners := x.owners[described.OID]
	if !slices.ContainsFunc(x.tables, func(t *followed) bool {
		return !t.request.Skip && (slices.Contains(owners, t.table.Index) || owners == nil && t.Kind == "p")
	}) {
		x.relations[described.OID] = &relation{Relation: described}
		return nil
	}
	err = x.awaitVisible(ctx, false)
	if err == nil && owners != nil && slices.ContainsFunc(x.tables, func(t *followed) bool { return t.Kind == "p" }) {
		err = x.checkIfAltered(ctx) // it may have become a partition
	}
	if err == nil && owners == nil {
		err = x.checkTables(ctx)
	} else if err == nil {
		err = x.check(ctx, owners)
	}
	if err == nil {
		x.relations[described.OID], err = x.resolve(described)
	}
	return err
}

func (x *stream) resolve(described *logicalrep.Relation) (*relation, error) {
	r, owners := &relation{Relation: described}, x.owners[described.OID]
	for i := 0; owners == nil && i < len(x.tables); i++ {
		if t := x.tables[i]; t.Kind == "p" && !t.request.Skip && !slices.Contains(t.Strangers, r.OID) {
			return nil, t.drift("partition %s was detached or dropped", r.Name)
		}
	}
	for _, i := range owners {
		t := x.tables[i]
		if t.request.Skip {
			continue
		}
		numbers, err := t.numberColumns(r.Columns)
		if err != nil {
			return nil, err
		}
		for k, c := range r.Columns {
			if !c.Key && t.leaf(r.OID) != nil && (t.Key == nil || slices.Contains(t.keyNumbers(), numbers[k])) {
				return nil, t.recopy("the replica identity of %s has lacked column \"%s\"", r.Name, c.Name)
			}
		}
		if t.pending != nil && !t.pending.dropped && !t.describes(r.Columns, numbers) {
			x.migrate(t)
		}
		r.targets = append(r.targets, &relationTarget{index: i, numbers: numbers})
	}
	return r, nil
}

// derive converts the relation's columns to those that the table has now.
func (target *relationTarget) derive(r *relation, t *followed) {
	if target.from == t {
		return
	}
	if target.from == nil || target.from.table != t.table {
		if target.table = t.table; t.table.WholeOld && !r.Full {
			target.table = new(*t.table)
			target.table.WholeOld = false
		}
	}
	target.from, target.columns, target.sources = t, slices.Clone(r.Columns), make([]*remoteColumn, len(r.Columns))
	for i, number := range target.numbers {
		target.sources[i] = t.numbered(number)
		target.columns[i].Name = cmp.Or(target.sources[i], &remoteColumn{}).Name
	}
	target.added = slices.DeleteFunc(t.logged(), func(c remoteColumn) bool { return slices.Contains(target.numbers, c.Number) })
}

// appendTruncation converts the current message, which lists partitions.
func (x *stream) appendTruncation(records []record.Record, line int64) ([]record.Record, error) {
	listed := func(oid types.OID) bool { return slices.Contains(x.message.Tables, oid) }
	for _, t := range x.tables {
		some := slices.IndexFunc(t.Leaves, func(l leaf) bool { return listed(l.OID) })
		switch {
		case t.request.Skip || some < 0 && !listed(t.OID):
		case !listed(t.OID) && slices.ContainsFunc(t.Leaves, func(l leaf) bool { return !listed(l.OID) }):
			return nil, t.drift("partition %s was truncated", t.Leaves[some].Name)
		default:
			for i := range t.Leaves {
				if e := t.Leaves[i].Expected; e != nil && e.Rows == 0 {
					t.Leaves[i].Expected = nil
				}
			}
			x.remember(t)
			r := t.record(t.table, line)
			r.Op = record.Truncate
			records = append(records, r)
		}
	}
	return records, nil
}

// appendChange converts the current message, or postpones it if it has revealed a migration.
func (x *stream) appendChange(ctx context.Context, records []record.Record, line int64) ([]record.Record, error) {
	m := &x.message
	r := x.relations[m.Table]
	if r == nil || len(m.Old) > 0 && len(m.Old) != len(r.Columns) || (m.Kind != logicalrep.KindDelete || len(m.New) > 0) && len(m.New) != len(r.Columns) {
		return nil, errProtocol()
	}
	for _, target := range r.targets {
		target.derive(r, x.tables[target.index])
		if err := x.checkValues(ctx, target); err != nil {
			return nil, err
		}
	}
	if x.migrating {
		x.postponed = new(line)
		return records, nil
	}
	for _, target := range r.targets {
		t := x.tables[target.index]
		if target.derive(r, t); t.Dropped {
			continue
		}
		if len(m.Old) > 0 && slices.ContainsFunc(t.Key, func(name string) bool { return slices.Contains(t.generated, name) }) {
			return nil, t.drift("a row was updated or deleted, and the log omits the generated column of its key")
		}
		if m.Kind != logicalrep.KindDelete {
			x.countRow(t, t.leaf(r.OID))
		}
		change := t.change(t.record(target.table, line), m, target.columns)
		if m.Kind != logicalrep.KindDelete || r.Full {
			change.Fields = t.appendFills(change.Fields, target.added)
		}
		if change.Old != nil && r.Full {
			change.Old = t.appendFills(change.Old, target.added)
		}
		records = append(records, change)
	}
	return records, nil
}

// appendFills adds the values that later columns have in an earlier row.
func (t *followed) appendFills(fields []record.Field, added []remoteColumn) []record.Field {
	for _, c := range added {
		var value []byte
		if fill := c.fill(); fill != nil {
			value = append([]byte{}, *fill...)
		}
		fields = t.appendField(fields, c.Name, value)
	}
	return fields
}

func (t *followed) change(r record.Record, m *logicalrep.Message, columns []logicalrep.Column) record.Record {
	old := m.Old
	if m.Kind == logicalrep.KindUpdate {
		if r.Op = record.Upsert; len(old) == 0 {
			old = m.New
		}
	}
	for i, value := range old {
		if columns[i].Key {
			r.Old = t.appendField(r.Old, columns[i].Name, value.Data)
		}
	}
	for i, value := range m.New {
		if value.Kind == logicalrep.ValueUnchanged && columns[i].Key && len(m.Old) > 0 {
			value = m.Old[i]
		}
		if value.Kind == logicalrep.ValueUnchanged {
			r.Op = record.Update
		} else {
			r.Fields = t.appendField(r.Fields, columns[i].Name, value.Data)
		}
	}
	if m.Kind == logicalrep.KindDelete {
		r.Op, r.Fields, r.Old = record.Delete, r.Old, nil
	}
	return r
}
