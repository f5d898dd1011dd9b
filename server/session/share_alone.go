package session

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/build"
	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/planner/rewrite"
	"datapunk/planner/search"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// A share may compute a row that one node never looks at, since a join or a LIMIT leaves it out there. The statement must not fail for
// that row. So after an error that values have caused, the leader runs the statement alone, over the same view. That run counts.
// The client must not get a row twice, so the first rows are held back. And nothing may be done twice, so a statement that acts is not shared.

const (
	heldBack  = 1 << 20 // bytes of a result
	heldBatch = 1 << 10 // what a batch takes besides its values, about
)

// unshared is what a shared statement needs for that.
type unshared struct {
	binder  *bind.Binder // not yet used
	written *pg.Node
	epoch   int // of the settings
	user    types.OID

	held  []*vector.Batch
	bytes int64 // of these
}

// give passes rows on to the client, or holds them back while the statement can begin anew.
func (x *execution) give(b *vector.Batch, out func(*vector.Batch) error) error {
	u := x.unshared
	if u == nil {
		return out(b)
	}
	own := b.Like()
	own.AppendRows(b.Cols, b.Selection(nil))
	if u.held, u.bytes = append(u.held, own), u.bytes+spill.Size(own)+heldBatch; u.bytes < heldBack {
		return nil
	}
	return x.giveHeld(out)
}

// giveHeld passes on the rows that were held back. From then on a failure stands.
func (x *execution) giveHeld(out func(*vector.Batch) error) error {
	u := x.unshared
	if u == nil {
		return nil
	}
	x.unshared = nil
	for _, b := range u.held {
		if err := out(b); err != nil {
			return err
		}
	}
	return nil
}

// alone gives an execution that has failed the operators of one node, not yet opened. It is false if the failure stands: the client has
// rows already, or a second run might mean something else.
func (x *execution) alone(failure error) bool {
	s, u, params := x.session, x.unshared, x.env.Params
	if x.unshared = nil; u == nil || !ofValues(failure) || u.epoch != s.epoch || u.user != s.user.OID {
		return false
	}
	said := s.heard.count()
	q, err := u.binder.Statement(u.written)
	if s.heard.backTo(said); err != nil {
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
	x.rows = 0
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
