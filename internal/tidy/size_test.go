package tidy

import (
	"strings"
	"testing"
)

// TestSessionSize keeps features from settling in the package that every statement passes through.
func TestSessionSize(t *testing.T) {
	t.Parallel()
	const limit = 11000
	lines := 0
	sources(t, func(path, text string) {
		if strings.HasPrefix(path, "server/session/") && !strings.HasSuffix(path, "_test.go") {
			lines += strings.Count(text, "\n")
		}
	})
	if lines == 0 || lines >= limit {
		t.Errorf("server/session has %d lines, and the limit is %d: give the new code a package (docs/internals/sessions.md)", lines, limit)
	}
}
