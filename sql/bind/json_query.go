package bind

import (
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/jsonpath"

	pg "github.com/pganalyze/pg_query_go/v6"
)

var (
	jsonQueryOps = map[pg.JsonExprOp]expr.JSONOp{pg.JsonExprOp_JSON_EXISTS_OP: expr.JSONExists, pg.JsonExprOp_JSON_QUERY_OP: expr.JSONQuery,
		pg.JsonExprOp_JSON_VALUE_OP: expr.JSONValue}
	jsonWrappers = map[pg.JsonWrapper]expr.JSONWrapper{pg.JsonWrapper_JSW_CONDITIONAL: expr.ConditionalWrapper,
		pg.JsonWrapper_JSW_UNCONDITIONAL: expr.UnconditionalWrapper}
	// jsonBehaviors lists the behaviors that each function allows, as its error message does.
	jsonBehaviors = [...]string{expr.JSONExists: "ERROR, TRUE, FALSE, or UNKNOWN", expr.JSONValue: "ERROR, NULL, or DEFAULT expression",
		expr.JSONQuery: "ERROR, NULL, EMPTY ARRAY, EMPTY OBJECT, or DEFAULT expression"}
)

func jsonQueryName(op pg.JsonExprOp) string { return strings.ToLower(jsonQueryOps[op].String()) }

func behaviorOf(n *pg.JsonBehavior) expr.JSONBehavior {
	return expr.JSONBehavior(strings.ReplaceAll(strings.TrimPrefix(n.Btype.String(), "JSON_BEHAVIOR_"), "_", " "))
}

// jsonQuery binds JSON_EXISTS, JSON_QUERY or JSON_VALUE.
func (b *Binder) jsonQuery(s *scope, n *pg.JsonFuncExpr) (*expr.JSON, error) {
	values := []*pg.JsonValueExpr{n.ContextItem, unformatted(n.Pathspec)}
	for _, p := range n.Passing {
		values = append(values, p.GetJsonArgument().Val)
	}
	args, err := b.jsonArgs(s, values...)
	if err != nil {
		return nil, err
	}
	return b.jsonQueryCall(s, n, args)
}

// jsonQueryCall is jsonQuery with bound arguments.
func (b *Binder) jsonQueryCall(s *scope, n *pg.JsonFuncExpr, args []jsonArg) (x *expr.JSON, err error) {
	x = &expr.JSON{Op: jsonQueryOps[n.Op], JSONOptions: expr.JSONOptions{Column: n.ColumnName, Wrapper: jsonWrappers[n.Wrapper],
		OmitQuotes: n.Quotes == pg.JsonQuotes_JS_QUOTES_OMIT, OnEmpty: expr.JSONNull, OnError: expr.JSONNull}}
	switch format := n.Output.GetReturning().GetFormat(); {
	case x.Op == expr.JSONExists:
		x.OnError = expr.JSONFalse
	case x.Op == expr.JSONValue && hasFormat(format):
		return nil, b.Errorf(format.Location, pgerr.SyntaxError, "cannot specify FORMAT JSON in RETURNING clause of JSON_VALUE()")
	case x.OmitQuotes && x.Wrapper != expr.NoWrapper:
		return nil, b.Errorf(n.Location, pgerr.SyntaxError, "SQL/JSON QUOTES behavior must not be specified when WITH WRAPPER is used")
	}
	if err := b.jsonQueryArgs(x, args); err != nil {
		return nil, err
	}
	for _, p := range n.Passing {
		x.Names = append(x.Names, p.GetJsonArgument().Name)
	}
	result := [...]*types.Type{expr.JSONExists: types.BoolType, expr.JSONQuery: types.JSONB, expr.JSONValue: types.Text}[x.Op]
	if x.Typing, err = b.jsonReturning(n.Output, result); err != nil {
		return nil, err
	}
	if n.OnEmpty != nil {
		x.OnEmpty = behaviorOf(n.OnEmpty)
		x.Defaults[0], err = b.jsonBehavior(s, x, n.OnEmpty, "ON EMPTY")
	}
	if n.OnError != nil && err == nil {
		x.OnError = behaviorOf(n.OnError)
		x.Defaults[1], err = b.jsonBehavior(s, x, n.OnError, "ON ERROR")
	}
	x.Stable, x.Constrained = mutablePath(x), b.hasConstraints(x.T)
	return x, err
}

// jsonQueryArgs coerces the document, the path and the PASSING values.
func (b *Binder) jsonQueryArgs(x *expr.JSON, args []jsonArg) (err error) {
	doc, path, pathType := &args[0], &args[1], types.Jsonpath
	if t := doc.Type(); t != types.Unknown && (!holdsJSON(t) || t == types.Bytea) && !hasFormat(doc.format) {
		if doc.Expr, err = b.Coerce(doc.Expr, types.JSONB, -1, types.Explicit, doc.location); err != nil {
			return err
		}
	}
	if t := path.Type(); !b.CanCoerce(t, pathType, types.Explicit) {
		return b.Errorf(path.location, pgerr.DatatypeMismatch, "JSON path expression must be of type jsonpath, not of type %s", b.FormatType(t))
	} else if t != pathType {
		if path.Expr, err = b.Coerce(path.Expr, pathType, -1, types.Explicit, path.location); err != nil {
			return err
		}
	}
	return b.addJSONArgs(x, args)
}

// mutablePath reports whether the path of a query function may depend on the time zone.
func mutablePath(x *expr.JSON) bool {
	c, ok := x.Args[1].(*expr.Const)
	if !ok || c.Value.Null(0) {
		return !ok
	}
	zoned := map[string]bool{}
	for i, name := range slices.Backward(x.Names) {
		if t := x.Args[2+i].Type().BaseType(); t.Category == 'D' {
			zoned[name] = t.OID == types.OIDTimestamptz || t.OID == types.OIDTimetz
		}
	}
	path, err := jsonpath.Parse(c.Value.String(0))
	return err != nil || path.Mutable(zoned)
}

// jsonBehavior checks an ON EMPTY or ON ERROR clause and returns its DEFAULT expression, if any.
func (b *Binder) jsonBehavior(s *scope, x *expr.JSON, n *pg.JsonBehavior, clause string) (expr.Expr, error) {
	if allowed := jsonBehaviors[x.Op]; !strings.Contains(allowed, string(behaviorOf(n))) {
		column, subject := "", x.Op.String()+"()"
		if x.Column != "" {
			column = ` for column "` + x.Column + `"`
			subject = [...]string{expr.JSONExists: "EXISTS", expr.JSONQuery: "formatted", expr.JSONValue: "scalar"}[x.Op] + " columns"
		}
		return nil, b.Errorf(n.Location, pgerr.SyntaxError, "invalid %s behavior%s", clause, column).
			WithDetail("Only %s is allowed in %s for %s.", allowed, clause, subject)
	}
	if n.Expr == nil {
		return nil, nil
	}
	inline := b.Inline
	b.Inline = false // the expression is judged as written
	e, err := b.expr(s, n.Expr)
	if b.Inline = inline; err != nil {
		return nil, err
	}
	at, context := Location(n.Expr), types.Explicit
	if x.T.Category == 'S' || x.T.Category == 'V' { // do not truncate silently
		context = types.Assignment
	}
	switch {
	case !b.stored && n.Expr.GetAConst() == nil && !validJSONDefault(e):
		return nil, b.Errorf(at, pgerr.DatatypeMismatch, "can only specify a constant, non-aggregate function, or operator expression for DEFAULT")
	case expr.Mentions(e, func(expr.ColumnID) bool { return true }):
		return nil, b.Errorf(at, pgerr.DatatypeMismatch, "DEFAULT expression must not contain column references")
	case hasSet(e):
		return nil, b.Errorf(at, pgerr.DatatypeMismatch, "DEFAULT expression must not return a set")
	case e.Type() == types.JSONB || e.Type() == x.T && e.Mod() == x.M: // jsonb is converted like a result
		return e, nil
	case !b.CanCoerce(e.Type(), x.T, context):
		return nil, b.Errorf(at, pgerr.CannotCoerce, "cannot cast behavior expression of type %s to %s", b.FormatType(e.Type()), b.FormatType(x.T))
	}
	return b.Coerce(e, x.T, x.M, context, at)
}

func validJSONDefault(e expr.Expr) bool {
	switch n := e.(type) {
	case *expr.Const, *expr.Call:
		return true
	case *expr.Cast:
		return validJSONDefault(n.Arg)
	}
	return false
}
