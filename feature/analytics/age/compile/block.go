// Package compile translates the reading clauses and the expressions of Cypher to SQL. Errors are raised (feature/analytics/age/raise).
//
// The SQL does not depend on the search path, except where the query calls a user's function. Names and values from the query
// appear in it only quoted. $3 is the map of parameters, and Cypher's null is SQL's.
package compile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/cypher"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// Kind is what a variable is known to hold, as error messages name it.
type Kind string

// The kinds of variables.
const (
	Unknown Kind = ""
	Value   Kind = "a value"
	Vertex  Kind = "a vertex"
	Edge    Kind = "an edge"
	Edges   Kind = "a VLE edge"
	Path    Kind = "a path"
)

// Variable is a name in scope.
type Variable struct {
	Name string
	Kind Kind
	SQL  string // an expression of type agtype
	// table is the alias of the scan that yields it, while that is in scope, and labels are those of its pattern.
	table  string
	labels []string
}

func (v Variable) id() string {
	if v.table != "" {
		return v.table + ".id"
	}
	return call("agtype_to_graphid", v.SQL)
}

func (v Variable) properties() string {
	if v.table != "" {
		return v.table + ".properties"
	}
	return call("age_properties", v.SQL)
}

// Lookup returns the position of the innermost variable of a name, or -1.
func Lookup(scope []Variable, name string) int {
	for i, v := range slices.Backward(scope) {
		if v.Name == name && name != "" {
			return i
		}
	}
	return -1
}

// Block is a SELECT under construction.
type Block struct {
	Scope []Variable
	*statement
	outer []Variable // of the enclosing query, which WITH does not hide
	from  string
	where []string
	// parent is the enclosing block, and sources are the aliases in from.
	parent  *Block
	sources []string
	// first is the first item of from, if that is a subquery which the planner may dissolve.
	first string
	// computed are the expressions that a subquery in from has evaluated, and ungrouped the variables that it has aggregated away.
	computed  []computed
	ungrouped []Variable
}

// statement is what the blocks of one statement share.
type statement struct {
	graph      *Graph
	isBuiltin  func(function string) bool
	aliases    int
	volatile   int // the number of calls so far that may give another result each time
	parameters []string
	memory     budget.Growth
}

// Input is the alias of the FROM item that NewBlock gets.
const Input = "input"

// NewBlock starts a SELECT on a FROM item, which may be empty. isBuiltin knows the SQL functions of the extension.
func NewBlock(g *Graph, isBuiltin func(string) bool, from string, scope []Variable) *Block {
	b := &Block{Scope: slices.Clip(scope), statement: &statement{graph: g, isBuiltin: isBuiltin}}
	if from != "" {
		b.from, b.sources = from+" "+Input, []string{Input}
	}
	return b
}

// UsesParameter reports whether the SQL compiled so far reads a parameter of the query.
func (b *Block) UsesParameter(name string) bool { return slices.Contains(b.parameters, name) }

// nested starts a correlated subquery.
func (b *Block) nested() *Block {
	scope := slices.Clip(b.Scope)
	return &Block{Scope: scope, statement: b.statement, outer: scope, ungrouped: b.ungrouped, parent: b}
}

// eachRow is for a subquery whose compilation began at a value of b.volatile. If that has changed, it returns a true condition that reads
// the current row. SQL would otherwise run the subquery only when a column that it uses changes.
func (b *Block) eachRow(volatile int) (conditions []string) {
	for at := b; at != nil && b.volatile != volatile; at = at.parent {
		if at.first != "" { // its columns may be constants
			at.from, at.first = "(SELECT * FROM "+at.first+" s OFFSET 0)"+strings.TrimPrefix(at.from, at.first), ""
		}
		for _, alias := range at.sources {
			conditions = append(conditions, "pg_catalog.num_nulls("+alias+") OPERATOR(pg_catalog.>=) 0")
		}
	}
	return conditions
}

// and continues a WHERE clause.
func and(conditions []string) string {
	return strings.Join(append([]string{""}, conditions...), " AND ")
}

const (
	null       = "NULL::ag_catalog.agtype"
	maxAliases = 2000
	maxLength  = 64 << 20
)

// alias returns a new alias, which for the sake of EXPLAIN starts with the name of a variable.
func (s *statement) alias(name string) string {
	s.aliases++
	return ext.QuoteName(fmt.Sprintf("%.12s_%d", name, s.aliases))
}

// checked returns a piece of SQL unless the statement has become too large.
func (s *statement) checked(sql string) string {
	if len(sql) > maxLength || s.aliases > maxAliases {
		raise.Errorf(pgerr.StatementTooComplex, "Cypher query is too complex")
	}
	raise.If(s.memory.Add(len(sql)))
	return sql
}

func constant(v any) string {
	if v == nil {
		return null
	}
	return ext.QuoteLiteral(agtype.Text(v)) + "::ag_catalog.agtype"
}

func call(function string, args ...string) string {
	return "ag_catalog." + function + "(" + strings.Join(args, ", ") + ")"
}

func infix(a, op, b string) string { return "(" + a + " OPERATOR(ag_catalog." + op + ") " + b + ")" }

func column(alias string, i int) string { return alias + ".c" + strconv.Itoa(i) }

// join adds an item to FROM, and returns its alias.
func (b *Block) join(item, name string) string {
	alias := b.alias(name)
	if b.from != "" {
		b.from += " CROSS JOIN "
	}
	b.from, b.sources = b.checked(b.from+item+" "+alias), append(b.sources, alias)
	return alias
}

func (b *Block) filter(conditions ...string) { b.where = append(b.where, conditions...) }

// Select returns the block's SQL with some expressions as the columns c0, c1 and so on.
func (b *Block) Select(columns ...string) string {
	var list []string
	for i, c := range columns {
		list = append(list, c+" AS c"+strconv.Itoa(i))
	}
	sql := "SELECT " + strings.Join(list, ", ")
	if b.from != "" {
		sql += " FROM " + b.from
	}
	if b.where != nil {
		sql += " WHERE " + strings.Join(b.where, " AND ")
	}
	return b.checked(sql)
}

// Values returns the SQL of some variables.
func Values(scope []Variable) []string {
	return sliceutil.Map(scope, func(v Variable) string { return v.SQL })
}

// Rebind returns variables that take their values from elsewhere.
func Rebind(scope []Variable, sql func(i int) string) []Variable {
	scope = slices.Clone(scope)
	for i := range scope {
		scope[i].SQL, scope[i].table = sql(i), ""
	}
	return scope
}

func columnsOf(alias string, scope []Variable) []Variable {
	return Rebind(scope, func(i int) string { return column(alias, i) })
}

// restart makes a query the block's only source, and returns its alias.
func (b *Block) restart(sql string) string {
	b.from, b.where, b.sources, b.first = "", nil, nil, "("+sql+")"
	return b.join(b.first, "")
}

func (b *Block) declare(v Variable) {
	if Lookup(b.Scope, v.Name) >= 0 {
		raise.Errorf(pgerr.DuplicateAlias, `duplicate variable "%s"`, v.Name)
	}
	if v.Name != "" {
		b.Scope = append(b.Scope, v)
	}
}

// Result returns the block's SQL with its variables cast to the columns of cypher().
func (b *Block) Result(columns []types.Field) string {
	if len(columns) != len(b.Scope) {
		raise.Errorf(pgerr.DatatypeMismatch, "return row and column definition list do not match")
	}
	list := Values(b.Scope)
	for i, c := range columns {
		if c.Type.Category == 'S' { // a cast to varchar would keep the quotes
			list[i] = call("agtype_to_text", list[i])
		}
		list[i] = fmt.Sprintf("CAST(%s AS %s.%s)", list[i], ext.QuoteName(b.graph.Catalog.Schema(c.Type.Schema).Name), ext.QuoteName(c.Type.Name))
	}
	return b.Select(list...)
}

// Query adds a query that only reads.
func (b *Block) Query(q *cypher.Query) {
	if len(q.Parts) == 1 {
		for _, c := range q.Parts[0] {
			b.Clause(c)
		}
		return
	}
	var sql string
	var scope []Variable
	for i, part := range q.Parts {
		arm := b.nested()
		arm.Query(&cypher.Query{Parts: [][]*cypher.Clause{part}})
		switch {
		case part[len(part)-1].Kind != "RETURN":
			raise.Syntax("each UNION query must end with RETURN")
		case i == 0:
			for _, v := range arm.Scope {
				scope = append(scope, Variable{Name: v.Name})
			}
		case len(arm.Scope) != len(scope):
			raise.Syntax("each UNION query must have the same number of columns")
		case q.All[i-1]:
			sql += " UNION ALL "
		default:
			sql += " UNION "
		}
		sql += arm.Select(Values(arm.Scope)...)
	}
	b.Scope = columnsOf(b.restart(sql), scope)
}

// Clause adds a clause that only reads.
func (b *Block) Clause(c *cypher.Clause) {
	switch volatile := b.volatile; {
	case c.Optional:
		b.optionalMatch(c)
	case c.Kind == "WITH" || c.Kind == "RETURN":
		b.project(c)
	case c.Kind == "MATCH":
		b.Match(c.Patterns, c.Where)
	case c.Kind == "UNWIND":
		list := b.Value(c.Items[0].Expr)
		if conditions := b.eachRow(volatile); conditions != nil {
			list = "CASE WHEN true" + and(conditions) + " THEN " + list + " END"
		}
		b.declare(Variable{Name: c.Items[0].Name, SQL: b.join(call("age_unnest", list), c.Items[0].Name)})
	case c.Subquery != nil:
		inner := b.nested()
		inner.Query(c.Subquery)
		if part := c.Subquery.Parts[0]; part[len(part)-1].Kind != "RETURN" {
			raise.Syntax("a CALL subquery must end with RETURN")
		}
		inner.filter(b.eachRow(volatile)...)
		for _, v := range columnsOf(b.join("LATERAL ("+inner.Select(Values(inner.Scope)...)+")", ""), inner.Scope) {
			b.declare(v)
		}
	case c.Call != nil:
		b.procedure(c)
	default:
		raise.Unsupported("%s is not supported in a subquery or UNION", c.Kind)
	}
}

// procedure compiles CALL of a function, whose one output has the function's name.
func (b *Block) procedure(c *cypher.Clause) {
	inner, volatile := b.nested(), b.volatile
	value := inner.Value(c.Call)
	inner.filter(b.eachRow(volatile)...)
	result := column(b.join("LATERAL ("+inner.Select(value)+")", c.Call.Name), 0)
	if c.Items == nil {
		b.declare(Variable{Name: c.Call.Name, SQL: result})
	}
	for _, item := range c.Items {
		if item.Expr.Op != cypher.Variable || item.Expr.Name != c.Call.Name {
			raise.Errorf(pgerr.UndefinedColumn, "Unknown CALL output")
		}
		b.declare(Variable{Name: item.Name, SQL: result})
	}
	if c.Where != nil {
		b.filter(b.condition(c.Where))
	}
}
