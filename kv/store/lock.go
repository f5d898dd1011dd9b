package store

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"datapunk/internal/platform"
	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// takeLock locks a directory until its result is closed. It returns kv.ErrInUse if another node has the lock.
func takeLock(disk vfs.FS, dir string) (io.Closer, error) {
	path := disk.PathJoin(dir, lockFile)
	lock, taken, err := lockPath(disk, path)
	if taken {
		return nil, fmt.Errorf("%w: %s", kv.ErrInUse, dir)
	}
	var wrong *os.PathError
	if errors.As(err, &wrong) {
		return nil, fmt.Errorf("cannot write to the directory %s: %w", dir, wrong.Err)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot lock the directory %s: %w", dir, err)
	}
	return lock, nil
}

// lockPath locks a file. Pebble's own lock would be lost as soon as any code, such as pg_read_file, closed another descriptor of the file.
func lockPath(disk vfs.FS, path string) (lock io.Closer, taken bool, err error) {
	if !onDisk(disk) {
		lock, err = disk.Lock(path)
		return lock, err != nil, nil
	}
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, false, err
	}
	if err := platform.SetContentLock(file, platform.Exclusive); err != nil {
		file.Close()
		return nil, errors.Is(err, platform.ErrLocked), err
	}
	return lockedFile{file}, false, nil
}

// LockShared keeps nodes from opening a directory until release is called. It writes nothing. The error is kv.ErrInUse
// if a node has the directory open.
func LockShared(dir string) (release func(), err error) {
	file, err := os.Open(filepath.Join(dir, lockFile))
	if errors.Is(err, os.ErrNotExist) {
		return func() {}, nil
	} else if err != nil {
		return nil, err
	}
	if err = platform.SetContentLock(file, platform.Shared); err == nil {
		return func() { lockedFile{file}.Close() }, nil
	}
	if file.Close(); errors.Is(err, platform.ErrLocked) {
		err = kv.ErrInUse
	}
	return nil, fmt.Errorf("%w: %s", err, dir)
}

// lockedFile is a file that is unlocked explicitly before it is closed. Closing alone might not release the lock, since
// a child process shares the open file between fork and exec.
type lockedFile struct{ *os.File }

func (f lockedFile) Close() error {
	return errors.Join(platform.SetContentLock(f, platform.Unlocked), f.File.Close())
}
