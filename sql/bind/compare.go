package bind

import (
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/system"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// aExpr binds operators and the constructs that the grammar treats as such.
func (b *Binder) aExpr(s *scope, n *pg.A_Expr) (expr.Expr, error) {
	switch n.Kind {
	case pg.A_Expr_Kind_AEXPR_OP:
		if other := b.equalsNull(n); other != nil {
			return b.expr(s, &pg.Node{Node: &pg.Node_NullTest{NullTest: &pg.NullTest{Arg: other, Nulltesttype: pg.NullTestType_IS_NULL}}})
		}
		return b.operatorExpr(s, n)
	case pg.A_Expr_Kind_AEXPR_OP_ANY, pg.A_Expr_Kind_AEXPR_OP_ALL:
		return b.anyAll(s, n, n.Kind == pg.A_Expr_Kind_AEXPR_OP_ALL)
	case pg.A_Expr_Kind_AEXPR_DISTINCT, pg.A_Expr_Kind_AEXPR_NOT_DISTINCT:
		return b.distinctFrom(s, n)
	case pg.A_Expr_Kind_AEXPR_NULLIF:
		left, right, err := b.pair(s, n)
		if err != nil {
			return nil, err
		}
		call, err := b.operate(s.q, "=", nil, left, right, n.Location)
		if err != nil {
			return nil, err
		}
		if call.T != types.BoolType {
			return nil, b.Errorf(n.Location, pgerr.DatatypeMismatch, "NULLIF requires = operator to yield boolean")
		}
		a := call.Args[0]
		e := &expr.NullIf{Typing: expr.Typing{T: a.Type(), M: a.Mod(), C: a.Collation()}, Call: call}
		if legacyCollations(b.Catalog) {
			return e, nil
		}
		return b.collated(e, call.Args)
	case pg.A_Expr_Kind_AEXPR_IN:
		return b.inList(s, n)
	case pg.A_Expr_Kind_AEXPR_LIKE, pg.A_Expr_Kind_AEXPR_ILIKE, pg.A_Expr_Kind_AEXPR_SIMILAR:
		return b.operatorExpr(s, n)
	case pg.A_Expr_Kind_AEXPR_BETWEEN, pg.A_Expr_Kind_AEXPR_NOT_BETWEEN,
		pg.A_Expr_Kind_AEXPR_BETWEEN_SYM, pg.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM:
		return b.between(s, n)
	}
	return nil, pgerr.Internal("unknown operator kind %v", n.Kind)
}

// equalsNull returns x if transform_null_equals turns x = NULL into x IS NULL, and otherwise nil. Stored expressions are never
// transformed.
func (b *Binder) equalsNull(n *pg.A_Expr) *pg.Node {
	systemView := b.viewDepth > 0 && b.inlining == nil
	switch {
	case !b.NullEquals || b.stored || systemView || n.Lexpr == nil || len(n.Name) != 1 || n.Name[0].GetString_().GetSval() != "=":
		return nil
	case n.Lexpr.GetAConst().GetIsnull():
		return n.Rexpr
	case n.Rexpr.GetAConst().GetIsnull():
		return n.Lexpr
	}
	return nil
}

func (b *Binder) pair(s *scope, n *pg.A_Expr) (left, right expr.Expr, err error) {
	if left, err = b.expr(s, n.Lexpr); err != nil {
		return
	}
	right, err = b.expr(s, n.Rexpr)
	return
}

func (b *Binder) operatorExpr(s *scope, n *pg.A_Expr) (expr.Expr, error) {
	name, fixed, err := b.OperatorName(n.Name, n.Location)
	if err != nil { // errors in the operands take precedence
		if n.Lexpr != nil {
			if _, err := b.expr(s, n.Lexpr); err != nil {
				return nil, err
			}
		}
		if _, err := b.expr(s, n.Rexpr); err != nil {
			return nil, err
		}
		return nil, err
	}
	// ROW op ROW compares field by field.
	if n.Lexpr != nil && fixed == nil {
		if l, r := n.Lexpr.GetRowExpr(), n.Rexpr.GetRowExpr(); l != nil && r != nil {
			left, right, err := b.pair(s, n)
			if err != nil {
				return nil, err
			}
			return b.rowCompare(s, name, left.(*expr.Row).Fields, right.(*expr.Row).Fields, n.Location)
		}
		// ROW op (SELECT …) compares with the subquery's row.
		if l := n.Lexpr.GetRowExpr(); l != nil {
			if sub := n.Rexpr.GetSubLink(); sub != nil && sub.SubLinkType == pg.SubLinkType_EXPR_SUBLINK {
				return b.rowSubquery(s, name, l, sub, n.Location)
			}
		}
	}
	var left expr.Expr
	if n.Lexpr != nil {
		if left, err = b.expr(s, n.Lexpr); err != nil {
			return nil, err
		}
	}
	right, err := b.expr(s, n.Rexpr)
	if err != nil {
		return nil, err
	}
	return b.operate(s.q, name, fixed, left, right, n.Location)
}

// rowCompare binds (a, b) op (c, d).
func (b *Binder) rowCompare(s *scope, op string, left, right []expr.Expr, location int32) (expr.Expr, error) {
	if len(left) != len(right) {
		return nil, b.Errorf(location, pgerr.SyntaxError, "unequal number of entries in row expressions")
	}
	if len(left) == 0 {
		return nil, b.Errorf(location, pgerr.FeatureNotSupported, "cannot compare rows of zero length")
	}
	calls := make([]*expr.Call, len(left))
	for i := range left {
		call, err := b.operate(s.q, op, nil, left[i], right[i], location)
		if err != nil {
			return nil, err
		}
		if call.T != types.BoolType {
			return nil, b.Errorf(location, pgerr.DatatypeMismatch, "row comparison operator must yield type boolean, not type %s", b.FormatType(call.T))
		}
		if calls[i] = call; b.compared != nil { // for the comparisons derived from this one
			b.compared[call.Args[1]] = b.Functions.Operator(call.Operator)
		}
	}
	if len(calls) == 1 {
		return calls[0], nil
	}
	list := sliceutil.Map(calls, func(c *expr.Call) expr.Expr { return c })
	// The derived comparisons use the same schema, if the operator names one.
	bare := bareOperator(op)
	schema := strings.TrimSuffix(op, bare)
	switch bare {
	case "=":
		return &expr.And{Typing: expr.Bool(), Args: list}, nil
	case "<>":
		return &expr.Or{Typing: expr.Bool(), Args: list}, nil
	case "<", "<=", ">", ">=":
		r := &expr.RowCompare{Typing: expr.Bool(), Op: bare, Calls: calls}
		for i := range calls {
			equal, err := b.operate(s.q, schema+"=", nil, calls[i].Args[0], calls[i].Args[1], location)
			if err != nil {
				return nil, err
			}
			equal.Args, r.Equals = nil, append(r.Equals, equal)
			// All but the last decide by strict order.
			if i < len(calls)-1 {
				strict, err := b.operate(s.q, schema+strings.TrimSuffix(bare, "="), nil, calls[i].Args[0], calls[i].Args[1], location)
				if err != nil {
					return nil, err
				}
				r.Calls[i] = strict
			}
		}
		return r, nil
	}
	return b.familyCompare(s, op, calls, location)
}

// familyCompare is like rowCompare for operators with other names, which it classifies by their B-tree families.
func (b *Binder) familyCompare(s *scope, op string, calls []*expr.Call, location int32) (expr.Expr, error) {
	r := &expr.RowCompare{Typing: expr.Bool(), Op: bareOperator(op), Calls: calls}
	const equality = 3
	var all []expr.Expr
	for i, c := range calls {
		o := system.OrderingOf(c.Operator)
		if o.Strategy == 0 {
			return nil, b.Errorf(location, pgerr.FeatureNotSupported, "could not determine interpretation of row comparison operator %s", op).
				WithHint("Row comparison operators must be associated with btree operator families.")
		}
		if all = append(all, c); o.Strategy == equality {
			continue
		}
		same, err := b.operate(s.q, "=", b.Functions.Operator(o.Equal), c.Args[0], c.Args[1], location)
		if err != nil {
			return nil, err
		}
		same.Args, r.Equals = nil, append(r.Equals, same)
		if i < len(calls)-1 {
			if r.Calls[i], err = b.operate(s.q, op, b.Functions.Operator(o.Strict), c.Args[0], c.Args[1], location); err != nil {
				return nil, err
			}
		}
	}
	if len(r.Equals) == 0 {
		return &expr.And{Typing: expr.Bool(), Args: all}, nil
	}
	return r, nil
}

func (b *Binder) distinctFrom(s *scope, n *pg.A_Expr) (expr.Expr, error) {
	not := n.Kind == pg.A_Expr_Kind_AEXPR_NOT_DISTINCT
	left, right, err := b.pair(s, n)
	if err != nil {
		return nil, err
	}
	// Against a literal NULL it is a null test.
	if expr.IsNullConst(right) && right.Type() == types.Unknown {
		return &expr.IsNull{Typing: expr.Bool(), Arg: left, Not: !not}, nil
	}
	if expr.IsNullConst(left) && left.Type() == types.Unknown {
		return &expr.IsNull{Typing: expr.Bool(), Arg: right, Not: !not}, nil
	}
	if l, ok := left.(*expr.Row); ok && n.Lexpr.GetRowExpr() != nil {
		if r, ok := right.(*expr.Row); ok && n.Rexpr.GetRowExpr() != nil {
			if len(l.Fields) != len(r.Fields) {
				return nil, b.Errorf(n.Location, pgerr.SyntaxError, "unequal number of entries in row expressions")
			}
			var list []expr.Expr
			for i := range l.Fields {
				d, err := b.distinctPair(s, l.Fields[i], r.Fields[i], false, n.Location)
				if err != nil {
					return nil, err
				}
				list = append(list, d)
			}
			e := chain(list, false)
			if not {
				e = &expr.Not{Typing: expr.Bool(), Arg: e}
			}
			return e, nil
		}
	}
	return b.distinctPair(s, left, right, not, n.Location)
}

func (b *Binder) distinctPair(s *scope, left, right expr.Expr, not bool, location int32) (expr.Expr, error) {
	call, err := b.operate(s.q, "=", nil, left, right, location)
	if err != nil {
		return nil, err
	}
	if call.T != types.BoolType {
		return nil, b.Errorf(location, pgerr.DatatypeMismatch, "IS DISTINCT FROM requires = operator to yield boolean")
	}
	return &expr.Distinct{Typing: expr.Bool(), Call: call, Not: not}, nil
}

// mostRepeated is the size, in nodes, up to which an operand may always appear in several comparisons.
const mostRepeated = 100_000

// mayRepeat fails if one of the operands that BETWEEN or IN uses several times is far larger than the text. Each nested construct
// of that kind multiplies the expression, as in PostgreSQL. What is stored was once accepted, and stays readable.
func (b *Binder) mayRepeat(operands ...expr.Expr) error {
	const nodesPerExpression = 4 // with its casts and implied comparisons
	for _, e := range operands {
		if !b.stored && expr.HasMoreNodes(e, mostRepeated+nodesPerExpression*b.expressions) {
			return pgerr.TooDeep()
		}
	}
	return nil
}

func (b *Binder) between(s *scope, n *pg.A_Expr) (expr.Expr, error) {
	value, err := b.expr(s, n.Lexpr)
	if err != nil {
		return nil, err
	}
	bounds, err := b.exprs(s, n.Rexpr.GetList().Items)
	if err != nil {
		return nil, err
	}
	if err := b.mayRepeat(value); err != nil {
		return nil, err
	}
	compare := func(op string, bound int) (expr.Expr, error) {
		if n.Lexpr.GetRowExpr() != nil && n.Rexpr.GetList().Items[bound].GetRowExpr() != nil {
			return b.rowCompare(s, op, value.(*expr.Row).Fields, bounds[bound].(*expr.Row).Fields, n.Location)
		}
		return b.operate(s.q, op, nil, value, bounds[bound], n.Location)
	}
	both := func(low, high int, not bool) (expr.Expr, error) {
		first, second := ">=", "<="
		if not {
			first, second = "<", ">"
		}
		a, err := compare(first, low)
		if err != nil {
			return nil, err
		}
		c, err := compare(second, high)
		if err != nil {
			return nil, err
		}
		if not {
			return &expr.Or{Typing: expr.Bool(), Args: []expr.Expr{a, c}}, nil
		}
		return &expr.And{Typing: expr.Bool(), Args: []expr.Expr{a, c}}, nil
	}
	not := n.Kind == pg.A_Expr_Kind_AEXPR_NOT_BETWEEN || n.Kind == pg.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM
	e, err := both(0, 1, not)
	if err != nil || n.Kind == pg.A_Expr_Kind_AEXPR_BETWEEN || n.Kind == pg.A_Expr_Kind_AEXPR_NOT_BETWEEN {
		return e, err
	}
	if err := b.mayRepeat(bounds...); err != nil {
		return nil, err
	}
	f, err := both(1, 0, not)
	if err != nil {
		return nil, err
	}
	if not {
		return &expr.And{Typing: expr.Bool(), Args: []expr.Expr{e, f}}, nil
	}
	return &expr.Or{Typing: expr.Bool(), Args: []expr.Expr{e, f}}, nil
}

// inList binds x IN (a, b, c) as an array comparison for the constant items of one type, and a chain of equalities for the
// others.
func (b *Binder) inList(s *scope, n *pg.A_Expr) (expr.Expr, error) {
	not := Names(n.Name)[0] == "<>"
	left, err := b.expr(s, n.Lexpr)
	if err != nil {
		return nil, err
	}
	nodes := n.Rexpr.GetList().Items
	items, err := b.exprs(s, nodes)
	if err != nil {
		return nil, err
	}
	op := "="
	if not {
		op = "<>"
	}
	leftRow, isRow := left.(*expr.Row)
	isRow = isRow && n.Lexpr.GetRowExpr() != nil
	var list []expr.Expr
	if !isRow {
		array, err := b.listedConstants(left, items, nodes)
		if err != nil {
			return nil, err
		}
		if array != nil {
			test, err := b.arrayTest(s, op, nil, left, array, not, n.Location)
			if err != nil {
				return nil, err
			}
			list = append(list, test)
		}
	}
	arrayed := len(list) > 0
	for i, e := range items {
		if arrayed && ofNoRow(e) {
			continue
		}
		var test expr.Expr
		var err error
		if r, ok := e.(*expr.Row); ok && isRow && nodes[i].GetRowExpr() != nil {
			test, err = b.rowCompare(s, op, leftRow.Fields, r.Fields, n.Location)
		} else {
			test, err = b.operate(s.q, op, nil, left, e, n.Location)
		}
		if err != nil {
			return nil, err
		}
		list = append(list, test)
	}
	if len(list) > 1 {
		if err := b.mayRepeat(left); err != nil {
			return nil, err
		}
	}
	return chain(list, not), nil
}

// ofNoRow reports whether a list item is the same for all rows.
func ofNoRow(e expr.Expr) bool {
	if _, ok := e.(*expr.Const); ok {
		return true
	}
	set := map[expr.ColumnID]bool{}
	expr.Columns(e, set)
	return len(set) == 0 && !expr.HasSubquery(e)
}

// listedConstants returns an array of the constant items, or nil unless there are several that have a common type with left.
func (b *Binder) listedConstants(left expr.Expr, items []expr.Expr, nodes []*pg.Node) (*expr.Array, error) {
	all, places := []expr.Expr{left}, []int32(nil)
	for i, e := range items {
		if ofNoRow(e) {
			all, places = append(all, e), append(places, Location(nodes[i]))
		}
	}
	if len(places) < 2 {
		return nil, nil
	}
	t, err := b.commonType(all, "", nil)
	if err != nil || t == nil || t == types.Record || b.Catalog.Type(t.Array) == nil {
		return nil, err
	}
	elems := all[1:]
	for i, e := range elems {
		if !b.CanCoerce(e.Type(), t, types.Implicit) {
			return nil, nil
		}
		if elems[i], err = b.convert(e, t, -1, types.Implicit, places[i]); err != nil {
			return nil, err
		}
	}
	return &expr.Array{Typing: expr.Of(b.Catalog.Type(t.Array)), Elems: elems}, nil
}

// longestChain is the number of conditions up to which chain nests them. More form one flat list, to keep the tree shallow.
const longestChain = 100

// chain joins conditions by OR or AND. It nests them in pairs as PostgreSQL does, whose printed definitions show the
// parentheses.
func chain(list []expr.Expr, and bool) expr.Expr {
	join := func(args ...expr.Expr) expr.Expr {
		if and {
			return &expr.And{Typing: expr.Bool(), Args: args}
		}
		return &expr.Or{Typing: expr.Bool(), Args: args}
	}
	if len(list) == 0 || len(list) > longestChain {
		return join(list...)
	}
	all := list[0]
	for _, e := range list[1:] {
		all = join(all, e)
	}
	return all
}

// anyAll binds x op ANY (array).
func (b *Binder) anyAll(s *scope, n *pg.A_Expr, all bool) (expr.Expr, error) {
	name, fixed, err := b.OperatorName(n.Name, n.Location)
	if err != nil {
		return nil, err
	}
	left, right, err := b.pair(s, n)
	if err != nil {
		return nil, err
	}
	return b.arrayTest(s, name, fixed, left, right, all, n.Location)
}

func (b *Binder) arrayTest(s *scope, name string, fixed *function.Operator, left, right expr.Expr, all bool, location int32) (expr.Expr, error) {
	what := "op ANY/ALL (array) requires array on right side"
	elem := types.Unknown
	if t := right.Type().BaseType(); t != types.Unknown {
		if t.Elem == nil || !(t.IsArray() || t.IsVector()) {
			return nil, b.Errorf(location, pgerr.WrongObjectType, "%s", what)
		}
		elem = t.Elem
	}
	var value expr.Expr = &expr.CaseValue{Typing: expr.Typing{T: elem, M: -1, C: elem.Collation}}
	if right.Collation() != 0 {
		value.(*expr.CaseValue).C = right.Collation()
	}
	op := fixed
	if op == nil {
		var err error
		if op, err = b.ResolveOperator(name, left.Type(), elem, location); err != nil {
			return nil, err
		}
	}
	if op.Result != types.BoolType {
		return nil, b.Errorf(location, pgerr.WrongObjectType, "op ANY/ALL (array) requires operator to yield boolean")
	}
	// The array is coerced as a whole to the operator's element type.
	want := op.Right
	if want.Polymorphic() || want == types.Record && elem.Kind == types.Composite {
		want = elem
	}
	if want == types.Unknown {
		want = left.Type()
	}
	if want == types.Unknown {
		want = types.Text
	}
	if elem != want {
		array := b.Catalog.Type(want.Array)
		if array == nil {
			return nil, b.Errorf(location, pgerr.UndefinedObject, "could not find array type for data type %s", b.FormatType(want))
		}
		var err error
		if right, err = b.Coerce(right, array, -1, types.Implicit, location); err != nil {
			return nil, err
		}
		value = &expr.CaseValue{Typing: expr.Typing{T: want, M: -1, C: right.Collation()}}
	}
	call, err := b.operate(s.q, name, op, left, value, location)
	if err != nil {
		return nil, err
	}
	return &expr.AnyAll{Typing: expr.Bool(), Call: call, All: all, Array: right}, nil
}

// subLink binds a subquery in an expression.
func (b *Binder) subLink(s *scope, n *pg.SubLink) (expr.Expr, error) {
	if where := withoutSubqueries[s.q.clause]; where != "" && !b.stored {
		return nil, b.Errorf(n.Location, pgerr.FeatureNotSupported, "cannot use subquery in %s", where)
	}
	sub := &expr.Subquery{Typing: expr.Bool()}
	query, err := b.subquery(s, n.Subselect)
	if err != nil {
		return nil, err
	}
	visible := VisibleTargets(query)
	sub.Query, sub.Outer = query, query.Outer
	if query.Volatile {
		s.q.volatile = true
	}
	switch n.SubLinkType {
	case pg.SubLinkType_EXISTS_SUBLINK:
		sub.Kind = expr.Exists
		return sub, nil
	case pg.SubLinkType_EXPR_SUBLINK, pg.SubLinkType_ARRAY_SUBLINK:
		if len(visible) != 1 {
			return nil, b.Errorf(n.Location, pgerr.SyntaxError, "subquery must return only one column")
		}
		e := visible[0].Expr
		sub.Typing = expr.Typing{T: e.Type(), M: e.Mod(), C: e.Collation()}
		sub.Kind = expr.Scalar
		if n.SubLinkType == pg.SubLinkType_ARRAY_SUBLINK {
			sub.Kind = expr.ArrayOf
			array := e.Type()
			if !array.IsArray() || array.IsVector() {
				array = b.Catalog.Type(e.Type().Array)
			}
			if array == nil {
				return nil, b.Errorf(n.Location, pgerr.UndefinedObject, "could not find array type for data type %s", b.FormatType(e.Type()))
			}
			sub.T = array
			return sub, nil
		}
		maputil.Put(&b.titles, n, visible[0].Name)
		return sub, nil
	case pg.SubLinkType_ANY_SUBLINK, pg.SubLinkType_ALL_SUBLINK:
		sub.Kind = expr.Any
		if n.SubLinkType == pg.SubLinkType_ALL_SUBLINK {
			sub.Kind = expr.All
		}
		sub.Op = "="
		var fixed *function.Operator
		if len(n.OperName) > 0 {
			if sub.Op, fixed, err = b.OperatorName(n.OperName, n.Location); err != nil {
				return nil, err
			}
		}
		left, err := b.expr(s, n.Testexpr)
		if err != nil {
			return nil, err
		}
		operands := []expr.Expr{left}
		if r, ok := left.(*expr.Row); ok && n.Testexpr.GetRowExpr() != nil {
			operands = r.Fields
		}
		if len(operands) < len(visible) {
			return nil, b.Errorf(n.Location, pgerr.SyntaxError, "subquery has too many columns")
		}
		if len(operands) > len(visible) {
			return nil, b.Errorf(n.Location, pgerr.SyntaxError, "subquery has too few columns")
		}
		right := sliceutil.Map(visible, func(t logical.Target) expr.Expr { return targetColumn(t) })
		if len(right) > 1 && fixed == nil {
			test, err := b.rowCompare(s, sub.Op, operands, right, n.Location)
			if err != nil {
				return nil, err
			}
			sub.Tests = []expr.Expr{test}
			return sub, nil
		}
		call, err := b.operate(s.q, sub.Op, fixed, operands[0], right[0], n.Location)
		if err != nil {
			return nil, err
		}
		if call.T != types.BoolType {
			return nil, b.Errorf(n.Location, pgerr.DatatypeMismatch, "operator %s must return type boolean, not type %s", sub.Op, b.FormatType(call.T))
		}
		sub.Tests = []expr.Expr{call}
		return sub, nil
	}
	return nil, pgerr.Unsupported("subquery kind %v", n.SubLinkType)
}

// rowSubquery binds (a, b) op (SELECT c, d …).
func (b *Binder) rowSubquery(s *scope, op string, row *pg.RowExpr, n *pg.SubLink, location int32) (expr.Expr, error) {
	left, err := b.rowExpr(s, row)
	if err != nil {
		return nil, err
	}
	query, err := b.subquery(s, n.Subselect)
	if err != nil {
		return nil, err
	}
	visible := VisibleTargets(query)
	fields := left.(*expr.Row).Fields
	if len(fields) < len(visible) {
		return nil, b.Errorf(n.Location, pgerr.SyntaxError, "subquery has too many columns")
	}
	if len(fields) > len(visible) {
		return nil, b.Errorf(n.Location, pgerr.SyntaxError, "subquery has too few columns")
	}
	sub := &expr.Subquery{Typing: expr.Of(types.Record), Kind: expr.MultiColumn, Query: query, Outer: query.Outer}
	var right []expr.Expr
	for i, t := range visible {
		right = append(right, &expr.Field{Typing: expr.Typing{T: t.Expr.Type(), M: t.Expr.Mod(), C: t.Expr.Collation()}, Arg: sub, Index: i, Name: t.Name})
	}
	e, err := b.rowCompare(s, op, fields, right, location)
	if err == nil && len(fields) > 1 && logical.EffectsPerRow(sub) != 0 { // the planner must not take the comparisons apart
		e = &expr.Cast{Typing: expr.Bool(), Arg: e, Method: expr.Relabel}
	}
	return e, err
}

// subquery binds a query within an expression of s.
func (b *Binder) subquery(s *scope, node *pg.Node) (*logical.Query, error) {
	q, err := b.statement(node, s)
	if err != nil {
		return nil, err
	}
	return q, nil
}

// VisibleTargets returns the output columns of a query, without junk columns.
func VisibleTargets(q *logical.Query) []logical.Target {
	list := q.Targets
	if q.Change != nil {
		list = q.Change.Returning
	}
	return sliceutil.Filter(list, func(t logical.Target) bool { return !t.Junk })
}

// targetColumn returns an output column as the enclosing query sees it.
func targetColumn(t logical.Target) *expr.Column {
	return &expr.Column{Typing: expr.Typing{T: t.Expr.Type(), M: t.Expr.Mod(), C: t.Expr.Collation()}, ID: t.ID, Name: t.Name}
}
