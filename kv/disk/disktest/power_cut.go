package disktest

import (
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"datapunk/internal/durable"
)

// Volatile simulates a power cut: it records what would survive of a directory tree, by the strictest reading of POSIX.
// A file keeps the contents that it had at its last fsync, and a directory the entries that it had at its last fsync.
// Volatile sees the syncs of Pebble through FS, and all others through package durable. Whatever is written in another
// way counts as never synced.
//
// It needs Linux's /proc. Only one may exist at a time.
type Volatile struct {
	// FS is the file system that the store under test must use; pass it as config.Options.FS.
	FS vfs.FS

	t          testing.TB
	beforeSync func(cut func(*rand.Rand) Image)
	mu         sync.Mutex
	root       *inode
	inodes     map[uint64]*inode
}

// inode is the durable state of a file or directory.
type inode struct {
	file    *os.File // stays open, so that the inode's number is not reused
	isDir   bool
	data    []byte
	entries map[string]*inode
}

// NewVolatile starts recording the syncs below an empty directory, until the test ends. beforeSync is called before
// each sync takes effect, one call at a time. To simulate a power cut at that moment it calls its argument, which works
// like Volatile.Cut.
func NewVolatile(t testing.TB, dir string, beforeSync func(cut func(*rand.Rand) Image)) *Volatile {
	if _, err := os.Stat("/proc/self/fd"); err != nil {
		t.Skip("the simulation of power cuts is for Linux")
	}
	v := &Volatile{t: t, beforeSync: beforeSync, inodes: map[uint64]*inode{}}
	v.FS = wrappingFS{vfs.Default, func(f vfs.File) vfs.File { return volatileFile{f, v} }}
	var err error
	if v.root, err = v.open(dir); err != nil {
		t.Fatal(err)
	}
	stop := durable.Observe(func(f *os.File) { v.sync(f.Fd()) })
	t.Cleanup(func() {
		stop()
		v.mu.Lock()
		defer v.mu.Unlock()
		for _, n := range v.inodes {
			_ = n.file.Close()
		}
	})
	return v
}

type volatileFile struct {
	vfs.File
	disk *Volatile
}

func (f volatileFile) Sync() error     { return f.SyncData() }
func (f volatileFile) SyncData() error { f.disk.sync(f.Fd()); return nil }

// SyncTo does nothing, since the sync_file_range that it stands for guarantees no durability.
func (volatileFile) SyncTo(int64) (fullSync bool, err error) { return false, nil }

func descriptorPath(fd uintptr) string { return fmt.Sprintf("/proc/self/fd/%d", fd) }

func (v *Volatile) open(path string) (*inode, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		_ = file.Close()
		return nil, err
	}
	number := info.Sys().(*syscall.Stat_t).Ino
	if known := v.inodes[number]; known != nil {
		return known, file.Close()
	}
	v.inodes[number] = &inode{file: file, isDir: info.IsDir()}
	return v.inodes[number], nil
}

func (v *Volatile) sync(fd uintptr) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.beforeSync(v.cut)
	switch n, err := v.open(descriptorPath(fd)); {
	case err != nil:
		v.t.Error(err)
	case n.isDir:
		n.entries = v.list(n)
	default:
		n.data = n.read()
	}
}

// list returns a directory's current entries. It begins again if one is renamed or removed meanwhile.
func (v *Volatile) list(dir *inode) map[string]*inode {
	path, entries := descriptorPath(dir.file.Fd()), map[string]*inode{}
	names, _ := os.ReadDir(path) // a removed directory has none
	for _, e := range names {
		n, err := v.open(path + "/" + e.Name())
		if os.IsNotExist(err) {
			return v.list(dir)
		} else if err != nil {
			v.t.Error(err)
			continue
		}
		entries[e.Name()] = n
	}
	return entries
}

// maxUnsynced is the size of the largest file whose unsynced writes may survive a simulated power cut. Larger files
// only reserve disk space, so their contents do not matter.
const maxUnsynced = 8 << 20

func (n *inode) size() int64 {
	info, err := n.file.Stat()
	if err != nil {
		return 0
	}
	return info.Size()
}

// read returns a file's current contents.
func (n *inode) read() []byte {
	data := make([]byte, n.size())
	read, _ := io.ReadFull(io.NewSectionReader(n.file, 0, int64(len(data))), data) // it may have shrunk
	return data[:read:read]
}

// Image is a directory tree after a power cut: the contents by relative path. A directory's path ends with a slash.
type Image map[string][]byte

// Cut returns what a power cut would leave of the tree now. If lucky is nil, all unsynced changes are lost. Otherwise
// lucky randomly picks directories whose unsynced changes survive, and files whose changes survive up to some sector.
func (v *Volatile) Cut(lucky *rand.Rand) Image {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.cut(lucky)
}

func (v *Volatile) cut(lucky *rand.Rand) Image {
	const sector = 512
	image := Image{}
	var add func(path string, n *inode)
	add = func(path string, n *inode) {
		survives := lucky != nil && lucky.IntN(2) == 0
		if !n.isDir {
			if image[path] = n.data; survives && n.size() <= maxUnsynced {
				data := n.read()
				written := min(lucky.IntN(2*len(data)/sector+2)*sector, len(data))
				image[path] = append(data[:written], n.data[min(written, len(n.data)):]...)
			}
			return
		}
		entries := n.entries
		if image[path+"/"] = nil; survives {
			entries = v.list(n)
		}
		for _, name := range slices.Sorted(maps.Keys(entries)) {
			add(filepath.Join(path, name), entries[name])
		}
	}
	add(".", v.root)
	return image
}
