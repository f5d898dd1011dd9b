package parquet

import (
	"errors"
	"hash/crc32"
	"sync"

	"datapunk/ingest/format"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

// Page types.
const (
	dataPageV1     = 0
	dictionaryPage = 2
	dataPageV2     = 3
)

// page is a decoded PageHeader with the bytes that follow it.
type page struct {
	kind               int
	size, uncompressed int
	checksum           uint32
	hasChecksum        bool
	values             int // including nulls
	encoding           pageEncoding

	definitionEncoding, repetitionEncoding pageEncoding // version 1
	definitionBytes, repetitionBytes       int          // version 2
	stored                                 bool         // version 2: the values are not compressed

	levels []byte // version 2: repetition levels, then definition levels
	data   []byte // decompressed
}

func (p *page) decodeHeader(d *thrift) {
	*p = page{kind: -1, size: -1, uncompressed: -1}
	for id := range d.fields {
		switch {
		case id == 1:
			p.kind = d.size()
		case id == 2:
			p.uncompressed = d.size()
		case id == 3:
			p.size = d.size()
		case id == 4:
			p.checksum, p.hasChecksum = uint32(d.int()), true
		case id == 5 && p.kind == dataPageV1, id == 7 && p.kind == dictionaryPage:
			p.decodeV1(d)
		case id == 8 && p.kind == dataPageV2:
			p.decodeV2(d)
		}
	}
	if p.kind < 0 || p.repetitionBytes+p.definitionBytes > min(p.size, p.uncompressed) {
		d.fail(errMetadata)
	}
}

// decodeV1 decodes a DataPageHeader or a DictionaryPageHeader, whose first two fields are the same.
func (p *page) decodeV1(d *thrift) {
	for id := range d.fields {
		switch {
		case id == 1:
			p.values = d.size()
		case id == 2:
			p.encoding = pageEncoding(d.size())
		case id == 3 && p.kind == dataPageV1:
			p.definitionEncoding = pageEncoding(d.size())
		case id == 4 && p.kind == dataPageV1:
			p.repetitionEncoding = pageEncoding(d.size())
		}
	}
}

func (p *page) decodeV2(d *thrift) {
	for id := range d.fields {
		switch id {
		case 1:
			p.values = d.size()
		case 4:
			p.encoding = pageEncoding(d.size())
		case 5:
			p.definitionBytes = d.size()
		case 6:
			p.repetitionBytes = d.size()
		case 7:
			p.stored = !d.bool()
		}
	}
}

const (
	readAhead     = 64 << 10
	maxPageHeader = 16 << 20 // it may hold statistics with long values
	// chunkSlack is how far pages may extend beyond their chunk: parquet-mr before 1.2.9 did not count the dictionary's header.
	chunkSlack = 100
)

// pageReader reads the pages of a column chunk. A page is valid until the next one is read.
type pageReader struct {
	file        *format.File
	codec       compression
	offset, end int64 // of the bytes not yet in the buffer
	memory      *budget.Growth
	*pageBuffers
	unread []byte // the end of buffer
	page   page
}

// pageBuffers hold a page before and after decompression. Vectors never point into them, so the next row group can reuse them.
type pageBuffers struct {
	buffer, output []byte
	numbers        vector.Vector // a dictionary of values without bytes
	sequence       []int32       // 0, 1, 2, ...
}

var bufferPool = sync.Pool{New: func() any { return new(pageBuffers) }}

// close returns the buffers to the pool, unless they are unusually large.
func (r *pageReader) close() {
	if cap(r.buffer)+cap(r.output)+8*len(r.sequence) <= 4<<20 {
		bufferPool.Put(r.pageBuffers)
	}
	r.pageBuffers = nil
}

// resize returns a buffer of n bytes, which is b if that is large enough. It fails if the process has no memory for it.
func resize(b []byte, n int, memory *budget.Growth) ([]byte, error) {
	if n <= cap(b) {
		return b[:n], nil
	}
	if err := memory.Add(n); err != nil {
		return nil, err
	}
	b, err := budget.Grow(nil, n)
	if err != nil {
		return nil, err
	}
	return b[:n], nil
}

// need makes at least n bytes available in unread.
func (r *pageReader) need(n int) (err error) {
	have := len(r.unread)
	if n <= have {
		return nil
	}
	if int64(n-have) > r.end-r.offset {
		return errors.New("a page extends beyond its column chunk")
	}
	more := int(min(int64(n-have+readAhead), r.end-r.offset))
	if r.buffer, err = resize(r.buffer, have+more, r.memory); err != nil {
		return err
	}
	copy(r.buffer, r.unread)
	if n, err := r.file.ReadAt(r.buffer[have:], r.offset); n < more {
		return err
	}
	r.unread, r.offset = r.buffer, r.offset+int64(more)
	return nil
}

func (r *pageReader) readHeader() error {
	for {
		d := newThrift(r.unread)
		if r.page.decodeHeader(d); d.err == nil {
			r.unread = d.data
			return nil
		}
		if d.err != errTruncated || len(r.unread) > maxPageHeader || r.offset == r.end {
			return errors.New("a page header is invalid or missing")
		}
		if err := r.need(len(r.unread) + int(min(int64(len(r.unread)+1), r.end-r.offset))); err != nil {
			return err
		}
	}
}

// next reads a page, verifies its checksum if it has one, and decompresses it.
func (r *pageReader) next() (*page, error) {
	p := &r.page
	if err := r.readHeader(); err != nil {
		return nil, err
	}
	if err := r.need(p.size); err != nil {
		return nil, err
	}
	body := r.unread[:p.size]
	r.unread = r.unread[p.size:]
	if p.hasChecksum && crc32.ChecksumIEEE(body) != p.checksum {
		return nil, pgerr.New(pgerr.BadCopyFileFormat, "a page has a wrong checksum").WithHint("The file is damaged. Get a new copy of it.")
	}
	levels := p.repetitionBytes + p.definitionBytes
	p.levels, p.data = body[:levels], body[levels:]
	var err error
	switch size := p.uncompressed - levels; {
	case size == 0: // writers differ in whether they compress nothing
		p.data = nil
	case p.stored || r.codec == codecUncompressed:
		if len(p.data) != size {
			err = errPageSize
		}
	default:
		r.output, err = decompress(r.codec, r.output, p.data, size, r.memory)
		p.data = r.output
	}
	return p, err
}
