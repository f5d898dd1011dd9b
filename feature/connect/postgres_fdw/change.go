package postgres_fdw

import (
	"context"
	"slices"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/server/replication/logicalrep"
	"datapunk/types"
)

// relation is a table or partition as the log has it at the current position.
type relation struct {
	*logicalrep.Relation
	tables []*record.Table // that get its changes
}

// addRelation takes the description that precedes a relation's changes, and is sent again after DDL.
func (x *stream) addRelation(ctx context.Context, described *logicalrep.Relation) error {
	r, err := x.resolve(described)
	if err != nil { // the definitions may be older than the message
		if err = x.checkTables(ctx); err == nil {
			r, err = x.resolve(described)
		}
	}
	x.relations[described.OID] = r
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
		for _, c := range r.Columns {
			x.mayRound = x.mayRound || t.declaredScale(c.Name) != connector.AnyScale
			if t.column(c.Name) == nil && t.loads(c.Name) && !slices.Contains(t.FormerNames, c.Name) {
				return nil, t.drift("column \"%s\" was renamed or dropped", c.Name)
			} else if !c.Key && t.leaf(r.OID) != nil && (t.Key == nil || slices.Contains(t.Key, c.Name)) {
				return nil, t.drift("the replica identity of %s has lacked column \"%s\"", r.Name, c.Name)
			}
		}
		table := t.table
		if table.WholeOld && !r.Full {
			table = new(*table)
			table.WholeOld = false
		}
		r.tables = append(r.tables, table)
	}
	return r, nil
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

// appendChange converts the current message.
func (x *stream) appendChange(records []record.Record, line int64) ([]record.Record, error) {
	m := &x.message
	r := x.relations[m.Table]
	if r == nil || len(m.Old) > 0 && len(m.Old) != len(r.Columns) || m.Kind != logicalrep.KindDelete && len(m.New) != len(r.Columns) {
		return nil, errProtocol()
	}
	for _, table := range r.tables {
		t := x.tables[table.Index]
		if len(m.Old) > 0 && slices.ContainsFunc(t.Key, func(name string) bool { return slices.Contains(t.generated, name) }) {
			return nil, t.drift("a row was updated or deleted, and the log omits the generated column of its key")
		}
		if m.Kind != logicalrep.KindDelete {
			x.countRow(t, t.leaf(r.OID))
		}
		records = append(records, t.change(t.record(table, line), m, r.Columns))
	}
	return records, nil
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
