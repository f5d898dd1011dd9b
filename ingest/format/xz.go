package format

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash"
	"hash/crc32"
	"hash/crc64"
	"io"
	"slices"

	"github.com/ulikunitz/xz/lzma"

	"datapunk/internal/budget"
)

const xzMagic = "\xfd7zXZ\x00"

var errXZ = errors.New("the xz data are damaged")

// xzReader reads the xz container. The library's reader allocates whatever dictionary a block asks for, up to 4 GB.
type xzReader struct {
	in      countingReader
	started bool      // within a stream
	check   hash.Hash // nil if the stream has none
	block   io.Reader // nil between blocks
	err     error
}

type countingReader struct {
	*bufio.Reader
	n int
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.n += n
	return n, err
}

func (c *countingReader) ReadByte() (byte, error) {
	c.n++
	return c.Reader.ReadByte()
}

func (x *xzReader) Read(p []byte) (n int, err error) {
	for n == 0 && x.err == nil && len(p) > 0 {
		switch {
		case !x.started:
			x.beginStream()
		case x.block == nil:
			x.beginBlock()
		default:
			if n, err = x.block.Read(p); x.check != nil {
				x.check.Write(p[:n])
			}
			if err == io.EOF {
				x.endBlock()
			} else {
				x.fail(err)
			}
		}
	}
	return n, x.err
}

// fail keeps the first error.
func (x *xzReader) fail(err error) {
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	if x.err == nil {
		x.err = err
	}
}

func (x *xzReader) take(n int) []byte {
	b := make([]byte, n)
	_, err := io.ReadFull(&x.in, b)
	x.fail(err)
	return b
}

func (x *xzReader) beginStream() {
	var next []byte
	if next, x.err = x.in.Peek(1); x.err != nil || next[0] == 0 { // padding
		x.take(4)
		return
	}
	header := x.take(12)
	checks := map[byte]hash.Hash{0: nil, 1: crc32.NewIEEE(), 4: crc64.New(crc64.MakeTable(crc64.ECMA)), 10: sha256.New()}
	if x.check, x.started = checks[header[7]]; !x.started || !bytes.HasPrefix(header, []byte(xzMagic)) {
		x.fail(errXZ)
	}
}

func (x *xzReader) beginBlock() {
	size := int(x.take(1)[0])
	if size == 0 {
		x.endStream()
		return
	}
	header := x.take(4*size + 3)
	flags, filter := header[0], header[1:]
	for range flags>>7 + flags>>6&1 { // the optional sizes
		_, n := binary.Uvarint(filter)
		filter = filter[max(n, 0):]
	}
	if flags&3 != 0 || len(filter) < 3 || filter[0] != 0x21 {
		x.fail(errors.New("xz filters other than LZMA2 are not supported"))
		return
	}
	dictionary, err := lzma.DecodeDictCap(filter[2])
	if x.fail(err); dictionary > maxWindow {
		x.fail(errors.New("the xz dictionary is larger than 128 MB"))
	}
	if x.fail(budget.Check(dictionary)); x.err == nil {
		x.block, err = lzma.Reader2Config{DictCap: int(dictionary)}.NewReader2(&x.in)
		x.fail(err)
	}
}

func (x *xzReader) endBlock() {
	x.take(-x.in.n & 3)
	if x.block = nil; x.check == nil {
		return
	}
	sum := x.check.Sum(nil)
	if x.check.Reset(); len(sum) < sha256.Size {
		slices.Reverse(sum)
	}
	if !bytes.Equal(sum, x.take(len(sum))) {
		x.fail(errXZ)
	}
}

// endStream skips the index and the footer.
func (x *xzReader) endStream() {
	blocks, err := binary.ReadUvarint(&x.in)
	for n := 2 * blocks; n > 0 && err == nil; n-- {
		_, err = binary.ReadUvarint(&x.in)
	}
	x.fail(err)
	if x.started = false; !bytes.HasSuffix(x.take(-x.in.n&3+16), []byte("YZ")) {
		x.fail(errXZ)
	}
}
