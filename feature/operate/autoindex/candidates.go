package autoindex

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/introspect"
	"datapunk/sql/logical"
	"datapunk/types/format"
	"datapunk/types/vector"
)

const (
	maxKeys      = 3  // of an index
	maxProposals = 40 // for one table reference
	maxStatuses  = 32 // values of a column that a predicate compares
	maxOrigins   = 16 // of a column of a set operation
)

// key is a column of a table reference, or an indexable expression over one.
type key struct {
	of      *usage
	sql     string
	options string // operator class or ordering
}

// proposal is a candidate that is not yet bound.
type proposal struct {
	method    string
	keys      []key
	predicate string // of a partial index
}

// computed returns the text of the predicate and the expression keys.
func (p proposal) computed() string {
	text := p.predicate
	for _, k := range p.keys {
		if strings.HasPrefix(k.sql, "(") {
			text += k.sql
		}
	}
	return text
}

func (p proposal) ddl(c catalog.Snapshot) string {
	keys := sliceutil.Map(p.keys, func(k key) string { return k.sql + k.options })
	ddl := "CREATE INDEX ON " + ext.QualifiedName(c, p.keys[0].of.table) + " USING " + p.method + " (" + strings.Join(keys, ", ") + ")"
	if p.predicate != "" {
		ddl += " WHERE " + p.predicate
	}
	return ddl
}

// usage is how a query searches one table reference.
type usage struct {
	table     *desc.Relation
	equal     []key   // to a constant or parameter
	joined    []key   // equal to another table's column
	ordered   [][]key // ranges, sort orders and groupings
	contained []key   // operands of containment, overlap and text search
	matched   []key   // with a pattern; they have the operator class of trigrams
	filters   []filter
}

// filter is a condition that can be the predicate of a partial index.
type filter struct {
	sql     string
	operand key
}

// partial returns the indexes whose predicate is all of the filters, or one of them. An operand that it fixes is no key.
func (u *usage) partial(full []proposal) (list []proposal) {
	sets := [][]filter{u.filters}
	for i := 0; len(u.filters) > 1 && i < min(len(u.filters), maxKeys); i++ {
		sets = append(sets, u.filters[i:i+1])
	}
	for _, set := range sets {
		conditions := sliceutil.Map(set, func(f filter) string { return f.sql })
		if slices.Sort(conditions); conditions == nil {
			continue
		}
		predicate := strings.Join(conditions, " AND ")
		list = append(list, proposal{"btree", []key{set[0].operand}, predicate})
		for _, p := range full {
			if p.predicate = predicate; !slices.ContainsFunc(set, func(f filter) bool {
				return slices.ContainsFunc(p.keys, func(k key) bool { return k.sql == f.operand.sql })
			}) {
				list = append(list, p)
			}
		}
	}
	return list[:min(len(list), maxProposals)]
}

// proposals combines equality keys with one range or order behind them. Narrow ones come first, and so win ties.
func (u *usage) proposals() (list []proposal) {
	for _, k := range u.contained {
		list = append(list, proposal{method: "gin", keys: []key{k}}, proposal{method: "gist", keys: []key{k}})
	}
	for _, k := range u.matched {
		list = append(list, proposal{method: "gin", keys: []key{k}})
	}
	prefixes := [][]key{nil, u.equal, u.joined}
	for _, k := range slices.Concat(u.equal, u.joined) {
		prefixes = append(prefixes, []key{k}, append([]key{k}, u.equal...))
	}
	for _, prefix := range prefixes[:min(len(prefixes), maxProposals)] {
		for _, suffix := range append([][]key{nil}, u.ordered[:min(len(u.ordered), maxProposals)]...) {
			var keys []key
			for _, k := range slices.Concat(prefix, suffix) {
				if len(keys) < maxKeys && !slices.ContainsFunc(keys, func(other key) bool { return other.sql == k.sql }) {
					keys = append(keys, k)
				}
			}
			if keys != nil && !slices.ContainsFunc(list, func(p proposal) bool { return p.method == "btree" && slices.Equal(p.keys, keys) }) {
				list = append(list, proposal{method: "btree", keys: keys})
			}
		}
	}
	slices.SortStableFunc(list, func(a, b proposal) int { return cmp.Compare(len(a.keys), len(b.keys)) })
	list = list[:min(len(list), maxProposals)]
	return append(list, u.partial(list)...)
}

// extractor finds the usages of a query.
type extractor struct {
	*analysis
	names   deparse.Names
	params  []*vector.Vector
	usages  []*usage
	origins map[expr.ColumnID][]origin // of the columns of tables and subqueries
	columns map[expr.ColumnID]string   // the names of the tables' columns
}

// propose returns the indexes that might help a query. Its plan adds the conditions that the optimizer has derived.
func (a *analysis) propose(q *query, p *plan.Plan) (list []proposal) {
	x := extractor{analysis: a, params: q.params, origins: map[expr.ColumnID][]origin{}, columns: map[expr.ColumnID]string{}}
	err := engine.SessionOf(a.own).Inspect(a.catalog, func(inspector introspect.Inspector) error {
		x.names = inspector.Names(a.catalog)
		x.query(q.query)
		eachScan(p, func(s *plan.Scan) {
			x.conditions(s.Predicates...)
			x.filters(s.Predicates)
		})
		return nil
	})
	for i := 0; err == nil && i < len(x.usages); i++ {
		list = append(list, x.usages[i].proposals()...)
	}
	return list
}

func (x *extractor) query(q *logical.Query) {
	for _, cte := range q.CTEs {
		x.query(cte.Query)
	}
	if q.Change != nil {
		if x.from(q.Change.Table); q.Change.Source != nil {
			x.query(q.Change.Source)
		}
	}
	x.from(q.From...)
	x.targets(q)
	x.conditions(q.Where)
	x.orders(q)
	logical.Expressions(q, func(e expr.Expr) { expr.Walk(e, x.nested) }, func(*logical.Query) {})
}

// nested handles subqueries, min and max.
func (x *extractor) nested(e expr.Expr) bool {
	switch e := e.(type) {
	case *expr.Subquery:
		x.query(e.Query.(*logical.Query))
		x.conditions(e.Tests...)
	case *expr.Aggregate:
		if e.Func.Name == "min" || e.Func.Name == "max" {
			x.order(ascending(e.Args))
		}
	}
	return true
}

func (x *extractor) from(items ...logical.FromItem) {
	for _, item := range items {
		switch f := item.(type) {
		case *logical.TableRef:
			x.table(f)
		case *logical.Join:
			x.from(f.Left, f.Right)
			x.conditions(f.On)
		case *logical.SubqueryRef:
			x.query(f.Query)
			x.alias(f.Cols, f.Query)
		case *logical.CTERef:
			x.alias(f.Cols, f.CTE.Query)
		}
	}
}

func (x *extractor) table(ref *logical.TableRef) {
	u := &usage{table: x.catalog.Relation(ref.Relation.OID)}
	if u.table == nil || u.table.OID < desc.FirstUser || !u.table.HasRows() {
		return
	}
	x.usages = append(x.usages, u)
	for _, c := range ref.Cols {
		if c.Number > 0 {
			x.columns[c.ID] = u.table.ColumnName(c.Number)
			x.origins[c.ID] = []origin{{u, &expr.Column{Typing: expr.Of(x.catalog.Type(u.table.Columns[c.Number-1].Type)), ID: c.ID}}}
		}
	}
}

func (x *extractor) alias(cols []logical.Col, q *logical.Query) {
	for i := range min(len(cols), len(q.Targets)) {
		x.origins[cols[i].ID] = x.origins[q.Targets[i].ID]
	}
}

func (x *extractor) targets(q *logical.Query) {
	if q.SetOp == nil {
		for _, t := range q.Targets {
			x.origins[t.ID] = x.resolve(t.Expr)
		}
		return
	}
	for _, arm := range []*logical.Query{q.SetOp.Left, q.SetOp.Right} {
		if arm == nil {
			continue
		}
		x.query(arm)
		for i := range min(len(q.Targets), len(arm.Targets)) {
			all := slices.Concat(x.origins[q.Targets[i].ID], x.origins[arm.Targets[i].ID])
			x.origins[q.Targets[i].ID] = all[:min(len(all), maxOrigins)]
		}
	}
}

func (x *extractor) operator(call *expr.Call) string {
	if op := x.session.Env().Functions.Operator(call.Operator); op != nil {
		return op.Name
	}
	return ""
}

func (x *extractor) conditions(list ...expr.Expr) {
	for _, e := range list {
		switch e := e.(type) {
		case *expr.And:
			x.conditions(e.Args...)
		case *expr.Or:
			x.conditions(e.Args...)
		case *expr.Column:
			x.comparison(e, "=", nil)
		case *expr.Not:
			x.comparison(e.Arg, "=", nil)
		case *expr.IsNull:
			x.comparison(e.Arg, map[bool]string{false: "=", true: "<"}[e.Not], nil)
		case *expr.BoolTest:
			x.comparison(e.Arg, "=", nil)
		case *expr.AnyAll:
			x.comparison(e.Call.Args[0], x.operator(e.Call), e.Array)
		case *expr.RowCompare:
			left, _ := e.Sides()
			x.order(ascending(left))
		case *expr.Call:
			if len(e.Args) == 2 {
				x.pattern(e.Args[0], x.operator(e))
				x.comparison(e.Args[0], x.operator(e), e.Args[1])
				x.comparison(e.Args[1], x.operator(e), e.Args[0])
			}
		}
	}
}

// pattern notes the operand of LIKE, ILIKE or a regular expression. Nothing installs pg_trgm unasked, since that would make a
// migration's own CREATE EXTENSION fail.
func (x *extractor) pattern(operand expr.Expr, operator string) {
	if !slices.Contains([]string{"~~", "~~*", "~", "~*"}, operator) {
		return
	}
	installed, _ := x.catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: "pg_trgm"}).(*desc.Extension)
	for _, k := range x.keys(operand) {
		if installed != nil {
			k.options = " " + format.QuoteIdent(x.catalog.Schema(installed.Schema).Name) + ".gin_trgm_ops"
			k.of.matched = sliceutil.AppendUnique(k.of.matched, k)
		} else if x.lacksTrigrams != nil {
			*x.lacksTrigrams = true
		}
	}
}

// filters notes those of a scan's conditions that test a boolean or for null, or compare a status with constants.
func (x *extractor) filters(conditions []expr.Expr) {
	for _, condition := range conditions {
		var operand expr.Expr
		compared := false
		switch e := condition.(type) {
		case *expr.Column:
			operand = e
		case *expr.Not:
			operand = e.Arg
		case *expr.IsNull:
			operand = e.Arg
		case *expr.BoolTest:
			operand = e.Arg
		case *expr.AnyAll:
			operand, compared = e.Call.Args[0], true
		case *expr.Call:
			if operator := x.operator(e); (operator == "=" || operator == "<>") && len(e.Args) == 2 {
				operand, compared = e.Args[0], true
			}
		}
		if compared && x.infallible { // the constant would make ALTER COLUMN TYPE fail, as when an enum is replaced
			continue
		}
		if whole, operands := x.keys(condition), x.keys(operand); len(whole) == 1 && len(operands) == 1 && (!compared || x.hasFewValues(operand)) {
			whole[0].of.filters = sliceutil.AppendUnique(whole[0].of.filters, filter{whole[0].sql, operands[0]})
		}
	}
}

// hasFewValues reports whether an expression is a column like a status. Samples of an ID may have one value by chance.
func (x *extractor) hasFewValues(e expr.Expr) bool {
	origins := x.resolve(expr.StripImplicitCasts(e))
	if len(origins) != 1 {
		return false
	}
	table := origins[0].of.table
	column, ok := origins[0].Expr.(*expr.Column)
	if !ok {
		return false
	}
	stats := x.session.TableStatistics(x.catalog).Table(table.OID)
	if stats == nil {
		return false
	}
	c := stats.Columns[table.Number(x.columns[column.ID])]
	return c != nil && c.DistinctOf(stats.Rows) <= maxStatuses
}

// comparison notes the left operand of an operator. other is nil for a constant.
func (x *extractor) comparison(operand expr.Expr, operator string, other expr.Expr) {
	for _, k := range x.keys(operand) {
		switch u := k.of; operator {
		case "=":
			if other != nil && expr.Mentions(other, func(expr.ColumnID) bool { return true }) {
				u.joined = sliceutil.AppendUnique(u.joined, k)
			} else {
				u.equal = sliceutil.AppendUnique(u.equal, k)
			}
		case "<", "<=", ">", ">=":
			u.ordered = append(u.ordered, []key{k})
		case "~~", "^@":
			u.ordered = append(u.ordered, []key{k}, []key{{u, k.sql, " text_pattern_ops"}})
		case "@>", "<@", "&&", "@@", "@?", "?", "?|", "?&":
			u.contained = sliceutil.AppendUnique(u.contained, k)
		}
	}
}

func ascending(list []expr.Expr) []expr.Order {
	return sliceutil.Map(list, func(e expr.Expr) expr.Order { return expr.Order{Expr: e} })
}

func (x *extractor) orders(q *logical.Query) {
	target := func(i int) expr.Expr { return &expr.Column{ID: q.Targets[i].ID} }
	var sorted, distinct []expr.Order
	for _, s := range q.OrderBy {
		sorted = append(sorted, expr.Order{Expr: target(s.Target), Desc: s.Desc, NullsFirst: s.NullsFirst})
	}
	for i := 0; q.Distinct && i < len(q.Targets); i++ {
		distinct = append(distinct, expr.Order{Expr: target(i)})
	}
	x.order(sorted)
	x.order(distinct)
	x.order(ascending(q.GroupBy))
	for _, w := range q.Windows {
		x.order(append(ascending(w.Partition), w.Order...))
	}
}

// order notes each prefix of a sort order that lies in one table. The first key ascends, since an index can be read backwards.
func (x *extractor) order(list []expr.Order) {
	prefixes := map[*usage][]key{}
	for i, o := range list[:min(len(list), maxKeys)] {
		for _, k := range x.keys(o.Expr) {
			if len(prefixes[k.of]) == i {
				k.options = ordering(o.Desc != list[0].Desc, o.NullsFirst != list[0].Desc)
				prefixes[k.of] = append(slices.Clip(prefixes[k.of]), k)
				k.of.ordered = append(k.of.ordered, prefixes[k.of])
			}
		}
	}
}

func ordering(descending, nullsFirst bool) string {
	switch {
	case descending && nullsFirst:
		return " DESC"
	case descending:
		return " DESC NULLS LAST"
	case nullsFirst:
		return " NULLS FIRST"
	}
	return ""
}
