// Package whole reads each file as one row.
package whole

import (
	"io"
	"time"

	"datapunk/ingest/format"
	"datapunk/ingest/format/bom"
	"datapunk/ingest/format/decode"
	"datapunk/ingest/format/lines"
	"datapunk/internal/budget"
	"datapunk/types"
	"datapunk/types/vector"
)

// Format gives the content as it is stored, or with Text decompressed and decoded.
type Format struct{ Text bool }

// Options implements format.Format.
func (w Format) Options() []string {
	if w.Text {
		return []string{"encoding"}
	}
	return nil
}

// The fields. The last two exist only if they are requested.
const (
	path = iota
	size
	content
	mtime
	etag
)

// Open implements format.Format.
func (w Format) Open(f *format.File, r *format.Request) (format.Table, error) {
	fields := []format.Column{{Name: "path", Type: types.Text, Mod: -1}, {Name: "size", Type: types.Int8, Mod: -1},
		{Name: "content", Type: types.Bytea, Mod: -1}, {Name: "mtime", Type: types.Timestamptz, Mod: -1}, {Name: "etag", Type: types.Text, Mod: -1}}
	if w.Text {
		fields[content].Type = types.Text
	}
	if r.Columns == nil {
		fields = fields[:mtime]
	}
	t := &decode.Table{File: f, Request: r, Estimate: 1, PartCount: 1}
	t.Cursor = func(int, []int) decode.Cursor { return &cursor{Format: w, file: f, request: r, left: 1} }
	return t, t.Choose(fields)
}

type cursor struct {
	Format
	file    *format.File
	request *format.Request
	left    int64
}

func (c *cursor) Advance() (record int64) {
	record, c.left = c.left, 0
	return record
}

func (c *cursor) Value(field int, out *vector.Vector, row int) {
	switch f := c.file; {
	case field == path:
		decode.Must(decode.Text(out, row, []byte(f.Name)))
	case field == size:
		vector.Of[int64](out)[row] = f.Size
	case field == content && c.Text:
		in, err := lines.Decode(f, c.request.Options["encoding"])
		decode.Must(err)
		defer in.Close()
		decode.Must(decode.Text(out, row, bom.Decode(c.readAll(in))))
	case field == content:
		decode.Must(budget.CheckValue(int(f.Size)))
		out.SetBytes(row, c.readAll(io.NewSectionReader(f, 0, f.Size)))
	case field == mtime && !f.Modified.IsZero():
		decode.Must(decode.Timestamp(decode.Micros)(out, row, f.Modified.Round(time.Microsecond).UnixMicro()))
	case field == etag && f.ETag != "":
		decode.Must(decode.Text(out, row, []byte(f.ETag)))
	default:
		out.SetNull(row)
	}
}

func (c *cursor) readAll(in io.Reader) []byte {
	var all format.Buffer
	n, err := format.Copy(&all, in, c.request.Interrupt)
	decode.Must(err)
	decode.Must(budget.Check(n))
	return all
}

func (c *cursor) Close() {}
