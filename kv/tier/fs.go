// Package tier is a file system that keeps immutable sstables in tablespaces: other directories, or S3 buckets.
//
// A relocated sstable is an object in the tablespace, and a stub under its old name. Readers see the original bytes.
// docs/format/tier.md has the formats.
//
// Invariants:
//
//	T1  An object is durable before a stub names it, and a stub replaces its file by one rename.
//	T2  Objects are immutable, and their names are never reused.
//	T3  A directory deletes only objects in its own folder, and only those that none of its stubs has named for the
//	    retention time.
//	T4  A failed request is ErrUnavailable. Only a location that answers can report damage.
package tier

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/durable"
	"datapunk/internal/evict"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	tableSuffix = ".sst"
	stateFolder = "tiers"
	// These are the timeouts for requests to a tablespace. startTimeout applies to a running store until Configure is
	// called. The longer readerTimeout applies to NewReader, whose users' work is costly to repeat.
	startTimeout, readerTimeout = 10 * time.Second, 30 * time.Second
)

// Options describe a data directory.
type Options struct {
	FS          vfs.FS                // a wrapper of vfs.Default, or nil
	Dir, Tables string                // the directory, and the path of its folder of sstables
	Room        func(bytes int) error // fails if its disk is nearly full
	Log         func(format string, args ...any)
}

// FS is a vfs.FS on the operating system's file system that reads sstables from tablespaces transparently: opening a
// Stub yields the original file's contents. Claim, Move and Sweep must not run concurrently.
type FS struct {
	vfs.FS
	options   Options
	ctx       context.Context // ends all reads
	clock     clock.Clock
	timeout   atomic.Int64
	cache     cache
	locations sync.Map // URL → *location

	owner   owner
	claimed atomic.Bool // the owner has a folder in some location

	mu      sync.Mutex // orders the replacement of a file with Open, Link and Remove
	handles map[*handle]bool
	stubs   map[string]Stub // in Options.Tables, by path
}

// NewReader returns a file system that reads the files of any data directory. It has no disk cache, and cannot move
// files.
func NewReader(ctx context.Context) *FS {
	f := &FS{FS: vfs.Default, ctx: ctx, clock: clock.Wall{}, handles: map[*handle]bool{}, stubs: map[string]Stub{}}
	f.options.Log = func(string, ...any) {}
	f.cache.chunks = evict.New[chunkKey, *chunk](evict.Options{Policy: evict.LRU}, f.clock.Now)
	f.cache.chunks.Release = func(k *chunk) { _ = os.Remove(k.path) }
	f.timeout.Store(int64(readerTimeout))
	return f
}

// New returns the file system for a data directory, which the caller must have locked. It contacts no tablespace, so it
// succeeds even if one is down.
func New(ctx context.Context, o Options) (*FS, error) {
	f := NewReader(ctx)
	if f.options = o; o.FS != nil {
		f.FS = o.FS
	}
	f.timeout.Store(int64(startTimeout))
	f.cache.dir, f.cache.room = f.statePath("cache"), o.Room
	moving := f.statePath(movingFile)
	if err := errors.Join(os.RemoveAll(f.cache.dir), os.RemoveAll(moving), os.RemoveAll(moving+durable.Suffix), f.loadOwner()); err != nil {
		return nil, err
	}
	return f, walkTables(o.Tables, func(path string, c *content) {
		if c.stub != nil {
			f.stubs[path] = *c.stub
		}
	})
}

func (f *FS) statePath(name string) string { return filepath.Join(f.options.Dir, stateFolder, name) }

// Configure sets the capacity of the disk cache and the deadline of a read.
func (f *FS) Configure(cacheBytes int64, timeout time.Duration) {
	f.timeout.Store(int64(timeout))
	f.cache.resize(cacheBytes)
}

// Stubs describes the sstables that have been moved to tablespaces, by their local paths.
func (f *FS) Stubs() map[string]Stub {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.stubs)
}

// InUse reports whether the directory has any objects in a tablespace, even unreferenced ones.
func (f *FS) InUse() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.stubs) > 0 || f.claimed.Load()
}

// Open implements vfs.FS.
func (f *FS) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	if filepath.Ext(path) != tableSuffix {
		return f.FS.Open(path, options...)
	}
	h := &handle{fs: f, path: path}
	f.mu.Lock()
	f.handles[h] = true // first, so that no replacement is missed
	f.mu.Unlock()
	c, err := openContent(path, options...)
	if err != nil {
		_ = h.Close()
		return nil, err
	}
	if h.File = c.File; !h.content.CompareAndSwap(nil, c) {
		_ = c.Close()
	}
	return h, nil
}

// Stat implements vfs.FS.
func (f *FS) Stat(path string) (vfs.FileInfo, error) {
	if filepath.Ext(path) != tableSuffix {
		return f.FS.Stat(path)
	}
	c, err := openContent(path)
	if err != nil {
		return nil, err
	}
	return c.info, c.Close()
}

// Link implements vfs.FS. A hard link to a stub keeps Sweep from deleting the stub's object, provided that the link is
// within the data directory.
func (f *FS) Link(from, to string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.FS.Link(from, to)
}

// Remove implements vfs.FS. If the file is a stub, its object stays in the tablespace until Sweep deletes it.
func (f *FS) Remove(path string) error {
	if f.InUse() { // otherwise no move is under way, and opening a file need not wait for this
		f.mu.Lock()
		defer f.mu.Unlock()
		f.cache.forget(f.stubs[path])
		delete(f.stubs, path)
	}
	return f.FS.Remove(path)
}

// Unwrap implements vfs.FS.
func (f *FS) Unwrap() vfs.FS { return f.FS }
