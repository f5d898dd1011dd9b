package domain

import (
	"testing"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
	"datapunk/types"
	"datapunk/types/vector"
)

func TestCheck(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t, &desc.Type{OID: 20000, Array: 20001, Name: "d", Schema: types.Public, Owner: desc.Superuser,
		Domain: &desc.DomainDef{Base: types.OIDInt4, Mod: -1, NotNull: true, Checks: []desc.Check{{OID: 20002, Name: "c", Expr: "false", NotValid: true}}}})
	c, d := New(&Env{Env: s.Env, CheckDomain: func(catalog.Snapshot, *types.Type) error { return nil }}), s.CatalogChanges.Snapshot().Type(20000)
	check := func(v *vector.Vector, skipNotValid bool) error {
		err := c.Check(d, v, []int32{0}, skipNotValid)
		if row, ok := err.(*vector.RowError); ok {
			return row.Err
		}
		return err
	}
	s.Fails(check(vector.NullConst(types.Int4), true), pgerr.NotNullViolation)
	s.Fails(check(vector.Value(types.Int4, int32(1)), false), pgerr.CheckViolation)
	s.Must(check(vector.Value(types.Int4, int32(1)), true))
}
