package arrow

import (
	"bytes"
	"io"
	"math"
	"slices"

	"datapunk/ingest/format"
	"datapunk/ingest/format/decode"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types/vector"
)

const magic = "ARROW1"

// The kinds of message.
const (
	schemaMessage = iota + 1
	dictionaryMessage
	batchMessage
)

// table is an opened file or stream. Each record batch is a part, unless there are dictionaries.
type table struct {
	decode.Table
	*schema
	blocks []block
	rows   int64
}

// block locates a dictionary or record batch.
type block struct {
	at     int
	before int64 // rows
}

// message is the metadata of a block.
type message struct {
	kind, version int
	header        object
	body, size    int // in the file
}

// Open reads the schema and locates the batches.
func (Format) Open(f *format.File, r *format.Request) (format.Table, error) {
	if err := f.Unpack(r.Interrupt); err != nil {
		return nil, err
	}
	t := &table{Table: decode.Table{File: f, Request: r}}
	if err := decode.Catch(t.index); err != nil {
		return nil, f.Wrap(err)
	}
	if t.Estimate, t.PartCount, t.Cursor = float64(t.rows), len(t.blocks), t.cursor; len(t.dictionaries) > 0 {
		t.PartCount = 1
	}
	columns := sliceutil.Map(t.fields, func(f *field) format.Column { return f.Column })
	return t, t.Choose(columns)
}

func (t *table) checkRange(at, n int) {
	if at < 0 || n < 0 || n > int(t.File.Size)-at {
		decode.Failf("it is truncated, or not in Arrow's IPC format")
	}
}

func (t *table) bytes(at, n int) []byte {
	t.checkRange(at, n)
	b, err := budget.Grow(nil, n)
	decode.Must(err)
	decode.Must(t.File.ReadFull(b[:n], int64(at)))
	return b[:n]
}

// message reads the message at an offset. Its kind is 0 at the end of a stream.
func (t *table) message(at int) message {
	decode.Must(t.Request.Interrupt())
	size := signed(t.bytes(at, 4))
	if at += 4; size == -1 { // the continuation marker, since 0.15
		size, at = signed(t.bytes(at, 4)), at+4
	}
	if size == 0 {
		return message{body: at}
	}
	o := follow(t.bytes(at, size), 0)
	m := message{kind: o.int(1, 1, -1), version: o.int(0, 2, 0), header: o.object(2), body: at + size, size: o.int(3, 8, 0)}
	t.checkRange(m.body, m.size)
	return m
}

func (t *table) index() {
	switch head := string(t.bytes(0, len(magic))); {
	case head == magic:
		t.indexFile()
	case head[:4] == "FEA1":
		decode.Must(pgerr.Unsupported("Feather version 1"))
	default:
		t.indexStream()
	}
}

func (t *table) indexFile() {
	const blockSize = 24
	end := int(t.File.Size) - len(magic) - 4
	if string(t.bytes(end+4, len(magic))) != magic {
		decode.Failf("it ends too early")
	}
	size := signed(t.bytes(end, 4))
	footer := follow(t.bytes(end-size, size), 0)
	t.schema = parseSchema(footer.object(1))
	for _, list := range [][]byte{footer.vector(2, blockSize), footer.vector(3, blockSize)} {
		for b := range slices.Chunk(list, blockSize) {
			t.add(intAt(b, 0, 8), t.message(intAt(b, 0, 8)))
		}
	}
}

func (t *table) indexStream() {
	m := t.message(0)
	if m.kind != schemaMessage {
		decode.Failf("it does not begin with an Arrow schema")
	}
	t.schema = parseSchema(m.header)
	for at := m.body + m.size; at < int(t.File.Size); at = m.body + m.size {
		if m = t.message(at); m.kind != 0 {
			t.add(at, m)
		}
	}
}

func (t *table) add(at int, m message) {
	if t.blocks = append(t.blocks, block{at, t.rows}); m.kind == batchMessage {
		t.rows += int64(length(m.header.int(0, 8, 0)))
	} else if m.kind != dictionaryMessage {
		decode.Failf("unexpected message of type %d at byte %d", m.kind, at)
	}
}

func length(n int) int {
	if n < 0 || n > math.MaxInt32 {
		decode.Failf("an array has a length of %d", n)
	}
	return n
}

// cursor implements decode.Cursor.
type cursor struct {
	decode.Nested
	t            *table
	blocks       []block
	needed       map[int]bool
	dictionaries map[int][]*data
	columns      []*data
	before       int64
	row, rows    int // row counts from 1
}

func (t *table) cursor(part int, fields []int) decode.Cursor {
	c := &cursor{t: t, blocks: t.blocks, needed: map[int]bool{}, dictionaries: map[int][]*data{}}
	if c.Memory.Stop = t.Request.Interrupt; len(t.dictionaries) == 0 {
		c.blocks = t.blocks[part : part+1]
	}
	for _, f := range fields {
		c.needed[f] = true
	}
	return c
}

func (c *cursor) Advance() int64 {
	for ; c.row == c.rows; c.blocks = c.blocks[1:] {
		if len(c.blocks) == 0 {
			return 0
		}
		if m := c.t.message(c.blocks[0].at); m.kind == dictionaryMessage {
			c.readDictionary(m)
		} else {
			c.readBatch(m)
		}
	}
	c.row++
	return c.before + int64(c.row)
}

func (c *cursor) readDictionary(m message) {
	id := m.header.int(0, 8, 0)
	if c.t.dictionaries[id] == nil {
		decode.Failf("dictionary %d is not in the schema", id)
	}
	if isDelta := m.header.int(2, 1, 0); isDelta == 0 {
		delete(c.dictionaries, id)
	}
	m.header = m.header.object(1)
	c.dictionaries[id] = append(c.dictionaries[id], (&loader{c: c, message: m}).load(c.t.dictionaries[id], true))
}

func (c *cursor) readBatch(m message) {
	c.columns, c.before, c.row, c.rows = nil, c.blocks[0].before, 0, m.header.int(0, 8, 0)
	l := &loader{c: c, message: m}
	for i, f := range c.t.fields {
		if c.columns = append(c.columns, l.load(f, c.needed[i])); c.columns[i].n != c.rows {
			decode.Failf("column \"%s\" has %d values in a batch of %d rows", f.Name, c.columns[i].n, c.rows)
		}
	}
}

func (c *cursor) Value(field int, out *vector.Vector, row int) {
	c.store(c.columns[field], c.row-1, out, row)
}

func (c *cursor) Close() {}

// loader assigns the nodes and buffers of a batch to the fields, depth first.
type loader struct {
	c *cursor
	message
	nodes, buffers, views int // used so far
}

// bufferCounts are those after the validity bitmap.
var bufferCounts = map[layout]int{fixedLayout: 1, bitLayout: 1, binaryLayout: 2, viewLayout: 1, listLayout: 1, listViewLayout: 2,
	sparseLayout: 1, denseLayout: 2, dictionaryLayout: 1}

func (l *loader) load(f *field, needed bool) *data {
	const version5 = 4
	node := slice(l.header.vector(1, 16), 16*l.nodes, 16)
	l.nodes++
	d := &data{field: f, n: length(intAt(node, 0, 8))}
	union := f.layout == sparseLayout || f.layout == denseLayout
	if f.layout != nullLayout && f.layout != runLayout && (!union || l.version < version5) {
		d.hasNulls = intAt(node, 1, 8) != 0
		d.validity = l.buffer(needed && d.hasNulls)
	}
	count := bufferCounts[f.layout]
	if f.layout == viewLayout {
		count += length(intAt(l.header.vector(4, 8), l.views, 8))
		l.views++
	}
	for range count {
		d.buffers = append(d.buffers, l.buffer(needed))
	}
	d.parts = sliceutil.Map(f.children, func(child *field) *data { return l.load(child, needed) })
	if f.layout == dictionaryLayout {
		d.parts = l.c.dictionaries[f.dictionary]
	}
	return d
}

func (l *loader) buffer(needed bool) []byte {
	entry := slice(l.header.vector(2, 16), 16*l.buffers, 16)
	l.buffers++
	at, size := intAt(entry, 0, 8), intAt(entry, 1, 8)
	if !needed || size == 0 {
		return nil
	}
	if at < 0 || size < 0 || size > l.size-at {
		decode.Failf("a buffer extends beyond its batch")
	}
	decode.Must(l.c.Memory.Add(size))
	b, compression := l.c.t.bytes(l.body+at, size), l.header.object(3)
	if compression.data == nil {
		return b
	}
	if size = intAt(b, 0, 8); size <= 0 {
		return b[8:]
	}
	in, err := format.Decompress(bytes.NewReader(b[8:]), []string{"lz4", "zstd"}[compression.int(0, 1, 0)&1])
	decode.Must(err)
	defer in.Close()
	var out format.Buffer
	_, err = format.Copy(&out, io.LimitReader(in, int64(size)+1), l.c.Memory.Stop)
	decode.Must(err)
	decode.Must(l.c.Memory.Add(len(out)))
	return slice(out, 0, size)
}
