package standby

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"datapunk/server/backup"
)

const fileName = "standby.json"

// File makes a data directory a standby's. docs/format/backup.md describes it.
type File struct {
	Source    string        `json:"source"`
	Cursor    backup.Cursor `json:"cursor"`
	Last      time.Time     `json:"last"` // no commit up to Cursor is later
	Paused    bool          `json:"paused,omitempty"`
	Promoting bool          `json:"promoting,omitempty"` // replay has ended for good
}

// Is reports whether a data directory is a standby's.
func Is(data string) bool {
	_, err := os.Lstat(filepath.Join(data, fileName))
	return err == nil
}

// Load reads the file of a data directory. It returns nil if there is none.
func Load(data string) (*File, error) {
	path, f := filepath.Join(data, fileName), new(File)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err == nil && (json.Unmarshal(text, f) != nil || f.Source == "" || f.Cursor.Line == "" || f.Cursor.End == 0) {
		err = fmt.Errorf("%s is damaged: create the standby again", path)
	}
	return f, err
}

// Save replaces the file atomically and durably.
func (f File) Save(data string) error {
	path := filepath.Join(data, fileName)
	out, err := os.OpenFile(path+".tmp", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err := cmp.Or(json.NewEncoder(out).Encode(f), out.Sync(), out.Close()); err != nil {
		return err
	}
	return cmp.Or(os.Rename(out.Name(), path), syncDirectory(data))
}

// Remove ends a directory's time as a standby's.
func Remove(data string) error {
	return cmp.Or(os.Remove(filepath.Join(data, fileName)), syncDirectory(data))
}

func syncDirectory(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return cmp.Or(dir.Sync(), dir.Close())
}
