package ext

import (
	"os"
	"testing"
	"testing/fstest"
)

func TestPathLayouts(t *testing.T) {
	t.Parallel()
	dir, control := t.TempDir(), &fstest.MapFile{Data: []byte("default_version = '1'")}
	if err := os.CopyFS(dir, fstest.MapFS{"flat.control": control, "extension/nested.control": control}); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"flat", "nested"} {
		if _, err := ParsePath(dir).Find(name); err != nil {
			t.Error(err)
		}
	}
}
