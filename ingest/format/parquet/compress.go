package parquet

import (
	"bytes"
	"io"
	"slices"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"datapunk/internal/pgerr"
)

var codecs = map[string]compression{"snappy": codecSnappy, "zstd": codecZstd, "gzip": codecGzip, "brotli": codecBrotli,
	"lz4_raw": codecLz4Raw, "uncompressed": codecUncompressed, "none": codecUncompressed}

// defaultLevel selects each codec's own default.
const defaultLevel = gzip.DefaultCompression

// compressor compresses a page, into the empty buffer if its capacity suffices.
type compressor func(buffer, page []byte) ([]byte, error)

func newCompressor(codec compression, level int) (compressor, error) {
	switch codec {
	case codecSnappy:
		return func(buffer, page []byte) ([]byte, error) { return snappy.Encode(buffer[:cap(buffer)], page), nil }, nil
	case codecGzip:
		w, err := gzip.NewWriterLevel(nil, level)
		if err != nil {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "compression level %d is out of range for gzip", level).WithHint("Use 1 to 9.")
		}
		return streamCompressor(w, w.Reset), nil
	case codecBrotli:
		if level == defaultLevel {
			level = brotli.DefaultCompression
		}
		w := brotli.NewWriterLevel(nil, level)
		return streamCompressor(w, w.Reset), nil
	case codecZstd:
		speed := zstd.EncoderLevelFromZstd(level)
		if level == defaultLevel {
			speed = zstd.SpeedDefault
		}
		w, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(speed), zstd.WithEncoderConcurrency(1), zstd.WithAllLitEntropyCompression(true))
		return func(buffer, page []byte) ([]byte, error) { return w.EncodeAll(page, buffer), nil }, err
	case codecLz4Raw:
		var c lz4.Compressor
		return func(buffer, page []byte) ([]byte, error) {
			buffer = slices.Grow(buffer, lz4.CompressBlockBound(len(page)))
			n, err := c.CompressBlock(page, buffer[:cap(buffer)])
			return buffer[:n], err
		}, nil
	}
	return func(buffer, page []byte) ([]byte, error) { return append(buffer, page...), nil }, nil
}

func streamCompressor(w io.WriteCloser, reset func(io.Writer)) compressor {
	return func(buffer, page []byte) ([]byte, error) {
		out := bytes.NewBuffer(buffer)
		reset(out)
		if _, err := w.Write(page); err != nil {
			return nil, err
		}
		err := w.Close()
		return out.Bytes(), err
	}
}
