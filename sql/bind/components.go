package bind

import (
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// The components of a Binder. Each owns the state of one job, and embeds pointers to the components that it uses, all
// of which are declared before it. None of them can reach the Binder's queries and expressions.

// reporter raises errors and notices with positions in the text that is being bound, and enforces the limits on nesting.
type reporter struct {
	*Options
	sql       string // the whole text, for positions
	stored    bool   // the text is a stored definition, whose names are OID tokens
	viewDepth int    // the number of views and other definitions that enclose the text
	copying   int    // the number of WITH queries that are being bound again, one within another
	expansion *expansionSize
}

// namespace resolves the names of schemas, relations, types, collations, functions and operators along the search path,
// and prints type names, like PostgreSQL's namespace.c and parse_type.c.
type namespace struct {
	*Options
	*reporter
	shownPath []types.OID // the search path by which errors name types, if it is not SearchPath
}

// accessTracker records the relations that a statement must lock, and the privileges that it needs.
type accessTracker struct {
	*Options
	*reporter
	caller       types.OID // User, also while the query of a view is bound as its owner
	useList      []logical.Use
	uses         map[types.OID]int // the index of each relation in useList
	needs        *needs
	defining     bool // the statement stores its queries and does not run them
	definesQuery bool // it defines a view, rule, function or policy
}

// columnTable allocates column IDs, resolves column references in scopes, and records where each column comes from.
type columnTable struct {
	*Options
	*reporter
	nextID     expr.ColumnID
	home       byColumn[*query]                 // the query that each column belongs to
	noted      []note                           // the columns marked as outer references, in order, so that marks can be undone
	outerAt    map[expr.ColumnID]int32          // the position of the first outer reference to a column
	ofRelation byColumn[relationColumn]         // the columns of relations in FROM, for privileges
	shown      map[expr.ColumnID]logical.Target // subquery columns that are table columns, for RowDescription
}

// collator derives the collations of expressions, like PostgreSQL's parse_collate.c.
type collator struct {
	*Options
	*reporter
	*namespace
	collates map[expr.Expr]bool // see isExplicitCollation
}

// overloadResolver chooses among functions, operators and casts by argument types, and resolves polymorphic and common
// types, like PostgreSQL's parse_func.c and parse_oper.c.
type overloadResolver struct {
	*Options
	*reporter
	*namespace
	*accessTracker
	called   *pg.FuncCall                     // the call of the CALL statement that is being bound, or nil
	compared map[expr.Expr]*function.Operator // see storedCompared
}

// coercer converts expressions to other types and infers the types of parameters, like PostgreSQL's parse_coerce.c.
type coercer struct {
	*Options
	*reporter
	*namespace
	*accessTracker
	*collator
	*overloadResolver
	pending  pendingTables
	params   []*types.Type
	inlining []*function.Func // the SQL functions whose bodies enclose the text
}

// pendingTables resolves a regclass literal that names a table which is not yet in the catalog.
type pendingTables interface {
	newTable(name string) (oid types.OID, found bool, err error)
}

func (b *Binder) newTable(name string) (types.OID, bool, error) {
	if b.Creating == nil || b.Itself == nil {
		return 0, false, nil
	}
	found, err := b.Itself(b.Creating, name) // which may assign the OID
	return b.Creating.OID, found, err
}

// link points the components at each other, and at the Binder's options.
func (b *Binder) link() {
	o, rp, ns, ac := &b.Options, &b.reporter, &b.namespace, &b.accessTracker
	ct, cl, rs, co := &b.columnTable, &b.collator, &b.overloadResolver, &b.coercer
	rp.Options = o
	ns.Options, ns.reporter = o, rp
	ac.Options, ac.reporter = o, rp
	ct.Options, ct.reporter = o, rp
	cl.Options, cl.reporter, cl.namespace = o, rp, ns
	rs.Options, rs.reporter, rs.namespace, rs.accessTracker = o, rp, ns, ac
	co.Options, co.reporter, co.namespace, co.accessTracker, co.collator = o, rp, ns, ac, cl
	co.overloadResolver, co.pending = rs, b
}

// fork returns a shallow copy of the binder for a nested text, such as a view's query or a function's body. The caller
// may change its options and fields, and copies back what must outlive it.
func (b *Binder) fork() *Binder {
	inner := new(*b)
	inner.link()
	return inner
}
