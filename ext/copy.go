package ext

import (
	"time"

	"datapunk/catalog/desc"
	"datapunk/ingest/format"
	"datapunk/types/vector"
)

// CopyHook extends COPY FROM.
type CopyHook struct {
	// Options are the options that the extension adds. A COPY with one of them is run by Load, after the server has locked the table
	// and checked the privileges on it and on the file. Load returns the number of rows for the command tag.
	Options []string
	Load    func(Session, *Copy) (int64, error)
	// Done is called after every other COPY FROM that has opened its input. It must not run statements.
	Done func(s Session, c *Copy, rows, skipped int64, err error)
}

// Copy is a COPY FROM.
type Copy struct {
	Table   *desc.Relation
	Source  string // a file name or URL without secrets, "stdin" or "program"
	Started time.Time
	// Read is the number of records in the input, including skipped ones. It is set for Done, after a COPY that has succeeded.
	Read int64
	// The other fields are set for Load only.
	Columns []format.Column
	// Options has the hook's options, and on_error, reject_limit and log_verbosity, which Load has to implement.
	Options format.Options
	// Dialect has the options by which a line in PostgreSQL's text or CSV format is split, and is nil for other formats.
	Dialect format.Options
	// Open starts to read. reject is called within Next for each record that cannot be read. The server closes the rows.
	Open func(reject func(format.Rejected) error) (CopyRows, error)
}

// CopyRows is the input of a COPY FROM.
type CopyRows interface {
	// Next returns up to max rows, which are valid until the next call, or nil at the end.
	Next(max int) (*vector.Batch, error)
	// Origins returns a function that locates those rows.
	Origins() func(row int) format.Origin
}
