// Package trigger calls the function of a table trigger: one in PL/pgSQL, an extension's, or a built-in one.
package trigger

import (
	"bytes"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/procedure"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/server/runtime/call"
	"datapunk/server/runtime/textsearch"
	"datapunk/sql/function"
	"datapunk/sql/routine"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Calls *call.Stack
}

// Fire runs a trigger's function.
func Fire(env *Env, f *op.Firing) (row []*vector.Vector, err error) {
	snapshot, err := env.Catalog()
	if err != nil {
		return nil, err
	}
	fn := env.Functions(snapshot).Func(f.Trigger.Function)
	if fn.Language != routine.PLpgSQL && fn.Language < desc.FirstUser {
		return fireInternal(env, fn, f)
	}
	t := &procedure.Trigger{Name: f.Trigger.Name, When: "AFTER", Level: "STATEMENT", RelID: f.Table.OID, Table: f.Table.Name, Schema: snapshot.Schema(f.Table.Schema).Name,
		Args: f.Trigger.Args, Row: snapshot.Type(f.Table.RowType),
		Event: eventNames[f.Event]}
	switch {
	case f.Trigger.Type&desc.Before != 0:
		t.When = "BEFORE"
	case f.Trigger.Type&desc.InsteadOf != 0:
		t.When = "INSTEAD OF"
	}
	if f.Trigger.Type&desc.ForRow != 0 {
		t.Level = "ROW"
	}
	if f.Trigger.MaintainsShadows() {
		t.Row = withShadows(snapshot, f.Table)
	}
	t.Old, t.New, t.Place = fieldsOf(t.Row, f.Old), fieldsOf(t.Row, f.New), table.CTID(f.Number)
	if t.When == "AFTER" {
		t.XID = uint32(env.Txn.XID())
	}
	row, err = env.Calls.Fire(fn, f, t)
	if row == nil || err != nil || len(row) == len(f.Table.Columns) {
		return row, err
	}
	all := append([]*vector.Vector(nil), f.New...)
	if f.New == nil {
		all = append(all, f.Old...)
	}
	for i, field := range t.Row.Fields {
		all[field.Number-1] = row[i]
	}
	return all, nil
}

// fieldsOf returns the columns of a row that are fields of its row type.
func fieldsOf(t *types.Type, row []*vector.Vector) []*vector.Vector {
	if row == nil || len(t.Fields) == len(row) {
		return row
	}
	out := make([]*vector.Vector, len(t.Fields))
	for i, field := range t.Fields {
		out[i] = row[field.Number-1]
	}
	return out
}

type shadowRowKey types.OID

// withShadows returns a record type with all columns of a table, its shadow columns too.
func withShadows(snapshot catalog.Snapshot, r *desc.Relation) *types.Type {
	return snapshot.Memo(shadowRowKey(r.OID), func() any {
		t := *types.Record
		for i := range r.Columns {
			if c := &r.Columns[i]; !c.Dropped {
				t.Fields = append(t.Fields, types.Field{Name: c.Name, Type: snapshot.Type(c.Type), Mod: c.Mod, Number: int16(i + 1), Under: c.Collation})
			}
		}
		return &t
	}).(*types.Type)
}

// eventNames are the values of TG_OP.
var eventNames = map[desc.Fires]string{desc.OnInsert: "INSERT", desc.OnUpdate: "UPDATE", desc.OnDelete: "DELETE", desc.OnTruncate: "TRUNCATE"}

// fireKernel runs the function of an extension.
func fireKernel(env *Env, fn *function.Func, f *op.Firing) ([]*vector.Vector, error) {
	firing := &function.Firing{Trigger: f.Trigger.Name, Table: f.Table.Name, Relation: f.Table.OID, Args: f.Trigger.Args, Event: eventNames[f.Event],
		Before: f.Trigger.Type&desc.Before != 0, ForRow: f.Trigger.Type&desc.ForRow != 0, Old: f.Old, New: f.New}
	for i := range f.Table.Columns {
		name := f.Table.Columns[i].Name
		if !f.Table.Columns[i].InRowType() {
			name = ""
		}
		firing.Columns = append(firing.Columns, name)
	}
	firing.Set = sliceutil.Map(f.Columns, func(n int16) int { return int(n) - 1 })
	return env.Calls.FireKernel(fn, &env.Eval, firing)
}

// fireInternal runs a trigger function that is not in PL/pgSQL.
func fireInternal(env *Env, fn *function.Func, f *op.Firing) ([]*vector.Vector, error) {
	if fn.Impl != nil && fn.Impl.Fire != nil {
		return fireKernel(env, fn, f)
	}
	switch fn.Source {
	case "suppress_redundant_updates_trigger":
	case "tsvector_update_trigger_byid", "tsvector_update_trigger_bycolumn":
		return textsearch.New(env.Env).UpdateTrigger(fn.Source == "tsvector_update_trigger_bycolumn", f)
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
