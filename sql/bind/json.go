package bind

import (
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// jsonArg is a bound argument of a SQL/JSON construct.
type jsonArg struct {
	expr.Expr
	format   *pg.JsonFormat
	location int32
}

func hasFormat(f *pg.JsonFormat) bool   { return f.GetFormatType() > pg.JsonFormatType_JS_FORMAT_DEFAULT }
func hasEncoding(f *pg.JsonFormat) bool { return f.GetEncoding() > pg.JsonEncoding_JS_ENC_DEFAULT }
func isJSONType(t *types.Type) bool     { return t == types.JSON || t == types.JSONB }

// holdsJSON reports whether values of a type can be read as JSON documents.
func holdsJSON(t *types.Type) bool {
	t = t.BaseType()
	return isJSONType(t) || t == types.Bytea || t.Category == 'S'
}

func unformatted(n *pg.Node) *pg.JsonValueExpr { return &pg.JsonValueExpr{RawExpr: n} }

func (b *Binder) jsonArgs(s *scope, nodes ...*pg.JsonValueExpr) ([]jsonArg, error) {
	args := make([]jsonArg, len(nodes))
	for i, n := range nodes {
		e, err := b.expr(s, n.RawExpr)
		if err != nil {
			return nil, err
		}
		args[i] = jsonArg{e, n.Format, Location(n.RawExpr)}
	}
	return args, nil
}

// addJSONArgs checks the FORMAT clauses of arguments and appends them to x.
func (b *Binder) addJSONArgs(x *expr.JSON, args []jsonArg) error {
	for _, a := range args {
		e, err := b.ResolveUnknown(a.Expr)
		switch {
		case err != nil:
			return err
		case hasEncoding(a.format) && e.Type() != types.Bytea:
			return b.Errorf(a.format.Location, pgerr.DatatypeMismatch, "JSON ENCODING clause is only allowed for bytea input type")
		case hasFormat(a.format) && !holdsJSON(e.Type()):
			return b.Errorf(a.location, pgerr.DatatypeMismatch, "cannot use non-string types with explicit FORMAT JSON clause")
		}
		if err := b.jsonEncoding(a.format); err != nil {
			return err
		}
		x.Args, x.Formatted = append(x.Args, e), append(x.Formatted, hasFormat(a.format))
	}
	return nil
}

func (b *Binder) jsonEncoding(f *pg.JsonFormat) error {
	if f.GetEncoding() > pg.JsonEncoding_JS_ENC_UTF8 {
		return b.Errorf(f.Location, pgerr.FeatureNotSupported, "unsupported JSON encoding").WithHint("Only UTF8 JSON encoding is supported.")
	}
	return nil
}

// jsonReturning returns the type of a RETURNING clause, or fallback if there is none.
func (b *Binder) jsonReturning(out *pg.JsonOutput, fallback *types.Type) (none expr.Typing, err error) {
	if out == nil {
		return expr.Of(fallback), nil
	}
	t, mod, err := b.TypeName(out.TypeName)
	format := out.Returning.GetFormat()
	switch {
	case err != nil:
		return none, err
	case out.TypeName.Setof:
		return none, pgerr.New(pgerr.FeatureNotSupported, "returning SETOF types is not supported in SQL/JSON functions")
	case t.Kind == types.Pseudo:
		return none, pgerr.New(pgerr.FeatureNotSupported, "returning pseudo-types is not supported in SQL/JSON functions")
	case hasFormat(format) && !holdsJSON(t):
		return none, b.Errorf(format.Location, pgerr.FeatureNotSupported, "cannot use JSON format with non-string output types")
	case hasEncoding(format) && t != types.Bytea:
		return none, b.Errorf(format.Location, pgerr.FeatureNotSupported, "cannot set JSON encoding for non-bytea output types")
	}
	return expr.Typing{T: t, M: mod, C: t.Collation}, b.jsonEncoding(format)
}

var jsonItemTypes = map[pg.JsonValueType]string{pg.JsonValueType_JS_TYPE_OBJECT: "OBJECT", pg.JsonValueType_JS_TYPE_ARRAY: "ARRAY",
	pg.JsonValueType_JS_TYPE_SCALAR: "SCALAR"}

// jsonExpr binds a constructor or IS JSON.
func (b *Binder) jsonExpr(s *scope, node *pg.Node) (expr.Expr, error) {
	x := &expr.JSON{}
	var out *pg.JsonOutput
	var values []*pg.JsonValueExpr
	switch n := node.Node.(type) {
	case *pg.Node_JsonObjectConstructor:
		c := n.JsonObjectConstructor
		x.Op, x.AbsentOnNull, x.UniqueKeys, out = expr.JSONObject, c.AbsentOnNull, c.Unique, c.Output
		for _, e := range c.Exprs {
			values = append(values, unformatted(e.GetJsonKeyValue().Key), e.GetJsonKeyValue().Value)
		}
	case *pg.Node_JsonArrayConstructor:
		c := n.JsonArrayConstructor
		x.Op, x.AbsentOnNull, out = expr.JSONArray, c.AbsentOnNull, c.Output
		for _, e := range c.Exprs {
			values = append(values, e.GetJsonValueExpr())
		}
	case *pg.Node_JsonParseExpr:
		x.Op, x.UniqueKeys, values = expr.JSONParse, n.JsonParseExpr.UniqueKeys, append(values, n.JsonParseExpr.Expr)
	case *pg.Node_JsonScalarExpr:
		x.Op, values = expr.JSONScalar, append(values, unformatted(n.JsonScalarExpr.Expr))
	case *pg.Node_JsonSerializeExpr:
		x.Op, out, values = expr.JSONSerialize, n.JsonSerializeExpr.Output, append(values, n.JsonSerializeExpr.Expr)
	case *pg.Node_JsonIsPredicate:
		c := n.JsonIsPredicate
		x.Op, x.UniqueKeys, x.ItemType, values = expr.IsJSON, c.UniqueKeys, jsonItemTypes[c.ItemType], append(values, unformatted(c.Expr))
	}
	args, err := b.jsonArgs(s, values...)
	if err != nil {
		return nil, err
	}
	return b.jsonConstructor(x, args, out)
}

// jsonConstructor completes x with its arguments and result type.
func (b *Binder) jsonConstructor(x *expr.JSON, args []jsonArg, out *pg.JsonOutput) (_ expr.Expr, err error) {
	if err := b.addJSONArgs(x, args); err != nil {
		return nil, err
	}
	result := types.JSON
	switch x.Op {
	case expr.IsJSON:
		if x.Typing = expr.Bool(); !holdsJSON(x.Args[0].Type()) {
			return nil, pgerr.Newf(pgerr.DatatypeMismatch, "cannot use type %s in IS JSON predicate", b.FormatType(x.Args[0].Type()))
		}
		return x, nil
	case expr.JSONParse, expr.JSONSerialize:
		if t := x.Args[0].Type(); x.UniqueKeys && t.Category != 'S' && t != types.Bytea {
			return nil, b.Errorf(args[0].location, pgerr.DatatypeMismatch, "cannot use non-string types with WITH UNIQUE KEYS clause")
		} else if !holdsJSON(t) {
			return nil, b.Errorf(args[0].location, pgerr.CannotCoerce, "cannot cast type %s to json", b.FormatType(t))
		}
		if x.Op == expr.JSONSerialize {
			result = types.Text
		}
	case expr.JSONObject, expr.JSONArray:
		if slices.ContainsFunc(x.Args, func(e expr.Expr) bool { return e.Type() == types.JSONB }) {
			result = types.JSONB
		}
	}
	switch x.Typing, err = b.jsonReturning(out, result); {
	case err != nil:
		return nil, err
	case x.Op == expr.JSONSerialize && x.T != types.Bytea && x.T.Category != 'S':
		return nil, pgerr.Newf(pgerr.DatatypeMismatch, "cannot use type %s in RETURNING clause of JSON_SERIALIZE()", b.FormatType(x.T)).
			WithHint("Try returning a string type or bytea.")
	case !holdsJSON(x.T):
		return nil, b.Errorf(out.TypeName.Location, pgerr.CannotCoerce, "cannot cast type json to %s", b.FormatType(x.T))
	}
	x.Stable = slices.ContainsFunc(x.Args, func(e expr.Expr) bool { return !b.immutableFunc(e.Type().BaseType().Output) })
	return x, nil
}

// plainJSONCall binds SQL/JSON that is written like an ordinary call, once no function has matched. It returns nil for other calls.
func (b *Binder) plainJSONCall(s *scope, n *pg.FuncCall, bound []expr.Expr, before mark) (expr.Expr, error) {
	if len(n.Funcname) != 1 || !strings.HasPrefix(n.Funcname[0].GetString_().GetSval(), "json") ||
		len(bound) != len(n.Args) || n.AggStar || n.AggDistinct || n.FuncVariadic {
		return nil, nil
	}
	args := make([]jsonArg, len(bound))
	for i, e := range bound {
		if args[i] = (jsonArg{Expr: e, location: Location(n.Args[i])}); n.Args[i].GetNamedArgExpr() != nil {
			return nil, nil
		}
	}
	name := Names(n.Funcname)[0]
	absent := expr.JSONOptions{AbsentOnNull: true}
	unary, isUnary := jsonUnary[name]
	switch {
	case name == "json_arrayagg" && len(args) == 1:
		c := &pg.JsonAggConstructor{AggFilter: n.AggFilter, AggOrder: n.AggOrder, Over: n.Over, Location: n.Location}
		return b.jsonAggregateCall(s, c, absent, args, before)
	case n.Over != nil || n.AggFilter != nil || n.AggOrder != nil:
	case name == "json_array":
		return b.jsonConstructor(&expr.JSON{Op: expr.JSONArray, JSONOptions: absent}, args, nil)
	case name == "json_object" && len(args) == 0:
		return b.jsonConstructor(&expr.JSON{Op: expr.JSONObject}, nil, nil)
	case isUnary && len(args) == 1:
		return b.jsonConstructor(&expr.JSON{Op: unary}, args, nil)
	case len(args) == 2:
		for op := range jsonQueryOps {
			if name == jsonQueryName(op) {
				return b.jsonQueryCall(s, &pg.JsonFuncExpr{Op: op}, args)
			}
		}
	}
	return nil, nil
}

var jsonUnary = map[string]expr.JSONOp{"json": expr.JSONParse, "json_scalar": expr.JSONScalar, "json_serialize": expr.JSONSerialize}
