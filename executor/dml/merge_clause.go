package dml

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// clauses are the compiled WHEN clauses of MERGE.
type clauses []when

type when struct {
	logical.When
	cond    *eval.Eval
	columns []int16
	values  []*eval.Eval
	keys    keyAssignments
	asked   *guards
}

// actions has the trigger event and the value of merge_action() for each command of a clause.
var actions = [...]struct {
	event desc.Fires
	name  string
}{logical.Insert: {desc.OnInsert, "INSERT"}, logical.Update: {desc.OnUpdate, "UPDATE"}, logical.Delete: {desc.OnDelete, "DELETE"}}

// withAction appends the column of merge_action() to those of the input.
func withAction(input []plan.Column, change *logical.Change) []plan.Column {
	return append(slices.Clip(input), plan.Column{ID: change.Action, Typing: expr.Of(types.Text)})
}

func compileClauses(env *op.Env, list []logical.When, layout eval.Layout) (out clauses, err error) {
	for _, clause := range list {
		w := when{When: clause}
		if w.cond, err = compileCondition(env, clause.Cond, layout); err != nil {
			return nil, err
		}
		if w.columns, w.values, err = assigns(clause.Set, layout, env); err != nil {
			return nil, err
		}
		out = append(out, w)
	}
	return out, nil
}

// compileCondition compiles a condition that may be nil.
func compileCondition(env *op.Env, cond expr.Expr, layout eval.Layout) (*eval.Eval, error) {
	if cond == nil {
		return nil, nil
	}
	return eval.Compile(cond, layout, env.Env)
}

// satisfies reports whether a condition is nil or true for the only row of a batch.
func satisfies(row *vector.Batch, cond *eval.Eval) (bool, error) {
	if cond == nil {
		return true, nil
	}
	v, err := cond.Run(row, []int32{0})
	if err != nil {
		return false, plain(err)
	}
	return !v.Null(0) && vector.Of[bool](v)[v.Index(0)], nil
}

// first returns the clause for a row, or nil.
func (c clauses) first(row *vector.Batch, kind logical.MatchKind) (*when, error) {
	for i := range c {
		if w := &c[i]; w.Match == kind {
			if ok, err := satisfies(row, w.cond); ok || err != nil {
				return w, err
			}
		}
	}
	return nil, nil
}

// events returns the trigger events of the clauses, and the columns that they update.
func (c clauses) events() (list []desc.Fires, columns []int16) {
	for _, command := range []logical.Command{logical.Insert, logical.Update, logical.Delete} {
		if slices.ContainsFunc(c, func(w when) bool { return w.Command == command }) {
			list = append(list, actions[command].event)
		}
	}
	for i := range c {
		if c[i].Command == logical.Update {
			columns = append(columns, c[i].columns...)
		}
	}
	return list, columns
}

// fireAfter fires the AFTER STATEMENT triggers.
func (c clauses) fireAfter(fires *triggers, tables map[desc.Fires]*transition) error {
	events, columns := c.events()
	for _, e := range slices.Backward(events) {
		if err := fires.statement(0, e, columns, tables[e]); err != nil {
			return err
		}
	}
	return nil
}
