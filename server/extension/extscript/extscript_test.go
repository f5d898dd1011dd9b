package extscript

import (
	"errors"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/executor/ddl"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv/envtest"
)

func TestOnlyNewObjectsBecomeMembers(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t, envtest.Table(20000, "t"))
	in := New(&Env{Env: s.Env})
	s.Fails(in.DumpTable(20000, ""), pgerr.FeatureNotSupported)
	in.running = &script{Extension: &desc.Extension{OID: 30000, Name: "e"}}
	x := in.Observe(&ddl.Executor{Writer: s.CatalogChanges})
	old, created := envtest.Table(20000, "t"), envtest.Table(20010, "u")
	s.Must(errors.Join(x.Writer.Put(t.Context(), old), x.Writer.Put(t.Context(), created)))
	s.Equal("false true", x.Made(old.ID()), x.Made(created.ID()))
	s.Fails(in.DumpTable(old.OID, ""), pgerr.ObjectNotInPrerequisiteState)
	s.Fails(in.Create(t.Context(), x.Writer, &logical.CreateExtension{Name: "nested"}), pgerr.FeatureNotSupported)
}
