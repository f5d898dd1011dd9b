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

// whenClauses are the compiled WHEN clauses of MERGE.
type whenClauses []whenClause

type whenClause struct {
	logical.When
	cond     *eval.Eval
	columns  []int16
	values   []*eval.Eval
	keys     keyAssignments
	policies *policyChecks
	change   rowChange // of the rows of the current batch, for mergeBatch
}

// mergeActions has the trigger event and the value of merge_action() for each command of a clause.
var mergeActions = [...]struct {
	event desc.Fires
	name  string
}{logical.Insert: {desc.OnInsert, "INSERT"}, logical.Update: {desc.OnUpdate, "UPDATE"}, logical.Delete: {desc.OnDelete, "DELETE"}}

// withAction appends the column of merge_action() to those of the input.
func withAction(input []plan.Column, change *logical.Change) []plan.Column {
	return append(slices.Clip(input), plan.Column{ID: change.Action, Typing: expr.Of(types.Text)})
}

func compileClauses(env *op.Env, list []logical.When, layout eval.Layout) (out whenClauses, err error) {
	for _, clause := range list {
		w := whenClause{When: clause}
		if w.cond, err = compileCondition(env, clause.Cond, layout); err != nil {
			return nil, err
		}
		if w.columns, w.values, err = compileAssignments(clause.Set, layout, env); err != nil {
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
	v, err := cond.Run(row, firstRow)
	if err != nil {
		return false, vector.WithoutRow(err)
	}
	return !v.Null(0) && vector.Of[bool](v)[v.Index(0)], nil
}

// first returns the first clause of a kind whose condition holds for a row, or nil.
func (c whenClauses) first(row *vector.Batch, kind logical.MatchKind) (*whenClause, error) {
	for i := range c {
		if w := &c[i]; w.Match == kind {
			if ok, err := satisfies(row, w.cond); ok || err != nil {
				return w, err
			}
		}
	}
	return nil, nil
}

// eventsOf returns the kinds of change that WHEN clauses make, and the columns that they update.
func eventsOf(list []logical.When) (events desc.Fires, columns []int16) {
	for _, w := range list {
		if w.Command == logical.Select { // DO NOTHING
			continue
		}
		if events |= mergeActions[w.Command].event; w.Command == logical.Update {
			for _, a := range w.Set {
				columns = append(columns, a.Column)
			}
		}
	}
	return events, columns
}
