package remotesql

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
)

// firstUnpinned is the end of the OIDs that PostgreSQL assigns by hand, and so of the objects that every server has.
const firstUnpinned = 10000

// shippable reports whether the server has an object.
func (g *Generator) shippable(class, oid types.OID) bool {
	return oid != 0 && oid < firstUnpinned || slices.ContainsFunc(g.Extensions, func(name string) bool {
		e, _ := g.Catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: name}).(*desc.Extension)
		f, _ := g.Catalog.Get(class, oid).(*desc.Function)
		return e != nil && (slices.Contains(e.Members, desc.ID{Class: class, OID: oid}) || f != nil && f.Extension == e.OID)
	})
}

func (g *Generator) postgresHas(t *types.Type) bool {
	return g.shippable(desc.ClassType, t.OID) && t.Kind != types.Pseudo && t.Kind != types.Composite && !format.IsReg(t) &&
		t != types.Money && t != types.Aclitem
}

// qualified relies on a remote search_path of pg_catalog.
func (g *Generator) qualified(schema types.OID, name string) string {
	if schema == types.PgCatalog {
		return name
	}
	return QuoteName(g.Dialect, g.Catalog.Schema(schema).Name) + "." + name
}

func (g *Generator) typeName(t *types.Type) string {
	if t.IsArray() && !t.IsVector() {
		return g.typeName(t.Elem) + "[]"
	}
	return g.qualified(t.Schema, QuoteName(g.Dialect, t.Name))
}

// bytewise gives a value the local order of texts, whatever the remote column's collation is. The cast is for remote enums.
func bytewise(sql string, t *types.Type) string {
	switch {
	case t == types.Text || t == types.Varchar:
		return "(" + sql + `::text COLLATE "C")`
	case t.Collatable():
		return "(" + sql + ` COLLATE "C")`
	}
	return sql
}

// dependsOnLocale reports whether a function classifies characters or changes their case.
func dependsOnLocale(f *function.Func) bool {
	return slices.ContainsFunc([]string{"lower", "upper", "initcap", "iclike", "icnlike", "regex"}, func(part string) bool {
		return strings.Contains(f.Name, part) || strings.Contains(f.Source, part)
	})
}

// ignoresOrder reports whether a function is known not to compare strings by their order.
func ignoresOrder(f *function.Func) bool {
	return strings.HasSuffix(f.Name, "length") ||
		slices.Contains([]string{"strpos", "position", "starts_with", "cardinality", "string_agg", "array_agg"}, f.Name)
}

func (g *Generator) checkFunction(f *function.Func, args []expr.Expr) {
	switch {
	case f.Volatility != function.Immutable || f.ReturnsSet:
		g.Refuse("function %s is not immutable", f.Name)
	case f.Since != 0 || !g.shippable(desc.ClassProc, f.OID):
		g.Refuse("the server may lack function %s", f.Name)
	}
	for _, a := range args {
		g.checkType(a.Type())
		if g.checkCollation(a.Collation()); a.Type().Collatable() && dependsOnLocale(f) {
			g.Refuse("function %s depends on the server's locale", f.Name)
		}
	}
}

// operator checks a call by an operator, and returns that and its first operand.
func (g *Generator) operator(c *expr.Call, s Scope) (op, first string) {
	g.checkFunction(c.Func, c.Args)
	o := g.Functions.Operator(c.Operator)
	if o == nil || !g.shippable(desc.ClassOperator, o.OID) {
		return g.Refuse("the server may lack the operator"), ""
	}
	if op, first = o.Name, g.Expr(c.Args[0], s); slices.Contains([]string{"<", "<=", ">", ">="}, op) {
		g.checkOrder(c.Args[0].Type(), c.InputCollation())
		first = bytewise(first, c.Args[0].Type())
	}
	if o.Schema != types.PgCatalog {
		op = "OPERATOR(" + g.qualified(o.Schema, op) + ")"
	}
	return op, first
}

func (g *Generator) postgres(e expr.Expr, s Scope) string {
	switch n := e.(type) {
	case *expr.Call:
		return g.postgresCall(n, s)
	case *expr.AnyAll:
		op, left := g.operator(n.Call, s)
		return "(" + left + " " + op + map[bool]string{false: " ANY (", true: " ALL ("}[n.All] + g.Expr(n.Array, s) + "))"
	case *expr.Distinct:
		if op, left := g.operator(n.Call, s); op == "=" {
			return "(" + left + is(n.Not) + "DISTINCT FROM " + g.Expr(n.Call.Args[1], s) + ")"
		}
	case *expr.NullIf:
		if op, left := g.operator(n.Call, s); op == "=" {
			return "NULLIF(" + left + ", " + g.Expr(n.Call.Args[1], s) + ")"
		}
	case *expr.Cast:
		return g.postgresCast(n, s)
	case *expr.Array:
		g.checkType(n.T)
		return "ARRAY[" + g.list(n.Elems, s, ", ") + "]"
	case *expr.Subscript:
		if !n.Slice && n.Assign == nil && n.Arg.Type().IsArray() {
			return "((" + g.Expr(n.Arg, s) + ")[" + g.list(n.Upper, s, "][") + "])"
		}
	}
	return g.unknownExpr()
}

func (g *Generator) postgresCast(n *expr.Cast, s Scope) string {
	g.checkType(n.T)
	switch from := n.Arg.Type(); {
	case n.Method == expr.Relabel && n.T == from:
		return g.Expr(n.Arg, s)
	case n.Method == expr.Relabel, n.Method == expr.Widen && n.T.Category == 'N', n.Method == expr.ByIO && types.IsInteger(from) && n.T == types.Text:
		return g.Expr(n.Arg, s) + "::" + g.typeName(n.T)
	}
	return g.Refuse("the cast to %s may depend on the server's settings", format.TypeName(n.T, -1))
}

func (g *Generator) postgresCall(c *expr.Call, s Scope) string {
	if c.Operator == 0 {
		g.checkFunction(c.Func, c.Args)
		args := make([]string, len(c.Args))
		for i, a := range c.Args {
			if args[i] = g.Expr(a, s); c.T.Category != 'S' || strings.HasSuffix(c.Func.Name, "larger") || strings.HasSuffix(c.Func.Name, "smaller") {
				args[i] = bytewise(args[i], a.Type()) // it may be a comparison by its function's name
				if a.Type().Collatable() && !ignoresOrder(c.Func) {
					g.checkOrder(a.Type(), c.InputCollation())
				}
			}
		}
		return g.functionName(c.Func) + "(" + arguments(c.Func, c.Variadic, args) + ")"
	}
	op, left := g.operator(c, s)
	if len(c.Args) == 1 {
		return "(" + op + " " + left + ")"
	}
	textColumn := func(e expr.Expr) bool { _, ok := e.(*expr.Column); return ok && e.Type() == types.Text && s.UsedBy(e) }
	if textColumn(c.Args[1]) && (op == "=" || op == "<>") {
		left = g.Untyped(c.Args[0], s)
	} else if textColumn(c.Args[0]) {
		return "(" + left + " " + op + " " + g.Untyped(c.Args[1], s) + ")"
	}
	return "(" + left + " " + op + " " + g.Expr(c.Args[1], s) + ")"
}

// Untyped is Expr, but leaves the type of a text value to the server: a column that is declared as text may be a remote enum.
func (g *Generator) Untyped(e expr.Expr, s Scope) string {
	if s.UsedBy(e) {
		return g.Expr(e, s)
	}
	return strings.TrimSuffix(g.Expr(e, s), "::text")
}

func (g *Generator) functionName(f *function.Func) string {
	if g.Refusal != "" {
		return ""
	}
	return g.qualified(f.Schema, QuoteName(fdw.PostgreSQL, f.Name))
}

func arguments(f *function.Func, variadic bool, args []string) string {
	if variadic || f.Variadic != nil && f.Variadic != types.Any {
		args[len(args)-1] = "VARIADIC " + args[len(args)-1]
	}
	return strings.Join(args, ", ")
}

func (g *Generator) postgresAggregate(a *expr.Aggregate, s Scope) string {
	g.checkFunction(a.Func, a.Args)
	if g.checkType(a.T); a.Direct != nil || a.Func.Agg != nil && a.Func.Agg.Kind != 'n' {
		return g.Refuse("ordered-set aggregates are not translated")
	}
	var args, order []string
	for _, e := range a.Args {
		args = append(args, bytewise(g.Expr(e, s), e.Type()))
		if a.Func.Name != "count" && (a.Distinct || e.Type().Collatable() && !ignoresOrder(a.Func)) {
			g.checkOrder(e.Type(), e.Collation())
		}
	}
	for _, o := range a.Order {
		if order = append(order, g.SortKey(o.Expr, s, o.Desc, o.NullsFirst)); o.Using != 0 {
			return g.unknownExpr()
		}
	}
	sql := "*"
	if args != nil {
		sql = distinct(a) + arguments(a.Func, a.Variadic, args)
	}
	if order != nil {
		sql += " ORDER BY " + strings.Join(order, ", ")
	}
	if sql = g.functionName(a.Func) + "(" + sql + ")"; a.Filter != nil {
		sql = "(" + sql + " FILTER (WHERE " + g.Expr(a.Filter, s) + "))"
	}
	return sql
}

func distinct(a *expr.Aggregate) string {
	if a.Distinct {
		return "DISTINCT "
	}
	return ""
}
