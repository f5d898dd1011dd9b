package deparse

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// alone prints an expression at a position where the grammar would expand a whole-row reference to its columns. It adds a cast
// to prevent that.
func (p *printer) alone(e expr.Expr, implicit bool) {
	p.expr(e, implicit)
	if r, ok := e.(*expr.Row); ok && !p.stored() && p.whole(r) != "" {
		p.write("::", p.typeName(r.T, -1))
	}
}

func (p *printer) aloneList(list []expr.Expr) {
	for i, e := range list {
		if i > 0 {
			p.write(", ")
		}
		p.alone(e, true)
	}
}

func (p *printer) list(list []expr.Expr, sep string) {
	for i, e := range list {
		if i > 0 {
			p.write(sep)
		}
		p.expr(e, true)
	}
}

// parameter prints $n, or its name in the body of a function.
func (p *printer) parameter(n int) {
	if p.parameters == nil || n > len(p.parameters.Names) || p.parameters.Names[n-1] == "" {
		p.write("$", number(n))
		return
	}
	name := p.parameters.Names[n-1]
	if p.beside {
		p.write(p.ident(p.parameters.Function), ".")
	}
	p.write(p.ident(name))
}

// open and close write the parentheses that only the pretty form leaves out.
func (p *printer) open() {
	if !p.pretty {
		p.write("(")
	}
}

func (p *printer) close() {
	if !p.pretty {
		p.write(")")
	}
}

// within prints an operand, in parentheses where its parent needs them.
func (p *printer) within(e, parent expr.Expr, implicit bool) {
	if p.pretty && !p.simple(e, parent) {
		p.write("(")
		p.expr(e, implicit)
		p.write(")")
		return
	}
	p.expr(e, implicit)
}

// spelt returns a node as it is shown. PostgreSQL shows IS NOT DISTINCT FROM as the negation of IS DISTINCT FROM.
func (p *printer) spelt(e expr.Expr) expr.Expr {
	n, ok := e.(*expr.Distinct)
	if !ok || !n.Not || p.stored() {
		return e
	}
	opposite := *n
	opposite.Not = false
	return &expr.Not{Typing: expr.Bool(), Arg: &opposite}
}

// expr prints a node; implicit shows an implied cast at its top.
func (p *printer) expr(e expr.Expr, implicit bool) {
	if name, ok := p.merged[e]; ok {
		p.write(name)
		return
	}
	if p.rowSubquery(e) || p.jsonAggregate(e) {
		return
	}
	switch n := p.spelt(e).(type) {
	case *expr.Const:
		p.constant(n, true)
	case *expr.Column:
		p.column(n)
	case *expr.Param:
		p.parameter(n.N)
	case *expr.Call:
		p.call(n, implicit)
	case *expr.Cast:
		if n.Method == expr.Widen { // within a plan only
			p.expr(n.Arg, implicit)
			break
		}
		p.cast(n, implicit)
	case *expr.And:
		p.logic(n, n.Args, " AND ")
	case *expr.Or:
		p.logic(n, n.Args, " OR ")
	case *expr.Not:
		p.open()
		p.write("NOT ")
		p.within(n.Arg, n, false)
		p.close()
	case *expr.IsNull:
		p.open()
		p.within(n.Arg, n, true)
		switch t := n.Arg.Type().BaseType(); {
		case !n.Row && (t == types.Record || t.Kind == types.Composite): // IS NULL would test the fields
			p.write(map[bool]string{true: " IS", false: " IS NOT"}[n.Not], " DISTINCT FROM NULL")
		case n.Not:
			p.write(" IS NOT NULL")
		default:
			p.write(" IS NULL")
		}
		p.close()
	case *expr.BoolTest:
		p.open()
		p.within(n.Arg, n, false)
		p.write(" IS ")
		if n.Not {
			p.write("NOT ")
		}
		p.write([...]string{"TRUE", "FALSE", "UNKNOWN"}[n.Want])
		p.close()
	case *expr.Case:
		p.caseExpr(n)
	case *expr.CaseValue:
		if len(p.value) == 0 {
			p.fail("case value")
			return
		}
		p.expr(p.value[len(p.value)-1], true)
	case *expr.Coalesce:
		p.write("COALESCE(")
		p.list(n.Args, ", ")
		p.write(")")
	case *expr.MinMax:
		if n.Greatest {
			p.write("GREATEST(")
		} else {
			p.write("LEAST(")
		}
		p.list(n.Args, ", ")
		p.write(")")
	case *expr.NullIf:
		p.write("NULLIF(")
		p.list(n.Call.Args[:1], "")
		p.write(", ")
		p.compared(n.Call, func() { p.list(n.Call.Args[1:], "") })
		p.write(")")
	case *expr.Distinct:
		p.open()
		p.within(n.Call.Args[0], n, true)
		if n.Not {
			p.write(" IS NOT DISTINCT FROM ")
		} else {
			p.write(" IS DISTINCT FROM ")
		}
		p.compared(n.Call, func() { p.within(n.Call.Args[1], n, true) })
		p.close()
	case *expr.AnyAll:
		p.open()
		p.within(n.Call.Args[0], n, true)
		p.write(" ", p.operator(n.Call), " ")
		if n.All {
			p.write("ALL (")
		} else {
			p.write("ANY (")
		}
		if s, ok := n.Array.(*expr.Subquery); !ok || s.Kind != expr.Scalar {
			p.within(n.Array, n, true)
		} else if p.stored() { // otherwise its rows would be compared
			p.write(token.Cast.Text(n.Array.Type().OID), "(")
			p.expr(n.Array, true)
			p.write(")")
		} else {
			p.within(n.Array, n, true)
			p.write("::", p.typeName(n.Array.Type(), n.Array.Mod()))
		}
		p.write(")")
		p.close()
	case *expr.Array:
		p.array(n)
	case *expr.Subscript:
		p.subscript(n)
	case *expr.Row:
		p.row(n)
	case *expr.Field:
		p.field(n)
	case *expr.RowCompare:
		left, right := n.Sides()
		p.write("(ROW(")
		p.aloneList(left)
		p.write(") ", n.Op, " ROW(")
		for i := range right {
			if i > 0 {
				p.write(", ")
			}
			p.compared(n.Calls[i], func() { p.aloneList(right[i : i+1]) })
		}
		p.write("))")
	case *expr.JSON:
		p.json(n)
	case *expr.JSONTable:
		p.jsonTable(n)
	case *expr.XML:
		p.xml(n)
	case *expr.XMLTable:
		p.xmlTable(n)
	case *expr.FileRows:
		p.fileRows(n)
	case *expr.Subquery:
		p.subquery(n)
	case *expr.Aggregate:
		p.aggregate(n)
	case *expr.Window:
		p.window(n)
	case *expr.Grouping:
		p.write("GROUPING(")
		p.list(n.Args, ", ")
		p.write(")")
	default:
		p.fail("expression %T", e)
	}
}

func (p *printer) logic(n expr.Expr, args []expr.Expr, word string) {
	p.open()
	for i, a := range args {
		if i > 0 {
			p.write(word)
		}
		if i == 0 && p.stored() && reflect.TypeOf(a) == reflect.TypeOf(n) { // the grammar would make one list of both
			p.write(token.Cast.Text(types.OIDBool), "(")
			p.expr(a, false)
			p.write(")")
			continue
		}
		p.within(a, n, false)
	}
	p.close()
}

func (p *printer) column(n *expr.Column) {
	if name, ok := p.columns[n.ID]; ok && (p.named == nil || p.beside) {
		if id, ok := p.sources[n.ID]; ok {
			p.need(id)
		}
		if p.unqualified != nil {
			name = p.ident(p.bare(n))
		}
		p.write(name)
		return
	}
	if a := p.outward[n.ID]; a != nil {
		p.expr(a, false)
		return
	}
	switch {
	case p.numbers != nil:
		if number, ok := p.numbers(n.ID); ok {
			p.write(token.Column.Text(types.OID(number)))
			return
		}
	case p.named != nil:
		if name := p.named(n.ID); name == DomainValue {
			p.write(name)
			return
		} else if name != "" {
			p.write(p.ident(name))
			return
		}
	}
	switch {
	case p.free:
		p.write(token.Column.Text(types.OID(n.ID)))
	case p.subplan != nil:
		p.write(p.ident(n.Name))
	case p.loose:
		p.write("outer.", p.ident(n.Name))
	default:
		p.fail("column %s", n.Name)
	}
}

// storedFormat is the form of constants in stored expressions: ISO dates, UTC.
var storedFormat = &format.Context{ExtraFloatDigits: 3, Positions: true}

// constant prints a literal, with its type where that does not go without saying.
func (p *printer) constant(n *expr.Const, label bool) {
	if p.stored() {
		if n.Value.Null(0) {
			p.write("CAST(NULL AS ", token.Type.Text(n.T.OID), ")")
		} else {
			if n.T == types.Regclass {
				if oid := types.OID(vector.Of[int64](n.Value)[0]); oid >= desc.FirstUser {
					p.need(desc.ID{Class: desc.ClassRelation, OID: oid})
				}
			}
			// The text form of the stored, session-independent styles.
			mod := int32(-1)
			if n.T == types.IntervalType { // the only type whose constants have one
				mod = n.M
			}
			p.write("CAST(", Literal(string(format.AppendText(nil, storedFormat, n.Value, 0))), " AS ", p.typeName(n.T, mod), ")")
		}
		return
	}
	if n.Value.Null(0) {
		p.write("NULL")
		if label {
			p.write("::", p.names.Type(n.T, n.M))
		}
		return
	}
	text, alone := format.Literal(p.names.Format(), n.T, n.Value, 0)
	p.write(text)
	if label && n.T != types.Unknown && (!alone || n.T == types.NumericType && n.M >= 0) {
		p.write("::", p.names.Type(n.T, n.M))
	}
}

func (p *printer) caseExpr(n *expr.Case) {
	p.keyword("CASE", 0, itemStep, 0)
	if n.Arg != nil {
		p.write(" ")
		p.expr(n.Arg, true)
		p.value = append(p.value, n.Arg)
		defer func() { p.value = p.value[:len(p.value)-1] }()
	}
	space := func() {
		if !p.indent {
			p.write(" ")
		}
	}
	for _, w := range n.Whens {
		space()
		p.keyword("WHEN ", 0, 0, 0)
		if n.Arg != nil {
			p.compared(w.Cond, func() { p.expr(rightOperand(w.Cond), false) })
		} else {
			p.expr(w.Cond, false)
		}
		p.write(" THEN ")
		p.expr(w.Result, true)
	}
	space()
	p.keyword("ELSE ", 0, 0, 0)
	p.expr(n.Else, true)
	space()
	p.keyword("END", -itemStep, 0, 0)
}

// rightOperand returns the value with which a WHEN of CASE x compares x.
func rightOperand(e expr.Expr) expr.Expr {
	if c, ok := e.(*expr.Call); ok && c.Operator != 0 && len(c.Args) == 2 {
		return c.Args[1]
	}
	return e
}

func (p *printer) array(n *expr.Array) {
	p.write("ARRAY[")
	p.list(n.Elems, ", ")
	p.write("]")
	if len(n.Elems) == 0 || p.stored() {
		p.write("::", p.typeName(n.T, -1))
	}
}

func (p *printer) typeName(t *types.Type, mod int32) string {
	if p.stored() {
		if mod >= 0 {
			return token.Type.Text(t.OID) + "(" + strconv.Itoa(int(mod)) + ")"
		}
		return token.Type.Text(t.OID)
	}
	return p.names.Type(t, mod)
}

func (p *printer) subscript(n *expr.Subscript) {
	if n.Assign != nil {
		p.fail("assignment to an element")
		return
	}
	c, plain := n.Arg.(*expr.Column)
	_, field := n.Arg.(*expr.Field)
	plain = plain && (p.named == nil || p.named(c.ID) != DomainValue) || field && !p.stored()
	if !plain {
		p.write("(")
	}
	p.expr(n.Arg, true)
	if !plain {
		p.write(")")
	}
	p.subscripts(n)
}

func (p *printer) subscripts(n *expr.Subscript) {
	for i := range n.Upper {
		p.write("[")
		if n.Slice {
			if i < len(n.Lower) && n.Lower[i] != nil {
				p.expr(n.Lower[i], false)
			}
			p.write(":")
		}
		if n.Upper[i] != nil {
			p.expr(n.Upper[i], false)
		}
		p.write("]")
	}
}

func (p *printer) row(n *expr.Row) {
	if n.Whole && p.numbers != nil {
		p.write(token.ColumnText(p.wholeRowNumber(n)))
		return
	}
	if alias := p.whole(n); alias != "" {
		if p.write(alias); !p.stored() {
			p.write(".*")
		} else if p.shadowed(alias) {
			p.write(".", safesql.Ident(token.WholeRow).String())
		}
		return
	}
	if !n.Whole && n.Of != nil && n.Of.Type().BaseType().Kind == types.Composite { // a row that is brought to the type of a table above its own
		if !p.stored() {
			p.castTo(n.Of, n, n.T, -1)
			return
		}
		p.write("CAST(")
		p.expr(n.Of, true)
		p.write(" AS ", p.typeName(n.T, -1), ")")
		return
	}
	if p.stored() && n.T != types.Record {
		kind := token.Row
		if n.Form == expr.Implied {
			kind = token.ImpliedRow
		}
		p.write(kind.Text(n.T.OID), "(")
		for i, f := range n.Fields {
			if i > 0 {
				p.write(", ")
			}
			p.write(number(int(n.T.Fields[i].Number)), ", ")
			p.expr(f, true)
		}
		p.write(")")
		return
	}
	if n.Whole && n.Item != "" && p.named != nil {
		p.write(p.ident(n.Item), ".*")
		return
	}
	p.write("ROW(")
	p.aloneList(n.Fields)
	p.write(")")
	if n.T != types.Record && n.Form != expr.Implied {
		p.write("::", p.typeName(n.T, -1))
	}
}

// wholeRowNumber returns the column number of a whole-row reference in a stored expression: 0, or that of a trigger's OLD.
func (p *printer) wholeRowNumber(n *expr.Row) int16 {
	if len(n.Fields) > 0 {
		if c, ok := n.Fields[0].(*expr.Column); ok {
			if number, _ := p.numbers(c.ID); number > desc.OldColumn {
				return desc.OldColumn
			}
		}
	}
	return 0
}

// shadowed reports whether an unqualified alias would be read as a column.
func (p *printer) shadowed(alias string) bool {
	for _, name := range p.bareNames {
		if p.ident(name) == alias {
			return true
		}
	}
	return false
}

// whole returns the FROM item's name for a whole-row reference, and otherwise "".
func (p *printer) whole(n *expr.Row) string {
	if !n.Whole {
		return ""
	}
	for _, f := range n.Fields {
		if c, ok := f.(*expr.Column); ok {
			if alias, ok := strings.CutSuffix(p.columns[c.ID], "."+p.ident(p.bareNames[c.ID])); ok {
				return alias
			}
		}
	}
	return ""
}

func (p *printer) field(n *expr.Field) {
	_, field := n.Arg.(*expr.Field)
	_, element := n.Arg.(*expr.Subscript)
	open, end := "(", ")"
	if !p.stored() && (field || element) {
		open, end = "", ""
	}
	p.write(open)
	p.expr(n.Arg, true)
	name := p.ident(n.Name)
	if t := n.Arg.Type().Root(); p.stored() && t.Kind == types.Composite {
		name = p.fieldName(t, n.Index)
	}
	p.write(end, ".", name)
}

func (p *printer) fieldName(t *types.Type, i int) string {
	if p.stored() {
		return token.AttributeText(t.Rel, t.Fields[i].Number)
	}
	return p.ident(t.Fields[i].Name)
}

// operator prints an operator between its operands.
func (p *printer) operator(c *expr.Call) string { return p.operatorNamed(c.Operator) }

func (p *printer) operatorNamed(oid types.OID) string {
	if p.stored() {
		return "OPERATOR(" + token.Operator.Text(oid) + ".=)"
	}
	return p.names.Operator(oid)
}

func (p *printer) order(list []expr.Order) {
	for i, o := range list {
		if i > 0 {
			p.write(", ")
		}
		p.sortKey(o.Expr, o.Using)
		p.direction(o.Desc, o.NullsFirst, o.Using)
	}
}

// sortKey prints a key of ORDER BY, without the collation that represents a USING operator's order.
func (p *printer) sortKey(e expr.Expr, using types.OID) {
	if c, ok := e.(*expr.Cast); ok && using != 0 {
		e = c.Arg
	}
	p.key(e)
}

func (p *printer) direction(desc, nullsFirst bool, using types.OID) {
	switch {
	case using != 0:
		p.write(" USING ", p.operatorNamed(using), " NULLS ", map[bool]string{true: "FIRST", false: "LAST"}[nullsFirst])
	case desc && !nullsFirst:
		p.write(" DESC NULLS LAST")
	case desc:
		p.write(" DESC")
	case nullsFirst:
		p.write(" NULLS FIRST")
	}
}

func (p *printer) aggregate(n *expr.Aggregate) {
	p.write(p.function(n.Func, forms[n.Form]), "(")
	if n.Distinct {
		p.write("DISTINCT ")
	}
	ordered := n.Func.Agg != nil && n.Func.Agg.Kind != 'n'
	switch {
	case ordered:
		p.list(n.Direct, ", ")
		p.write(") WITHIN GROUP (ORDER BY ")
		p.order(n.Order)
	case n.Star:
		p.write("*")
	default:
		p.arguments(n.Args, n.Variadic || gathered(n.Func))
		if written := slices.DeleteFunc(slices.Clone(n.Order), func(o expr.Order) bool { return o.Implied }); len(written) > 0 {
			p.write(" ORDER BY ")
			p.order(written)
		}
	}
	p.write(")")
	p.filter(n.Filter)
}

func (p *printer) filter(e expr.Expr) {
	if e == nil {
		return
	}
	p.write(" FILTER (WHERE ")
	p.expr(e, false)
	p.write(")")
}

func (p *printer) window(n *expr.Window) {
	p.write(p.function(n.Func, forms[n.Form]), "(")
	if n.Star {
		p.write("*")
	} else {
		p.arguments(n.Args, gathered(n.Func))
	}
	p.write(")")
	p.over(n)
}

// over prints the FILTER and OVER clauses of a window function.
func (p *printer) over(n *expr.Window) {
	p.filter(n.Filter)
	p.write(" OVER ")
	spec := p.windows[n.Spec]
	if spec.Name != "" {
		p.write(p.ident(spec.Name))
		return
	}
	p.windowSpec(spec)
}

func (p *printer) windowSpec(w logical.WindowSpec) {
	p.write("(")
	space := ""
	if w.Ref != "" {
		p.write(p.ident(w.Ref))
		space = " "
	}
	if len(w.Partition) > 0 && w.Ref == "" {
		p.write(space, "PARTITION BY ")
		p.keys(w.Partition)
		space = " "
	}
	copied := slices.ContainsFunc(p.windows, func(base logical.WindowSpec) bool { return w.Ref != "" && base.Name == w.Ref && len(base.Order) > 0 })
	if len(w.Order) > 0 && !copied {
		p.write(space, "ORDER BY ")
		p.order(w.Order)
		space = " "
	}
	if !w.Frame.Default {
		p.write(space)
		p.frame(w.Frame)
	}
	p.write(")")
}

func (p *printer) frame(f logical.Frame) {
	p.write([...]string{logical.Range: "RANGE", logical.RowsMode: "ROWS", logical.Groups: "GROUPS"}[f.Mode], " ")
	if !f.Single {
		p.write("BETWEEN ")
	}
	p.bound(f.Start, f.StartValue)
	if !f.Single {
		p.write(" AND ")
		p.bound(f.End, f.EndValue)
	}
	p.write([...]string{logical.ExcludeNone: "", logical.ExcludeCurrent: " EXCLUDE CURRENT ROW", logical.ExcludeGroup: " EXCLUDE GROUP", logical.ExcludeTies: " EXCLUDE TIES"}[f.Exclude])
}

func (p *printer) bound(b logical.Bound, value expr.Expr) {
	if value != nil {
		p.expr(value, false)
		p.write(" ")
	}
	p.write([...]string{logical.UnboundedPreceding: "UNBOUNDED PRECEDING", logical.Preceding: "PRECEDING", logical.CurrentRow: "CURRENT ROW",
		logical.Following: "FOLLOWING", logical.UnboundedFollowing: "UNBOUNDED FOLLOWING"}[b])
}

func (p *printer) subquery(n *expr.Subquery) {
	if p.subplan != nil {
		p.write("(", p.subplan(n), ")")
		return
	}
	q, ok := n.Query.(*logical.Query)
	if !ok {
		p.fail("planned subquery")
		return
	}
	if n.Kind == expr.ArrayOf {
		p.write("ARRAY")
	}
	p.write("(")
	inner := true
	switch n.Kind {
	case expr.Exists:
		p.write("EXISTS ")
	case expr.Any, expr.All:
		op := n.Op
		if call, ok := n.Tests[0].(*expr.Call); ok {
			p.expr(call.Args[0], true)
			if op = p.operator(call); !p.stored() && op == "=" && n.Kind == expr.Any {
				op = "IN"
			} else if n.Kind == expr.Any {
				op += " ANY"
			}
		} else {
			p.comparedRow(n.Tests[0])
			if op == "=" && n.Kind == expr.Any {
				op = "IN"
			} else if n.Kind == expr.Any {
				op += " ANY"
			}
		}
		if n.Kind == expr.All {
			op += " ALL"
		}
		p.write(" ", op, " ")
	default:
		inner = false
	}
	if inner {
		p.write("(")
	}
	windows := p.windows
	p.nested(q, nil, false)
	p.windows = windows
	if inner {
		p.write(")")
	}
	p.write(")")
}

// collation prints COLLATE's operand.
func (p *printer) collation(oid types.OID) string {
	if p.stored() {
		return token.Collation.Text(oid)
	}
	return p.names.Collation(oid)
}

func number(n int) string { return strconv.Itoa(n) }
