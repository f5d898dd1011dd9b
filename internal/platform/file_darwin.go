package platform

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Birth returns a text for a file's creation time, or "".
func Birth(f *os.File) string {
	var stat unix.Stat_t
	if unix.Fstat(int(f.Fd()), &stat) != nil {
		return ""
	}
	return fmt.Sprintf("@%d.%09d", stat.Btim.Sec, stat.Btim.Nsec)
}

// HasWriter never knows, since macOS has no leases.
func HasWriter(*os.File) (open, known bool) { return false, false }

// SyncData makes a file's content durable. Only F_FULLFSYNC flushes the drive's cache, and os.File.Sync uses it.
func SyncData(f File) error { return f.Sync() }

// Allocate gives an empty file a size, and reserves its blocks. Not every file system can.
func Allocate(f *os.File, bytes int64) error {
	if err := unix.FcntlFstore(f.Fd(), unix.F_PREALLOCATE, &unix.Fstore_t{Flags: unix.F_ALLOCATEALL, Posmode: unix.F_PEOFPOSMODE, Length: bytes}); err != nil {
		return err
	}
	return f.Truncate(bytes)
}

// setContentLock uses flock, which conflicts with fcntl locks here.
func setContentLock(f File, mode ContentLock) error {
	switch mode {
	case Shared:
		return unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)
	case Exclusive:
		return TryLock(f)
	}
	return Unlock(f)
}

func fileTimes(s *syscall.Stat_t) (accessed, changed syscall.Timespec) {
	return s.Atimespec, s.Ctimespec
}

func openUnnamed(string) (*os.File, error) { return nil, errors.ErrUnsupported }

// AwaitInput reports whether a read would return at once, after waiting for that until a timeout or a signal. It uses select,
// since poll does not work on terminals here.
func AwaitInput(f File, timeout time.Duration) bool {
	fd, limit := int(f.Fd()), unix.NsecToTimeval(timeout.Nanoseconds())
	if fd >= unix.FD_SETSIZE {
		return true
	}
	var set unix.FdSet
	set.Set(fd)
	ready, err := unix.Select(fd+1, &set, nil, nil, &limit)
	return ready != 0 && err != unix.EINTR
}
