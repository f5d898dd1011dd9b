package metrics

import (
	"fmt"
	"testing"
	"time"

	"datapunk/internal/workload"
)

// TestDownsampling records eight days at 3 commits a second, but for the fifth, with ever new statements.
func TestDownsampling(t *testing.T) {
	t.Parallel()
	const day, step = 24 * time.Hour, 5 * time.Minute
	var h history
	start, steady := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), workload.Key{Text: "steady"}
	for at := time.Duration(0); at < 8*day; at += step {
		if at/day != 4 {
			statements := h.identify(map[workload.Key]workload.Usage{steady: {Micros: 1}, {Text: at.String()}: {Micros: 1}})
			h.add(&sample{Start: start.Add(at), End: start.Add(at + step), Seconds: 300, Integrals: []float64{900}, Statements: statements})
		}
	}
	var commits []any
	for _, r := range h.rows(start.Add(8*day), retention, 7) {
		if r[1] == "commits_per_second" {
			commits = append(commits, r[2])
		}
	}
	if got := fmt.Sprint(commits); got != "[3 3 3 <nil> 3 3 3]" {
		t.Errorf("commits: %s", got)
	}
	if len(h.Samples) > 540 || len(h.IDs) > maxStatements || h.IDs[steady] > 2 {
		t.Errorf("%d samples and %d statements; the steady one has ID %d", len(h.Samples), len(h.IDs), h.IDs[steady])
	}
}
