package copydata

import (
	"os"

	"datapunk/executor/tally"
	"datapunk/server/pgwire/client"
	"datapunk/types"
)

// copying tracks the progress of a COPY. It wraps the statement's file, to count the bytes.
type copying struct {
	progress *tally.Progress
	relation types.OID
}

// begin notes a COPY of a table, or of a query (0), until end is called.
func (f *Copy) begin(progress *tally.Progress, relation types.OID) (c *copying, end func()) {
	n := f.statement
	const from, to, file, program, pipe = 1, 2, 1, 2, 3
	w := tally.Work{Command: "COPY", Variant: to, File: file, Relation: relation}
	if n.IsFrom {
		w.Variant = from
	}
	switch {
	case n.IsProgram:
		w.File = program
	case n.Filename == "":
		w.File = pipe
	case n.IsFrom:
		if info, err := os.Stat(n.Filename); err == nil {
			w.AllBytes = info.Size()
		}
	}
	return &copying{progress: progress, relation: w.Relation}, progress.Begin(w)
}

type countedSource struct {
	client.CopySource
	*copying
}

func (c countedSource) Next() ([]byte, error) {
	piece, err := c.CopySource.Next()
	c.progress.Note(c.relation, func(w *tally.Work) { w.Bytes += int64(len(piece)) })
	return piece, err
}

type countedSink struct {
	Sink
	*copying
	rows  func() int64
	bytes int64 // that are not noted yet
}

// notedBytes is the number of bytes between progress reports of a COPY TO.
const notedBytes = 8 << 10

func (c *countedSink) CopyData(b []byte) error {
	if c.bytes += int64(len(b)); c.bytes >= notedBytes {
		c.progress.Note(c.relation, func(w *tally.Work) { w.Rows, w.Bytes, c.bytes = c.rows(), w.Bytes+c.bytes, 0 })
	}
	return c.Sink.CopyData(b)
}
