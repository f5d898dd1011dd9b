package bind

import (
	"math"
	"slices"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Expr binds an expression over the columns in scope.
func (b *Binder) expr(s *scope, node *pg.Node) (expr.Expr, error) {
	if node == nil {
		return nil, pgerr.Internal("empty expression")
	}
	b.expand(nodeBytes)
	if b.expressions++; b.expressions%64 == 0 {
		if err := b.checkInterrupt(); err != nil {
			return nil, err
		}
	}
	e, err := b.exprNode(s, node)
	if err != nil {
		return e, err
	}
	return b.localize(e), nil
}

func (b *Binder) exprNode(s *scope, node *pg.Node) (expr.Expr, error) {
	switch n := node.Node.(type) {
	case *pg.Node_AConst:
		return b.constant(n.AConst)
	case *pg.Node_ColumnRef:
		e, err := b.named(s, n.ColumnRef)
		if err != nil && b.Routine != nil {
			if p, wrong := b.argument(s, Names(n.ColumnRef.Fields), n.ColumnRef.Location); p != nil || wrong != nil {
				return p, wrong
			}
		}
		if ref := n.ColumnRef; err != nil && b.isSystemUser(s, ref, err) {
			return b.call(s, &pg.FuncCall{Funcname: []*pg.Node{pg.MakeStrNode("pg_catalog"), ref.Fields[0]}, Location: ref.Location,
				Funcformat: pg.CoercionForm_COERCE_SQL_SYNTAX})
		}
		if err != nil {
			if inner, failed := b.versionScope(s, n.ColumnRef, err); failed != nil {
				return nil, failed
			} else if inner != nil {
				return b.columnRef(inner, n.ColumnRef)
			}
		}
		if c, ok := e.(*expr.Column); ok && err == nil && !b.stored && b.viewDepth == 0 && c.Position == 0 {
			placed := *c
			placed.Position = n.ColumnRef.Location + 1
			if s.q.outer[c.ID] && b.outerAt[c.ID] == 0 {
				b.outerAt[c.ID] = placed.Position
			}
			return &placed, nil
		}
		return e, err
	case *pg.Node_ParamRef:
		return b.param(s, n.ParamRef)
	case *pg.Node_AExpr:
		return b.aExpr(s, n.AExpr)
	case *pg.Node_BoolExpr:
		return b.boolExpr(s, n.BoolExpr)
	case *pg.Node_FuncCall:
		if isMergeAction(s, n.FuncCall) {
			return b.mergeAction(s, n.FuncCall.Location)
		}
		return b.partly(b.call(s, n.FuncCall))
	case *pg.Node_TypeCast:
		return b.typeCast(s, n.TypeCast)
	case *pg.Node_CaseExpr:
		return b.caseExpr(s, n.CaseExpr)
	case *pg.Node_CoalesceExpr:
		sets := len(s.q.sets)
		args, err := b.exprs(s, n.CoalesceExpr.Args)
		if err == nil {
			err = b.noSets(s.q, sets, "COALESCE")
		}
		if err != nil {
			return nil, err
		}
		t, err := b.toCommon(args, "COALESCE", locations(n.CoalesceExpr.Args))
		if err != nil {
			return nil, err
		}
		return b.collated(&expr.Coalesce{Typing: expr.Typing{T: t, M: commonMod(args, t), C: t.Collation}, Args: args}, args)
	case *pg.Node_MinMaxExpr:
		return b.minMax(s, n.MinMaxExpr)
	case *pg.Node_NullTest:
		arg, err := b.expr(s, n.NullTest.Arg)
		if err != nil {
			return nil, err
		}
		if arg, err = b.ResolveUnknown(arg); err != nil {
			return nil, err
		}
		row := arg.Type() == types.Record || arg.Type().BaseType().Kind == types.Composite
		return &expr.IsNull{Typing: expr.Bool(), Arg: arg, Not: n.NullTest.Nulltesttype == pg.NullTestType_IS_NOT_NULL, Row: row}, nil
	case *pg.Node_BooleanTest:
		return b.booleanTest(s, n.BooleanTest)
	case *pg.Node_SubLink:
		return b.subLink(s, n.SubLink)
	case *pg.Node_AArrayExpr:
		return b.arrayExpr(s, n.AArrayExpr, nil, -1)
	case *pg.Node_RowExpr:
		return b.rowExpr(s, n.RowExpr)
	case *pg.Node_AIndirection:
		return b.partly(b.indirection(s, n.AIndirection.Arg, n.AIndirection.Indirection))
	case *pg.Node_SqlvalueFunction:
		return b.sqlValue(s, n.SqlvalueFunction)
	case *pg.Node_CollateClause:
		return b.collateClause(s, n.CollateClause)
	case *pg.Node_GroupingFunc:
		return b.grouping(s, n.GroupingFunc)
	case *pg.Node_SetToDefault:
		return nil, b.Errorf(n.SetToDefault.Location, pgerr.SyntaxError, "DEFAULT is not allowed in this context")
	case *pg.Node_NamedArgExpr:
		return b.expr(s, n.NamedArgExpr.Arg)
	case *pg.Node_CurrentOfExpr:
		c := &expr.CurrentOf{Typing: expr.Bool(), Cursor: n.CurrentOfExpr.CursorName}
		if b.Variables != nil {
			if v, err := b.Variables.Variable([]string{c.Cursor}, false); err == nil && v != nil && v.Type() == types.Refcursor {
				c.Named = v
			}
		}
		return c, nil
	case *pg.Node_XmlExpr:
		return b.xmlExpr(s, n.XmlExpr)
	case *pg.Node_XmlSerialize:
		return b.xmlSerialize(s, n.XmlSerialize)
	case *pg.Node_JsonObjectConstructor, *pg.Node_JsonArrayConstructor, *pg.Node_JsonIsPredicate,
		*pg.Node_JsonParseExpr, *pg.Node_JsonScalarExpr, *pg.Node_JsonSerializeExpr:
		return b.jsonExpr(s, node)
	case *pg.Node_JsonFuncExpr:
		return b.jsonQuery(s, n.JsonFuncExpr)
	case *pg.Node_JsonArrayQueryConstructor:
		return b.jsonArrayQuery(s, n.JsonArrayQueryConstructor)
	case *pg.Node_JsonArrayAgg:
		return b.jsonAggregate(s, n.JsonArrayAgg.Constructor, n.JsonArrayAgg.AbsentOnNull, false, n.JsonArrayAgg.Arg)
	case *pg.Node_JsonObjectAgg:
		a := n.JsonObjectAgg
		return b.jsonAggregate(s, a.Constructor, a.AbsentOnNull, a.Unique, unformatted(a.Arg.Key), a.Arg.Value)
	case *pg.Node_MergeSupportFunc:
		return b.mergeAction(s, n.MergeSupportFunc.Location)
	case *pg.Node_MultiAssignRef:
		return nil, pgerr.Internal("multiple assignment outside UPDATE")
	}
	return nil, pgerr.Unsupported("expression %T", node.Node)
}

func (b *Binder) exprs(s *scope, nodes []*pg.Node) ([]expr.Expr, error) {
	list := make([]expr.Expr, len(nodes))
	for i, n := range nodes {
		var err error
		if list[i], err = b.expr(s, n); err != nil {
			return nil, err
		}
	}
	return list, nil
}

func (b *Binder) constant(n *pg.A_Const) (expr.Expr, error) {
	if n.Isnull {
		return expr.NullConst(types.Unknown), nil
	}
	switch v := n.Val.(type) {
	case *pg.A_Const_Ival:
		return expr.NewConst(types.Int4, v.Ival.GetIval()), nil
	case *pg.A_Const_Fval:
		text := parser.DecimalText(v.Fval)
		if i, err := strconv.ParseInt(text, 10, 64); err == nil {
			if i >= math.MinInt32 && i <= math.MaxInt32 { // -2147483648, whose digits without the sign do not fit
				return expr.NewConst(types.Int4, int32(i)), nil
			}
			return expr.NewConst(types.Int8, i), nil
		}
		c := vector.New(types.NumericType, 1)
		if err := format.ParseText(b.Format, types.NumericType, -1, text, c, 0); err != nil {
			return nil, b.At(err, n.Location)
		}
		c.Const = true
		return &expr.Const{Typing: expr.Of(types.NumericType), Value: c}, nil
	case *pg.A_Const_Boolval:
		return expr.NewConst(types.BoolType, v.Boolval.GetBoolval()), nil
	case *pg.A_Const_Sval:
		c := expr.NewConst(types.Unknown, v.Sval.GetSval())
		c.Position = n.Location + 1
		return c, nil
	case *pg.A_Const_Bsval:
		c := vector.New(types.Bit, 1)
		if err := format.ParseText(b.Format, types.Bit, -1, v.Bsval.GetBsval(), c, 0); err != nil {
			return nil, b.At(err, n.Location)
		}
		c.Const = true
		return &expr.Const{Typing: expr.Of(types.Bit), Value: c}, nil
	}
	return nil, pgerr.Internal("unknown constant %T", n.Val)
}

func (b *Binder) param(s *scope, n *pg.ParamRef) (expr.Expr, error) {
	i := int(n.Number)
	if b.Routine != nil && i >= 1 && i <= len(b.Routine.Args) {
		return b.parameterOf(s, i), nil
	}
	if b.Variables != nil {
		if v, err := b.Variables.Variable([]string{"$" + strconv.Itoa(i)}, false); v != nil || err != nil {
			return v, err
		}
	}
	if i < 1 || i > math.MaxUint16 || (i > len(b.params) && !b.Infer) {
		return nil, b.Errorf(n.Location, pgerr.UndefinedParameter, "there is no parameter $%d", i)
	}
	for len(b.params) < i {
		b.params = append(b.params, nil)
	}
	if b.params[i-1] == nil {
		if !b.Infer {
			return nil, b.Errorf(n.Location, pgerr.UndefinedParameter, "there is no parameter $%d", i)
		}
		b.params[i-1] = types.Unknown
	}
	t := b.params[i-1]
	return &expr.Param{Typing: expr.Of(t), N: i}, nil
}

func (b *Binder) typeCast(s *scope, n *pg.TypeCast) (expr.Expr, error) {
	t, mod, err := b.TypeName(n.TypeName)
	if err != nil {
		return nil, err
	}
	var e expr.Expr
	if a := n.Arg.GetAArrayExpr(); a != nil && t.BaseType().IsArray() {
		e, err = b.arrayExpr(s, a, t.BaseType(), mod)
	} else {
		e, err = b.expr(s, n.Arg)
	}
	if err != nil {
		return nil, err
	}
	location := n.Location
	if location < 0 {
		location = n.TypeName.Location
	}
	r, err := b.Coerce(e, t, mod, types.Explicit, location)
	if err != nil {
		// The position of a literal's own error is the literal's.
		if c := n.Arg.GetAConst(); c != nil {
			if pe, ok := err.(*pgerr.Error); ok && pe.Code != pgerr.CannotCoerce {
				pe.Position = 0
				return nil, b.At(pe, c.Location)
			}
		}
		return nil, err
	}
	return r, nil
}

func (b *Binder) collateClause(s *scope, n *pg.CollateClause) (expr.Expr, error) {
	e, err := b.expr(s, n.Arg)
	if err != nil {
		return nil, err
	}
	if !e.Type().Collatable() && e.Type() != types.Unknown {
		return nil, b.Errorf(n.Location, pgerr.DatatypeMismatch, "collations are not supported by type %s", b.FormatType(e.Type()))
	}
	c, err := b.Collation(Names(n.Collname), n.Location)
	if err != nil {
		return nil, err
	}
	return &expr.Cast{Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: c}, Arg: e, Method: expr.Relabel, Form: expr.AsSQL}, nil
}

func (b *Binder) boolExpr(s *scope, n *pg.BoolExpr) (expr.Expr, error) {
	what := [...]string{pg.BoolExprType_AND_EXPR: "AND", pg.BoolExprType_OR_EXPR: "OR", pg.BoolExprType_NOT_EXPR: "NOT"}[n.Boolop]
	args := make([]expr.Expr, len(n.Args))
	for i, a := range n.Args {
		e, err := b.expr(s, a)
		if err != nil {
			return nil, err
		}
		if args[i], err = b.toBool(e, what, Location(a)); err != nil {
			return nil, err
		}
	}
	switch n.Boolop {
	case pg.BoolExprType_AND_EXPR:
		return &expr.And{Typing: expr.Bool(), Args: args}, nil
	case pg.BoolExprType_OR_EXPR:
		return &expr.Or{Typing: expr.Bool(), Args: args}, nil
	}
	return &expr.Not{Typing: expr.Bool(), Arg: args[0]}, nil
}

func (b *Binder) booleanTest(s *scope, n *pg.BooleanTest) (expr.Expr, error) {
	arg, err := b.expr(s, n.Arg)
	if err != nil {
		return nil, err
	}
	t := &expr.BoolTest{Typing: expr.Bool()}
	what := ""
	switch n.Booltesttype {
	case pg.BoolTestType_IS_TRUE:
		what = "IS TRUE"
	case pg.BoolTestType_IS_NOT_TRUE:
		what, t.Not = "IS NOT TRUE", true
	case pg.BoolTestType_IS_FALSE:
		what, t.Want = "IS FALSE", expr.False
	case pg.BoolTestType_IS_NOT_FALSE:
		what, t.Want, t.Not = "IS NOT FALSE", expr.False, true
	case pg.BoolTestType_IS_UNKNOWN:
		what, t.Want = "IS UNKNOWN", expr.Unknown
	case pg.BoolTestType_IS_NOT_UNKNOWN:
		what, t.Want, t.Not = "IS NOT UNKNOWN", expr.Unknown, true
	}
	if t.Arg, err = b.toBool(arg, what, Location(n.Arg)); err != nil {
		return nil, err
	}
	return t, nil
}

func (b *Binder) caseExpr(s *scope, n *pg.CaseExpr) (expr.Expr, error) {
	out := &expr.Case{}
	sets := len(s.q.sets)
	var value expr.Expr
	if n.Arg != nil {
		arg, err := b.expr(s, n.Arg)
		if err != nil {
			return nil, err
		}
		if arg, err = b.ResolveUnknown(arg); err != nil {
			return nil, err
		}
		out.Arg = arg
		value = &expr.CaseValue{Typing: expr.Typing{T: arg.Type(), M: arg.Mod(), C: arg.Collation()}}
	}
	var results []expr.Expr
	var where []int32
	for _, a := range n.Args {
		w := a.GetCaseWhen()
		cond, err := b.expr(s, w.Expr)
		if err != nil {
			return nil, err
		}
		if value != nil {
			call, err := b.operate(s.q, "=", nil, value, cond, w.Location)
			if err != nil {
				return nil, err
			}
			cond = call
		}
		if cond, err = b.toBool(cond, "CASE/WHEN", Location(w.Expr)); err != nil {
			return nil, err
		}
		result, err := b.expr(s, w.Result)
		if err != nil {
			return nil, err
		}
		out.Whens = append(out.Whens, expr.When{Cond: cond})
		results, where = append(results, result), append(where, Location(w.Result))
	}
	var otherwise expr.Expr = expr.NullConst(types.Unknown)
	if n.Defresult != nil {
		var err error
		if otherwise, err = b.expr(s, n.Defresult); err != nil {
			return nil, err
		}
	}
	if err := b.noSets(s.q, sets, "CASE"); err != nil {
		return nil, err
	}
	// The default decides first, as in PostgreSQL.
	all := append([]expr.Expr{otherwise}, results...)
	t, err := b.toCommon(all, "CASE", append([]int32{Location(n.Defresult)}, where...))
	if err != nil {
		return nil, err
	}
	out.Else = all[0]
	for i := range out.Whens {
		out.Whens[i].Result = all[i+1]
	}
	out.Typing = expr.Typing{T: t, M: commonMod(all, t), C: t.Collation}
	return b.collated(out, all)
}

func (b *Binder) minMax(s *scope, n *pg.MinMaxExpr) (expr.Expr, error) {
	args, err := b.exprs(s, n.Args)
	if err != nil {
		return nil, err
	}
	what := "GREATEST"
	if n.Op == pg.MinMaxOp_IS_LEAST {
		what = "LEAST"
	}
	t, err := b.toCommon(args, what, locations(n.Args))
	if err != nil {
		return nil, err
	}
	var less *function.Func
	if own := b.ownComparison(t); own != 0 {
		less = b.withClasses(b.Functions.Func(own))
	} else if op, err := b.ownOperator("<", t, n.Location); err != nil {
		return nil, b.Errorf(n.Location, pgerr.UndefinedFunction, "could not identify a comparison function for type %s", b.FormatType(t))
	} else if err := b.supported(op.Func); err != nil {
		return nil, err
	} else if less = op.Func; slices.ContainsFunc(args, func(a expr.Expr) bool { return b.partsByClass(a) }) {
		less = b.withClasses(less)
	}
	return b.collated(&expr.MinMax{Typing: expr.Typing{T: t, M: commonMod(args, t), C: t.Collation}, Args: args,
		Greatest: n.Op == pg.MinMaxOp_IS_GREATEST, Less: less}, args)
}

// arrayExpr binds ARRAY[…]; want is the array type of a cast around it, or nil.
func (b *Binder) arrayExpr(s *scope, n *pg.A_ArrayExpr, want *types.Type, mod int32) (expr.Expr, error) {
	nested := false
	var elems []expr.Expr
	for _, e := range n.Elements {
		var item expr.Expr
		var err error
		if a := e.GetAArrayExpr(); a != nil {
			nested = true
			item, err = b.arrayExpr(s, a, want, mod)
		} else {
			item, err = b.expr(s, e)
		}
		if err != nil {
			return nil, err
		}
		elems = append(elems, item)
	}
	nested = nested || slices.ContainsFunc(elems, func(e expr.Expr) bool {
		return e.Type().IsArray() && !e.Type().IsVector() && (want == nil || want.Elem != e.Type())
	})
	var t *types.Type
	switch {
	case want != nil:
		target := want.Elem
		if nested {
			target = want
		}
		for i, e := range elems {
			var err error
			if elems[i], err = b.Coerce(e, target, mod, types.Explicit, Location(n.Elements[i])); err != nil {
				return nil, err
			}
		}
		t = want
	case len(elems) == 0:
		return nil, b.Errorf(n.Location, pgerr.IndeterminateDatatype, "cannot determine type of empty array").
			WithHint("Explicitly cast to the desired type, for example ARRAY[]::integer[].")
	default:
		elem, err := b.toCommon(elems, "ARRAY", locations(n.Elements))
		if err != nil {
			return nil, err
		}
		if nested && elem.IsArray() {
			t = elem
		} else if t = b.Catalog.Type(elem.Array); elem.Array == 0 || t == nil {
			return nil, b.Errorf(n.Location, pgerr.UndefinedObject, "could not find array type for data type %s", b.FormatType(elem))
		}
	}
	return b.collated(&expr.Array{Typing: expr.Typing{T: t, M: mod, C: t.Collation}, Elems: elems, Nested: nested}, elems)
}

func (b *Binder) rowExpr(s *scope, n *pg.RowExpr) (expr.Expr, error) {
	r := &expr.Row{Typing: expr.Of(types.Record)}
	for _, a := range n.Args {
		list, err := b.expandable(s, a)
		if err != nil {
			return nil, err
		}
		for _, t := range list {
			r.Fields = append(r.Fields, t.Expr)
		}
		if len(r.Fields) > mostTargets {
			return nil, b.Errorf(n.Location, pgerr.TooManyColumns, "ROW expressions can have at most %d entries", mostTargets)
		}
	}
	return r, nil
}

// sqlValue binds a SQL value function, such as CURRENT_DATE.
func (b *Binder) sqlValue(s *scope, n *pg.SQLValueFunction) (expr.Expr, error) {
	text := ""
	mod := n.Typmod
	switch n.Op {
	case pg.SQLValueFunctionOp_SVFOP_CURRENT_DATE:
		text = "date"
	case pg.SQLValueFunctionOp_SVFOP_CURRENT_TIME, pg.SQLValueFunctionOp_SVFOP_CURRENT_TIME_N:
		text = "timetz"
	case pg.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP, pg.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP_N:
		text = "timestamptz"
	case pg.SQLValueFunctionOp_SVFOP_LOCALTIME, pg.SQLValueFunctionOp_SVFOP_LOCALTIME_N:
		text = "time"
	case pg.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP, pg.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP_N:
		text = "timestamp"
	}
	name := ""
	switch n.Op {
	case pg.SQLValueFunctionOp_SVFOP_CURRENT_ROLE, pg.SQLValueFunctionOp_SVFOP_CURRENT_USER, pg.SQLValueFunctionOp_SVFOP_USER:
		name = "current_user"
	case pg.SQLValueFunctionOp_SVFOP_SESSION_USER:
		name = "session_user"
	case pg.SQLValueFunctionOp_SVFOP_CURRENT_CATALOG:
		name = "current_database"
	case pg.SQLValueFunctionOp_SVFOP_CURRENT_SCHEMA:
		name = "current_schema"
	default:
		name = "now"
	}
	fn := b.noArgs(name)
	if fn == nil || fn.Impl == nil {
		return nil, pgerr.Unsupported("%s", strings.ToUpper(name))
	}
	keyword := strings.TrimSuffix(strings.TrimPrefix(n.Op.String(), "SVFOP_"), "_N")
	if mod >= 0 {
		keyword += "(" + strconv.Itoa(int(mod)) + ")"
	}
	call := &expr.Call{Typing: expr.Of(fn.Return), Func: fn, Form: expr.AsKeyword, Keyword: keyword}
	if text == "" || text == "timestamptz" && mod < 0 {
		return call, nil
	}
	call.Form = expr.Implied
	target := types.BuiltinNamed(text)
	e, err := b.Coerce(call, target, -1, types.Explicit, n.Location)
	if err != nil {
		return nil, err
	}
	if mod >= 0 {
		if e, err = b.applyMod(e, target, mod, types.Explicit); err != nil {
			return nil, err
		}
	}
	// Remember the keyword for printing.
	switch c := e.(type) {
	case *expr.Call:
		c.Form, c.Keyword = expr.AsKeyword, keyword
	}
	return e, nil
}

func (b *Binder) grouping(s *scope, n *pg.GroupingFunc) (expr.Expr, error) {
	noted := len(b.noted)
	args, err := b.exprs(s, n.Args)
	if err != nil {
		return nil, err
	}
	if len(args) > 31 {
		return nil, b.Errorf(n.Location, pgerr.TooManyArguments, "GROUPING must have fewer than 32 arguments")
	}
	owner := s.q
	if columns := b.queriesOf(args, s.q.depth); len(columns) > 0 {
		owner = slices.MaxFunc(columns, func(a, c *query) int { return a.depth - c.depth })
	}
	if err := b.checkAggregate(owner, n.Location, "grouping operations"); err != nil {
		return nil, err
	}
	owner.aggregates = true
	g := &expr.Grouping{Typing: expr.Of(types.Int4), Args: args, Position: Location(n.Args[0]) + 1}
	if owner != s.q {
		return b.outward(s, owner, g, "grouping", noted), nil
	}
	return g, nil
}

// Location is the byte offset of a node, -1 if it has none.
func Location(n *pg.Node) int32 {
	if n == nil {
		return -1
	}
	switch n := n.Node.(type) {
	case *pg.Node_AConst:
		return n.AConst.Location
	case *pg.Node_ColumnRef:
		return n.ColumnRef.Location
	case *pg.Node_ParamRef:
		return n.ParamRef.Location
	case *pg.Node_AExpr:
		// An operator's node has the location of the operator, but its text begins at the left operand.
		if l := Location(n.AExpr.Lexpr); l >= 0 && l < n.AExpr.Location {
			return l
		}
		return n.AExpr.Location
	case *pg.Node_FuncCall:
		return n.FuncCall.Location
	case *pg.Node_TypeCast:
		if l := Location(n.TypeCast.Arg); l >= 0 && (l < n.TypeCast.Location || n.TypeCast.Location < 0) {
			return l
		}
		return n.TypeCast.Location
	case *pg.Node_CaseExpr:
		return n.CaseExpr.Location
	case *pg.Node_CoalesceExpr:
		return n.CoalesceExpr.Location
	case *pg.Node_MinMaxExpr:
		return n.MinMaxExpr.Location
	case *pg.Node_SubLink:
		return n.SubLink.Location
	case *pg.Node_AArrayExpr:
		return n.AArrayExpr.Location
	case *pg.Node_RowExpr:
		return n.RowExpr.Location
	case *pg.Node_AIndirection:
		return Location(n.AIndirection.Arg)
	case *pg.Node_SqlvalueFunction:
		return n.SqlvalueFunction.Location
	case *pg.Node_CollateClause:
		return n.CollateClause.Location
	case *pg.Node_BoolExpr:
		if len(n.BoolExpr.Args) > 0 {
			if l := Location(n.BoolExpr.Args[0]); l >= 0 && l < n.BoolExpr.Location {
				return l
			}
		}
		return n.BoolExpr.Location
	case *pg.Node_XmlExpr:
		return n.XmlExpr.Location
	case *pg.Node_XmlSerialize:
		return n.XmlSerialize.Location
	case *pg.Node_NullTest:
		return Location(n.NullTest.Arg)
	case *pg.Node_BooleanTest:
		return Location(n.BooleanTest.Arg)
	case *pg.Node_ResTarget:
		return n.ResTarget.Location
	case *pg.Node_SetToDefault:
		return n.SetToDefault.Location
	case *pg.Node_NamedArgExpr:
		return n.NamedArgExpr.Location
	}
	return -1
}

func locations(nodes []*pg.Node) []int32 {
	return sliceutil.Map(nodes, Location)
}
