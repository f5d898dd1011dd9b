package format

import "datapunk/internal/pgerr"

// Origin says where a row came from.
type Origin struct {
	Source string // the file, or a stream's partition
	Line   int64  // the first line of the record, from 1; its number in a format without lines; its offset in a stream
	Text   string // the record as it was written; empty in a binary format
}

// Rejected is a record that could not be read.
type Rejected struct {
	Origin
	// Fields are the input texts of its values by column name, with nil for null. Fields is nil if the record could not be split.
	Fields map[string]*string
	Column string // that has the invalid value, if any
	Err    *pgerr.Error
}

// ErrNotData is the error of a line that Request.SkipEmpty or SkipHeaders leaves out.
var ErrNotData = pgerr.New(pgerr.NoData, "the line is not data")

// Traced is implemented by the Rows of a table that was opened with Request.Reject.
type Traced interface {
	// Origins returns a function that locates the rows of the last Next. It stays valid after further calls, also on another
	// goroutine. It is called only for rows that fail later, so the work should be left to it.
	Origins() func(row int) Origin
}
