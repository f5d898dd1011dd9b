package logfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"datapunk/internal/crypt"
	"datapunk/internal/durable"
	"datapunk/internal/platform"
)

// Disk is the directory of a log. A simulation has one of its own.
type Disk interface {
	List() ([]string, error)
	Open(name string, create bool) (File, error)
	Rename(from, to string) error
	Remove(name string) error
	Sync() error // makes the names durable
	Path(name string) string
}

// File is a file of a Disk.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Size() (int64, error)
	Sync() error
}

var (
	errSync   = errors.New("sync failed")
	errNoRoom = errors.New("no room for the log")
)

// Passing tells an error that may be waited out: the want of room, or of descriptors. That of a sync never is.
func Passing(err error) bool {
	if errors.Is(err, errSync) {
		return false
	}
	return errors.Is(err, errNoRoom) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) ||
		errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// final marks the error of a sync. After it nobody knows what is on the disk.
func final(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errSync, err)
}

// Directory is a Disk of the machine. One holder has it at a time.
type Directory struct{ dir *os.File }

// Hold opens and locks a directory.
func Hold(path string) (*Directory, error) {
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := platform.TryLock(dir); err != nil {
		_ = dir.Close()
		return nil, fmt.Errorf("the log in %s is in use: %w", path, err)
	}
	return &Directory{dir}, nil
}

// Close gives the directory up.
func (d *Directory) Close() error {
	_ = platform.Unlock(d.dir) // a child that is being started shares the descriptor
	return d.dir.Close()
}

func (d *Directory) Path(name string) string      { return filepath.Join(d.dir.Name(), name) }
func (d *Directory) Rename(from, to string) error { return os.Rename(d.Path(from), d.Path(to)) }
func (d *Directory) Remove(name string) error     { return os.Remove(d.Path(name)) }
func (d *Directory) Sync() error                  { return durable.Sync(d.dir) }

func (d *Directory) List() ([]string, error) {
	if _, err := d.dir.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	return d.dir.Readdirnames(0)
}

func (d *Directory) Open(name string, create bool) (File, error) {
	flags := os.O_RDWR
	if create {
		flags |= os.O_CREATE | os.O_TRUNC
	}
	f, err := os.OpenFile(d.Path(name), flags, 0o600)
	if err != nil {
		return nil, err
	}
	keys := crypt.For(f.Name())
	if create || strings.HasPrefix(name, sparePrefix) { // a spare is about to be overwritten, so it needs a new key
		return asFile(keys.NewFile(f))
	}
	return asFile(keys.OpenFile(f))
}

type osFile struct{ *crypt.File }

func (f osFile) Sync() error { return platform.SyncData(f.File) }

func asFile(f *crypt.File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}
