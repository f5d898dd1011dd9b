package spill

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"datapunk/internal/crypt"
	"datapunk/internal/meter"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/wait"
)

// Directory holds a node's temporary files.
type Directory struct {
	// Room, if not nil, returns an error if the disk lacks space for that many more bytes.
	Room   func(bytes int) error
	path   string
	next   atomic.Int64
	counts [kinds]atomic.Int64
	files  atomic.Int64
	bytes  atomic.Int64
}

// Kind is the kind of operator that spills.
type Kind uint8

// The kinds of operator that spill.
const (
	Sort Kind = iota
	Join
	Group
	Distinct
	SetOp
	Kept
	Recursion
	Window
	kinds
)

var kindNames = [kinds]string{"sort", "hash join", "hash aggregate", "distinct", "set operation", "kept rows", "recursion", "window"}

func (k Kind) String() string { return kindNames[k] }

// OpenDirectory creates a directory, removing any files that a crash left in it.
func OpenDirectory(path string) (*Directory, error) {
	if err := os.RemoveAll(path); err != nil {
		return nil, fmt.Errorf("empty %s: %w", path, err)
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("make %s: %w", path, err)
	}
	return &Directory{path: path}, nil
}

// Path is where the files are.
func (d *Directory) Path() string { return d.path }

// Counts reports how often each kind of operator has spilled, by name.
func (d *Directory) Counts() map[string]int64 {
	out := map[string]int64{}
	for k := range d.counts {
		out[Kind(k).String()] = d.counts[k].Load()
	}
	return out
}

// Total returns the number of temporary files created and the bytes written to them since the directory was opened.
func (d *Directory) Total() (files, bytes int64) { return d.files.Load(), d.bytes.Load() }

// Left lists the temporary files that currently exist.
func (d *Directory) Left() ([]string, error) {
	entries, err := os.ReadDir(d.path)
	out := sliceutil.Map(entries, os.DirEntry.Name)
	return out, err
}

// Files accounts for one session's temporary files.
type Files struct {
	Directory *Directory
	Limit     int64         // temp_file_limit in bytes; negative means unlimited
	Waits     *wait.Tracker // may be nil
	used      atomic.Int64
	// Removed, if not nil, is called with the path and size of each temporary file when it is removed.
	Removed func(path string, bytes int64)
	// Work points to the session's resource usage counters, to which temporary file I/O is added. It is nil until the
	// session needs them.
	Work atomic.Pointer[meter.Meter]
}

// take charges n more bytes to the session's temp_file_limit.
func (f *Files) take(n int64) error {
	if room := f.Directory.Room; room != nil {
		if err := room(int(n)); err != nil {
			return err
		}
	}
	if used := f.used.Add(n); f.Limit >= 0 && used > f.Limit {
		f.used.Add(-n)
		return pgerr.Newf(pgerr.ConfigurationLimitExceeded, "temporary file size exceeds temp_file_limit (%dkB)", f.Limit>>10)
	}
	f.Directory.bytes.Add(n)
	return nil
}

// create creates a new temporary file, and counts it as a spill by an operator of kind k.
func (d *Directory) create(k Kind) (*crypt.File, error) {
	d.counts[k].Add(1)
	d.files.Add(1)
	f, err := crypt.Create(filepath.Join(d.path, fmt.Sprintf("%d.run", d.next.Add(1))), os.O_EXCL)
	return f, diskError("create", "temporary file", err)
}

// diskError wraps an I/O error, and reports a full disk as PostgreSQL does.
func diskError(verb, what string, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return pgerr.Newf(pgerr.DiskFull, "could not %s %s: %s", verb, what, "No space left on device")
	}
	return fmt.Errorf("%s %s: %w", verb, what, err)
}

// Count adds n to one of the session's resource usage counters, if the session keeps them.
func (s *Space) Count(c meter.Counter, n int) {
	if s != nil && s.Files != nil {
		s.Files.Work.Load().Add(c, int64(n))
	}
}
