package parquet

import (
	"encoding/binary"
	"errors"
	"fmt"

	"datapunk/ingest/format"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

// footer is the part of FileMetaData that the reader uses. Field numbers in this file are those of parquet.thrift.
type footer struct {
	schema    []*element // depth first, starting with the root
	groups    []*rowGroup
	typeOrder []bool // by leaf: its statistics are in the order of its type; empty in old files
	types     []byte // the value of typesKey
	createdBy []byte
	memory    budget.Growth
}

// element is a SchemaElement: a group, or a leaf with a physical type.
type element struct {
	name       string
	repetition repetitionType
	physical   physicalType // Undefined for a group
	length     int          // of a FIXED_LEN_BYTE_ARRAY
	children   int
	logical    logicalType
}

type rowGroup struct {
	rows   int64
	chunks []*chunk // by leaf
}

// chunk describes a column chunk: the pages of one leaf in one row group.
type chunk struct {
	physical       physicalType
	codec          compression
	values         int64 // including nulls
	start, size    int64
	uncompressed   int64
	min, max       []byte // nil if unknown
	oldMin, oldMax []byte // deprecated statistics, which are in signed order whatever the type
	encrypted      bool
}

// entryBytes is about how much memory an element, row group or chunk takes.
const entryBytes = 256

// readFooter reads and decodes the metadata at the end of a file.
func readFooter(f *format.File, interrupt func() error) (*footer, error) {
	const magic, trailer = 4, 8
	var tail [trailer]byte
	if f.Size >= magic+trailer {
		if err := f.ReadFull(tail[:], f.Size-trailer); err != nil {
			return nil, err
		}
	}
	switch string(tail[4:]) {
	case "PAR1":
	case "PARE":
		return nil, f.Errorf(pgerr.FeatureNotSupported, "Parquet encryption is not supported")
	default:
		return nil, f.Errorf(pgerr.BadCopyFileFormat, "it is no Parquet file, or not all of one")
	}
	size := int64(binary.LittleEndian.Uint32(tail[:]))
	if size > f.Size-magic-trailer {
		return nil, f.Errorf(pgerr.BadCopyFileFormat, "its footer of %d bytes is longer than the file", size)
	}
	data, err := budget.Grow(nil, int(size))
	if err != nil {
		return nil, f.Wrap(fmt.Errorf("footer: %w", err))
	}
	if err := f.ReadFull(data[:size], f.Size-trailer-size); err != nil {
		return nil, err
	}
	m, d := &footer{memory: budget.Growth{Stop: interrupt}}, newThrift(data[:size])
	if m.decode(d); d.err != nil {
		return nil, f.Wrap(fmt.Errorf("footer: %w", d.err))
	}
	return m, nil
}

func (m *footer) decode(d *thrift) {
	var rows int64
	for id := range d.fields {
		switch id {
		case 2:
			for range d.elements {
				m.schema = append(m.schema, decodeElement(d))
				d.fail(m.memory.Add(entryBytes))
			}
		case 3:
			rows = d.int()
		case 4:
			m.groups = []*rowGroup{}
			for range d.elements {
				m.groups = append(m.groups, m.decodeGroup(d))
			}
		case 5:
			for range d.elements {
				m.decodeKeyValue(d)
			}
		case 6:
			m.createdBy = d.bytes()
		case 7:
			for range d.elements {
				m.typeOrder = append(m.typeOrder, unionMember(d) == 1)
			}
		}
	}
	if len(m.schema) == 0 || m.groups == nil {
		d.fail(errMetadata)
	}
	if rows > m.rows() { // some writers leave the total at 0
		d.fail(errors.New("row groups are missing"))
	}
}

func (m *footer) rows() (n int64) {
	for _, g := range m.groups {
		n += g.rows
	}
	return n
}

// unionMember returns the ID of the member that is set, and skips its value.
func unionMember(d *thrift) (member int) {
	for id := range d.fields {
		member = id
	}
	return member
}

func (m *footer) decodeKeyValue(d *thrift) {
	var key []byte
	for id := range d.fields {
		if id == 1 {
			key = d.bytes()
		} else if id == 2 && string(key) == typesKey {
			m.types = d.bytes()
		}
	}
}

func decodeElement(d *thrift) *element {
	e := &element{physical: typeUndefined}
	var name []byte
	converted, scale, precision := -1, 0, 0
	for id := range d.fields {
		switch id {
		case 1:
			e.physical = physicalType(d.int())
		case 2:
			e.length = int(int32(d.int()))
		case 3:
			e.repetition = repetitionType(d.int())
		case 4:
			name = d.bytes()
		case 5:
			e.children = d.size()
		case 6:
			converted = int(d.int())
		case 7:
			scale = int(d.int())
		case 8:
			precision = int(d.int())
		case 10:
			e.logical = decodeLogicalType(d)
		}
	}
	if e.name = string(name); name == nil {
		d.fail(errMetadata)
	}
	if converted >= 0 && (e.logical.id == logicalNone || e.logical.id == logicalUnknown) {
		e.logical = convertedType(converted, precision, scale)
	}
	return e
}

func (m *footer) decodeGroup(d *thrift) *rowGroup {
	g := &rowGroup{rows: -1}
	for id := range d.fields {
		switch id {
		case 1:
			for range d.elements {
				g.chunks = append(g.chunks, decodeChunk(d))
				d.fail(m.memory.Add(entryBytes))
			}
		case 3:
			g.rows = d.int()
		}
	}
	if d.fail(m.memory.Add(entryBytes)); g.rows < 0 {
		d.fail(errMetadata)
	}
	return g
}

func decodeChunk(d *thrift) *chunk {
	c := &chunk{values: -1}
	for id := range d.fields {
		switch id {
		case 3:
			c.decodeMetadata(d)
		case 8:
			c.encrypted = true
		}
	}
	if c.values < 0 && !c.encrypted {
		d.fail(errMetadata)
	}
	return c
}

func (c *chunk) decodeMetadata(d *thrift) {
	var dictionary int64
	for id := range d.fields {
		switch id {
		case 1:
			c.physical = physicalType(d.int())
		case 4:
			c.codec = compression(d.int())
		case 5:
			c.values = d.int()
		case 6:
			c.uncompressed = d.int()
		case 7:
			c.size = d.int()
		case 9:
			c.start = d.int()
		case 11:
			dictionary = d.int()
		case 12:
			c.decodeStatistics(d)
		}
	}
	if dictionary > 0 && dictionary < c.start {
		c.start = dictionary
	}
}

func (c *chunk) decodeStatistics(d *thrift) {
	for id := range d.fields {
		switch id {
		case 1:
			c.oldMax = d.bytes()
		case 2:
			c.oldMin = d.bytes()
		case 5:
			c.max = d.bytes()
		case 6:
			c.min = d.bytes()
		}
	}
}
