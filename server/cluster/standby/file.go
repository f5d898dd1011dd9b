package standby

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"datapunk/internal/durable"
	"datapunk/server/backup"
)

const fileName = "standby.json"

// File is the durable state of replay. A single standby has it in a file, and a cluster in its stores.
// docs/format/backup.md describes it.
type File struct {
	Source    string        `json:"source"`
	Cursor    backup.Cursor `json:"cursor"`
	Last      time.Time     `json:"last"` // no commit up to Cursor is later
	Paused    bool          `json:"paused,omitempty"`
	Promoting bool          `json:"promoting,omitempty"` // replay has ended for good
	// Delays has the recovery_min_apply_delay of each member that has one.
	Delays map[uint64]time.Duration `json:"delays,omitempty"`
	Shards Shards                   `json:"shards,omitzero"`
}

// Encode returns the stored form.
func (f File) Encode() []byte {
	text, _ := json.Marshal(f) // no field can fail
	return text
}

// Decode reverses Encode.
func Decode(text []byte) (f File, err error) {
	if json.Unmarshal(text, &f) != nil || f.Source == "" || f.Cursor.Line == "" || f.Cursor.End == 0 {
		err = errors.New("the standby's state is damaged: create the standby again")
	}
	return f, err
}

// Is reports whether a data directory is a single standby's.
func Is(data string) bool {
	_, err := os.Lstat(filepath.Join(data, fileName))
	return err == nil
}

// Load reads the file of a data directory. It returns nil if there is none.
func Load(data string) (*File, error) {
	path := filepath.Join(data, fileName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	f, err := Decode(text)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: create the standby again", path)
	}
	return &f, nil
}

// Save replaces the file atomically and durably.
func (f File) Save(data string) error {
	return durable.Write(filepath.Join(data, fileName), 0o600, func(out *os.File) error { return json.NewEncoder(out).Encode(f) })
}

// Remove ends a directory's time as a standby's.
func Remove(data string) error { return durable.Remove(filepath.Join(data, fileName)) }
