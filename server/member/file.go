package member

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"datapunk/internal/crypt"
)

// lock makes a member's folder this process's. The store has a lock too, but is not always open.
func lock(data string) (io.Closer, error) {
	f, err := os.Open(filepath.Join(data, folder))
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("the directory %s is used by another node", data)
		}
		return nil, fmt.Errorf("cannot lock the directory %s: %w", data, err)
	}
	return f, nil
}

// Lock keeps nodes from starting on the directory of a member.
func Lock(data string) (io.Closer, error) { return lock(data) }

// writeFile makes a file whose bytes are durable.
func writeFile(path string, content io.Reader) error {
	f, err := crypt.Create(path, os.O_TRUNC)
	if err != nil {
		return err
	}
	if _, err = io.Copy(f, content); err == nil {
		err = f.Sync()
	}
	return cmp.Or(err, f.Close())
}

func syncDirectory(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return cmp.Or(f.Sync(), f.Close())
}

// syncDirectories syncs a directory and all below it.
func syncDirectories(dir string) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		return syncDirectory(path)
	})
}
