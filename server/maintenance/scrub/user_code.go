package scrub

import (
	"context"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/types"
)

// Users declare functions IMMUTABLE that depend on settings, such as the time zone or the search path. An index on one is right for an
// application whose sessions agree, although the scrubber's session computes other entries. So it is never repaired.

// callsUserCode reports whether the entries of an index depend on a function that a user has written.
func callsUserCode(c catalog.Snapshot, x *desc.IndexDef) bool {
	isUsers := func(oid types.OID) bool {
		f, ok := c.Get(desc.ClassProc, oid).(*desc.Function)
		return ok && oid >= desc.FirstUser && f.Extension == 0
	}
	calls := func(stored string) bool {
		for t := range token.All(stored) {
			switch t.Kind {
			case token.Call, token.CastCall, token.ImpliedCall, token.SyntaxCall:
				if isUsers(t.Number) {
					return true
				}
			case token.Operator, token.Compared:
				if o, ok := c.Get(desc.ClassOperator, t.Number).(*desc.Operator); ok && isUsers(o.Func) {
					return true
				}
			}
		}
		return false
	}
	return calls(x.Predicate) || slices.ContainsFunc(x.Keys, func(k desc.IndexKey) bool { return isUsers(k.Function) || calls(k.Expr) })
}

// leaveUndecided ends a pass that has found a difference or an error which may be due to the scrubber's settings.
func (s *Scrubber) leaveUndecided(ctx context.Context, c dataCopy, p *progress, cause string) (outcome, error) {
	const reindex = "REINDEX it in a session with the settings of your application."
	f := c.lasting(undecided, "If its functions depend on settings, nothing is wrong. If they have changed, "+reindex,
		"%v calls a user-defined function, and cannot be confirmed with the default settings", c.subject)
	if s.awaitsCheck(c.catalog, c.relation) {
		f = c.lasting(zeros, reindex, "an earlier release may have written wrong entries into %v, which calls a user-defined function", c.subject)
	}
	s.report(ctx, f, cause)
	return s.endPass(c, p)
}
