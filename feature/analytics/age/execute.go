package age

import (
	"fmt"
	"slices"

	"datapunk/ext"
	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/compile"
	"datapunk/feature/analytics/age/cypher"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

func (l *library) cypher() {
	l.declare("cypher(graph_name name = NULL, query_string text = NULL, params agtype = NULL) SETOF record", volatile,
		function.Impl{CanRaise: true, Expand: l.expand, Set: l.execute})
	l.declare("age_prepare_cypher(graph_name text, query_string text) bool", volatile+" STRICT", ext.Function(func(s ext.Session, args ext.Row) (any, error) {
		preparedIn(s).args = args
		return true, nil
	}))
}

// prepared has the arguments for the session's next cypher(NULL, NULL), which is how AGE's drivers send queries.
type prepared struct{ args ext.Row }

func (*prepared) Close()     {}
func (*prepared) Shareable() {}

func preparedIn(s ext.Session) *prepared {
	return s.State("age", func() ext.SessionState { return &prepared{} }).(*prepared)
}

// expand translates a constant query that only reads.
func (l *library) expand(call *function.Expansion) (sql string, err error) {
	defer raise.Catch(&err)
	if len(call.Args) < 2 || slices.ContainsFunc(call.Args[:2], func(v *vector.Vector) bool { return v == nil || v.Null(0) }) {
		return "", nil
	}
	q := cypher.Parse(call.Args[1].String(0))
	if q.Writes() {
		return "", nil
	}
	b := compile.NewBlock(compile.OpenGraph(call.Catalog, call.Args[0].String(0)), l.has, "", nil)
	b.Query(q)
	return b.Result(call.Columns), nil
}

// execution runs a query clause by clause. Consecutive reading clauses are one SQL statement, whose rows are kept in memory; an
// updating clause then runs statements for each row. So no clause reads what a later one writes.
type execution struct {
	*connection
	conflicts
	library *library
	params  string
	scope   []compile.Variable
	rows    []row
	// changed has the current properties of updated entities, of which rows may hold older copies.
	changed map[int64]agtype.Map
	deleted map[int64]bool
	// endpoints are the existing vertices of the edges that the current clause has created.
	endpoints map[int64]bool
}

func (l *library) execute(call *function.Call, args []*vector.Vector) (rows function.Rows, err error) {
	defer raise.Catch(&err)
	if call.Columns == nil {
		raise.Unsupported("cypher(...) in expressions is not supported")
	}
	s := raise.Must(ext.SessionOf(call.Env))
	texts := ext.RowOf(call.Env.Format, args[:2], 0)
	if p := preparedIn(s); texts[0] == nil && texts[1] == nil && p.args != nil {
		texts, p.args = p.args, nil
	}
	if slices.Contains(texts, nil) {
		raise.Errorf(pgerr.NullValueNotAllowed, "the graph name and the query must not be null")
	}
	q := cypher.Parse(texts.Text(1))
	start := func() *execution {
		x := &execution{connection: connect(call), library: l, params: getStored(args[2], 0), rows: []row{nil},
			changed: map[int64]agtype.Map{}, deleted: map[int64]bool{}, endpoints: map[int64]bool{}}
		x.open(texts.Text(0))
		return x
	}
	if !q.Writes() {
		return start().run(q, call.Columns), nil
	}
	counts := countersOf(s)
	counts.writes.Add(1)
	err = raise.Try(func() { withRetries(q, start, func(x *execution) { rows = x.run(q, call.Columns) }) })
	if err != nil {
		counts.failures.Add(1)
	}
	return rows, err
}

// run makes one attempt at a query.
func (x *execution) run(q *cypher.Query, columns []types.Field) *result {
	if len(q.Parts) == 1 {
		rest := x.runUpdates(q.Parts[0])
		if len(rest) == 0 {
			return &result{}
		}
		q = &cypher.Query{Parts: [][]*cypher.Clause{rest}}
	}
	b := x.block()
	b.Query(q)
	return x.finish(b.Result(columns), len(columns))
}

// runUpdates runs clauses up to the last one that writes, and returns the rest.
func (x *execution) runUpdates(clauses []*cypher.Clause) []*cypher.Clause {
	if first := clauses[0]; first.Writes() && first.Patterns == nil {
		raise.Syntax("%s cannot be the first clause in a Cypher query", first.Kind)
	}
	for {
		i := slices.IndexFunc(clauses, (*cypher.Clause).Writes)
		if i < 0 {
			return clauses
		}
		if i > 0 {
			b := x.block()
			b.Query(&cypher.Query{Parts: [][]*cypher.Clause{clauses[:i]}})
			var rows []row
			raise.Must(x.Run(x.collecting(x.onRows(b.Select(compile.Values(b.Scope)...)), &rows)))
			x.scope, x.rows = b.Scope, rows
		}
		x.update(clauses[i])
		clauses = clauses[i+1:]
	}
}

func (x *execution) update(c *cypher.Clause) {
	switch c.Kind {
	case "CREATE":
		x.create(c)
	case "MERGE":
		x.merge(c)
	case "DELETE":
		x.delete(c)
	default:
		assign := x.assigner(c.Kind, c.Set)
		x.rows = slices.DeleteFunc(x.rows, func(r row) bool { return !assign(r) })
	}
	x.retryIfStale()
	x.lockEndpoints()
	for _, r := range x.rows {
		x.refresh(r)
	}
	clear(x.changed)
}

// block starts a query on all current rows. LIMIT tells the planner their number.
func (x *execution) block() *compile.Block {
	from := ""
	if len(x.scope) > 0 || len(x.rows) != 1 {
		from = fmt.Sprintf("(SELECT * FROM cypher_rows LIMIT %d)", len(x.rows))
	}
	return compile.NewBlock(x.graph, x.library.has, from, compile.Rebind(x.scope, func(i int) string { return fmt.Sprint(compile.Input, ".c", i) }))
}

// onRows returns the query for the SQL of a block.
func (x *execution) onRows(sql string) ext.Query {
	input := &ext.Input{Name: "cypher_rows", Scan: func() function.Rows {
		return ext.Rows(len(x.rows), func(k int, out []*vector.Vector, i int) {
			for c, stored := range x.rows[k] {
				setStored(out[c], i, stored)
			}
			out[len(x.scope)].SetNull(i)
		})
	}}
	for i := range len(x.scope) + 1 { // the spare column keeps the relation from having none
		input.Columns = append(input.Columns, types.Field{Name: fmt.Sprint("c", i), Type: x.agtype, Mod: -1})
	}
	return ext.Query{SQL: sql, UserSQL: true, Args: []any{nil, nil, x.parameter(x.params)}, Input: input}
}

// rowBlock starts a query on one row, whose values follow the three arguments of cypher() as parameters.
func (x *execution) rowBlock() *compile.Block {
	return compile.NewBlock(x.graph, x.library.has, "", compile.Rebind(x.scope, func(i int) string { return fmt.Sprint("$", i+4) }))
}

// onRow returns a function that runs the SQL of a rowBlock.
func (x *execution) onRow(b *compile.Block, sql string) func(row) []row {
	params := x.params
	if params != agtype.Null { // the others may be large, such as the list of an UNWIND
		params = agtype.Encode(slices.DeleteFunc(mapOf(agtype.Decode(params)), func(p agtype.Pair) bool { return !b.UsesParameter(p.Key) }))
	}
	return func(r row) []row { return x.query(sql, append(row{agtype.Null, agtype.Null, params}, r...)...) }
}

// evaluator returns a function that evaluates an expression in the current scope. The simplest need no SQL.
func (x *execution) evaluator(e *cypher.Expr) func(row) any {
	if v, ok := compile.Constant(e); ok {
		return func(row) any { return v }
	}
	if i := compile.Lookup(x.scope, e.Name); e.Op == cypher.Variable && i >= 0 {
		return func(r row) any { return agtype.Decode(r[i]) }
	}
	b := x.rowBlock()
	run := x.onRow(b, b.Select(b.Value(e)))
	return func(r row) any {
		rows := run(r)
		if len(rows) != 1 {
			raise.Unsupported("set-returning functions are not supported in updating clauses")
		}
		return agtype.Decode(rows[0][0])
	}
}

// result holds rows of any types, as a null flag and a datum for each value.
type result struct{ data []byte }

func (x *execution) finish(sql string, width int) *result {
	r, q := &result{}, x.onRows(sql)
	var encoded []byte
	q.Batches = func(b *vector.Batch) (err error) {
		encoded = encoded[:0]
		for k := range b.Rows() {
			for _, v := range b.Cols[:width] {
				if v.Null(b.Row(k)) {
					encoded = append(encoded, 0)
				} else {
					encoded = vector.AppendDatum(append(encoded, 1), v, b.Row(k))
				}
			}
		}
		if r.data, err = budget.Grow(r.data, len(encoded)); err == nil {
			r.data = append(r.data, encoded...)
		}
		return err
	}
	raise.Must(x.Run(q))
	return r
}

func (r *result) Next(out []*vector.Vector, limit int) (n int, _ error) {
	for ; n < limit && len(r.data) > 0; n++ {
		for _, v := range out {
			null := r.data[0] == 0
			if r.data = r.data[1:]; null {
				v.SetNull(n)
			} else {
				r.data, _ = v.DecodeDatum(n, r.data)
			}
		}
	}
	return n, nil
}
