package session

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/build"
	"datapunk/internal/pgerr"
	"datapunk/planner/rewrite"
	"datapunk/planner/search"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// A share may compute a row that one node never looks at, since a join or a LIMIT leaves it out there. The statement must not fail for
// that row. So after an error that values have caused, the leader runs the statement alone, over the same view. That run counts.

// unshared is what a shared statement needs for that.
type unshared struct {
	binder  *bind.Binder // not yet used
	written *pg.Node
	epoch   int // of the settings
	user    types.OID
}

// alone gives an execution that has failed the operators of one node, not yet opened. It is false if the failure stands: the client has
// rows already, or a second run might do something twice or mean something else.
func (x *execution) alone(failure error) bool {
	s, u, params := x.session, x.unshared, x.env.Params
	if x.unshared = nil; u == nil || x.rows > 0 || !ofValues(failure) || u.epoch != s.epoch || u.user != s.user.OID {
		return false
	}
	said := s.heard.count()
	q, err := u.binder.Statement(u.written)
	if s.heard.backTo(said); err != nil || acts(q) {
		return false
	}
	p, err := s.planner(x.catalog, params, len(params) > 0 && search.Custom(x.catalog, q)).Plan(q)
	if err != nil {
		return false
	}
	if x.parts, err = s.lockParts(x.env.Context, x.catalog, p, params); err != nil {
		return false
	}
	x.shut()
	*x.plan = *p // EXPLAIN ANALYZE holds it, and nobody else: a shared plan is not kept
	wrap := x.builder.Wrap
	x.builder = build.New(x.env, x.catalog, tables{s, x.catalog}, x.plan)
	x.builder.Wrap = wrap
	x.root, err = x.builder.Root()
	return err == nil
}

// ofValues tells an error that some rows cause and others do not.
func ofValues(err error) bool {
	code := pgerr.Of(err).Code
	return code.Class() == pgerr.DataException.Class() || code == pgerr.CardinalityViolation
}

// acts tells a query that calls a function which may do something, at any depth.
func acts(q *logical.Query) (found bool) {
	within := func(in *logical.Query) { found = found || acts(in) }
	rewrite.Expressions(q, func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			if sub, ok := e.(*expr.Subquery); ok {
				within(sub.Query.(*logical.Query))
			}
			found = found || expr.CallsItself(e, (*function.Func).Acts)
			return !found
		})
	}, within)
	return found
}
