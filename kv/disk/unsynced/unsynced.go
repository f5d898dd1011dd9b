// Package unsynced is the machine's file system without its syncs, for a store that need not survive a crash of the machine.
package unsynced

import "github.com/cockroachdb/pebble/v2/vfs"

// FS returns the file system.
func FS() vfs.FS { return unsyncedFS{vfs.Default} }

type unsyncedFS struct{ vfs.FS }

func (fs unsyncedFS) Unwrap() vfs.FS { return fs.FS }

func (fs unsyncedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return withoutSyncs(fs.FS.Create(name, category))
}

func (fs unsyncedFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, options ...vfs.OpenOption) (vfs.File, error) {
	return withoutSyncs(fs.FS.OpenReadWrite(name, category, options...))
}

func (fs unsyncedFS) ReuseForWrite(oldName, newName string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return withoutSyncs(fs.FS.ReuseForWrite(oldName, newName, category))
}

func (fs unsyncedFS) OpenDir(name string) (vfs.File, error) { return withoutSyncs(fs.FS.OpenDir(name)) }

func withoutSyncs(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return unsyncedFile{f}, nil
}

type unsyncedFile struct{ vfs.File }

func (unsyncedFile) Sync() error                { return nil }
func (unsyncedFile) SyncData() error            { return nil }
func (unsyncedFile) SyncTo(int64) (bool, error) { return true, nil }
