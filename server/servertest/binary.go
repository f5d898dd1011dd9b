package servertest

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Binary returns the path of the datapunk command. make test builds it once; under plain go test, each call builds it.
func Binary(t testing.TB) string {
	t.Helper()
	if built := cmp.Or(os.Getenv("DATAPUNK_TEST_BINARY"), os.Getenv("DATAPUNK")); built != "" {
		return built
	}
	path := filepath.Join(t.TempDir(), "datapunk")
	if out, err := exec.Command("go", "build", "-ldflags=-s", "-o", path, "datapunk/cmd/datapunk").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return path
}
