package platform

import (
	"fmt"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Birth returns a text for a file's creation time, or "". It tells apart files that have had the same inode.
func Birth(f *os.File) string {
	var stat unix.Statx_t
	if unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_BTIME, &stat) != nil || stat.Mask&unix.STATX_BTIME == 0 {
		return ""
	}
	return fmt.Sprintf("@%d.%09d", stat.Btime.Sec, stat.Btime.Nsec)
}

// HasWriter reports whether a process has a file open for writing, in which case the kernel refuses a read lease. That is known only
// for the files that the server's user owns, on a local file system.
func HasWriter(f *os.File) (open, known bool) {
	var fs unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &fs) != nil {
		return false, false
	}
	switch uint32(fs.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.TMPFS_MAGIC, unix.OVERLAYFS_SUPER_MAGIC:
		_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
		if err == nil {
			_, err = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK)
		}
		return err == unix.EAGAIN, err == nil || err == unix.EAGAIN
	}
	return false, false
}

// SyncData makes a file's content durable. It leaves out the file's times, so that overwriting blocks needs no write of metadata.
func SyncData(f File) error {
	for {
		if err := unix.Fdatasync(int(f.Fd())); err == nil {
			return nil
		} else if err != unix.EINTR {
			return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
		}
	}
}

// Allocate gives an empty file a size, and reserves its blocks. Not every file system can.
func Allocate(f *os.File, bytes int64) error { return unix.Fallocate(int(f.Fd()), 0, 0, bytes) }

func setContentLock(f File, mode ContentLock) error {
	return unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: int16(mode)})
}

func fileTimes(s *syscall.Stat_t) (accessed, changed syscall.Timespec) { return s.Atim, s.Ctim }

func openUnnamed(dir string) (*os.File, error) {
	return os.OpenFile(dir, os.O_WRONLY|unix.O_TMPFILE, 0o600)
}

// AwaitInput reports whether a read would return at once, after waiting for that until a timeout or a signal.
func AwaitInput(f File, timeout time.Duration) bool {
	ready, err := unix.Poll([]unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLIN}}, int(timeout.Milliseconds()))
	return ready != 0 && err != unix.EINTR
}
