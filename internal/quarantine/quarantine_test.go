package quarantine

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestCaps(t *testing.T) {
	data := t.TempDir()
	keep := func(size int64) []int {
		path := filepath.Join(data, "file")
		if os.WriteFile(path, nil, 0o600) != nil || os.Truncate(path, size) != nil {
			t.Fatal("cannot create the file")
		}
		dir, err := Keep(data, "test", "file", "missing")
		os.Remove(path)
		if info, gone := os.Stat(filepath.Join(dir, "file")); err != nil || gone != nil || info.Size() != size {
			t.Fatal(err, gone)
		}
		return incidents(filepath.Join(data, Folder))
	}
	for i := 1; i <= 10; i++ {
		if got := keep(10); len(got) != min(i, maxIncidents) || got[0] != i {
			t.Fatalf("after %d incidents: %v", i, got)
		}
	}
	if got := keep(maxBytes + 1); !slices.Equal(got, []int{11}) {
		t.Errorf("after a large incident: %v", got)
	}
}
