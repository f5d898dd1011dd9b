package parquet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"datapunk/internal/pgerr"
	"datapunk/internal/room"

	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/klauspost/compress/zstd"
)

var errPageSize = errors.New("a page does not have the size that its header states")

// maxRatio has the codecs that are read, each with a bound on how many bytes one compressed byte can stand for.
var maxRatio = map[compress.Compression]int{
	compress.Codecs.Snappy: 32, compress.Codecs.Lz4: 256, compress.Codecs.Lz4Raw: 256, compress.Codecs.Gzip: 1040,
	compress.Codecs.Zstd: 1 << 16, compress.Codecs.Brotli: 1 << 22,
}

// zstdDecoders never write beyond the capacity of their output, whatever size a frame states.
var zstdDecoders = sync.Pool{New: func() any {
	d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true)) // fails only for invalid options
	return d
}}

// decompress returns exactly size bytes, in buffer if that is large enough.
func decompress(codec compress.Compression, buffer, src []byte, size int, memory *room.Growing) ([]byte, error) {
	ratio, known := maxRatio[codec]
	if !known {
		return nil, pgerr.Unsupported("compression %s (%d)", codec, int(codec))
	}
	if stated, _ := binary.Uvarint(src); size > ratio*len(src) || codec == compress.Codecs.Snappy && stated != uint64(size) {
		return nil, errPageSize
	}
	const slack = 64 // lets zstd copy whole words
	dst, err := resize(buffer, size+slack, memory)
	if err != nil {
		return nil, err
	}
	switch dst = dst[:size]; {
	case codec == compress.Codecs.Zstd:
		d := zstdDecoders.Get().(*zstd.Decoder)
		dst, err = d.DecodeAll(src, dst[:0])
		zstdDecoders.Put(d)
	case codec != compress.Codecs.Lz4:
		dst, err = decodeBlock(codec, dst, src)
	case !decodeHadoopLZ4(dst, src): // other writers used this codec for a bare block
		dst, err = decodeBlock(compress.Codecs.Lz4Raw, dst, src)
	}
	if err != nil {
		return nil, fmt.Errorf("could not decompress a page: %w", err)
	}
	if len(dst) != size {
		return nil, errPageSize
	}
	return dst, nil
}

func decodeBlock(codec compress.Compression, dst, src []byte) ([]byte, error) {
	c, err := compress.GetCodec(codec)
	if err != nil {
		return nil, err
	}
	return compress.Decode(c, dst, src)
}

// decodeHadoopLZ4 decodes LZ4 blocks that are each preceded by their two sizes. It reports whether src has that form.
func decodeHadoopLZ4(dst, src []byte) bool {
	for len(src) >= 8 {
		size, compressed := int(binary.BigEndian.Uint32(src)), int(binary.BigEndian.Uint32(src[4:]))
		if src = src[8:]; size > len(dst) || compressed > len(src) {
			return false
		}
		if block, err := decodeBlock(compress.Codecs.Lz4Raw, dst[:size], src[:compressed]); err != nil || len(block) != size {
			return false
		}
		dst, src = dst[size:], src[compressed:]
	}
	return len(src) == 0 && len(dst) == 0
}
