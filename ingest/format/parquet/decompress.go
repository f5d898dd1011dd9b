package parquet

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

var errPageSize = errors.New("a page does not have the size that its header states")

// maxRatio has the codecs that are read, each with a bound on how many bytes one compressed byte can stand for.
var maxRatio = map[compression]int{
	codecSnappy: 32, codecLz4: 256, codecLz4Raw: 256, codecGzip: 1040,
	codecZstd: 1 << 16, codecBrotli: 1 << 22,
}

// zstdDecoders never write beyond the capacity of their output, whatever size a frame states.
var zstdDecoders = sync.Pool{New: func() any {
	d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true)) // fails only for invalid options
	return d
}}

// decompress returns exactly size bytes, in buffer if that is large enough.
func decompress(codec compression, buffer, src []byte, size int, memory *budget.Growth) ([]byte, error) {
	ratio, known := maxRatio[codec]
	if !known {
		return nil, pgerr.Unsupported("compression %s (%d)", codec, int(codec))
	}
	if stated, _ := binary.Uvarint(src); size > ratio*len(src) || codec == codecSnappy && stated != uint64(size) {
		return nil, errPageSize
	}
	const slack = 64 // lets zstd copy whole words
	dst, err := resize(buffer, size+slack, memory)
	if err != nil {
		return nil, err
	}
	switch dst = dst[:size]; {
	case codec == codecZstd:
		d := zstdDecoders.Get().(*zstd.Decoder)
		dst, err = d.DecodeAll(src, dst[:0])
		zstdDecoders.Put(d)
	case codec != codecLz4:
		dst, err = decodeBlock(codec, dst, src)
	case !decodeHadoopLZ4(dst, src): // other writers used this codec for a bare block
		dst, err = decodeBlock(codecLz4Raw, dst, src)
	}
	if err != nil {
		return nil, fmt.Errorf("could not decompress a page: %w", err)
	}
	if len(dst) != size {
		return nil, errPageSize
	}
	return dst, nil
}

func decodeBlock(codec compression, dst, src []byte) ([]byte, error) {
	switch codec {
	case codecSnappy:
		return snappy.Decode(dst, src)
	case codecBrotli:
		return dst, readExactly(brotli.NewReader(bytes.NewReader(src)), dst)
	case codecGzip:
		r, err := gzip.NewReader(bytes.NewReader(src))
		if err != nil {
			return nil, err
		}
		return dst, readExactly(r, dst)
	}
	n, err := lz4.UncompressBlock(src, dst)
	return dst[:n], err
}

// readExactly fills dst, and checks that the stream ends there.
func readExactly(r io.Reader, dst []byte) error {
	if _, err := io.ReadFull(r, dst); err == io.EOF {
		return errPageSize
	} else if err != nil {
		return err
	}
	if _, err := io.ReadFull(r, make([]byte, 1)); err != io.EOF {
		return cmp.Or(err, errPageSize)
	}
	return nil
}

// decodeHadoopLZ4 decodes LZ4 blocks that are each preceded by their two sizes. It reports whether src has that form.
func decodeHadoopLZ4(dst, src []byte) bool {
	for len(src) >= 8 {
		size, compressed := int(binary.BigEndian.Uint32(src)), int(binary.BigEndian.Uint32(src[4:]))
		if src = src[8:]; size > len(dst) || compressed > len(src) {
			return false
		}
		if block, err := decodeBlock(codecLz4Raw, dst[:size], src[:compressed]); err != nil || len(block) != size {
			return false
		}
		dst, src = dst[size:], src[compressed:]
	}
	return len(src) == 0 && len(dst) == 0
}
