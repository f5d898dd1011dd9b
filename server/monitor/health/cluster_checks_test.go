package health

import (
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/cluster/member"
)

func TestRegionsCheck(t *testing.T) {
	testsize.Slow(t)
	for voters, want := range map[string]string{ // a capital is a dead voter, and a dot has no region
		"abc": "survive", "aabbc": "survive", "aab": "region a would", "aabb": "region a or b would", "abC": "region a or b would",
		"aAbbc": "region b would", "aBC": "lost already", "ab.": "unknown",
	} {
		r := member.Report{Voters: len(voters), Nodes: []member.Node{{Role: "spare", State: "ready"}}}
		for _, region := range strings.Split(voters, "") {
			n := member.Node{Role: "voter", State: "ready"}
			if n.Region = strings.Trim(strings.ToLower(region), "."); region != strings.ToLower(region) {
				n.State = "dead"
			}
			r.Nodes = append(r.Nodes, n)
		}
		var h checks
		if h.addRegions(r); len(h) != 1 || !strings.Contains(h[0].Detail, want) || (h[0].State == "ok") != (want == "survive") {
			t.Errorf("%s: got %v, want %q", voters, h, want)
		}
	}
}
