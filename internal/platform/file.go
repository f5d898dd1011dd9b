package platform

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// File is an open file.
type File interface {
	Fd() uintptr
	Name() string
	Sync() error
}

// ErrLocked means that a conflicting lock is held.
var ErrLocked error = syscall.EWOULDBLOCK

// Lock waits for an exclusive lock on a file or directory. It lasts until Unlock, or until every copy of the descriptor is closed.
func Lock(f File) error { return unix.Flock(int(f.Fd()), unix.LOCK_EX) }

// TryLock is Lock, but returns ErrLocked instead of waiting.
func TryLock(f File) error { return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) }

// Unlock releases the lock of Lock or TryLock.
func Unlock(f File) error { return unix.Flock(int(f.Fd()), unix.LOCK_UN) }

// ContentLock is a mode of SetContentLock.
type ContentLock int16

// The modes. Shared needs a file that is open for reading, and Exclusive one that is open for writing.
const (
	Unlocked  ContentLock = unix.F_UNLCK
	Shared    ContentLock = unix.F_RDLCK
	Exclusive ContentLock = unix.F_WRLCK
)

// SetContentLock locks a whole file, also against fcntl locks, or returns ErrLocked. The lock belongs to the open file, not to the
// process, so closing another descriptor of the file does not release it.
func SetContentLock(f File, mode ContentLock) error {
	err := setContentLock(f, mode)
	if errors.Is(err, unix.EACCES) {
		return ErrLocked
	}
	return err
}

// Inode returns the inode number of a local file.
func Inode(info fs.FileInfo) uint64 { return info.Sys().(*syscall.Stat_t).Ino }

// Owner returns the user ID of a local file's owner.
func Owner(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

// Times returns when a file was last read, and when its metadata last changed.
func Times(info fs.FileInfo) (accessed, changed time.Time, ok bool) {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		a, c := fileTimes(stat)
		return time.Unix(a.Unix()), time.Unix(c.Unix()), true
	}
	return accessed, changed, false
}

// Space returns the bytes that an ordinary user may still write to the volume of a path, and the volume's size.
func Space(path string) (free, total int64, err error) {
	var volume unix.Statfs_t
	err = unix.Statfs(path, &volume)
	return int64(volume.Bavail) * int64(volume.Bsize), int64(volume.Blocks) * int64(volume.Bsize), err
}

// CreateUnnamed opens a new file for writing, on the volume of a directory. The file disappears when it is closed.
func CreateUnnamed(dir string) (*os.File, error) {
	f, err := openUnnamed(dir)
	if err != nil { // not every file system can
		if f, err = os.CreateTemp(dir, ".probe-*"); err == nil {
			_ = os.Remove(f.Name())
		}
	}
	return f, err
}
