package logfile

import (
	"os"
	"syscall"
)

// Sync leaves out the file's times, so that blocks that are already there need no write of metadata.
func (f osFile) Sync() error {
	for {
		if err := syscall.Fdatasync(int(f.Fd())); err == nil {
			return nil
		} else if err != syscall.EINTR {
			return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
		}
	}
}
