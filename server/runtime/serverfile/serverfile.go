// Package serverfile gives SQL access to the server's files (pg_read_file, pg_ls_dir, pg_stat_file) and checks the privileges for
// it, also for COPY.
package serverfile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/spill"
	"datapunk/internal/budget"
	"datapunk/internal/oserr"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
	"datapunk/internal/setting"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	TempFiles *spill.Directory
}

// Access implements function.Files.
type Access struct{ env *Env }

// New returns the file access of a session.
func New(env *Env) Access { return Access{env} }

// maxFileSize is how many bytes a value may have.
const maxFileSize = 1<<30 - 1 - 4

// path resolves a file name. Roles without pg_read_server_files are confined to the data directory.
func (f Access) path(name string) (string, error) {
	if name == "" {
		return "", nil
	}
	snapshot, err := f.env.Catalog()
	if err != nil {
		return "", err
	}
	data := setting.DataDirectory.In(f.env)
	full := filepath.Clean(name)
	if !filepath.IsAbs(full) {
		full = filepath.Join(data, full)
	}
	if privilege.Inherits(snapshot, f.env.User.OID, ReadRole) {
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

// Error converts an error of the operating system. format has one verb, for the file name.
func Error(err error, format, name string) error {
	code, text := oserr.Describe(err)
	return pgerr.Newf(code, format+": %s", name, text)
}

// Read returns a part of a file.
func (f Access) Read(name string, offset, length int64) ([]byte, error) {
	path, err := f.path(name)
	if err != nil {
		return nil, err
	}
	if length > maxFileSize {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "requested length too large")
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, Error(err, "could not open file \"%s\" for reading", name)
	}
	defer file.Close()
	whence := io.SeekStart
	if offset < 0 {
		whence = io.SeekEnd
	}
	if _, err := file.Seek(offset, whence); err != nil {
		return nil, Error(err, "could not seek in file \"%s\"", name)
	}
	limit := length
	if length < 0 {
		limit = maxFileSize + 1
	}
	if info, err := file.Stat(); err == nil && info.Size() <= maxFileSize {
		if err := budget.Check(3 * min(info.Size(), limit)); err != nil { // while it grows, and as a value
			return nil, err
		}
	}
	data, err := io.ReadAll(io.LimitReader(file, limit))
	switch {
	case err != nil:
		return nil, Error(err, "could not read file \"%s\"", name)
	case len(data) > maxFileSize:
		return nil, pgerr.New(pgerr.ProgramLimitExceeded, "file length too large")
	}
	return data, nil
}

// List returns the names in a directory, with . and .. first.
func (f Access) List(name string) ([]string, error) {
	path, err := f.path(name)
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, Error(err, "could not open directory \"%s\"", name)
	}
	list := []string{".", ".."}
	for _, e := range entries {
		list = append(list, e.Name())
	}
	return list, nil
}

// Stat implements pg_stat_file.
func (f Access) Stat(name string) (function.File, error) {
	path, err := f.path(name)
	if err != nil {
		return function.File{}, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return function.File{}, Error(err, "could not stat file \"%s\"", name)
	}
	return fileInfo(info), nil
}

func fileInfo(info fs.FileInfo) function.File {
	out := function.File{Name: info.Name(), Size: info.Size(), Directory: info.IsDir(), Modified: wholeSeconds(info.ModTime())}
	if accessed, changed, ok := platform.Times(info); ok {
		out.Accessed, out.Changed = wholeSeconds(accessed), wholeSeconds(changed)
	}
	return out
}

// wholeSeconds returns a time without its fraction, which PostgreSQL does not show of files.
func wholeSeconds(t time.Time) int64 { return int64(datetime.TimestampOf(t.Truncate(time.Second))) }

// Temporary lists the temporary files of a tablespace: all are in the default one.
func (f Access) Temporary(tablespace types.OID) ([]function.File, error) {
	snapshot, err := f.env.Catalog()
	if err != nil {
		return nil, err
	}
	if introspect.New(f.env.Env).CatalogRow(snapshot, desc.ClassTablespace, tablespace) == nil {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "tablespace with OID %d does not exist", tablespace)
	}
	if tablespace != desc.DefaultSpace {
		return nil, nil
	}
	list, err := f.env.TempFiles.Left()
	if err != nil {
		return nil, err
	}
	return plainFiles(f.env.TempFiles.Path(), list)
}

// Logs lists the files in log_directory.
func (f Access) Logs() ([]function.File, error) {
	name := setting.LogDirectory.In(f.env)
	directory := name
	if !filepath.IsAbs(name) {
		directory = filepath.Join(setting.DataDirectory.In(f.env), name)
	}
	entries, err := os.ReadDir(directory)
	if err != nil {
		return nil, Error(err, "could not open directory \"%s\"", name)
	}
	list := sliceutil.Map(entries, os.DirEntry.Name)
	return plainFiles(directory, list)
}

// plainFiles returns the regular, non-hidden files among some names in a directory.
func plainFiles(directory string, list []string) (out []function.File, err error) {
	for _, name := range list {
		info, err := os.Stat(filepath.Join(directory, name))
		if errors.Is(err, fs.ErrNotExist) { // it was removed meanwhile
			continue
		}
		if err != nil {
			return nil, Error(err, "could not stat file \"%s\"", name)
		}
		if info.Mode().IsRegular() && !strings.HasPrefix(name, ".") {
			out = append(out, fileInfo(info))
		}
	}
	return out, nil
}
