package bind

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// jsonAggregate binds JSON_ARRAYAGG, which has one value, or JSON_OBJECTAGG, which has two.
func (b *Binder) jsonAggregate(s *scope, c *pg.JsonAggConstructor, absent, unique bool, values ...*pg.JsonValueExpr) (expr.Expr, error) {
	before := b.mark(s)
	args, err := b.jsonArgs(s, values...)
	if err != nil {
		return nil, err
	}
	return b.jsonAggregateCall(s, c, expr.JSONOptions{AbsentOnNull: absent, UniqueKeys: unique}, args, before)
}

// jsonAggregateCall returns a call of the equivalent aggregate function, such as jsonb_agg_strict.
func (b *Binder) jsonAggregateCall(s *scope, c *pg.JsonAggConstructor, o expr.JSONOptions, args []jsonArg, before mark) (expr.Expr, error) {
	x := &expr.JSON{Op: expr.JSONArray} // follows the same rules for arguments and RETURNING
	if _, err := b.jsonConstructor(x, args, c.Output); err != nil {
		return nil, err
	}
	for i, e := range x.Args {
		if x.Formatted[i] {
			x.Args[i] = &expr.JSON{Typing: expr.Of(types.JSON), Op: expr.JSONParse, Args: []expr.Expr{e}, Formatted: []bool{true}}
		}
	}
	name := "json"
	if x.T == types.JSONB {
		name = "jsonb"
	}
	if len(args) == 2 {
		name += "_object"
	}
	if name += "_agg"; o.UniqueKeys {
		name += "_unique"
	}
	if o.AbsentOnNull {
		name += "_strict"
	}
	call := &pg.FuncCall{Funcname: []*pg.Node{pg.MakeStrNode("pg_catalog"), pg.MakeStrNode(name)},
		AggFilter: c.AggFilter, AggOrder: c.AggOrder, Over: c.Over, Location: c.Location, Funcformat: pg.CoercionForm_COERCE_SQL_SYNTAX}
	serialized := x.T == types.Bytea || x.T.Category == 'S'
	if serialized {
		call.Funcformat = pg.CoercionForm_COERCE_IMPLICIT_CAST
	}
	for _, a := range args {
		call.Args = append(call.Args, pg.MakeAConstIntNode(0, a.location)) // for error positions only
	}
	e, err := b.callWith(s, call, x.Args, make([]string, len(args)), before)
	switch {
	case err != nil || e.Type() == x.T:
		return e, err
	case serialized:
		return b.jsonConstructor(&expr.JSON{Op: expr.JSONSerialize}, []jsonArg{{Expr: e}}, c.Output)
	}
	return b.Coerce(e, x.T, x.M, types.Explicit, c.Location)
}

// jsonArrayQuery binds JSON_ARRAY(query) as (SELECT JSON_ARRAYAGG(a) FROM (query) q(a)).
func (b *Binder) jsonArrayQuery(s *scope, n *pg.JsonArrayQueryConstructor) (expr.Expr, error) {
	column := []*pg.Node{pg.MakeStrNode("a")}
	agg := &pg.JsonArrayAgg{Constructor: &pg.JsonAggConstructor{Output: n.Output, Location: n.Location}, AbsentOnNull: n.AbsentOnNull,
		Arg: &pg.JsonValueExpr{RawExpr: pg.MakeColumnRefNode([]*pg.Node{pg.MakeStrNode("q"), column[0]}, n.Location), Format: n.Format}}
	from := &pg.RangeSubselect{Subquery: n.Query, Alias: &pg.Alias{Aliasname: "q", Colnames: column}}
	query := &pg.SelectStmt{Op: pg.SetOperation_SETOP_NONE, LimitOption: pg.LimitOption_LIMIT_OPTION_DEFAULT,
		TargetList: []*pg.Node{pg.MakeResTargetNodeWithVal(&pg.Node{Node: &pg.Node_JsonArrayAgg{JsonArrayAgg: agg}}, n.Location)},
		FromClause: []*pg.Node{{Node: &pg.Node_RangeSubselect{RangeSubselect: from}}}}
	e, err := b.subLink(s, &pg.SubLink{SubLinkType: pg.SubLinkType_EXPR_SUBLINK, Location: n.Location,
		Subselect: &pg.Node{Node: &pg.Node_SelectStmt{SelectStmt: query}}})
	if sub, ok := e.(*expr.Subquery); ok && err == nil {
		if ref, ok := sub.Query.(*logical.Query).From[0].(*logical.SubqueryRef); ok && len(ref.Cols) != 1 {
			return nil, b.Errorf(n.Location, pgerr.SyntaxError, "subquery must return only one column")
		}
	}
	return e, err
}

// aggregateForm returns expr.Aggregate.Form for a call that jsonAggregateCall made, or that was stored.
func aggregateForm(n *pg.FuncCall) expr.Form {
	switch n.Funcformat {
	case pg.CoercionForm_COERCE_SQL_SYNTAX:
		return expr.AsSQL
	case pg.CoercionForm_COERCE_IMPLICIT_CAST:
		return expr.Implied
	}
	_, form, _ := callToken(n.Funcname[0].GetString_().GetSval())
	return form
}
