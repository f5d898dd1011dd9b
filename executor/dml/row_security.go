package dml

import (
	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/internal/pgerr"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// policyChecks are the compiled row-level security checks of a row that a statement writes or is about to change. A nil
// value accepts all rows.
type policyChecks struct {
	table string // the name of the statement's table, for errors
	list  []logical.Guard
	tests []*eval.Eval
}

func newPolicyChecks(env *op.Env, table *desc.Relation, list []logical.Guard, layout eval.Layout) (*policyChecks,
	error) {
	if len(list) == 0 {
		return nil, nil
	}
	g := &policyChecks{table: table.Name, list: list}
	for _, x := range list {
		e, err := eval.Compile(x.Expr, layout, env.Env)
		if err != nil {
			return nil, err
		}
		g.tests = append(g.tests, e)
	}
	return g, nil
}

// check returns an error unless row i passes all checks.
func (g *policyChecks) check(row *vector.Batch, i int) error {
	if g == nil {
		return nil
	}
	for k, test := range g.tests {
		v, err := test.Run(row, []int32{int32(i)})
		if err != nil {
			return vector.WithoutRow(err)
		}
		if j := v.Index(i); !v.Nulls.Get(j) && vector.Of[bool](v)[j] {
			continue
		}
		x, policy, by := g.list[k], "", ""
		if x.View != nil {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "conflicting row is not visible through view \"%s\"", x.View.Name)
		}
		if x.Policy != "" {
			policy = " \"" + x.Policy + "\""
		}
		if x.Of != logical.FreshRow {
			by = " (USING expression)"
		}
		which := "new"
		if x.Of == logical.TargetRow {
			which = "target"
		}
		return pgerr.Newf(pgerr.InsufficientPrivilege, "%s row violates row-level security policy%s%s for table \"%s\"", which, policy, by, g.table)
	}
	return nil
}

// checkPolicies checks a new row against the WITH CHECK expressions of the statement.
func (t *target) checkPolicies(r rowChange) error {
	policies := t.writer.updatePolicies
	if r.event == desc.OnInsert && !r.moved {
		policies = t.writer.insertPolicies
	}
	if policies == nil {
		return nil
	}
	return policies.check(&vector.Batch{Cols: t.member.ToNamed(r.new), N: r.i + 1}, r.i)
}
