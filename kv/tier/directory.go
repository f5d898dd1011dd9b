package tier

import (
	"context"
	"io"
	"os"
	"path/filepath"

	"datapunk/internal/durable"
	"datapunk/internal/sliceutil"
)

// directory implements objectStore on a file system. It never creates its root, which may be on a disk that is not
// mounted.
type directory string

func (d directory) Put(_ context.Context, name string, data io.ReaderAt, size int64, _ string) error {
	return writeFile(filepath.Join(string(d), name), copyOf(data, size))
}

func (d directory) ReadAt(_ context.Context, name string, p []byte, offset int64) (int, error) {
	file, err := os.Open(filepath.Join(string(d), name))
	if err != nil {
		return 0, err
	}
	defer file.Close()
	n, err := file.ReadAt(p, offset)
	if err == io.EOF {
		err = nil
	}
	return n, err
}

func (d directory) List(_ context.Context, folder string) (names []string, err error) {
	entries, err := os.ReadDir(filepath.Join(string(d), folder))
	return sliceutil.Map(entries, func(e os.DirEntry) string { return folder + "/" + e.Name() }), err
}

func (d directory) Remove(_ context.Context, name string) error {
	path := filepath.Join(string(d), name)
	defer os.Remove(filepath.Dir(path)) // succeeds once it is empty
	return os.Remove(path)
}

// InDataDirectory reports whether a directory is the data directory or below it, after symbolic links are resolved.
func (f *FS) InDataDirectory(dir string) bool {
	data, _ := os.Stat(f.options.Dir) // SameFile is false for nil
	for dir, err := filepath.EvalSymlinks(dir); err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if info, _ := os.Stat(dir); os.SameFile(info, data) {
			return true
		}
	}
	return false
}

// writeFile durably writes a file, and creates its folder if necessary.
func writeFile(path string, fill func(*os.File) error) error {
	if err := durable.Mkdir(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return durable.Write(path, 0o600, fill)
}

func copyOf(data io.ReaderAt, size int64) func(*os.File) error {
	return func(out *os.File) error {
		_, err := io.CopyN(out, io.NewSectionReader(data, 0, size), size)
		return err
	}
}
