// Package formattest reads files that tests have in memory.
package formattest

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// File is a file in memory.
func File(content []byte) *format.File {
	return &format.File{ReaderAt: bytes.NewReader(content), Closer: io.NopCloser(nil), Name: "t", Size: int64(len(content))}
}

// Request is one without wishes but some options, name and value in turn.
func Request(options ...string) *format.Request {
	r := &format.Request{Options: format.Options{}, Interrupt: func() error { return nil }}
	for i := 0; i < len(options); i += 2 {
		r.Options[options[i]] = options[i+1]
	}
	return r
}

// Text is what a file has: its columns, as name:type, and a line for each row, with | between values. An error is the last line.
func Text(f format.Format, content []byte, r *format.Request) string {
	t, err := f.Open(File(content), r)
	if err != nil {
		return "ERROR: " + pgerr.Of(err).Message
	}
	defer t.Close()
	return All(t)
}

// most bounds what is printed: a few bytes may stand for any number of rows.
const most = 1 << 20

// All is Text of an opened table.
func All(t format.Table) string {
	var out strings.Builder
	var places []int
	var kinds []*types.Type
	for i, c := range t.Columns() {
		if i > 0 {
			out.WriteByte(' ')
		}
		out.WriteString(c.Name + ":" + pgformat.TypeName(c.Type, c.Mod))
		places, kinds = append(places, i), append(kinds, c.Type)
	}
	b := vector.NewBatch(kinds, 1)
	for part := range t.Parts() {
		if err := readPart(t, part, places, b, &out); err != nil {
			return out.String() + "\nERROR: " + pgerr.Of(err).Message
		}
	}
	return out.String()
}

func readPart(t format.Table, part int, places []int, b *vector.Batch, out *strings.Builder) error {
	rows, err := t.Read(part, places, nil)
	if err != nil {
		return err
	}
	defer rows.Close()
	const batch = 9 // several of them even of a few rows
	for out.Len() < most {
		for _, c := range b.Cols {
			c.Init(c.Type, batch)
		}
		n, err := rows.Next(b.Cols, batch)
		if n == 0 || err != nil {
			return err
		}
		for i := range n {
			out.WriteByte('\n')
			for k, c := range b.Cols {
				if k > 0 {
					out.WriteByte('|')
				}
				if c.Null(i) {
					out.WriteString("NULL")
					continue
				}
				text, err := pgformat.Text(nil, nil, c, i)
				if err != nil {
					return err
				}
				out.Write(text)
			}
		}
	}
	return nil
}

// CompareBlocks checks that a text file reads the same after resize has changed the size of its blocks.
func CompareBlocks(t *testing.T, f format.Format, text []byte, resize func(format.Table), options ...string) {
	opened, err := f.Open(File(text), Request(options...))
	if err != nil {
		return
	}
	resize(opened)
	got, whole := All(opened), Text(f, text, Request(options...))
	if got != whole && !(strings.Contains(whole, "\nERROR") && strings.Contains(got, "\nERROR")) {
		t.Fatalf("in blocks:\n%q\nall at once:\n%q", got, whole)
	}
}
