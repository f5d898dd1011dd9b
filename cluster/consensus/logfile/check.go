package logfile

import (
	"errors"
	"io/fs"
	"os"

	"datapunk/internal/crypt"
)

// readOnly is a directory that is not locked, and whose files are opened for reading.
type readOnly struct{ *Directory }

func (d readOnly) Open(name string, _ bool) (File, error) {
	return asFile(crypt.Open(d.Path(name)))
}

// Check reads the log in a directory without changing it, and returns the highest index in it. Damage is ErrDamaged.
// A member may be running there: it appends and removes segments meanwhile, so only an error that repeats is returned.
func Check(path string) (last uint64, err error) {
	dir, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, errNoLog(path)
	} else if err != nil {
		return 0, err
	}
	defer dir.Close()
	var previous error
	for range 10 {
		l := newLog(Options{Disk: readOnly{&Directory{dir}}})
		_, err := l.read(func(b *Batch) error {
			if last = max(last, b.Commit); len(b.Entries) > 0 {
				last = max(last, b.Entries[len(b.Entries)-1].Index)
			}
			return nil
		})
		if err == nil {
			return last, l.file.Close()
		}
		if previous != nil && previous.Error() == err.Error() {
			return last, err
		}
		previous = err
	}
	return last, nil // each reading got further than the one before
}
