package dml

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Instead is the operator for changes to a view with INSTEAD OF triggers, or to a system catalog. It passes each input
// row to the triggers, or to op.Session.ChangeCatalog. The row that the triggers return goes to RETURNING; if they
// return null, the row does not count as changed.
type Instead struct {
	env                  *op.Env
	node                 *plan.InsteadOf
	in                   op.Operator
	triggers             *triggers
	types                []*types.Type
	old                  []*eval.Eval
	whens                whenClauses // a single one unless the command is MERGE
	hasSource, hasTarget *eval.Eval
	checks               []*eval.Eval // the check options of the views that the statement writes through
	out                  *returning
	done                 bool
}

// NewInstead builds the operator for a change of a view or system catalog.
func NewInstead(env *op.Env, node *plan.InsteadOf, in op.Operator, catalog Catalog) (*Instead, error) {
	view := node.Change.Table.Relation
	n := &Instead{env: env, node: node, in: in}
	var err error
	if n.triggers, err = newTriggers(env, catalog, view, notDisabled); err != nil {
		return nil, err
	}
	if n.triggers == nil {
		n.triggers = &triggers{env: env, table: view}
	}
	for i := range view.Columns {
		n.types = append(n.types, catalog.Type(view.Columns[i].Type))
	}
	input := node.Input.Output()
	layout := plan.Layout(input)
	if n.old, err = op.Compile(node.Old, layout, env); err != nil {
		return nil, err
	}
	if n.whens, err = compileClauses(env, clausesOf(node), layout); err != nil {
		return nil, err
	}
	if n.hasSource, err = compileCondition(env, node.Change.HasSource, layout); err != nil {
		return nil, err
	}
	if n.hasTarget, err = compileCondition(env, node.Change.HasTarget, layout); err != nil {
		return nil, err
	}
	// Lay out the row that RETURNING reads: first the new row (the old one for DELETE), then the input columns.
	all := eval.Layout{}
	row := node.Change.NewRow
	if row == nil {
		row = node.Change.Table.Cols
	}
	for _, c := range row {
		if c.Number > 0 {
			all[c.ID] = int(c.Number) - 1
		}
	}
	for _, c := range node.Change.Checks {
		e, err := eval.Compile(c.Expr, all, env.Env)
		if err != nil {
			return nil, err
		}
		n.checks = append(n.checks, e)
	}
	n.out, err = newReturning(env, node.Returning, node.Out, all, node.Change, withAction(input, node.Change))
	return n, err
}

// clausesOf returns the WHEN clauses of a MERGE. It represents an INSERT, UPDATE or DELETE as a single unconditional
// clause, so that all four commands share one code path.
func clausesOf(node *plan.InsteadOf) []logical.When {
	c, w := node.Change, logical.When{Command: node.Command}
	switch node.Command {
	case logical.Merge:
		return c.Whens
	case logical.Insert:
		w.Set = c.Full
	case logical.Update:
		for i, e := range c.Values {
			w.Set = append(w.Set, logical.Assign{Column: c.Columns[i], Expr: e})
		}
	}
	return []logical.When{w}
}

// Open fires the BEFORE STATEMENT triggers and opens the input.
func (n *Instead) Open() error {
	n.done = false
	if err := n.triggers.beforeStatement(eventsOf(clausesOf(n.node))); err != nil {
		return err
	}
	return n.in.Open()
}

// Next processes rows until RETURNING has a batch or the input ends.
func (n *Instead) Next(int) (*vector.Batch, error) {
	for !n.done {
		b, err := n.in.Next(vector.Size)
		if err != nil {
			return nil, err
		}
		if b == nil {
			n.done = true
			return nil, n.triggers.afterStatement(eventsOf(clausesOf(n.node)))
		}
		for k := range b.Rows() {
			if err := n.row(table.Constants(b, b.Row(k))); err != nil {
				return nil, err
			}
		}
		if out := n.out.take(); out != nil {
			return out, nil
		}
	}
	return nil, nil
}

// clause returns the first WHEN clause that applies to an input row, or nil.
func (n *Instead) clause(in *vector.Batch) (*whenClause, error) {
	hasSource, err := satisfies(in, n.hasSource)
	if err != nil {
		return nil, err
	}
	switch hasTarget, err := satisfies(in, n.hasTarget); {
	case err != nil:
		return nil, err
	case !hasTarget:
		return n.whens.first(in, logical.NotMatchedByTarget)
	case !hasSource:
		return n.whens.first(in, logical.NotMatchedBySource)
	}
	return n.whens.first(in, logical.Matched)
}

func (n *Instead) row(in *vector.Batch) error {
	w, err := n.clause(in)
	if w == nil || w.Command == logical.Select || err != nil {
		return err
	}
	compute := func(e *eval.Eval) (*vector.Vector, error) {
		v, err := e.Run(in, []int32{0})
		if err != nil {
			return nil, vector.WithoutRow(err)
		}
		return vector.NewConst(v, 0), nil
	}
	c := &triggerEvent{event: mergeActions[w.Command].event, columns: w.columns}
	for _, e := range n.old {
		if c.event == desc.OnInsert {
			break
		}
		v, err := compute(e)
		if err != nil {
			return err
		}
		c.old = append(c.old, v)
	}
	if c.event != desc.OnDelete {
		c.new = append(c.new, c.old...)
		for len(c.new) < len(n.types) {
			c.new = append(c.new, vector.NullConst(n.types[len(c.new)]))
		}
		for k, e := range w.values {
			v, err := compute(e)
			if err != nil {
				return err
			}
			c.new[w.columns[k]-1] = v
		}
	}
	row := c.new
	for _, one := range n.triggers.list {
		ok, err := n.triggers.shouldFire(one, desc.ForRow|desc.InsteadOf, c)
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		row, err = n.env.Session.Fire(&op.Firing{Trigger: one.TriggerDef, Table: n.triggers.table, Event: c.event, Old: c.old, New: c.new})
		if row == nil || err != nil {
			return err
		}
		if c.event != desc.OnDelete {
			row = rowAt(row, 0) // the function reuses its memory
			c.new = row
		}
	}
	if n.triggers.table.Kind == desc.Table {
		if err := n.env.Session.ChangeCatalog(n.env.Context, n.triggers.table, c.old, c.new); err != nil {
			return err
		}
	}
	n.env.Changed++
	if c.event == desc.OnDelete {
		row = c.old
	} else if err := checkViewOptions(n.env, n.triggers.table, n.node.Change, n.checks, row, 0); err != nil {
		return err
	}
	cols := slices.Concat(row, in.Cols)
	if n.node.Change.Action != 0 {
		cols = append(cols, vector.Value(types.Text, mergeActions[w.Command].name))
	}
	return n.out.add(&vector.Batch{N: 1, Cols: cols}, 0, rowVersion{cols: c.old}, rowVersion{cols: c.new})
}

// Close closes the input.
func (n *Instead) Close() { n.in.Close() }
