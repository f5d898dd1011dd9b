package pgclient

import (
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Buffer holds rows in text form.
type Buffer struct {
	// Rows is the number of rows that were read, and Bytes their size.
	Rows, Bytes int

	data    []byte
	lengths []int32 // -1 is null
	width   int
	text    string // what is left of data
	next    int    // row
}

// Read replaces the contents by rows of a result. If most is not 0, it stops at about so many bytes.
func (b *Buffer) Read(r *pgconn.ResultReader, most int) (err error) {
	*b = Buffer{data: b.data[:0], lengths: b.lengths[:0], width: len(r.FieldDescriptions())}
	var held budget.Growth
	for (most == 0 || b.Bytes < most) && r.NextRow() {
		size := 1 + 4*b.width
		for _, value := range r.Values() {
			if size += len(value); value == nil {
				b.lengths = append(b.lengths, -1)
			} else {
				b.data, b.lengths = append(b.data, value...), append(b.lengths, int32(len(value)))
			}
		}
		if err = held.Add(2 * size); len(r.Values()) != b.width {
			err = pgerr.New(pgerr.ProtocolViolation, "remote row does not match its description")
		}
		if err != nil {
			break
		}
		b.Rows, b.Bytes = b.Rows+1, b.Bytes+size
	}
	b.text = string(b.data)
	return err
}

// Empty reports whether all rows have been converted.
func (b *Buffer) Empty() bool { return b.next == b.Rows }

// Convert converts the next rows, like fdw.Rows.Next.
func (b *Buffer) Convert(style *format.Context, fields []fdw.Field, out []*vector.Vector, limit int) (n int, err error) {
	if !b.Empty() && len(fields) > 0 && b.width != len(fields) {
		return 0, pgerr.New(pgerr.DatatypeMismatch, "remote query result does not match the foreign table")
	}
	for ; n < limit && b.next < b.Rows; n, b.next = n+1, b.next+1 {
		for k, length := range b.lengths[b.next*b.width:][:len(fields)] {
			if length < 0 {
				out[k].SetNull(n)
				continue
			}
			if err := format.ParseText(style, fields[k].Type, fields[k].Mod, b.text[:length], out[k], n); err != nil {
				return n, remote.FieldError(err, fields[k])
			}
			b.text = b.text[length:]
		}
	}
	return n, nil
}

// Spool reads a whole result. After an error the caller has to close r.
func (c *Conn) Spool(s ext.Session, r *pgconn.ResultReader, style *format.Context, fields []fdw.Field) (*remote.Spool, error) {
	var b Buffer
	fill := func() error {
		err := b.Read(r, remote.BatchBytes/16)
		if err == nil && b.Empty() {
			_, err = r.Close()
		}
		return err
	}
	return remote.NewSpool(s, fields, func(out []*vector.Vector, limit int) (int, error) {
		if b.Empty() {
			if err := c.Wait(s.Context(), fill); err != nil {
				return 0, err
			}
		}
		return b.Convert(style, fields, out, limit)
	})
}
