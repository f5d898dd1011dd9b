package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"sync"

	"github.com/klauspost/compress/zstd"

	"datapunk/internal/pgerr"
)

// chunkBytes is the size of the chunks into which files and long batches are split.
const chunkBytes = 4 << 20

// The zstd encoder and decoder are created on first use, and use one core.
var (
	packer = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false), zstd.WithZeroFrames(true))
		return e
	})
	unpacker = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(4*maxObject))
		return d
	})
)

// digest returns the content hash that names a chunk.
func digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// seal is the checksum that ends an object. It covers the name too, so that one object cannot pass for another.
func seal(name string, packed []byte) []byte {
	h := sha256.New()
	h.Write([]byte(name))
	h.Write(packed)
	return h.Sum(nil)
}

// write compresses and stores an object, and returns its stored size.
func (t *Target) write(ctx context.Context, name string, data []byte) (int64, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	packed, err := t.encrypt(ctx, name, packer().EncodeAll(data, make([]byte, 0, len(data)/2)))
	if err != nil {
		return 0, err
	}
	packed = append(packed, seal(name, packed)...)
	return int64(len(packed)), t.put(ctx, name, packed)
}

// read returns the contents of an object that write has stored.
func (t *Target) read(ctx context.Context, name string) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	stored, err := t.get(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, t.damaged(name, "is missing")
	} else if err != nil {
		return nil, err
	}
	end := len(stored) - sha256.Size
	if end < 0 || !bytes.Equal(stored[end:], seal(name, stored[:end])) {
		return nil, t.damaged(name, "does not have its checksum")
	}
	packed, err := t.decrypt(ctx, name, stored[:end])
	if err != nil {
		return nil, err
	}
	data, err := unpacker().DecodeAll(packed, nil)
	if err != nil {
		return nil, t.damaged(name, "cannot be unpacked")
	}
	return data, nil
}

func (t *Target) damaged(name, how string) error {
	return pgerr.Newf(pgerr.DataCorrupted, "%s of %s %s", name, t.Name, how)
}

// isDamage reports whether an error is about a missing or damaged object, as opposed to a target that cannot be reached.
func isDamage(err error) bool { return pgerr.Is(err, pgerr.DataCorrupted) }
