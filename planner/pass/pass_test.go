package pass_test

import (
	"testing"

	"datapunk/catalog/desc"
	"datapunk/internal/optimization"
	"datapunk/internal/testsize"
	"datapunk/planner/hint"
	"datapunk/planner/pass"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/sql/expr"
	"datapunk/sql/sqltest"
	"datapunk/types"
)

// has returns a test for a node of type N that satisfies a condition.
func has[N plan.Node](condition func(N) bool) func(*plan.Plan) bool {
	return func(p *plan.Plan) (found bool) {
		for _, tree := range p.Trees() {
			plan.Walk(tree, func(node plan.Node) {
				n, ok := node.(N)
				found = found || ok && condition(n)
			})
		}
		return found
	}
}

// TestPasses plans a query for each pass, and expects the effect with the pass and not without it.
func TestPasses(t *testing.T) {
	testsize.Slow(t)
	const grouped = "(SELECT a, sum(b) s FROM t GROUP BY a)"
	cases := map[string]struct {
		sql    string
		effect func(*plan.Plan) bool
	}{
		"common-subplans":     {grouped + " UNION ALL " + grouped, func(p *plan.Plan) bool { return len(p.CTEs) == 1 }},
		"subplan-memoization": {"SELECT (SELECT max(s + u.b) FROM " + grouped + " g) FROM u", has(func(*plan.Memoize) bool { return true })},
		"loop-invariants": {"WITH RECURSIVE r(n) AS (SELECT 1 UNION SELECT b FROM r JOIN t ON a = n) TABLE r",
			has(func(n *plan.Join) bool { return n.ReuseHashTable })},
		"window-join": {"SELECT max(s) FROM (SELECT sum(b) OVER (PARTITION BY a) s FROM t) w", has(func(n *plan.Join) bool { return n.NullsEqual })},
		"group-limit": {"SELECT DISTINCT ON (a) * FROM t ORDER BY a, b", has(func(n *plan.Sort) bool { return n.GroupLimit != nil })},
		"jsonb-paths": {"SELECT j->'a'->>'b' FROM v", has(func(n *plan.Scan) bool { return len(n.Paths) == 1 && len(n.Out) == 1 })},
		"common-subexpressions": {"SELECT min(md5(a::text)), max(md5(a::text)) FROM t",
			has(func(n *plan.Aggregate) bool { return expr.Is[*expr.Column](n.Calls[1].Args[0]) })},
		"top-n":              {"SELECT * FROM t ORDER BY a LIMIT 3", has(func(n *plan.Scan) bool { return n.Cutoff != nil })},
		"min-max":            {"SELECT min(a), max(b) FROM t", has(func(n *plan.Scan) bool { return n.MinMaxOnly })},
		"reproducible-sums":  {"SELECT sum(a::float8) FROM t", has(func(n *plan.Aggregate) bool { return n.Reproducible })},
		"parallel":           {"SELECT * FROM t WHERE a > 1", has(func(n *plan.Scan) bool { return n.Parallel })},
		"column-pruning":     {"SELECT count(*) FROM t JOIN u USING (c) WHERE t.b > 1", has(func(n *plan.Scan) bool { return n.Hidden == 1 })},
		"predicate-transfer": {"SELECT * FROM t JOIN u USING (c)", has(func(n *plan.Scan) bool { return len(n.RuntimeFilters) == 1 })},
		"tid-join":           {"SELECT k.a FROM k JOIN (SELECT ctid FROM k LIMIT 9) s ON s.ctid = k.ctid", has(func(n *plan.Scan) bool { return n.TIDs != nil })},
		"adaptive-lookup":    {"SELECT * FROM (SELECT a FROM t LIMIT 2) s JOIN v USING (a)", has(func(n *plan.Scan) bool { return n.Fallback != nil })},
		"parallel-hints":     {"SELECT * FROM t", func(p *plan.Plan) bool { return len(p.Asked.Workers) == 1 }},
		"row-at-a-time": {"SELECT set_config('a.b', a::text, true), current_setting('a.b') FROM t",
			func(p *plan.Plan) bool { return *p.Root.Pace() == plan.RowAtATime }},
		"skip-scan":       {"SELECT DISTINCT a FROM u ORDER BY a LIMIT 3", has(func(n *plan.Scan) bool { return n.DistinctPrefix == 1 })},
		"index-spool":     {"SELECT (SELECT max(b) FROM t WHERE t.a IS NOT DISTINCT FROM u.a) FROM u", has(func(n *plan.Scan) bool { return n.Spool != nil })},
		"adaptive-limit":  {"SELECT * FROM u WHERE c > 1 ORDER BY a LIMIT 3", func(p *plan.Plan) bool { return len(p.LimitFallbacks) == 1 }},
		"join-searches":   {"SELECT * FROM t JOIN u ON t.a BETWEEN u.b AND u.c", has(func(n *plan.Join) bool { return len(n.Search.Ranges) == 2 })},
		"partition-locks": {"SELECT * FROM p", func(p *plan.Plan) bool { return len(p.Parts) == 1 }},
	}
	w := sqltest.New(t, "t(a int4, b int4, c int4)", "u(a int4, b int4, c int4)", "index u_ab(a, b)", "v(a int4, b int4, j jsonb)", "unique v_a(a)",
		"p(a int4)", "p1(a int4)", "k(a int4)", "unique k_a(a)")
	keyed := w.Snapshot.RelationNamed(types.Public, "k")
	keyed.Primary = keyed.Indexes[0]
	parent, child := w.Snapshot.RelationNamed(types.Public, "p"), w.Snapshot.RelationNamed(types.Public, "p1")
	parent.Partition = &desc.PartitionDef{Strategy: 'l', Keys: []desc.PartitionKey{{Column: 1, Type: types.Int4.OID}}}
	parent.Children, child.Parents, child.Bound = []types.OID{child.OID}, []types.OID{parent.OID}, &desc.PartitionBound{Default: true}
	for _, each := range pass.List {
		t.Run(each.Name, func(t *testing.T) {
			c, ok := cases[each.Name]
			if !ok {
				t.Fatal("the pass has no test case")
			}
			for _, disabled := range [][]optimization.ID{nil, {each.ID}} {
				q, err := w.Bind(c.sql)
				if err != nil {
					t.Fatal(err)
				}
				o := search.Options{Env: w.Env, Disabled: optimization.Of(disabled...), Columnar: func(r *desc.Relation) bool { return r.Name == "v" }}
				if each.Name == "parallel-hints" {
					o.Hints = hint.Read("Parallel(t 2)")
				}
				p, err := search.New(w.Snapshot, sqltest.RowCount(400_000), o).Plan(q)
				if err != nil {
					t.Fatal(err)
				}
				if got := c.effect(p); got != (disabled == nil || each.Required) {
					t.Errorf("disabled %v: effect is %v", disabled, got)
				}
			}
		})
	}
}
