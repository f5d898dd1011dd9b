package backup

import (
	"bytes"
	"context"

	"datapunk/kv/bucket"
)

// s3 implements shelf for a prefix in an S3-compatible store.
type s3 struct{ *bucket.Bucket }

func (b s3) put(ctx context.Context, name string, data []byte) error {
	return b.Put(ctx, name, bytes.NewReader(data), int64(len(data)), "")
}

func (b s3) get(ctx context.Context, name string) ([]byte, error)      { return b.Get(ctx, name, maxObject) }
func (b s3) find(ctx context.Context, name string) error               { return b.Find(ctx, name) }
func (b s3) list(ctx context.Context, folder string) ([]string, error) { return b.List(ctx, folder) }
func (b s3) remove(ctx context.Context, name string) error             { return b.Remove(ctx, name) }
