// Package remotesql writes expressions in the SQL of foreign servers. It refuses whatever the server could evaluate differently.
//
// A subexpression without remote columns is evaluated locally and becomes a parameter. Its placeholder is its index between two zero
// bytes, which no name or literal contains; Substitute replaces it by a literal.
package remotesql

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/format"
)

// Column is a column in the FROM clause of a remote query.
type Column struct {
	fdw.RemoteColumn // with a qualified Name
	Field            fdw.Field
}

// Scope has the remote columns that an expression may use.
type Scope map[expr.ColumnID]Column

// UsedBy reports whether an expression references one of the columns.
func (s Scope) UsedBy(e expr.Expr) bool {
	return expr.Mentions(e, func(id expr.ColumnID) bool { _, ok := s[id]; return ok })
}

// Plain returns the remote column that an expression is, apart from relabelling.
func (s Scope) Plain(e expr.Expr) (Column, bool) {
	switch n := e.(type) {
	case *expr.Cast:
		if n.Method == expr.Relabel || n.Method == expr.Widen {
			return s.Plain(n.Arg)
		}
	case *expr.Column:
		c, ok := s[n.ID]
		return c, ok
	}
	return Column{}, false
}

// Generator writes the expressions of one statement.
type Generator struct {
	Dialect    fdw.Dialect
	Extensions []string
	Catalog    catalog.Snapshot
	Functions  *function.Registry
	// Fold evaluates constant subexpressions.
	Fold func(expr.Expr) expr.Expr
	// Leakproof restricts it to leakproof functions: the server does not keep the order of conditions that a security barrier needs.
	Leakproof bool
	// Refusal is the first reason why something could not be written. While it is set, all results are meaningless.
	Refusal string

	params []expr.Expr
}

// Refuse sets Refusal and returns "".
func (g *Generator) Refuse(why string, args ...any) string {
	if g.Refusal == "" {
		g.Refusal = fmt.Sprintf(why, args...)
	}
	return ""
}

// Volatile reports whether an expression has to be evaluated for each row.
func Volatile(e expr.Expr) (found bool) {
	expr.Walk(e, func(e expr.Expr) bool {
		sub, ok := e.(*expr.Subquery)
		found = found || ok && !sub.Query.(*logical.Query).Effects().Repeatable() ||
			expr.NodeCalls(e, func(f *function.Func) bool { return f.Volatility == function.Volatile || f.ReturnsSet })
		return !found
	})
	return found
}

// Expr writes an expression.
func (g *Generator) Expr(e expr.Expr, s Scope) string {
	if g.Refusal != "" {
		return ""
	}
	if !s.UsedBy(e) && !Volatile(e) {
		return g.value(e)
	}
	switch n := e.(type) {
	case *expr.Column:
		c := s[n.ID]
		if c.Opaque != "" {
			return g.Refuse("%s", c.Opaque)
		}
		return fdw.Expand(c.Value, c.Name)
	case *expr.And:
		return "(" + g.list(n.Args, s, " AND ") + ")"
	case *expr.Or:
		return "(" + g.list(n.Args, s, " OR ") + ")"
	case *expr.Not:
		return "(NOT " + g.Expr(n.Arg, s) + ")"
	case *expr.IsNull:
		if n.Arg.Type().BaseType().Kind != types.Composite {
			return "(" + g.Expr(n.Arg, s) + is(n.Not) + "NULL)"
		}
	case *expr.BoolTest:
		return "(" + g.Expr(n.Arg, s) + is(n.Not) + [...]string{expr.True: "TRUE", expr.False: "FALSE", expr.Unknown: "NULL"}[n.Want] + ")"
	case *expr.Coalesce:
		g.checkComputed(n.T)
		if len(n.Args) == 1 { // SQLite needs two
			return g.Expr(n.Args[0], s)
		}
		return "COALESCE(" + g.list(n.Args, s, ", ") + ")"
	case *expr.Case:
		return g.caseExpr(n, s)
	case *expr.Subquery:
		return g.Refuse("it has a subquery")
	}
	if g.Leakproof && leaks(e) {
		return g.Refuse("it is not leakproof, and the statement has a security barrier")
	}
	if g.Dialect == fdw.PostgreSQL {
		return g.postgres(e, s)
	}
	return g.portable(e, s)
}

func leaks(e expr.Expr) bool {
	cast, ok := e.(*expr.Cast)
	_, subscript := e.(*expr.Subscript)
	array, _ := e.(*expr.Array)
	return subscript || array != nil && array.Nested || ok && cast.Method != expr.Relabel && cast.Method != expr.Widen ||
		expr.NodeCalls(e, func(f *function.Func) bool { return !f.Leakproof })
}

func is(not bool) string {
	if not {
		return " IS NOT "
	}
	return " IS "
}

func (g *Generator) list(list []expr.Expr, s Scope, separator string) string {
	return textutil.Join(list, separator, func(e expr.Expr) string { return g.Expr(e, s) })
}

func (g *Generator) unknownExpr() string {
	return g.Refuse("this kind of expression is not translated")
}

func (g *Generator) caseExpr(n *expr.Case, s Scope) string {
	g.checkComputed(n.T)
	sql := "CASE"
	for _, w := range n.Whens {
		if n.Arg != nil {
			call, ok := w.Cond.(*expr.Call)
			if !ok || len(call.Args) != 2 {
				return g.unknownExpr()
			}
			test := *call
			test.Args = []expr.Expr{expr.RewriteDown(call.Args[0], func(e expr.Expr) expr.Expr {
				if _, ok := e.(*expr.CaseValue); ok {
					return n.Arg
				}
				return nil
			}), call.Args[1]}
			w.Cond = &test
		}
		sql += " WHEN " + g.Expr(w.Cond, s) + " THEN " + g.Expr(w.Result, s)
	}
	return "(" + sql + " ELSE " + g.Expr(n.Else, s) + " END)"
}

// Output writes an expression whose value is returned, or used by an outer query.
func (g *Generator) Output(e expr.Expr, s Scope) string {
	if !s.UsedBy(e) {
		g.checkComputed(e.Type())
	}
	return g.Expr(e, s)
}

// Key writes an expression by which rows are grouped, or sorted if ordered is true.
func (g *Generator) Key(e expr.Expr, s Scope, ordered bool) string {
	sql := g.Expr(e, s)
	g.checkType(e.Type().BaseType())
	g.checkCollation(e.Collation())
	if !s.UsedBy(e) {
		return g.Refuse("a key is constant")
	}
	if c, _ := s.Plain(e); c.Long {
		return g.Refuse("%s sorts long values by a prefix", g.Dialect)
	}
	if ordered {
		if g.checkOrder(e.Type(), e.Collation()); g.Dialect == fdw.PostgreSQL {
			return bytewise(sql, e.Type())
		}
	}
	return sql
}

// SortKey writes an item of ORDER BY.
func (g *Generator) SortKey(e expr.Expr, s Scope, desc, nullsFirst bool) string {
	key, direction := g.Key(e, s, true), map[bool]string{false: " ASC", true: " DESC"}
	switch c, _ := s.Plain(e); {
	case g.Dialect != fdw.MySQL:
		return key + direction[desc] + map[bool]string{false: " NULLS LAST", true: " NULLS FIRST"}[nullsFirst]
	case desc == nullsFirst && !c.NotNull: // null is its lowest value
		return key + " IS NULL" + direction[nullsFirst] + ", " + key + direction[desc]
	}
	return key + direction[desc]
}

// Aggregate writes an aggregate call.
func (g *Generator) Aggregate(a *expr.Aggregate, s Scope) string {
	if g.Dialect == fdw.PostgreSQL {
		return g.postgresAggregate(a, s)
	}
	return g.portableAggregate(a, s)
}

// checkCollation refuses a collation under which different strings can be equal.
func (g *Generator) checkCollation(collation types.OID) {
	if collate.Loose(uint32(collation)) {
		g.Refuse("the server may lack the collation")
	}
}

// checkOrder refuses any order of strings but that of code points, which is the only one that every server has. The strings in a
// jsonb value follow the server's default collation.
func (g *Generator) checkOrder(t *types.Type, collation types.OID) {
	if !collate.Bytewise(uint32(collation)) || t.Root() == types.JSONB {
		g.Refuse("the server may lack the collation")
	}
}

func (g *Generator) checkType(t *types.Type) {
	if t.IsArray() {
		t = t.Elem
	}
	if g.Dialect == fdw.PostgreSQL && !g.postgresHas(t) || g.Dialect != fdw.PostgreSQL && g.class(t) == nil {
		g.Refuse("type %s may differ on the server", format.TypeName(t, -1))
	}
}

// value writes an expression that is the same for all rows.
func (g *Generator) value(e expr.Expr) string {
	if g.checkType(e.Type()); g.Refusal != "" {
		return ""
	}
	var sql string
	if c, ok := g.Fold(e).(*expr.Const); ok {
		if sql, ok = Literal(g.Dialect, c.Value, 0); !ok {
			return g.Refuse("%s has no such value", g.Dialect)
		}
	} else {
		sql = "\x00" + strconv.Itoa(len(g.params)) + "\x00"
		g.params = append(g.params, e)
	}
	if _, err := strconv.Atoi(sql); g.Dialect != fdw.PostgreSQL || err == nil && e.Type() == types.Int4 {
		return sql
	}
	return sql + "::" + g.typeName(e.Type())
}

// Parameters returns those that a finished statement uses, and the statement with their indexes.
func (g *Generator) Parameters(sql string) (_ string, used []expr.Expr) {
	sql = Substitute(sql, func(n int) string {
		used = sliceutil.AppendUnique(used, g.params[n])
		return "\x00" + strconv.Itoa(slices.Index(used, g.params[n])) + "\x00"
	})
	return sql, used
}

// Substitute replaces the placeholders of a statement.
func Substitute(sql string, text func(index int) string) string {
	parts := strings.Split(sql, "\x00")
	for i := 1; i < len(parts); i += 2 {
		n, _ := strconv.Atoi(parts[i])
		parts[i] = text(n)
	}
	return strings.Join(parts, "")
}
