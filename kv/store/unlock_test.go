package store

import (
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"datapunk/internal/testsize"
)

func TestUnlockWithInheritedDescriptor(t *testing.T) {
	testsize.Slow(t)
	path := filepath.Join(t.TempDir(), lockFile)
	for range 2 {
		lock, _, err := lockPath(vfs.Default, path)
		if err != nil {
			t.Fatal(err)
		}
		inherited, err := unix.Dup(int(lock.(interface{ Fd() uintptr }).Fd()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { unix.Close(inherited) })
		if err := lock.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
