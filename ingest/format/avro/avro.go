// Package avro reads and writes Avro object container files. Values are decoded here, for the reasons of decision 028.
package avro

import (
	"bufio"
	"bytes"
	"compress/flate"
	"encoding/binary"
	"hash/crc32"
	"io"
	"strings"

	"github.com/klauspost/compress/snappy"

	"datapunk/ingest/format"
	"datapunk/ingest/format/decode"
	"datapunk/internal/budget"
	"datapunk/types/vector"
)

const magic, syncSize = "Obj\x01", 16

// Format is Avro.
type Format struct{}

// Options implements format.Format.
func (Format) Options() []string { return nil }

// Open reads the schema. If that is not a record, the table has the one column "value".
func (Format) Open(f *format.File, r *format.Request) (format.Table, error) {
	t := &decode.Table{File: f, Request: r, PartCount: 1}
	var root *node
	err := decode.Catch(func() {
		c := newCursor(f, r, nil)
		defer c.Close()
		if root = parseSchema(c.readHeader()); !c.atEnd() {
			count, size := c.readLong(), c.readLong()
			t.Estimate = float64(max(count, 0)) * float64(f.Size) / float64(max(size, 1))
		}
	})
	if err != nil {
		return nil, f.Wrap(err)
	}
	if root.encoding != record || len(root.children) == 0 {
		root = &node{names: []string{"value"}, children: []*node{root}}
	}
	var columns []format.Column
	for i, n := range root.children {
		columns = append(columns, format.Column{Name: root.names[i], Type: n.sql, Mod: n.mod, Untyped: n.encoding == null})
	}
	t.Cursor = func(int, []int) decode.Cursor { return newCursor(f, r, root.children) }
	return t, t.Choose(columns)
}

// cursor implements decode.Cursor.
type cursor struct {
	decoder
	stream       io.Closer
	in           *bufio.Reader
	codec, sync  string
	fields       []*node
	starts       [][]byte // the block from each field of the current record on
	rest         []byte   // the block after that record
	record, left int64
}

func newCursor(f *format.File, r *format.Request, fields []*node) *cursor {
	in, err := f.Stream()
	decode.Must(err)
	c := &cursor{stream: in, in: bufio.NewReaderSize(in, 64<<10), fields: fields, starts: make([][]byte, len(fields))}
	c.Memory.Stop = r.Interrupt
	return c
}

func (c *cursor) Close() { c.stream.Close() }

func (c *cursor) atEnd() bool {
	_, err := c.in.Peek(1)
	if err != io.EOF {
		decode.Must(err)
	}
	return err != nil
}

func (c *cursor) readLong() int64 {
	x, err := binary.ReadVarint(c.in)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		decode.Failf("it ends too early")
	}
	decode.Must(err)
	return x
}

func (c *cursor) readAll(in io.Reader) []byte {
	var b format.Buffer
	_, err := format.Copy(&b, in, c.Memory.Stop)
	decode.Must(err)
	return b
}

func (c *cursor) read(n int64) []byte {
	b := c.readAll(io.LimitReader(c.in, n))
	if int64(len(b)) != n {
		decode.Failf("it ends too early")
	}
	return b
}

// readHeader returns the schema.
func (c *cursor) readHeader() (schema []byte) {
	if string(c.read(int64(len(magic)))) != magic {
		decode.Failf("it is not an Avro container file")
	}
	eachItem(c.readLong, func() {
		switch key, value := c.read(c.readLong()), c.read(c.readLong()); string(key) {
		case "avro.schema":
			schema = value
		case "avro.codec":
			c.codec = string(value)
		}
	})
	c.sync = string(c.read(syncSize))
	return schema
}

func (c *cursor) Advance() int64 {
	if c.sync == "" {
		c.readHeader()
	}
	for c.left == 0 {
		if len(c.rest) > 0 {
			decode.Failf("a block has bytes after its last record")
		}
		if c.atEnd() {
			return 0
		}
		c.left = c.readLong()
		block := c.read(c.readLong())
		if string(c.read(syncSize)) != c.sync || c.left < 0 {
			decode.Failf("the block after record %d is damaged", c.record)
		}
		c.rest = c.decompress(block)
	}
	c.data = c.rest
	for i, field := range c.fields {
		c.starts[i] = c.data
		c.skip(field, 0)
	}
	c.rest, c.left, c.record = c.data, c.left-1, c.record+1
	return c.record
}

func (c *cursor) Value(field int, out *vector.Vector, row int) {
	c.data = c.starts[field]
	c.store(c.fields[field], out, row)
}

func (c *cursor) decompress(block []byte) []byte {
	switch c.codec {
	case "", "null":
		return block
	case "deflate":
		return c.readAll(flate.NewReader(bytes.NewReader(block)))
	case "snappy":
		return unsnap(block)
	}
	in, err := format.Decompress(bytes.NewReader(block), strings.Replace(c.codec, "zstandard", "zstd", 1))
	decode.Must(err)
	defer in.Close()
	return c.readAll(in)
}

func unsnap(block []byte) []byte {
	const maxRatio = 32
	size, err := snappy.DecodedLen(block)
	end := len(block) - crc32.Size
	if err != nil || end < 0 || size > maxRatio*end {
		decode.Failf("a compressed block is damaged")
	}
	decode.Must(budget.Check(int64(size)))
	out, err := snappy.Decode(nil, block[:end])
	if err != nil || crc32.ChecksumIEEE(out) != binary.BigEndian.Uint32(block[end:]) {
		decode.Failf("a compressed block is damaged")
	}
	return out
}
