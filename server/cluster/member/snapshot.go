package member

import (
	"archive/tar"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"datapunk/internal/durable"
	"datapunk/kv"
	"datapunk/kv/store"
	"datapunk/kv/stream"
)

// An image is a Raft snapshot: a copy of a store, for a member that the log cannot bring up to date. It is sent as a log index
// that it at least covers, followed by a tar archive. The receiver keeps it beside its store until Raft asks to install it:
//
//	receiving-… ── whole ──▶ image ── the log begins anew ──▶ installing ── each part moved ──▶ gone
const (
	receivedFolder   = "image"
	installingFolder = "installing"
	passingPrefix    = "passing-" // for directories that are being sent or received
	indexFile        = "index"
)

// parts are the entries of a data directory that a snapshot contains. The last one marks the directory as a store.
var parts = []string{"rows", "stream", "FORMAT"}

// images sends, receives and installs Raft snapshots.
type images struct {
	data, dir string
	index     atomic.Uint64 // the last log index that is durable in the store

	source sync.RWMutex
	image  func(dir string) error // nil while no store is open

	mu       sync.Mutex
	received uint64 // the index of the snapshot that awaits installation, or 0
}

// open cleans up after a crash.
func (x *images) open(data string) error {
	x.data, x.dir = data, filepath.Join(data, folder)
	names, err := os.ReadDir(x.dir)
	for _, e := range names {
		if strings.HasPrefix(e.Name(), passingPrefix) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(x.dir, e.Name())))
		}
	}
	if text, missing := os.ReadFile(filepath.Join(x.dir, receivedFolder, indexFile)); missing == nil {
		x.received, _ = strconv.ParseUint(string(text), 10, 64)
	}
	if err == nil && exists(filepath.Join(x.dir, installingFolder)) {
		err = x.move()
	}
	return err
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func (x *images) hasStore() bool { return exists(filepath.Join(x.data, parts[len(parts)-1])) }

// waiting reports whether a snapshot has been received and not installed.
func (x *images) waiting() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.received != 0
}

// verify checks the checksums in a file of a snapshot, so that damage does not spread to another member.
func verify(files *store.Files, dir, name string) error {
	f, err := files.Open(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if filepath.Dir(name) == stream.Folder {
		return stream.VerifyFile(name, f, info.Size())
	}
	return store.VerifyFile(name, f, info.Size())
}

// from sets the function that creates snapshots. It waits for one that is in progress.
func (x *images) from(image func(dir string) error) {
	x.source.Lock()
	defer x.source.Unlock()
	x.image = image
}

// released records the last log index that is durable in the store, and discards a received snapshot that is older.
func (x *images) released(index uint64) {
	x.index.Store(index)
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.received != 0 && x.received < index && x.discard() == nil {
		x.received = 0
	}
}

// discard removes the received snapshot. It renames it first, so that a crash leaves no partial one.
func (x *images) discard() error {
	old := filepath.Join(x.dir, passingPrefix+"old")
	if err := durable.Rename(filepath.Join(x.dir, receivedFolder), old); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.RemoveAll(old)
}

// send writes a snapshot, for consensus.Options.
func (x *images) send(ctx context.Context, w io.Writer) error {
	passing, err := os.MkdirTemp(x.dir, passingPrefix)
	if err != nil {
		return err
	}
	defer os.RemoveAll(passing)
	dir, index := filepath.Join(passing, "store"), max(x.index.Load(), 1)
	x.source.RLock()
	if err = errors.New("the store is being opened"); x.image != nil {
		err = x.image(dir)
	}
	x.source.RUnlock()
	if err != nil {
		return err
	}
	if _, err := w.Write(binary.BigEndian.AppendUint64(nil, index)); err != nil {
		return err
	}
	archive, files := tar.NewWriter(w), store.NewReader(ctx) // the receiver gets the contents of tablespaces too
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name := strings.TrimPrefix(path, dir+string(filepath.Separator))
		err = verify(files, dir, name)
		if damage, ok := errors.AsType[*kv.CorruptionError](err); ok {
			return damagedImage{damage}
		} else if err != nil {
			return err
		}
		return pack(files, archive, path, name)
	})
	if err != nil {
		return err
	}
	return archive.Close()
}

// pack adds a file to the archive with its current length. The file of a running transaction may still grow, but the receiver
// does not need it.
func pack(files *store.Files, archive *tar.Writer, path, name string) error {
	f, err := files.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if err := archive.WriteHeader(&tar.Header{Name: filepath.ToSlash(name), Size: info.Size(), Mode: 0o600}); err != nil {
		return err
	}
	_, err = io.CopyN(archive, f, info.Size())
	return err
}

// receive reads a snapshot, for consensus.Options.
func (x *images) receive(ctx context.Context, r io.Reader) error {
	dir, err := os.MkdirTemp(x.dir, passingPrefix)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var index uint64
	if err := binary.Read(r, binary.BigEndian, &index); err != nil {
		return err
	}
	if err := unpack(store.NewReader(ctx), tar.NewReader(r), dir); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, r); err != nil { // the checksum is at its end
		return err
	}
	if err := errors.Join(durable.MkdirAll(filepath.Join(dir, "stream"), 0o700), writeFile(filepath.Join(dir, indexFile), strings.NewReader(strconv.FormatUint(index, 10)))); err != nil {
		return err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if index < x.received { // a newer snapshot is waiting, and Raft may already rely on it
		return nil
	}
	x.received = 0
	if err := x.discard(); err != nil {
		return err
	}
	if err := durable.Rename(dir, filepath.Join(x.dir, receivedFolder)); err != nil {
		return err
	}
	x.received = index
	return nil
}

func unpack(files *store.Files, archive *tar.Reader, dir string) error {
	for {
		h, err := archive.Next()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		if h.Typeflag != tar.TypeReg || !filepath.IsLocal(h.Name) {
			return fmt.Errorf("an image has the entry %q", h.Name)
		}
		path := filepath.Join(dir, h.Name)
		if err := durable.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := writeFile(path, archive); err != nil {
			return err
		}
		if err := verify(files, dir, h.Name); err != nil {
			return err
		}
	}
}

// install replaces the closed store with the received snapshot.
func (x *images) install() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.received == 0 {
		return fmt.Errorf("the store in %s is older than the log beside it: remove this node from its cluster, and let it join with an empty directory", x.data)
	}
	if err := durable.Rename(filepath.Join(x.dir, receivedFolder), filepath.Join(x.dir, installingFolder)); err != nil {
		return err
	}
	x.received = 0
	return x.move()
}

// move moves the parts that are still to be installed.
func (x *images) move() error {
	dir := filepath.Join(x.dir, installingFolder)
	for _, name := range parts {
		if from, to := filepath.Join(dir, name), filepath.Join(x.data, name); exists(from) {
			if err := os.RemoveAll(to); err != nil {
				return err
			}
			if err := durable.Rename(from, to); err != nil {
				return err
			}
		}
	}
	if err := durable.SyncDir(x.data); err != nil { // a killed process may have moved the parts
		return err
	}
	return os.RemoveAll(dir)
}
