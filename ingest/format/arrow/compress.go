package arrow

import (
	"bytes"
	"encoding/binary"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
)

// The values of the enum CompressionType.
const (
	lz4Frame = iota
	zstdFrame
)

// compressor compresses the buffers of record batches.
type compressor struct {
	codec  byte
	stream interface {
		io.WriteCloser
		Reset(io.Writer)
	}
}

// newCompressor returns nil if the options ask for no compression.
func newCompressor(options format.Options) (*compressor, error) {
	switch name, given := options["compression"]; {
	case name == "lz4":
		w := lz4.NewWriter(nil)
		return &compressor{lz4Frame, w}, w.Apply(lz4.ChecksumOption(false), lz4.BlockSizeOption(lz4.Block64Kb))
	case name == "zstd":
		w, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
		return &compressor{zstdFrame, w}, err
	case given && name != "uncompressed" && name != "none":
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "compression \"%s\" not recognized", name).WithHint("There are lz4, zstd and uncompressed.")
	}
	return nil, nil
}

// compress returns a buffer's length, followed by a frame with its content.
func (c *compressor) compress(buffer []byte) ([]byte, error) {
	if c == nil || len(buffer) == 0 {
		return buffer, nil
	}
	out := bytes.NewBuffer(binary.LittleEndian.AppendUint64(nil, uint64(len(buffer))))
	c.stream.Reset(out)
	if _, err := c.stream.Write(buffer); err != nil {
		return nil, err
	}
	err := c.stream.Close()
	return out.Bytes(), err
}
