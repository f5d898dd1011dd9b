package session

import (
	"bytes"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/procedure"
	"datapunk/executor/spill"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/server/textsearch"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/routine"
	"datapunk/types"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// TriggerCondition binds the condition of a trigger.
func (o operators) TriggerCondition(t *desc.TriggerDef, table *desc.Relation) (expr.Expr, []logical.Col, error) {
	snapshot, err := o.s.snapshot()
	if err != nil {
		return nil, nil, err
	}
	cols := bind.TriggerColumns(table, snapshot.Type)
	e, err := o.s.binder("", snapshot, nil, false).Running(t.When, cols)
	return e, cols, err
}

// Fire runs a trigger's function.
func (o operators) Fire(f *op.Firing) (row []*vector.Vector, err error) {
	s := o.s
	snapshot, err := s.snapshot()
	if err != nil {
		return nil, err
	}
	fn := s.functions(snapshot).Func(f.Trigger.Function)
	if fn.Language != routine.PLpgSQL {
		return o.fireInternal(fn, f)
	}
	t := &procedure.Trigger{Name: f.Trigger.Name, When: "AFTER", Level: "STATEMENT", RelID: f.Table.OID, Table: f.Table.Name, Schema: snapshot.Schema(f.Table.Schema).Name,
		Args: f.Trigger.Args, Row: snapshot.Type(f.Table.RowType),
		Event: eventWords[f.Event]}
	switch {
	case f.Trigger.Type&desc.Before != 0:
		t.When = "BEFORE"
	case f.Trigger.Type&desc.InsteadOf != 0:
		t.When = "INSTEAD OF"
	}
	if f.Trigger.Type&desc.ForRow != 0 {
		t.Level = "ROW"
	}
	t.Old, t.New, t.Place = live(f.Table, f.Old), live(f.Table, f.New), table.CTID(f.Number)
	if t.When == "AFTER" {
		t.XID = uint32(s.txn.XID())
	}
	row, err = s.calls.Fire(fn, f, t)
	if row == nil || err != nil || len(row) == len(f.Table.Columns) {
		return row, err
	}
	all, next := append([]*vector.Vector(nil), f.New...), 0
	if f.New == nil {
		all = append(all, f.Old...)
	}
	for i := range f.Table.Columns {
		if !f.Table.Columns[i].Dropped {
			all[i] = row[next]
			next++
		}
	}
	return all, nil
}

// tableEvent is what a level is of.
type tableEvent struct {
	table types.OID
	event desc.Fires
}

// Level is what the triggers for statements have done.
func (o operators) Level(table types.OID, event desc.Fires, fresh bool) *op.Level {
	key := tableEvent{table, event}
	l := o.s.levels[key]
	if l == nil || fresh {
		l = &op.Level{}
		if o.s.levels == nil {
			o.s.levels = map[tableEvent]*op.Level{}
		}
		o.s.levels[key] = l
	}
	return l
}

// Lasting begins a list of rows for triggers.
func (o operators) Lasting(columns []*types.Type) *spill.Rows {
	space := o.s.space()
	o.s.lasting = append(o.s.lasting, space)
	return space.NewRows(spill.Kept, columns)
}

// live are the columns of a row that are not dropped.
func live(r *desc.Relation, row []*vector.Vector) []*vector.Vector {
	if row == nil || r.Live() == len(row) {
		return row
	}
	var out []*vector.Vector
	for i := range r.Columns {
		if !r.Columns[i].Dropped {
			out = append(out, row[i])
		}
	}
	return out
}

// eventWords are the words for what triggers are set off by.
var eventWords = map[desc.Fires]string{desc.OnInsert: "INSERT", desc.OnUpdate: "UPDATE", desc.OnDelete: "DELETE", desc.OnTruncate: "TRUNCATE"}

// fireKernel runs the function of an extension.
func (o operators) fireKernel(fn *function.Func, f *op.Firing) ([]*vector.Vector, error) {
	firing := &function.Firing{Trigger: f.Trigger.Name, Table: f.Table.Name, Args: f.Trigger.Args, Event: eventWords[f.Event],
		Before: f.Trigger.Type&desc.Before != 0, ForRow: f.Trigger.Type&desc.ForRow != 0, Old: f.Old, New: f.New}
	for i := range f.Table.Columns {
		name := f.Table.Columns[i].Name
		if f.Table.Columns[i].Dropped {
			name = ""
		}
		firing.Columns = append(firing.Columns, name)
	}
	for _, n := range f.Columns {
		firing.Set = append(firing.Set, int(n)-1)
	}
	return o.s.calls.FireKernel(fn, &o.s.env, firing)
}

// fireInternal is what PostgreSQL's own trigger functions do.
func (o operators) fireInternal(fn *function.Func, f *op.Firing) ([]*vector.Vector, error) {
	if fn.Impl != nil && fn.Impl.Fire != nil {
		return o.fireKernel(fn, f)
	}
	switch fn.Source {
	case "suppress_redundant_updates_trigger":
	case "tsvector_update_trigger_byid", "tsvector_update_trigger_bycolumn":
		return textsearch.New(facade(o)).UpdateTrigger(fn.Source == "tsvector_update_trigger_bycolumn", f)
	default:
		return nil, pgerr.Unsupported("trigger function %s", fn.Name)
	}
	wrong := func(when string) error {
		return pgerr.Newf(pgerr.ERIETriggerProtocolViolated, "suppress_redundant_updates_trigger: must be called %s", when)
	}
	switch {
	case f.Event != desc.OnUpdate:
		return nil, wrong("on update")
	case f.Trigger.Type&desc.Before == 0:
		return nil, wrong("before update")
	case f.Trigger.Type&desc.ForRow == 0:
		return nil, wrong("for each row")
	}
	if bytes.Equal(record.Append(nil, f.Old, 0), record.Append(nil, f.New, 0)) {
		return nil, nil
	}
	return f.New, nil
}
