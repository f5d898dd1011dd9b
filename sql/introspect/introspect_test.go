package introspect

import (
	"testing"

	"datapunk/catalog"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
	"datapunk/types"
)

func TestRegclassFollowsSearchPath(t *testing.T) {
	testsize.Slow(t)
	env := envtest.New(t, envtest.Table(20000, "Orders"))
	n := New(env.Env)
	if _, err := n.RegIn("regclass", "Orders"); !pgerr.Is(err, pgerr.UndefinedTable) {
		t.Errorf("unquoted name: %v", err)
	}
	oid, err := n.RegIn("regclass", ` "Orders" `)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"Orders"`, `public."Orders"`} {
		if got, _ := n.RegOut("regclass", oid); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		env.SearchPath = func(catalog.Snapshot, bool) []types.OID { return nil }
	}
}
