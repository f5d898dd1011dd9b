package member

import (
	"strings"
	"testing"

	"datapunk/internal/clusterversion"
)

func TestOnlyThePreviousReleaseIsAdmitted(t *testing.T) {
	m := new(Member)
	for v, want := range map[clusterversion.Version]string{0: "Stop all nodes", clusterversion.Previous - 1: "Stop all nodes",
		clusterversion.Previous: "", clusterversion.Current + 1: ""} {
		if got := m.tooOld(v); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("version %d: got %q, want %q", v, got, want)
		}
	}
	m.versions.Required = clusterversion.Current
	if got := m.tooOld(clusterversion.Previous); !strings.Contains(got, "Upgrade it") {
		t.Errorf("the previous release, once the catalog needs this one: %q", got)
	}
}

// After a full stop, a member that is still down has last reported the version of an old release, with which it cannot return.
func TestClusterVersionHasAFloor(t *testing.T) {
	v := versions{Required: 1, Members: map[uint64]clusterversion.Version{1: clusterversion.Current, 2: 7}}
	if s, certain := v.status([]uint64{1, 2}); s.Active != clusterversion.Previous || s.Oldest != 2 || !certain {
		t.Errorf("got %+v, certain: %v", s, certain)
	}
}
