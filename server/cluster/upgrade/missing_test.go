package upgrade_test

import (
	"testing"

	"datapunk/catalog/desc"
	"datapunk/internal/testsize"
	"datapunk/server/cluster/upgrade"
	"datapunk/types"
)

func TestMissing(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	tableOf := func(rowType types.OID) *desc.Relation {
		return &desc.Relation{OID: 20000, Columns: []desc.Column{{Type: rowType}}}
	}
	extension := func(name string) *desc.Extension {
		e := &desc.Extension{Version: "1.0"}
		e.Name = name
		return e
	}
	for _, c := range []struct {
		object desc.Object
		want   string
	}{
		{extension("vector"), "vector"},
		{extension("citext"), ""},
		{tableOf(16381), "16381"},
		{tableOf(15011), ""},
		{&desc.Comment{Labels: map[string]string{"absent": "x"}}, "absent"},
		{&desc.Comment{Labels: map[string]string{"anon": "x"}}, ""},
	} {
		f, found := upgrade.Missing(c.object, func(name string) bool { return name == "vector" })
		if f.Name != c.want || found != (c.want != "") {
			t.Errorf("%T: got %s, want %q", c.object, f, c.want)
		}
	}
}
