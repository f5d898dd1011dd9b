//go:build !linux

package store

import (
	"io"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func lockPath(disk vfs.FS, path string) (lock io.Closer, taken bool, err error) {
	lock, err = disk.Lock(path)
	return lock, err != nil, nil
}

const setLock = syscall.F_SETLK
