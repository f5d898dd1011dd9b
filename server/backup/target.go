package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"datapunk/internal/pgerr"
)

// shelf keeps objects by name: a directory or a bucket. A name is a folder, a slash and a word.
type shelf interface {
	// put stores an object whole or not at all, and durably.
	put(ctx context.Context, name string, data []byte) error
	// get gives an object of up to maxObject bytes, or an error that is fs.ErrNotExist.
	get(ctx context.Context, name string) ([]byte, error)
	// find gives nil if an object is there, and an error that is fs.ErrNotExist if not.
	find(ctx context.Context, name string) error
	// list gives the names of a folder's objects, in order.
	list(ctx context.Context, folder string) ([]string, error)
	remove(ctx context.Context, name string) error
}

// maxObject is more than any object has. A manifest of this size would be that of 10 TB.
const maxObject = 256 << 20

// Target is where backups and the archive of the stream are kept.
type Target struct {
	Name string // as the user gave it
	shelf
}

// Open finds a target: s3://BUCKET/PREFIX, or the absolute path of a directory. It makes nothing yet.
func Open(name string) (*Target, error) {
	if !strings.HasPrefix(name, "s3://") {
		if !filepath.IsAbs(name) {
			return nil, pgerr.Newf(pgerr.InvalidName, "backup target \"%s\" is neither an absolute path nor s3://BUCKET/PREFIX", name)
		}
		return &Target{name, directory(filepath.Clean(name))}, nil
	}
	b, err := openBucket(name)
	if err != nil {
		return nil, pgerr.Newf(pgerr.InvalidName, "invalid backup target \"%s\": %v", name, err)
	}
	return &Target{name, b}, nil
}

type directory string

// unfinished ends the names of files that are being written.
const unfinished = ".tmp"

func (d directory) put(_ context.Context, name string, data []byte) error {
	to := filepath.Join(string(d), name)
	if err := makeDirectory(filepath.Dir(to)); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(to), "*"+unfinished)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = cmp.Or(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), to)
	}
	if err != nil {
		_ = os.Remove(f.Name())
		return err
	}
	return syncDirectory(filepath.Dir(to))
}

// makeDirectory makes one and those above it, durably.
func makeDirectory(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDirectory(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncDirectory(filepath.Dir(dir))
}

func syncDirectory(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return cmp.Or(f.Sync(), f.Close())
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
		if !e.IsDir() && !strings.HasSuffix(e.Name(), unfinished) && !strings.HasPrefix(e.Name(), ".") {
			names = append(names, folder+"/"+e.Name())
		}
	}
	return names, err
}

func (d directory) remove(_ context.Context, name string) error {
	return os.Remove(filepath.Join(string(d), name))
}

// bucket is one of an S3-like store. The client tries each request up to ten times.
type bucket struct {
	client       *minio.Client
	name, prefix string
}

// openBucket takes the store's address and the keys from the environment, as AWS's own tools name them. It asks no service
// of the machine for keys.
func openBucket(target string) (*bucket, error) {
	name, prefix, _ := strings.Cut(strings.TrimPrefix(target, "s3://"), "/")
	endpoint, err := url.Parse(cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), "https://s3.amazonaws.com"))
	if err != nil || endpoint.Host == "" || name == "" {
		return nil, errors.New("it needs a bucket, and AWS_ENDPOINT_URL has to be a URL")
	}
	client, err := minio.New(endpoint.Host, &minio.Options{Creds: credentials.NewEnvAWS(), Secure: endpoint.Scheme != "http", Region: os.Getenv("AWS_REGION")})
	if prefix = strings.Trim(prefix, "/"); prefix != "" {
		prefix += "/"
	}
	return &bucket{client, name, prefix}, err
}

func (b *bucket) put(ctx context.Context, name string, data []byte) error {
	_, err := b.client.PutObject(ctx, b.name, b.prefix+name, bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true})
	return b.failed("write", name, err)
}

func (b *bucket) get(ctx context.Context, name string) (data []byte, err error) {
	object, err := b.client.GetObject(ctx, b.name, b.prefix+name, minio.GetObjectOptions{})
	if err == nil {
		defer object.Close()
		data, err = io.ReadAll(io.LimitReader(object, maxObject))
	}
	return data, b.failed("read", name, err)
}

func (b *bucket) find(ctx context.Context, name string) error {
	_, err := b.client.StatObject(ctx, b.name, b.prefix+name, minio.StatObjectOptions{})
	return b.failed("find", name, err)
}

func (b *bucket) list(ctx context.Context, folder string) (names []string, err error) {
	for object := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix + folder + "/", Recursive: true}) {
		if object.Err != nil {
			return nil, b.failed("list", folder, object.Err)
		}
		names = append(names, folder+"/"+path.Base(object.Key))
	}
	slices.Sort(names)
	return names, ctx.Err() // the client ends a list without a word when it is cancelled
}

func (b *bucket) remove(ctx context.Context, name string) error {
	return b.failed("remove", name, b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{}))
}

func (b *bucket) failed(what, name string, err error) error {
	if err == nil {
		return nil
	} else if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		err = fs.ErrNotExist
	}
	return fmt.Errorf("%s s3://%s/%s%s: %w", what, b.name, b.prefix, name, err)
}
