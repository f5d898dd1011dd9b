package replication

import (
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
)

func TestOriginHasOneSession(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	var node Node
	a, b := New(&Env{Env: s.Env}, &node), New(&Env{Env: s.Env}, &node)
	call := func(in *Backend, name string, args ...any) error {
		_, _, err := in.originFunction(t.Context(), "pg_replication_origin_"+name, args)
		return err
	}
	s.Must(call(&a, "create", "o"))
	s.Fails(call(&a, "create", "o"), pgerr.UniqueViolation)
	s.Must(call(&a, "session_setup", "o"))
	s.Fails(call(&b, "session_setup", "o"), pgerr.ObjectInUse)
	s.Fails(call(&b, "drop", "o"), pgerr.ObjectInUse)
	a.ResetOrigin()
	s.Must(call(&b, "drop", "o"))
	s.Fails(call(&b, "session_setup", "o"), pgerr.UndefinedObject)
}
