package pipeline

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// birthOf returns a text for a file's creation time, or "". It tells apart files that have had the same inode.
func birthOf(f *os.File) string {
	var stat unix.Statx_t
	if unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_BTIME, &stat) != nil || stat.Mask&unix.STATX_BTIME == 0 {
		return ""
	}
	return fmt.Sprintf("@%d.%09d", stat.Btime.Sec, stat.Btime.Nsec)
}

// hasWriter reports whether a process has a file open for writing, in which case the kernel refuses a read lease. That is known only
// for the files that the server's user owns, on a local file system.
func hasWriter(f *os.File) (open, known bool) {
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
