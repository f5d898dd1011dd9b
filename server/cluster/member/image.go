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

// An image is a copy of a store, for a member that the log cannot bring up to date. It travels as the index up to which it
// has the log at least, and a tar archive. The receiver keeps it beside its store until the log asks for it:
//
//	receiving-… ── whole ──▶ image ── the log begins anew ──▶ installing ── each part moved ──▶ gone
const (
	receivedFolder   = "image"
	installingFolder = "installing"
	passingPrefix    = "passing-" // of what is being sent or received
	indexFile        = "index"
)

// parts are what an image has of a data directory. The last makes it a store.
var parts = []string{"rows", "stream", "FORMAT"}

// images sends and receives them.
type images struct {
	data, dir string
	index     atomic.Uint64 // up to which the store has the log durably

	source sync.RWMutex
	image  func(dir string) error // nil while no store is open

	mu       sync.Mutex
	received uint64 // the index of the image that waits, 0 if none does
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

// from says what makes images from now on. It waits for one that is being made.
func (x *images) from(image func(dir string) error) {
	x.source.Lock()
	defer x.source.Unlock()
	x.image = image
}

// released notes how far the store has the log durably. An image that has no more is of no use.
func (x *images) released(index uint64) {
	x.index.Store(index)
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.received != 0 && x.received < index && x.discard() == nil {
		x.received = 0
	}
}

// discard removes the image that waits. No crash leaves a part of it under its name.
func (x *images) discard() error {
	old := filepath.Join(x.dir, passingPrefix+"old")
	if err := durable.Rename(filepath.Join(x.dir, receivedFolder), old); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.RemoveAll(old)
}

// send is that of consensus.Options.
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

// pack adds a file as long as it is now. That of a transaction under way may grow, and is of no use to the receiver.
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

// receive is that of consensus.Options.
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
	if index < x.received { // a later one waits, which the log may count on already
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

// install puts the image that waits in the place of the store, which is closed.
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
