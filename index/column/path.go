package column

import (
	"context"
	"encoding/binary"
	"strings"

	"datapunk/internal/maputil"
	"datapunk/internal/threshold"
	"datapunk/types"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

// Path is a sequence of object keys in a jsonb column. A scan reads its values as a column of their own (decision 039).
type Path struct {
	Column int
	Keys   []string
	Text   bool // the values are those of ->>, not of ->
}

const (
	// pathColumn takes the place of the column number in the key of a stored path.
	pathColumn = 0xffff
	// pathEnd ends that key. No object key contains 0xff, and versions that know no paths read the zeros as column 0.
	pathEnd = "\xff\x00\x00"
	// separator joins object keys, which cannot contain it.
	separator = "\x00"
)

// pathKey returns the key of a stored path, given its joined object keys.
func (s *Segment) pathKey(dst []byte, column int, name string) []byte {
	dst = binary.BigEndian.AppendUint16(s.place(dst, pathColumn), uint16(column))
	return append(append(dst, name...), pathEnd...)
}

// parseKey returns the path that a key of the segment names. That of a whole column has no Keys.
func (s *Segment) parseKey(key []byte) (p Path, ok bool) {
	start := len(s.place(nil, 0)) - 2
	if len(key) < start+2 {
		return p, false
	}
	if key = key[start:]; len(key) >= 4+len(pathEnd) {
		key = key[2:]
		p.Keys = strings.Split(string(key[2:len(key)-len(pathEnd)]), separator)
	}
	p.Column = int(binary.BigEndian.Uint16(key))
	return p, p.Column <= s.Columns
}

func (p *Path) valueType() *types.Type {
	if p.Text {
		return types.Text
	}
	return types.JSONB
}

// appendValue appends the value at the path. ok is false for SQL NULL, which an empty document stands for too.
func (p *Path) appendValue(dst, document []byte) (_ []byte, ok bool) {
	for _, key := range p.Keys {
		document, _ = jsonb.Lookup(document, key)
	}
	if p.Text {
		return jsonb.AsText(dst, document)
	}
	return append(dst, document...), len(document) > 0
}

// Extract writes the values of the selected documents to the same rows of out.
func (p *Path) Extract(out, documents *vector.Vector, sel []int32) {
	var value []byte
	for _, i := range sel {
		ok := !documents.Null(int(i))
		if ok {
			value, ok = p.appendValue(value[:0], documents.Bytes(int(i)))
		}
		if ok {
			out.SetBytes(int(i), value)
		} else {
			out.SetNull(int(i))
		}
	}
}

// encode returns the encoded column of the path's values in n documents, or nil if it is too large.
func (p *Path) encode(n int, document func(row int) []byte) []byte {
	b := &Builder{t: p.valueType(), count: n, ends: make([]int64, n)}
	for row := range n {
		var ok bool
		if b.bytes, ok = p.appendValue(b.bytes, document(row)); !ok {
			b.nulls.Set(row)
		}
		if b.ends[row] = int64(len(b.bytes)); len(b.bytes) > threshold.MaxPathBytes {
			return nil
		}
	}
	return b.Append(nil)
}

// documents returns an accessor for the rows of a jsonb column. NULL is empty.
func (c *Column) documents() (func(row int) []byte, error) {
	v := vector.New(c.t, c.count)
	return v.Bytes, c.Read(v, Place{}, c.count, vector.Sequence(nil, c.count))
}

// ReadPath is Read for a path. If there is false, the caller has to extract the values from the documents.
func (s *Scan) ReadPath(ctx context.Context, p *Path, out *vector.Vector, sel []int32) (there bool, err error) {
	if len(sel) == 0 || p.Column > s.table.Segments[s.segment].Columns {
		return false, nil
	}
	o, known := s.paths[p]
	if !known || o.segment != s.segment {
		if o.column, err = s.openPath(ctx, p); err != nil {
			return false, err
		}
		maputil.Put(&s.paths, p, opened{s.segment, o.column})
	}
	if o.column == nil {
		return false, nil
	}
	return true, o.column.Read(out, s.at, s.N, sel)
}

// openPath returns the cached column of a path in the current segment, or nil if it is too large.
func (s *Scan) openPath(ctx context.Context, p *Path) (*Column, error) {
	segment := &s.table.Segments[s.segment]
	name := segment.name(p.Column, pathValues)
	name.path = strings.Join(p.Keys, separator)
	if p.Text {
		name.kind = pathTexts
	}
	if c, cached := s.table.cache.get(name).(*Column); cached {
		return c, nil
	}
	c, err := s.loadPath(ctx, *p, name.path)
	if err != nil {
		return nil, err
	}
	size := len(name.path)
	if c != nil {
		size += c.size
	}
	s.table.cache.put(name, c, size)
	return c, nil
}

// loadPath builds that column from the stored path if there is one, and otherwise from the documents.
func (s *Scan) loadPath(ctx context.Context, p Path, name string) (source *Column, err error) {
	if segment := &s.table.Segments[s.segment]; len(name) <= maxPathName && !segment.compressed && segment.patch == nil {
		s.place = segment.pathKey(s.place[:0], p.Column, name)
		if source, err = s.fetch(ctx, segment, types.JSONB); err != nil || source != nil && !p.Text {
			return source, err
		}
	}
	if source != nil {
		p.Keys = nil
	} else if source, err = s.open(ctx, p.Column, types.JSONB); err != nil {
		return nil, err
	}
	document, err := source.documents()
	if err != nil {
		return nil, err
	}
	encoded := p.encode(source.count, document)
	if encoded == nil {
		return nil, nil
	}
	return Open(p.valueType(), encoded)
}
