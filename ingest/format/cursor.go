package format

// Cursor is a position between two records of a text file. Reading starts at Request.Cursor, and moves it past each record.
type Cursor struct {
	// Offset is the end of the last record, before its line end, in the decompressed and decoded text. It is 0 before the first.
	Offset int64 `json:"offset,omitempty"`
	// OffsetLine is the line at Offset, and Last the record's Origin.Line.
	OffsetLine int64 `json:"offset_line,omitempty"`
	Last       int64 `json:"last,omitempty"`
	// Records counts the records that it has passed, valid or not.
	Records int64 `json:"-"`
	// Growing makes reading end before a quote that is not closed yet, which sets Held.
	Growing bool `json:"-"`
	Held    bool `json:"-"`
}
