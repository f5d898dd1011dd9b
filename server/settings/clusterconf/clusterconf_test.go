package clusterconf

import "testing"

func TestMerge(t *testing.T) {
	const name = "datapunk.archive"
	var s State
	for _, step := range []struct {
		why     string
		member  uint64
		value   string
		altered bool
		want    string
	}{
		{"the first value", 1, "/a", false, "/a"},
		{"a new member does not override it", 2, "/stale", false, "/a"},
		{"nor does its restart", 2, "/stale", false, "/a"},
		{"a change does", 2, "/b", false, "/b"},
		{"ALTER SYSTEM SET to the member's old value", 1, "/a", true, "/a"},
		{"ALTER SYSTEM RESET where it was never set", 3, "", true, ""},
		{"an old value does not come back", 1, "/a", false, ""},
		{"two members give it", 1, "/b", false, "/b"},
		{"one of them loses its flag", 1, "", false, "/b"},
		{"the last one does", 2, "", false, ""},
	} {
		r := Report{Member: step.member}
		if step.value != "" {
			r.Values = map[string]string{name: step.value}
		}
		if step.altered {
			r.Altered = []string{name}
		}
		if s.Merge(r, []uint64{1, 2, 3}); s.Values[name] != step.want {
			t.Fatalf("%s: %q, want %q", step.why, s.Values[name], step.want)
		}
	}
}
