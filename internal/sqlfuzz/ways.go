package sqlfuzz

import (
	"math/rand/v2"
	"strings"
)

// Ways writes statements that are about plans. Generator has rich expressions over a few rows, for which one plan is as good as
// another. Ways has plain expressions over thousands of rows, in tables that are kept in all kinds of ways. The planner has a choice
// there, and whatever it chooses, the answer has to be the same.
type Ways struct {
	Generator
	kept      []*kept
	most      int        // rows of the largest table
	open      int        // the transaction block that Lasting has begun, and its savepoints
	tied      int        // subqueries that the text being written lies in, and that are tied to outer rows
	with      []*Part    // the WITH queries of this statement
	written   []source   // its subqueries that look at no outer row, which may come again
	constants []func()   // each gives a constant of this statement another value
	varied    *rand.Rand // draws those values, so that later statements do not depend on how often Vary is called
}

// NewWays makes a generator with tables of its own; Schema makes them.
func NewWays(seed uint64) *Ways {
	w := &Ways{Generator: Generator{r: rand.New(rand.NewPCG(seed, 1))}, most: 2500}
	if seed%8 == 0 {
		w.most = 80_000 // more than a segment, and enough for several goroutines
	}
	for i, rows := range []int{w.most, w.most / 2, 1200, 300, 200, 100, 20, w.r.IntN(3)} {
		w.kept = append(w.kept, w.keep(i, rows))
	}
	return w
}

// Statement writes the next statement. Change says that it changes tables.
func (w *Ways) Statement() (statement *Part, change bool) {
	w.names, w.nested, w.with, w.written, w.constants = 0, 0, nil, nil, nil
	w.varied = rand.New(rand.NewPCG(w.r.Uint64(), 1))
	if change = w.chance(20); change {
		statement = w.change()
	} else if w.chance(25) {
		w.nested++
		statement = reopened(w.query(nil).text)
	} else {
		statement = w.query(nil).text
	}
	if len(w.with) > 0 {
		statement = part(optional("WITH ", list(w.with, ", "), " "), statement)
	}
	if sql := statement.String(); !change && strings.HasSuffix(sql, InOrder) && !strings.Contains(sql, "FOR UPDATE") && w.chance(10) {
		return part("DECLARE c SCROLL CURSOR FOR ", statement, "\n", w.fetches()).or(statement), true
	}
	return statement, change
}

// fetches move a cursor to and fro.
func (w *Ways) fetches() *Part {
	moves := make([]*Part, 2+w.r.IntN(5))
	for i := range moves {
		moves[i] = optional("; FETCH " + pick(&w.Generator, []string{"NEXT", "3", "70", "PRIOR", "BACKWARD 2", "BACKWARD ALL", "LAST", "FIRST", "ABSOLUTE 5", "RELATIVE 0", "ALL"}) + " FROM c")
	}
	return list(moves, "")
}

// Vary gives the constants of the last statement other values. A plan that was kept for the first ones has to do for these too.
func (w *Ways) Vary() {
	defer func(r *rand.Rand) { w.r = r }(w.r)
	w.r = w.varied
	for _, again := range w.constants {
		again()
	}
}

// switches are settings that change plans and no answers.
var switches = []string{"enable_seqscan = off", "enable_indexscan = off", "enable_indexonlyscan = off", "enable_bitmapscan = off",
	"enable_hashjoin = off", "enable_mergejoin = off", "enable_nestloop = off", "enable_sort = off", "enable_incremental_sort = off",
	"enable_hashagg = off", "enable_material = off", "enable_memoize = off", "enable_partition_pruning = off",
	"enable_partitionwise_join = on", "enable_partitionwise_aggregate = on", "constraint_exclusion = on", "join_collapse_limit = 1",
	"from_collapse_limit = 1", "work_mem = '64kB'", "parallel_setup_cost = 0", "min_parallel_table_scan_size = 0", "random_page_cost = 0.1",
	"max_parallel_workers_per_gather = 4", "plan_cache_mode = force_generic_plan", "datapunk.columnar = off"}

// dear makes everything cost a hundred times as much, so that the planner takes the pains that large tables are worth.
const dear = "SET seq_page_cost = 100; SET random_page_cost = 400; SET cpu_tuple_cost = 1; SET cpu_index_tuple_cost = 0.5; SET cpu_operator_cost = 0.25"

// Settings writes what sets some of them, and all others back. Half of the time it switches nothing.
func (w *Ways) Settings() string {
	list, any := []string{"RESET ALL"}, w.chance(50)
	if w.chance(40) {
		list = append(list, dear)
	}
	for _, s := range switches {
		if any && w.chance(20) {
			list = append(list, "SET "+s)
		}
	}
	return strings.Join(list, "; ")
}

// change writes a statement that changes one table, but not its keys.
func (w *Ways) change() *Part {
	t := pick(&w.Generator, w.kept)
	name := w.alias()
	own := t.scope(name)
	w.nested++
	target, returning := t.name+" AS "+name, part(" RETURNING "+name+".id, "+name+".a, "+name+".b")
	set := " SET " + pick(&w.Generator, []string{"b = " + name + ".b + 1", "a = 7 - " + name + ".a", "t = " + name + ".t || 'x', f = NULL"})
	if w.chance(50) {
		where := w.filter(own, 1)
		return part(pick(&w.Generator, []string{"UPDATE " + target + set, "DELETE FROM " + target}), where, returning)
	}
	other := w.item(nil)
	both := &scope{columns: append(other.columns, own.columns...)}
	on := part(w.tie(own, other.scope), optional(" AND ", w.condition(both, 1)))
	if w.chance(40) {
		on = w.tie(own, other.scope)
	}
	where := part(" WHERE ", on)
	switch n := w.r.IntN(100); {
	case n < 25:
		return part("SELECT "+name+".id, "+pick(&w.Generator, both.columns).ref+" FROM "+target, pick(&w.Generator, []string{" JOIN ", " JOIN ", " LEFT JOIN "}), other.text,
			" ON ", on, w.filter(both, 0), " FOR UPDATE OF "+name)
	case n < 40:
		return part("MERGE INTO "+target+" USING ", other.text, " ON "+name+".id = "+w.keyOf(other.scope), optional(" AND ", w.condition(both, 1)), " WHEN MATCHED",
			optional(" AND ", w.condition(both, 0)), " THEN "+pick(&w.Generator, []string{"DELETE", "UPDATE" + set}), "; SELECT count(*), sum(id), sum(a), sum(b) FROM "+t.name)
	}
	return part(pick(&w.Generator, []string{"UPDATE " + target + set + " FROM ", "DELETE FROM " + target + " USING "}), other.text, where, returning)
}

// keyOf is a column that tells rows apart, or else no value.
func (w *Ways) keyOf(s *scope) string {
	for _, c := range s.columns {
		if len(s.keys) == 1 && c.ref == s.keys[0] && whole(c.of) {
			return c.ref
		}
	}
	return "NULL::int"
}
