package session

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/knob"
	"datapunk/internal/oserr"
	"datapunk/internal/pgerr"
	"datapunk/internal/room"
	"datapunk/sql/function"
	"datapunk/types"
)

// files is function.Files.
type files struct{ s *Session }

// longestFile is how many bytes a value may have.
const longestFile = 1<<30 - 1 - 4

// path is where a name leads, and "" no path. Who may not read all files of the server is kept to the data directory.
func (f files) path(name string) (string, error) {
	if name == "" {
		return "", nil
	}
	snapshot, err := f.s.snapshot()
	if err != nil {
		return "", err
	}
	data := knob.DataDirectory.In(f.s)
	full := filepath.Clean(name)
	if !filepath.IsAbs(full) {
		full = filepath.Join(data, full)
	}
	if privilege.Inherits(snapshot, f.s.user.OID, readServerFiles) {
		return full, nil
	}
	if inside, err := filepath.Rel(data, full); err != nil || !filepath.IsLocal(inside) {
		if filepath.IsAbs(name) {
			return "", pgerr.New(pgerr.InsufficientPrivilege, "absolute path not allowed")
		}
		return "", pgerr.New(pgerr.InsufficientPrivilege, "path must be in or below the current directory")
	}
	return full, nil
}

func fileFailure(err error, format, name string) error {
	code, text := oserr.Describe(err)
	return pgerr.Newf(code, format+": %s", name, text)
}

// Read gives a part of a file.
func (f files) Read(name string, offset, length int64) ([]byte, error) {
	path, err := f.path(name)
	if err != nil {
		return nil, err
	}
	if length > longestFile {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "requested length too large")
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, fileFailure(err, "could not open file \"%s\" for reading", name)
	}
	defer file.Close()
	whence := io.SeekStart
	if offset < 0 {
		whence = io.SeekEnd
	}
	if _, err := file.Seek(offset, whence); err != nil {
		return nil, fileFailure(err, "could not seek in file \"%s\"", name)
	}
	limit := length
	if length < 0 {
		limit = longestFile + 1
	}
	if info, err := file.Stat(); err == nil && info.Size() <= longestFile {
		if err := room.For(3 * min(info.Size(), limit)); err != nil { // while it grows, and as a value
			return nil, err
		}
	}
	data, err := io.ReadAll(io.LimitReader(file, limit))
	switch {
	case err != nil:
		return nil, fileFailure(err, "could not read file \"%s\"", name)
	case len(data) > longestFile:
		return nil, pgerr.New(pgerr.ProgramLimitExceeded, "file length too large")
	}
	return data, nil
}

// List gives the names in a directory, with . and .. first.
func (f files) List(name string) ([]string, error) {
	path, err := f.path(name)
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, fileFailure(err, "could not open directory \"%s\"", name)
	}
	list := []string{".", ".."}
	for _, e := range entries {
		list = append(list, e.Name())
	}
	return list, nil
}

// Stat tells of a file or directory.
func (f files) Stat(name string) (function.File, error) {
	path, err := f.path(name)
	if err != nil {
		return function.File{}, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return function.File{}, fileFailure(err, "could not stat file \"%s\"", name)
	}
	return fileInfo(info), nil
}

func fileInfo(info fs.FileInfo) function.File {
	out := function.File{Name: info.Name(), Size: info.Size(), Directory: info.IsDir(), Modified: second(info.ModTime())}
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		out.Accessed, out.Changed = second(time.Unix(s.Atim.Unix())), second(time.Unix(s.Ctim.Unix()))
	}
	return out
}

// second is a time without its fraction, which PostgreSQL does not show of files.
func second(t time.Time) int64 { return t.Unix()*1e6 + unixEpoch }

// Temporary lists the temporary files of a tablespace: all are in the default one.
func (f files) Temporary(tablespace types.OID) ([]function.File, error) {
	snapshot, err := f.s.snapshot()
	if err != nil {
		return nil, err
	}
	if names(f).row(snapshot, desc.ClassTablespace, tablespace) == nil {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "tablespace with OID %d does not exist", tablespace)
	}
	if tablespace != desc.DefaultSpace {
		return nil, nil
	}
	list, err := f.s.engine.Temporary.Left()
	if err != nil {
		return nil, err
	}
	return plainFiles(f.s.engine.Temporary.Path(), list)
}

// Logs lists the files in log_directory.
func (f files) Logs() ([]function.File, error) {
	name := knob.LogDirectory.In(f.s)
	directory := name
	if !filepath.IsAbs(name) {
		directory = filepath.Join(knob.DataDirectory.In(f.s), name)
	}
	entries, err := os.ReadDir(directory)
	if err != nil {
		return nil, fileFailure(err, "could not open directory \"%s\"", name)
	}
	var list []string
	for _, e := range entries {
		list = append(list, e.Name())
	}
	return plainFiles(directory, list)
}

// plainFiles tells of those among some names in a directory that are files, and not hidden.
func plainFiles(directory string, list []string) (out []function.File, err error) {
	for _, name := range list {
		info, err := os.Stat(filepath.Join(directory, name))
		if errors.Is(err, fs.ErrNotExist) { // it was removed meanwhile
			continue
		}
		if err != nil {
			return nil, fileFailure(err, "could not stat file \"%s\"", name)
		}
		if info.Mode().IsRegular() && !strings.HasPrefix(name, ".") {
			out = append(out, fileInfo(info))
		}
	}
	return out, nil
}
