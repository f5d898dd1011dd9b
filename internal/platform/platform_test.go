package platform

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/fstest"
)

// TestGroupLimit reads limits as the kernels show them: of a group, of one above it, and in a container.
func TestGroupLimit(t *testing.T) {
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	for name, c := range map[string]struct {
		files fstest.MapFS
		want  int64
	}{
		"none":   {fstest.MapFS{}, 0},
		"second": {fstest.MapFS{"proc/self/cgroup": file("0::/app/web\n"), "sys/fs/cgroup/app/web/memory.max": file("max\n"), "sys/fs/cgroup/app/memory.max": file("1000\n")}, 1000},
		"own":    {fstest.MapFS{"proc/self/cgroup": file("0::/app/web\n"), "sys/fs/cgroup/app/web/memory.max": file("500\n"), "sys/fs/cgroup/app/memory.max": file("1000\n")}, 500},
		"first": {fstest.MapFS{"proc/self/cgroup": file("5:cpu:/other\n4:memory:/app\n0::/\n"), "sys/fs/cgroup/memory/app/memory.limit_in_bytes": file("700\n"),
			"sys/fs/cgroup/memory/memory.limit_in_bytes": file("9223372036854771712\n")}, 700},
		"container": {fstest.MapFS{"proc/self/cgroup": file("0::/\n"), "sys/fs/cgroup/memory.max": file("800\n")}, 800},
	} {
		if got := groupLimit(c.files); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestTriple(t *testing.T) {
	for want, got := range map[string]string{
		"x86_64-pc-linux-gnu":        triple("amd64", "linux", "gnu"),
		"aarch64-unknown-linux-musl": triple("arm64", "linux", "musl"),
		"aarch64-apple-darwin":       triple("arm64", "darwin", ""),
	} {
		if got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestLocks(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	open := func() *os.File {
		f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		return f
	}
	a, b := open(), open()
	for i, step := range []struct{ got, want error }{
		{TryLock(a), nil}, {TryLock(b), ErrLocked}, {Unlock(a), nil}, {Lock(b), nil}, {Unlock(b), nil},
		{SetContentLock(a, Shared), nil}, {SetContentLock(b, Shared), nil}, {SetContentLock(b, Unlocked), nil},
		{open().Close(), nil}, {SetContentLock(b, Exclusive), ErrLocked}, {SetContentLock(a, Unlocked), nil}, {SetContentLock(b, Exclusive), nil},
	} {
		if !errors.Is(step.got, step.want) {
			t.Errorf("step %d: %v, want %v", i, step.got, step.want)
		}
	}
}

func TestPeer(t *testing.T) {
	a, b, err := SocketPair()
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	if uid, err := PeerUser(a.(syscall.Conn)); uid != os.Geteuid() || err != nil {
		t.Errorf("the peer is %d: %v", uid, err)
	}
	raw, _ := a.(syscall.Conn).SyscallConn()
	if !PeerSilent(raw) || PeerGone(raw) {
		t.Error("an idle connection is not silent")
	}
	if b.Close(); PeerSilent(raw) || !PeerGone(raw) {
		t.Error("a closed connection is not gone")
	}
}

func TestUsage(t *testing.T) {
	free, total, err := Space(t.TempDir())
	_, private := ChildUsage(os.Getpid())
	if err != nil || free > total || total <= 0 || Memory(Root()) <= 0 || Cores(Root()) <= 0 || Resident() <= 0 || private <= 0 {
		t.Error(free, total, err, Memory(Root()), Cores(Root()), Resident(), private)
	}
}
