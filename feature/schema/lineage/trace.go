package lineage

import (
	"maps"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// maxSteps bounds the work on one statement.
const maxSteps = 5_000_000

// tracer derives the lineage of one bound statement, bottom up: it maps each column to the set of its sources. It stops at views and
// at calls of routines, which are nodes of their own.
type tracer struct {
	catalog catalog.Snapshot
	// parameters are the sources of $1, $2 …. inputs are the relations that ephemeral ones, such as transition tables, stand for.
	parameters []sources
	inputs     map[string]*desc.Relation
	// throughViews replaces users' views by their queries. readsViews says that the statement has one.
	throughViews, readsViews bool
	// opaque is a function that the statement calls, and that runs SQL which it gets as text.
	opaque string

	// writes are the flows into tables. uses are all columns, relations and routines that the statement names.
	writes  flows
	command logical.Command // of the last write
	uses    map[node]bool
	// generated, unless it is nil, gets the flows into the generated columns of the written tables.
	generated flows

	columns map[expr.ColumnID]binding
	ctes    map[*logical.CTE]*result
	items   int // counts FROM items
	steps   int
}

// binding is what the tracer knows of a column of the statement.
type binding struct {
	sources
	item   int  // the FROM item that offers it
	stored bool // it is a relation's own, so reading it is a use
}

// result is the lineage of a query's output.
type result struct {
	names   []string
	columns []sources
	rows    sources // decide which rows there are, and their order
}

func (r *result) size() int {
	n := len(r.rows)
	for _, c := range r.columns {
		n += len(c)
	}
	return n
}

func newTracer(s catalog.Snapshot) *tracer {
	return &tracer{catalog: s, writes: flows{}, uses: map[node]bool{}, columns: map[expr.ColumnID]binding{}, ctes: map[*logical.CTE]*result{}}
}

// statement traces a statement with those that rules have added to it. A fault of the tracer is an error, so that it cannot fail
// the write that is being recorded.
func (t *tracer) statement(q *logical.Query) (r *result, err error) {
	err = pgerr.Guard(func() error {
		for _, added := range slices.Concat(q.Before, q.After) {
			t.query(added)
		}
		if r = t.query(q); t.steps > maxSteps {
			return pgerr.New(pgerr.StatementTooComplex, "statement is too complex for lineage")
		}
		return nil
	})
	return r, err
}

// add adds from to a set, by a step of kind k.
func (t *tracer) add(to, from sources, k kind) {
	if t.steps += len(from); t.steps > maxSteps {
		return
	}
	for s := range from {
		to[source{s.From, k.over(s.Kind)}] = struct{}{}
	}
}

// scope is the query in which an expression stands.
type scope struct {
	*tracer
	q    *logical.Query
	rows sources
}

func (t *tracer) query(q *logical.Query) *result {
	s := scope{t, q, sources{}}
	for _, cte := range q.CTEs {
		t.cte(cte)
	}
	if q.SetOp != nil {
		return s.setOperation()
	}
	if q.Change != nil {
		s.relation(q.Change.Table.Relation, q.Change.Table.Cols)
	}
	for _, item := range q.From {
		s.from(item)
	}
	for _, condition := range expr.Conjuncts(q.Where) {
		s.expr(s.rows, s.conditionKind(condition), condition)
	}
	for _, outward := range q.Outward {
		t.columns[outward.ID] = binding{sources: s.value(outward.Aggregate)}
	}
	s.expr(s.rows, groupBy, q.GroupBy...)
	s.expr(s.rows, filter, q.Having)
	if q.Change != nil {
		return s.change(q.Change)
	}
	columns := s.valueLists(q.Rows)
	for i := len(columns); i < len(q.Targets); i++ {
		columns = append(columns, s.value(q.Targets[i].Expr))
	}
	return s.output(q.Targets, columns)
}

// output applies DISTINCT ON, ORDER BY and LIMIT to the columns of some targets.
func (s scope) output(targets []logical.Target, columns []sources) *result {
	r := &result{rows: s.rows}
	for i, target := range targets {
		if s.columns[target.ID] = (binding{sources: columns[i]}); !target.Junk {
			r.names, r.columns = append(r.names, target.Name), append(r.columns, columns[i])
		}
	}
	s.expr(s.rows, groupBy, s.q.On...)
	for _, key := range s.q.OrderBy {
		s.add(s.rows, columns[key.Target], sort)
	}
	s.expr(s.rows, filter, s.q.Limit, s.q.Offset)
	return r
}

// conditionKind tells the join conditions in WHERE, which compare columns of two FROM items, from filters.
func (s scope) conditionKind(condition expr.Expr) kind {
	if call, ok := condition.(*expr.Call); ok && call.Operator != 0 && len(call.Args) == 2 {
		left, _ := expr.StripImplicitCasts(call.Args[0]).(*expr.Column)
		right, _ := expr.StripImplicitCasts(call.Args[1]).(*expr.Column)
		if left != nil && right != nil && s.columns[left.ID].item != s.columns[right.ID].item {
			return join
		}
	}
	return filter
}

func (s scope) valueLists(rows [][]expr.Expr) (columns []sources) {
	for _, row := range rows {
		for i, e := range row {
			if i == len(columns) {
				columns = append(columns, sources{})
			}
			s.expr(columns[i], identity, e)
		}
	}
	return columns
}

func (s scope) setOperation() *result {
	left, right := s.query(s.q.SetOp.Left), s.query(s.q.SetOp.Right)
	s.add(s.rows, left.rows, identity)
	s.add(s.rows, right.rows, identity)
	columns := make([]sources, len(s.q.Targets))
	for i := range columns {
		if columns[i] = (sources{}); i >= len(left.columns) {
			continue
		}
		if s.add(columns[i], left.columns[i], identity); s.q.SetOp.Kind == logical.Except {
			s.add(s.rows, right.columns[i], filter)
		} else {
			s.add(columns[i], right.columns[i], identity)
		}
	}
	return s.output(s.q.Targets, columns)
}

// cte traces a WITH query once, or a recursive one until its sources stop growing.
func (t *tracer) cte(c *logical.CTE) *result {
	if r := t.ctes[c]; r != nil {
		return r
	}
	t.ctes[c] = &result{}
	for {
		before, r := t.ctes[c].size(), t.query(c.Query)
		if t.ctes[c] = r; !c.Recursive || r.size() <= before {
			return r
		}
	}
}

// offer binds the columns of a FROM item.
func (s scope) offer(cols []logical.Col, r *result) {
	s.items++
	for i, c := range cols {
		b := binding{item: s.items}
		if i < len(r.columns) {
			b.sources = r.columns[i]
		}
		s.columns[c.ID] = b
	}
	s.add(s.rows, r.rows, identity)
}

// relation binds the columns of a table or view.
func (s scope) relation(r *desc.Relation, cols []logical.Col) {
	s.items++
	for _, c := range cols {
		s.columns[c.ID] = binding{only(columnNode(s.catalog, r, c.Number), identity), s.items, true}
	}
	whole := columnNode(s.catalog, r, 0)
	s.uses[whole], s.rows[source{whole, rowsOnly}] = true, struct{}{}
}

func (s scope) from(item logical.FromItem) {
	switch f := item.(type) {
	case *logical.TableRef:
		s.relation(f.Relation, f.Cols)
	case *logical.SubqueryRef:
		view := f.View != nil && f.View.Kind == desc.ViewKind // else a materialized view is being filled
		own := view && f.View.OID >= desc.FirstUser
		if s.readsViews = s.readsViews || own; view && !(own && s.throughViews) {
			s.relation(f.View, f.Cols)
		} else {
			s.offer(f.Cols, s.query(f.Query))
		}
	case *logical.CTERef:
		s.offer(f.Cols, s.cte(f.CTE))
	case *logical.ValuesRef:
		s.offer(f.Cols, &result{columns: s.valueLists(f.Rows)})
	case *logical.FunctionRef:
		r := &result{}
		for _, call := range f.Calls {
			r.columns = append(r.columns, s.tableFunction(call)...)
		}
		s.offer(f.Cols, r)
	case *logical.Join:
		s.from(f.Left)
		s.from(f.Right)
		for _, merged := range f.Merged {
			s.columns[merged.ID] = binding{sources: s.value(merged.Expr), item: s.items}
		}
		s.expr(s.rows, join, f.On)
	}
}

// change records the writes of INSERT, UPDATE, DELETE or MERGE, and returns the lineage of RETURNING.
func (s scope) change(c *logical.Change) *result {
	table := c.Table.Relation
	s.command = s.q.Command
	s.relation(table, c.NewRow)
	for _, version := range c.Versions {
		if version != nil {
			s.relation(table, version.Cols)
		}
	}
	inserted := map[int16]sources{}
	assign := func(list ...logical.Assign) {
		for _, a := range list {
			if !slices.Contains(c.Named, a.Column) { // it gets its default
				continue
			}
			to := columnNode(s.catalog, table, a.Column)
			inserted[a.Column], s.uses[to] = s.value(a.Expr), true
			s.writes.add(to, inserted[a.Column], identity)
		}
	}
	if c.Source != nil {
		s.add(s.rows, s.query(c.Source).rows, identity)
	}
	assign(c.Full...)
	for i, value := range c.Values {
		assign(logical.Assign{Column: c.Columns[i], Expr: value})
	}
	if conflict := c.Conflict; conflict != nil && conflict.Update {
		for _, col := range conflict.Excluded.Cols {
			s.columns[col.ID] = binding{sources: maps.Clone(inserted[col.Number])}
		}
		assign(conflict.Set...)
		s.expr(s.rows, filter, conflict.Where)
	}
	for _, when := range c.Whens {
		s.expr(s.rows, filter, when.Cond)
		assign(when.Set...)
	}
	s.writes.add(columnNode(s.catalog, table, 0), s.rows, identity)
	if s.generated != nil {
		for _, a := range c.Generated {
			s.generated.add(columnNode(s.catalog, table, a.Column), s.value(a.Expr), identity)
		}
	}
	columns := sliceutil.Map(c.Returning, func(target logical.Target) sources { return s.value(target.Expr) })
	return s.output(c.Returning, columns)
}
