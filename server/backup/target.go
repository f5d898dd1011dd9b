package backup

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"datapunk/internal/crypt"
	"datapunk/internal/durable"
	"datapunk/internal/pgerr"
	"datapunk/kv/bucket"
)

// shelf is an object store: a directory or a bucket. Object names have the form folder/name.
type shelf interface {
	// put stores an object atomically and durably.
	put(ctx context.Context, name string, data []byte) error
	// get returns an object of up to maxObject bytes, or an error that matches fs.ErrNotExist.
	get(ctx context.Context, name string) ([]byte, error)
	// find returns nil if an object exists, and otherwise an error that matches fs.ErrNotExist.
	find(ctx context.Context, name string) error
	// list returns the names of a folder's objects, in order.
	list(ctx context.Context, folder string) ([]string, error)
	remove(ctx context.Context, name string) error
}

// maxObject is an upper bound on the size of an object. A manifest of this size would describe 10 TB.
const maxObject = 256 << 20

// Target is where backups and the archive of the stream are kept.
type Target struct {
	Name string         // as the user gave it
	Keys *crypt.Keyring // encrypts what is written; may be nil
	shelf
	streams bool         // see sequential
	linked  atomic.Value // the ID of the last master key whose links were written
}

// Open returns the target for s3://BUCKET/PREFIX or the absolute path of a directory. It creates nothing.
func Open(name string) (*Target, error) {
	if !strings.HasPrefix(name, "s3://") {
		if !filepath.IsAbs(name) {
			return nil, pgerr.Newf(pgerr.InvalidName, "backup target \"%s\" is neither an absolute path nor s3://BUCKET/PREFIX", name)
		}
		return &Target{Name: name, shelf: directory(filepath.Clean(name))}, nil
	}
	b, err := bucket.Open(name)
	if err != nil {
		return nil, pgerr.Newf(pgerr.InvalidName, "invalid backup target \"%s\": %v", name, err)
	}
	return &Target{Name: name, shelf: s3{b}}, nil
}

// ownName matches the names of the objects that are found by listing.
var ownName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(backups/\d{8}T\d{6}\.\d{6}Z|chunks/[0-9a-f]{64}|stream/[0-9a-f]{16}(-[0-9A-F]{16}){2}|` +
		`parts/[0-9a-f]{16}-[0-9A-F]{16}-[0-9a-f]{64}|keys/[0-9a-f]{16}-[0-9a-f]{16}|writers/end-[0-9a-f]{16})$`)
})

// names lists the objects of a folder in order, without foreign ones such as folder markers and other people's files.
func (t *Target) names(ctx context.Context, folder string) ([]string, error) {
	names, err := t.list(ctx, folder)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(names, func(name string) bool { return !ownName().MatchString(name) }), nil
}

type directory string

func (d directory) put(_ context.Context, name string, data []byte) error {
	to := filepath.Join(string(d), name)
	if err := durable.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	f, err := durable.CreateUnique(to, 0o600)
	if err != nil {
		return err
	}
	defer f.Discard()
	if _, err := f.Write(data); err != nil {
		return err
	}
	return f.Commit()
}

func (d directory) get(_ context.Context, name string) ([]byte, error) {
	f, err := os.Open(filepath.Join(string(d), name))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxObject))
}

func (d directory) find(_ context.Context, name string) error {
	_, err := os.Stat(filepath.Join(string(d), name))
	return err
}

func (d directory) list(_ context.Context, folder string) (names []string, err error) {
	entries, err := os.ReadDir(filepath.Join(string(d), folder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if !e.IsDir() && !strings.HasSuffix(e.Name(), durable.Suffix) && !strings.HasPrefix(e.Name(), ".") {
			names = append(names, folder+"/"+e.Name())
		}
	}
	return names, err
}

func (d directory) remove(_ context.Context, name string) error {
	return os.Remove(filepath.Join(string(d), name))
}
