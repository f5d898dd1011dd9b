package session

import (
	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/server/runtime/trigger"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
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

// tableEvent is the key of an op.Level.
type tableEvent struct {
	table types.OID
	event desc.Fires
}

// Level returns the statement-level trigger state for a table and event.
func (o operators) Level(table types.OID, event desc.Fires, fresh bool) *op.Level {
	key := tableEvent{table, event}
	l := o.s.levels[key]
	if l == nil || fresh {
		l = &op.Level{}
		maputil.Put(&o.s.levels, key, l)
	}
	return l
}

// Lasting returns a new row buffer for a transition table.
func (o operators) Lasting(columns []*types.Type) *spill.Rows {
	space := o.s.space()
	o.s.lasting = append(o.s.lasting, space)
	return space.NewRows(spill.Kept, columns)
}

// Fire implements op.Session.
func (o operators) Fire(f *op.Firing) ([]*vector.Vector, error) {
	if o.s.engine.dryRun != nil {
		return nil, nil
	}
	if f.Statement != nil {
		defer o.s.calls.Activate(o.s.calls.Activate(o.s.viewOf(f.Statement)))
	}
	if f.Role != 0 && f.Role != o.s.env.User.OID {
		snapshot, err := o.s.snapshot()
		if err != nil {
			return nil, err
		}
		role := snapshot.Role(f.Role)
		if role == nil {
			return nil, pgerr.Newf(pgerr.UndefinedObject, "invalid role OID: %d", f.Role)
		}
		defer o.s.switchToDefiner(role)()
	}
	return trigger.Fire(&o.s.envs.trigger, f)
}
