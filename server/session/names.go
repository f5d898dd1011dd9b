package session

import (
	"cmp"
	"context"

	"datapunk/catalog/privilege"
	"datapunk/server/runtime/systable"
	"datapunk/sql/introspect"
	"datapunk/types"
	"datapunk/types/vector"
)

func (n names) CurrentUser() string       { return n.s.env.User.Name }
func (n names) SystemUser() string        { return n.s.backend.Status().SystemUser }
func (n names) CurrentUserOID() types.OID { return n.s.env.User.OID }

func (n names) SessionUser() string {
	return cmp.Or(n.s.extensions().authenticator, n.s.sessionUser().Name)
}

func (n names) Secured(relation types.OID) bool {
	snapshot, err := n.s.snapshot()
	if err != nil {
		return false
	}
	r := snapshot.Relation(relation)
	return r != nil && privilege.Secured(snapshot, n.s.env.User.OID, r, n.s.unforced)
}

func (n names) MakeCurrentSchema(ctx context.Context) error {
	s := n.s
	snapshot, err := s.snapshot()
	if err != nil || s.temp.Find(snapshot.Schema) != 0 || !s.path(snapshot).TempFirst() {
		return err
	}
	if err := s.notOnStandby("CREATE SCHEMA pg_temp"); err != nil {
		return err
	}
	_, err = s.temp.Create(ctx)
	return err
}

// names implements function.Names and format.Names.
type names struct {
	systable.Inspector
	s *Session
}

func (s *Session) inspect() introspect.Inspector { return introspect.New(&s.env) }

// Function returns the query and parameter types for a FunctionCall message.
func (s *Session) Function(oid types.OID) (string, []types.OID, error) {
	return s.inspect().FastPathQuery(oid)
}

func (n names) CheckDomain(t *types.Type, v *vector.Vector, sel []int32) error {
	n.s.begin()                                 // a parameter is read before its statement runs, and a constraint may run a query
	if n.s.refilling != 0 && n.s.acting == "" { // a restored copy of a table belongs to the restoring role
		defer n.s.forOwner(n.s.refilling)()
	}
	return n.s.domains.Check(t, v, sel, n.s.refilling != 0)
}
