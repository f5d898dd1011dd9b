package crypt

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Directory is a mounted data directory. A nil one is not encrypted.
type Directory struct {
	prefix string // absolute, with a final slash
	keys   *Keyring
}

// mounts has the directories of all nodes in the process.
var mounts struct {
	sync.RWMutex
	list []*Directory
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// Mount applies a keyring to the files below a directory until Unmount. With nil they are not encrypted.
func Mount(dir string, keys *Keyring) *Directory {
	d := &Directory{strings.TrimSuffix(absolute(dir), "/") + "/", keys}
	mounts.Lock()
	defer mounts.Unlock()
	mounts.list = append(mounts.list, d)
	return d
}

// Unmount undoes Mount.
func (d *Directory) Unmount() {
	mounts.Lock()
	defer mounts.Unlock()
	mounts.list = slices.DeleteFunc(mounts.list, func(other *Directory) bool { return other == d })
}

// Of returns the innermost mounted directory that is or contains a path. Of two equal ones it is the earlier.
func Of(path string) (found *Directory) {
	mounts.RLock()
	defer mounts.RUnlock()
	if !slices.ContainsFunc(mounts.list, func(d *Directory) bool { return d.keys != nil }) {
		return nil
	}
	path = absolute(path) + "/"
	for _, d := range mounts.list {
		if strings.HasPrefix(path, d.prefix) && (found == nil || len(d.prefix) > len(found.prefix)) {
			found = d
		}
	}
	return found
}

// CheckMounted fails for an encrypted directory whose keys are not mounted.
func CheckMounted(ctx context.Context, dir string) (err error) {
	if Of(dir).Keys() == nil {
		_, err = Load(ctx, dir, Source{})
	}
	return err
}

// Keys returns the keyring, or nil.
func (d *Directory) Keys() *Keyring {
	if d == nil {
		return nil
	}
	return d.keys
}

// For returns the keyring of a file, or nil if the file is not to be encrypted.
func For(path string) *Keyring { return Of(path).For(path) }

// For is the function For within one directory, which need not be mounted any more.
func (d *Directory) For(path string) *Keyring {
	if d.Keys() == nil {
		return nil
	}
	if name, within := strings.CutPrefix(absolute(path), d.prefix); !within || !holdsData(name) {
		return nil
	}
	return d.keys
}

// GroupsFolder has a folder for each replica of a data group, which is laid out like a data directory.
const GroupsFolder = "groups"

var (
	// dataFolders are encrypted, except for bookkeeping.
	dataFolders = []string{"rows", "runs", "stream", "temporary", "pg_stat", "pg_audit", "quarantine", "cluster/log"}
	// imageFolders have copies of the store, beside configuration.
	imageFolders = []string{"backing", "cluster"}
	inImage      = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[^/]+/[^/]+/(store/)?(rows|runs|stream)/`) })
	// bookkeeping matches the files that have only names, lengths, options and hashes.
	bookkeeping = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(LOCK|FORMAT|SYNCED|synced|REASON|(names|head)(\.tmp)?|marker\..*|OPTIONS-\d+|.*\.dbtmp)$`)
	})
)

// holdsData reports whether a file, named relative to its data directory, may contain users' values.
func holdsData(name string) bool {
	if inGroup, ok := strings.CutPrefix(name, GroupsFolder+"/"); ok {
		_, name, _ = strings.Cut(inGroup, "/")
	}
	in := func(folder string) bool { return strings.HasPrefix(name, folder+"/") }
	if strings.HasPrefix(name, "rows/wal/spare-") { // zeros, until it is renamed
		return false
	}
	return (slices.ContainsFunc(dataFolders, in) || slices.ContainsFunc(imageFolders, in) && inImage().MatchString(name)) &&
		!bookkeeping().MatchString(filepath.Base(name))
}
