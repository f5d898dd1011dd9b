package member

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"datapunk/internal/crypt"
	"datapunk/internal/platform"
)

// lock locks a member's folder for this process. The store has its own lock, but is not always open.
func lock(data string) (io.Closer, error) {
	f, err := os.Open(filepath.Join(data, folder))
	if err != nil {
		return nil, err
	}
	if err := platform.TryLock(f); err != nil {
		f.Close()
		if errors.Is(err, platform.ErrLocked) {
			return nil, fmt.Errorf("the directory %s is used by another node", data)
		}
		return nil, fmt.Errorf("cannot lock the directory %s: %w", data, err)
	}
	return f, nil
}

// Lock prevents nodes from starting in a member's directory.
func Lock(data string) (io.Closer, error) { return lock(data) }

// writeFile replaces a file atomically and durably.
func writeFile(path string, content io.Reader) error {
	return crypt.Write(path, func(f io.Writer) error {
		_, err := io.Copy(f, content)
		return err
	})
}
