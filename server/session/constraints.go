package session

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/sql/logical"
	"datapunk/types"
)

// finishStatement runs the checks and AFTER triggers that were queued for the end of the statement.
func (s *Session) finishStatement() error {
	if err := s.checks.EndStatement(); err != nil || s.calls.Depth() > 0 {
		return err
	}
	return s.extensions().audit.ReportRemaining()
}

// uses reports whether a query reads or changes a relation.
func (x *execution) uses(oid types.OID) bool {
	is := func(u logical.Use) bool { return u.Relation == oid }
	return slices.ContainsFunc(x.plan.Uses, is) || slices.ContainsFunc(x.parts, is) || x.entered.Entered(oid)
}

// inUse returns the relation if a running query of the session uses it, else nil.
func (s *Session) inUse(oid types.OID) *desc.Relation {
	for _, x := range s.active {
		if r := x.catalog.Relation(oid); r != nil && x.uses(oid) {
			return r
		}
	}
	return nil
}

// Deferred implements op.Session.
func (o operators) Deferred(duty *op.Duty, note []byte) error {
	if o.s.calls.Confined() {
		return o.s.checks.AddAsOwner(duty, note)
	}
	return o.s.checks.Add(o.s.keepOrigin(duty), note)
}

// IsDeferred implements op.Session.
func (o operators) IsDeferred(c op.Constraint) bool { return o.s.checks.IsDeferred(c) }

// Replica implements op.Session.
func (o operators) Replica() bool { return o.s.current().replica }

// Defer implements subscriber.Session.
func (s *Session) Defer(constraints []types.OID) { s.checks.Defer(constraints) }

// DiscardChecks implements subscriber.Session.
func (s *Session) DiscardChecks(constraints []types.OID) error { return s.checks.Discard(constraints) }

func (x extSession) Replay(constraints map[types.OID]op.Actions) { x.s.checks.Replay(constraints) }
func (x extSession) CheckDeferred() error                        { return x.s.checks.PreCommit() }
