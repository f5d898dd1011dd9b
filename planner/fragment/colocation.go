package fragment

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/collate"
)

// Distribution describes how a table's rows are spread over a cluster (decision 057 in docs). Each row belongs to a
// bucket, usually by the hash of one column, and each bucket is stored by one shard group.
type Distribution struct {
	// Colocation identifies the set of tables whose equally numbered buckets are stored together, so that they can be
	// joined locally. It is 0 for a table that is not distributed, and lives in the meta group with the catalog.
	Colocation uint32
	// Column is the number of the distribution column, whose value determines a row's bucket. It is 0 if there is none.
	Column int16
	// Whole is set if all rows are in one bucket.
	Whole bool
}

// Distributions returns the distribution of a table, including its partitions.
type Distributions func(*desc.Relation) Distribution

// confinement finds the table references for which a query needs only the rows in a given set of hash buckets. It
// starts from a value or a column that is known to hash into that set, and follows the query's equalities: a table
// whose distribution column must equal it is confined to the same buckets. The results are in tables and columns.
type confinement struct {
	of         Distributions
	colocation uint32
	value      expr.Expr // or nil
	findValue  bool      // the first constant that a distribution column equals becomes value
	columns    map[expr.ColumnID]bool
	tables     map[*logical.TableRef]bool
}

func newConfinement(of Distributions, colocation uint32) *confinement {
	return &confinement{of: of, colocation: colocation, columns: map[expr.ColumnID]bool{},
		tables: map[*logical.TableRef]bool{}}
}

// equality is a predicate column = expression that every result row must satisfy.
type equality struct {
	column expr.ColumnID
	to     expr.Expr
}

func (c *confinement) propagate(q *logical.Query) {
	for known := -1; known < len(c.columns); {
		known = len(c.columns)
		logical.EachQuery(q, func(q *logical.Query) { c.query(q, nil) })
	}
}

func (c *confinement) query(q *logical.Query, required []equality) {
	required = append(equalities(q.Where), required...)
	for _, item := range q.From {
		c.item(item, required)
	}
}

func (c *confinement) item(item logical.FromItem, required []equality) {
	switch f := item.(type) {
	case *logical.TableRef:
		c.table(f, append(equalities(expr.Conjoin(f.Secure)), required...))
	case *logical.Join:
		left, right, on := required, required, append(equalities(f.On), required...)
		if f.Kind == logical.Inner || f.Kind == logical.Right {
			left = on
		}
		if f.Kind == logical.Inner || f.Kind == logical.Left {
			right = on
		}
		c.item(f.Left, left)
		c.item(f.Right, right)
	case *logical.SubqueryRef:
		c.subquery(f, required)
	}
}

func (c *confinement) table(t *logical.TableRef, required []equality) {
	d := c.of(t.Relation)
	if d.Colocation != c.colocation {
		return
	}
	c.tables[t] = c.tables[t] || d.Whole
	column := divisibleRef{TableRef: t}.column(d.Column)
	if column != nil && slices.ContainsFunc(required,
		func(e equality) bool { return e.column == column.ID && c.within(e.to) }) {
		c.tables[t], c.columns[column.ID] = true, true
	}
}

func (c *confinement) within(e expr.Expr) bool {
	if column, ok := e.(*expr.Column); ok {
		return c.columns[column.ID]
	}
	if c.findValue && literal(e) &&
		!expr.Calls(e, func(f *function.Func) bool { return f.Volatility == function.Volatile }) {
		c.value, c.findValue = e, false
	}
	return c.value != nil && expr.Equal(e, c.value)
}

// subquery continues the analysis across a FROM subquery, through the columns that it returns unchanged. An output
// column is confined to the buckets if its source is, and the outer query's required equalities apply inside.
func (c *confinement) subquery(f *logical.SubqueryRef, required []equality) {
	q := f.Query
	if q.SetOp != nil || q.Sets != nil {
		return
	}
	var inner []equality
	for i, col := range f.Cols[:min(len(f.Cols), len(q.Targets))] {
		source, ok := q.Targets[i].Expr.(*expr.Column)
		if !ok || col.Hidden {
			continue
		}
		if c.columns[source.ID] {
			c.columns[col.ID] = true
		}
		for _, e := range required {
			if e.column == col.ID {
				inner = append(inner, equality{source.ID, e.to})
			}
		}
	}
	if inner != nil && q.Limit == nil && q.Offset == nil && len(q.Windows)+len(q.On) == 0 {
		c.query(q, inner)
	}
}

// equalities returns the conjuncts of cond that equate a column with an expression, provided that equal values also
// have equal distribution hashes. A row that satisfies one thus has both sides in the same bucket.
func equalities(cond expr.Expr) (list []equality) {
	for _, conjunct := range expr.Conjuncts(cond) {
		call, ok := conjunct.(*expr.Call)
		if !ok || !call.Func.Equality || call.Func.OID >= desc.FirstUser || len(call.Args) != 2 ||
			collate.Loose(uint32(call.InputCollation())) {
			continue
		}
		family := hashFamily(call.Args[0].Type())
		sides := []expr.Expr{expr.StripRelabel(call.Args[0]), expr.StripRelabel(call.Args[1])}
		for i, side := range sides {
			if column, ok := side.(*expr.Column); ok && hashFamily(side.Type()) == family &&
				hashFamily(sides[1-i].Type()) == family {
				list = append(list, equality{column.ID, sides[1-i]})
			}
		}
	}
	return list
}

// hashFamily returns the type as which values of type t are hashed into buckets; all integers, for example, hash as
// bigint. It must agree with distribution.HashType, which the planner may not import.
func hashFamily(t *types.Type) types.OID {
	switch t = t.Root(); t.OID {
	case types.OIDInt2, types.OIDInt4:
		return types.OIDInt8
	case types.OIDVarchar:
		return types.OIDText
	}
	return t.OID
}

// References returns the references to user tables in a statement. opaque reports that the statement may depend on
// further data, because it calls a function that can read tables under the statement's snapshot, or exposes that
// snapshot.
func References(q *logical.Query) (tables []*logical.TableRef, opaque bool) {
	var add func(logical.FromItem)
	add = func(item logical.FromItem) {
		switch f := item.(type) {
		case *logical.TableRef:
			if f.Relation.OID >= desc.FirstUser {
				tables = append(tables, f)
			}
		case *logical.Join:
			add(f.Left)
			add(f.Right)
		}
	}
	borrows := func(f *function.Func) bool {
		return f.HasBody() && f.Volatility != function.Volatile || f.Name == "pg_current_snapshot" ||
			f.Name == "txid_current_snapshot"
	}
	logical.EachQuery(q, func(q *logical.Query) {
		for _, item := range q.From {
			add(item)
		}
		logical.Expressions(q, func(e expr.Expr) { opaque = opaque || expr.Calls(e, borrows) }, func(*logical.Query) {})
	})
	return tables, opaque
}

// OneBucket reports whether all rows that a statement needs from the given tables are in a single hash bucket, as when
// each table's distribution column must equal the same constant. One shard then has all the data.
func OneBucket(q *logical.Query, tables []*logical.TableRef, of Distributions) bool {
	if len(tables) == 0 {
		return true
	}
	c := newConfinement(of, of(tables[0].Relation).Colocation)
	c.findValue = true
	c.propagate(q)
	return !slices.ContainsFunc(tables, func(t *logical.TableRef) bool { return !c.tables[t] })
}

// ShardCut describes how a query on a distributed table is divided into one fragment for each shard group, the set of
// nodes that stores some of the table's buckets. The embedded Cut has no Bounds. Its Mention and Column are used only
// if the query is divided by a join key (see Exchange.Divided).
type ShardCut struct {
	Cut
	// Restricted lists the tables of which each fragment reads only the rows in its own shard group: the divided table,
	// and the co-located tables that are joined to it on their distribution columns.
	Restricted []types.OID
	// Columns are the query's columns that equal the divided table's distribution column wherever they are not null.
	// Conditions are the predicates that hold for all rows that affect the result, and that any node can evaluate.
	Columns    map[expr.ColumnID]bool
	Conditions []expr.Expr
	Exchange   *Exchange // or nil

	divided *logical.TableRef // set if the query is divided by a join key of this table
}

// ByShards plans to run a query as one fragment for each shard group. It divides the largest distributed table whose
// rows each contribute to the result independently of its other rows, and returns nil if there is no such table. The
// callbacks return a table's distribution and its number of rows.
func ByShards(q *logical.Query, of Distributions, rows func(*desc.Relation) float64,
	functions *function.Registry) (best *ShardCut) {
	tables, _ := References(q)
	d := refVisitor{where: func(m divisibleRef) expr.Expr {
		if n := rows(m.Relation); best == nil || n > best.Rows {
			if cut := shardCut(q, m, tables, of, functions); cut != nil {
				best, cut.Rows = cut, n
			}
		}
		return nil
	}}
	d.query(q, nil)
	return best
}

func shardCut(q *logical.Query, m divisibleRef, tables []*logical.TableRef, of Distributions,
	functions *function.Registry) *ShardCut {
	d := of(m.Relation)
	cut := &ShardCut{Cut: Cut{Table: m.Relation.OID, GroupsDisjoint: true}}
	if d.Whole {
		return cut
	}
	column := m.column(d.Column)
	if d.Column == 0 || column == nil {
		return nil
	}
	same := &equivalenceClass{columns: map[expr.ColumnID]bool{column.ID: true}}
	if hasOrder(column.T, functions) {
		same = classOf(column, m.in, functions)
	}
	if slices.ContainsFunc(m.within, func(around *logical.Query) bool { return !groupedBy(around, same) }) {
		return nil
	}
	cut.GroupsDisjoint = !q.Grouped || groupedBy(q, same)
	c := newConfinement(of, d.Colocation)
	c.tables[m.TableRef], c.columns[column.ID] = true, true
	c.propagate(q)
	cut.Columns = c.columns
	cut.Conditions = slices.DeleteFunc(slices.Concat(expr.Conjuncts(m.in.Where), expr.Conjuncts(q.Where)),
		func(e expr.Expr) bool { return !exprShippable(e) })
	for _, t := range tables { // a restriction applies to storages, and so to all references that may share one
		sels := func(other *logical.TableRef) bool {
			return !c.tables[other] && (other.Relation.OID == t.Relation.OID ||
				t.Relation.Partition != nil && other.Relation.Parents != nil ||
				other.Relation.Partition != nil && t.Relation.Parents != nil)
		}
		if !slices.ContainsFunc(tables, sels) && !slices.Contains(cut.Restricted, t.Relation.OID) {
			cut.Restricted = append(cut.Restricted, t.Relation.OID)
		}
	}
	if !slices.Contains(cut.Restricted, cut.Table) {
		return nil
	}
	return cut
}
