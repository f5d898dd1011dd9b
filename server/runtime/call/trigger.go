package call

import (
	"datapunk/executor/op"
	"datapunk/executor/procedure"
	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// Triggers returns the nesting depth of triggers.
func (s *Stack) Triggers() int { return s.triggers }

// EnterTrigger increments the trigger depth, until LeaveTrigger is called.
func (s *Stack) EnterTrigger() { s.triggers++ }

// LeaveTrigger undoes EnterTrigger.
func (s *Stack) LeaveTrigger() { s.triggers-- }

// Fire runs a trigger's function in a procedural language, and gives the row that it returns.
func (s *Stack) Fire(fn *function.Func, f *op.Firing, t *procedure.Trigger) (row []*vector.Vector, err error) {
	err = s.trigger(fn, func() error {
		s.transitions = s.transitionsOf(f, t.Row)
		if hasHandler(fn) {
			row, err = s.fireHandler(fn, new(*t)) // only the copy escapes
			return err
		}
		p, err := s.program(&function.Call{Func: fn, Return: types.Trigger}, f.Table.OID)
		if err == nil {
			row, err = p.Fire(t)
		}
		return err
	})
	return row, err
}

// FireKernel runs a trigger function that is implemented in Go.
func (s *Stack) FireKernel(fn *function.Func, env *function.Env, f *function.Firing) (row []*vector.Vector, err error) {
	err = s.trigger(fn, func() error {
		row, err = fn.Impl.Fire(env, f)
		return err
	})
	return row, err
}

func (s *Stack) trigger(fn *function.Func, run func() error) error {
	s.EnterTrigger()
	defer s.LeaveTrigger()
	return s.within(fn, nil, run)
}

// FireEventTrigger runs the function of an event trigger.
func (s *Stack) FireEventTrigger(fn *function.Func, trigger types.OID, event, tag string) error {
	return s.within(fn, nil, func() error {
		if hasHandler(fn) {
			return errEventTrigger()
		}
		p, err := s.program(&function.Call{Func: fn, Return: types.EventTrigger}, trigger)
		if err != nil {
			return err
		}
		return p.Announce(event, tag)
	})
}

// Transitions returns the functions that scan the running trigger's transition tables, by table name.
func (s *Stack) Transitions() map[string]*function.Func {
	if s.transitions == nil {
		return nil
	}
	return s.transitions.functions
}

// transitions has a trigger's transition tables by name, and the functions that scan them. A plan may be cached for the next
// firing, which has other rows.
type transitions struct {
	rows      map[string]*spill.Rows
	functions map[string]*function.Func
}

// transitionsOf returns the transition tables of a firing, or nil if it has none.
func (s *Stack) transitionsOf(f *op.Firing, row *types.Type) *transitions {
	if f.OldRows == nil && f.NewRows == nil {
		return nil
	}
	t := &transitions{map[string]*spill.Rows{f.Trigger.OldTable: f.OldRows, f.Trigger.NewTable: f.NewRows}, map[string]*function.Func{}}
	for name, rows := range t.rows {
		if name == "" || rows == nil {
			continue
		}
		t.functions[name] = &function.Func{Name: name, Kind: function.Scalar, Return: row, ReturnsSet: true, Volatility: function.Stable, Rows: float32(max(rows.Len(), 1)),
			Impl: &function.Impl{CanRaise: true, Set: func(*function.Call, []*vector.Vector) (function.Rows, error) {
				if s.transitions == nil || s.transitions.rows[name] == nil {
					return nil, pgerr.Newf(pgerr.UndefinedTable, "relation \"%s\" does not exist", name)
				}
				rows := s.transitions.rows[name]
				if err := rows.Finish(); err != nil {
					return nil, err
				}
				return &setRows{rows.Scan()}, nil
			}}}
	}
	return t
}
