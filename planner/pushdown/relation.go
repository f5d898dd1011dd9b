package pushdown

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/textutil"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/remotesql"
	"datapunk/types"
	"datapunk/types/vector"
)

// relation holds the clauses of a remote SELECT under construction, and the work that remains to be done locally.
type relation struct {
	from           string
	joined         bool // from needs parentheses as the right side of a join
	where, groupBy []string
	grouped        bool
	order          []plan.SortKey
	limit, lock    string
	columns        remotesql.Scope

	// computed has the defining expressions of the subtree's output columns that the remote query does not provide.
	// They are evaluated locally, and translated to SQL only where a remote clause such as WHERE references them.
	computed map[expr.ColumnID]expr.Expr
	// kept are the conditions that could not be translated, with the reasons. They are tested locally on the remote
	// rows.
	kept []plan.LocalStep

	// target reports whether from is the table that a pushed-down UPDATE or DELETE modifies. using then lists the
	// tables that are joined to it, for the clause UPDATE … FROM or DELETE … USING.
	target bool
	using  []string

	unsorted bool // the subtree's rows have an order that this query does not give them
	product  bool // it has a join without conditions, whose inputs are cheaper to transfer
	small    bool // the result is known to have few rows (fdw.Query.Small)
}

func newRelation() *relation {
	return &relation{columns: remotesql.Scope{}, computed: map[expr.ColumnID]expr.Expr{}}
}

// translator translates one plan subtree into remote SQL. Once Refusal is set, its results must be discarded.
type translator struct {
	remotesql.Generator
	pass    *Pass
	scans   []*plan.ForeignScan
	aliases int
	counts  []expr.Expr
	direct  bool // a whole UPDATE or DELETE is being translated (modifyDirectly)
	// marked are the remote columns from which the row mark is built, the value that identifies a row of the table
	// being updated or deleted from. That table's scan is the first in scans.
	marked []expr.ColumnID
}

func (t *translator) newAlias() string {
	t.aliases++
	return "r" + strconv.Itoa(t.aliases)
}

func reference(c plan.Column) *expr.Column {
	return &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name}
}

// maxExprNodes limits the size to which inline may grow an expression by substituting column definitions.
const maxExprNodes = 5000

// inline replaces the references in e to r's computed columns by their defining expressions, so that e uses only remote
// columns and can be translated.
func (t *translator) inline(r *relation, e expr.Expr) expr.Expr {
	inlined := expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
		switch n := e.(type) {
		case *expr.Column:
			return r.computed[n.ID]
		case *expr.Subquery: // must not be copied: Plan.Subplans is keyed by its address
			if expr.Mentions(n, func(id expr.ColumnID) bool { return r.computed[id] != nil }) {
				t.Refuse("it has a subquery")
			}
			return n
		}
		return nil
	})
	if inlined != e && expr.HasMoreNodes(inlined, maxExprNodes) {
		t.Refuse("an expression is too large")
		return e
	}
	return inlined
}

func (t *translator) selectSQL(r *relation, list []string, sorted bool) string {
	var keys []string
	for _, k := range r.order {
		if sorted && r.columns.UsedBy(k.Expr) {
			keys = append(keys, t.SortKey(k.Expr, r.columns, k.Desc, k.NullsFirst))
		}
	}
	nothing := "NULL"
	if r.grouped {
		nothing = "count(*)"
	}
	return "SELECT " + cmp.Or(strings.Join(list, ", "), nothing) + " FROM " + r.from +
		textutil.Clause(" WHERE ", r.where, " AND ") +
		textutil.Clause(" GROUP BY ", r.groupBy, ", ") + textutil.Clause(" ORDER BY ", keys, ", ") + r.limit + r.lock
}

// nest wraps the SELECT built so far in a subquery, and makes r a new SELECT from that subquery, to which further
// clauses can be added.
func (t *translator) nest(r *relation) {
	if r.target {
		t.Refuse("the target is within a subquery")
	}
	alias, outer := t.newAlias(), remotesql.Scope{}
	var list []string
	for i, id := range slices.Sorted(maps.Keys(r.columns)) {
		c, name := r.columns[id], "c"+strconv.Itoa(i+1)
		list = append(list, c.Name+" AS "+name)
		c.Name, c.Lookup, c.Indexed = alias+"."+name, nil, false
		outer[id] = c
	}
	from := "(" + t.selectSQL(r, list, r.limit != "") + ") " + alias
	r.from, r.columns, r.joined = from, outer, false
	r.where, r.groupBy, r.grouped, r.limit, r.lock = nil, nil, false, "", ""
}

// flatten wraps a relation with GROUP BY or LIMIT in a subquery, so that more clauses can be added.
func (t *translator) flatten(r *relation) {
	if r.grouped || r.limit != "" {
		t.nest(r)
	}
}

// derived describes a remote column that is not a table column, but is computed by the given SQL text, the translation
// of e.
func derived(sql string, e expr.Expr) remotesql.Column {
	return remotesql.Column{RemoteColumn: fdw.RemoteColumn{Name: sql}, Field: fdw.Field{Type: e.Type(), Mod: -1}}
}

// finish builds the foreign scan that replaces subtree n by the remote query r, or returns nil if the pushdown was
// refused. Output columns that are not in used are not fetched, and are returned as nulls.
func (t *translator) finish(n plan.Node, r *relation, used columnSet) *plan.ForeignScan {
	if t.checkOrder(r); r.product {
		t.Refuse("a cross join would transfer more rows than its inputs")
	}
	if t.Refusal != "" {
		return nil
	}
	scan := t.replacement(n)
	query := &scan.Remote.Rows.Query
	query.Small, query.Locks, scan.NotPushed = r.small, scan.Lock != nil, r.kept
	t.setSQL(scan, n, t.selectSQL(r, t.outputs(scan, r, used), true))
	return scan
}

// outputs decides which remote columns scan has to fetch, and returns them as the remote select list. It also sets the
// filters and expressions that turn the fetched rows into the scan's output locally.
func (t *translator) outputs(scan *plan.ForeignScan, r *relation, used columnSet) []string {
	remote, fetched := scan.Remote, columnSet{}
	for _, c := range scan.Out {
		var e expr.Expr = expr.NullConst(c.T)
		if used == nil || used[c.ID] {
			e = t.inline(r, reference(c))
		}
		remote.Exprs = append(remote.Exprs, e)
		expr.Columns(e, fetched)
	}
	for _, k := range r.kept {
		remote.Filter = append(remote.Filter, k.Cond)
		expr.Columns(k.Cond, fetched)
	}
	for _, id := range t.marked {
		delete(fetched, id)
	}
	rows := remote.Rows
	var list []string
	for _, id := range slices.Concat(t.marked, slices.Sorted(maps.Keys(fetched))) {
		if c, ok := r.columns[id]; ok {
			list, rows.Query.Fields = append(list, fdw.Expand(c.Fetch, c.Name)), append(rows.Query.Fields, c.Field)
			rows.Out = append(rows.Out,
				plan.Column{ID: id, Typing: expr.Of(c.Field.Type), Name: cmp.Or(c.Field.Column, c.Name)})
		}
	}
	if first := t.scans[0]; t.marked != nil {
		rows.Marked, rows.MarkFields, rows.Out = first.Table.OID, len(t.marked),
			append(rows.Out, first.Out[len(first.Out)-1])
	}
	return list
}

func (t *translator) checkOrder(r *relation) {
	if r.unsorted {
		t.Refuse("the plan relies on the order of its input")
	}
}

func (t *translator) replacement(n plan.Node) *plan.ForeignScan {
	scan := *t.scans[0]
	scan.Out, scan.Est, scan.Filter, scan.Pushed = n.Output(), *n.Estimate(), nil, nil
	scan.Remote = &plan.Remote{Scans: t.scans,
		Rows: &plan.RemoteRows{Source: scan.Wrapper.(fdw.SQLSource), Dialect: t.Dialect,
			Query: fdw.Query{Table: scan.Foreign, User: scan.Ref.User}, Counts: t.counts}}
	return &scan
}

// setSQL sets the remote query of a replacing scan. If the query has parameters, the replaced subtree is kept as a
// local fallback.
func (t *translator) setSQL(scan *plan.ForeignScan, replaced plan.Node, sql string) {
	rows := scan.Remote.Rows
	if rows.Query.SQL, rows.Params = t.Parameters(sql); rows.Params == nil || t.Refusal != "" {
		return
	}
	scan.Remote.Local = replaced
	for _, leaf := range t.scans {
		whole := t.pass.newTranslator()
		r := whole.table(leaf)
		for _, cond := range leaf.Filter {
			r.kept = append(r.kept, plan.LocalStep{Cond: cond})
		}
		leaf.Fallback = whole.finish(leaf, r, nil).Remote
	}
}

// constantCount returns the value of a constant LIMIT or OFFSET.
func constantCount(e expr.Expr) (int64, bool) {
	if c, ok := e.(*expr.Const); ok && c.T == types.Int8 && !c.Value.Null(0) {
		return vector.Of[int64](c.Value)[0], true
	}
	return 0, false
}
