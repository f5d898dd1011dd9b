package functions

import (
	"cmp"
	_ "embed"
	"os"
	"path/filepath"
	"strings"

	"datapunk/internal/platform"
)

//go:embed bootstrap.ts
var bootstrap []byte

const (
	directoryPrefix = "datapunk-function-"
	// maxParentBytes keeps the path of a socket within the 104 bytes that all systems allow.
	maxParentBytes = 64
)

// directory has the files of one worker, which holds a lock on it.
type directory string

func (d directory) bootstrap() string { return filepath.Join(string(d), "bootstrap.ts") }
func (d directory) source() string    { return filepath.Join(string(d), "source") }
func (d directory) temporary() string { return filepath.Join(string(d), "tmp") }
func (d directory) socket() string    { return filepath.Join(string(d), "socket") }
func (d directory) cache() string     { return filepath.Join(string(d), "cache") }

// parentDirectory returns an absolute path without symbolic links, since Deno compares paths with its permissions as texts.
func parentDirectory() (string, error) {
	name, err := filepath.Abs(os.TempDir())
	if err == nil {
		name, err = filepath.EvalSymlinks(name)
	}
	if len(name) > maxParentBytes {
		return filepath.EvalSymlinks("/tmp")
	}
	return name, err
}

func newDirectory(b *bundle) (d directory, remove func(), err error) {
	parent, err := parentDirectory()
	if err != nil {
		return "", nil, err
	}
	name, err := os.MkdirTemp(parent, directoryPrefix)
	if err != nil {
		return "", nil, err
	}
	d = directory(name)
	if remove, err = d.lock(); err != nil {
		_ = os.Remove(name)
		return "", nil, err
	}
	err = cmp.Or(os.WriteFile(d.bootstrap(), bootstrap, 0o600), os.Mkdir(d.temporary(), 0o700), os.MkdirAll(filepath.Join(d.cache(), "gen"), 0o700), d.shareDownloads())
	for file, content := range b.files {
		file = filepath.Join(d.source(), file)
		err = cmp.Or(err, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, content, 0o600))
	}
	if err != nil {
		remove()
	}
	return d, remove, err
}

// lock returns a function that removes the directory.
func (d directory) lock() (remove func(), err error) {
	f, err := os.Open(string(d))
	if err != nil {
		return nil, err
	}
	if err := platform.TryLock(f); err != nil {
		f.Close()
		return nil, err
	}
	return func() {
		_ = os.RemoveAll(string(d)) // removeAbandoned tries again
		f.Close()
	}, nil
}

// removeAbandoned removes the directories of nodes that were killed. One without a cache may not have been locked yet.
func removeAbandoned() {
	parent, _ := parentDirectory() // newDirectory reports the error
	entries, _ := os.ReadDir(parent)
	for _, e := range entries {
		if d := directory(filepath.Join(parent, e.Name())); e.IsDir() && strings.HasPrefix(e.Name(), directoryPrefix) {
			if _, err := os.Lstat(d.cache()); err != nil {
				continue
			}
			if remove, err := d.lock(); err == nil {
				remove()
			}
		}
	}
}

// shareDownloads links the parts of Deno's cache that have remote modules to the node's cache. The others are keyed by the worker's
// paths, and would grow with every start. Without a cache directory, downloads last as long as the worker.
func (d directory) shareDownloads() error {
	shared := os.Getenv("DENO_DIR")
	if shared == "" {
		user, err := os.UserCacheDir()
		if shared = filepath.Join(user, "datapunk", "deno"); err != nil || os.MkdirAll(shared, 0o700) != nil {
			return nil
		}
	}
	shared, err := filepath.Abs(shared)
	for _, part := range []string{"npm", "remote", "gen/http", "gen/https"} {
		err = cmp.Or(err, os.MkdirAll(filepath.Join(shared, part), 0o700), os.Symlink(filepath.Join(shared, part), filepath.Join(d.cache(), part)))
	}
	return err
}
