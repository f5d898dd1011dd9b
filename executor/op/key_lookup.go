package op

import "datapunk/sql/expr"

// KeyLookup is a scan that returns at most one row. An UPDATE or DELETE directly above it can work on the stored row, instead of
// decoding, copying and encoding all of its columns.
type KeyLookup interface {
	Operator
	// Keep makes the operator keep a copy of each row that it reads, for Stored. It precedes the other methods.
	Keep()
	// Stored returns the encoding of the row that Next has returned. partial reports whether columns were left out.
	Stored() (row []byte, partial bool)
	// Narrow lets the operator leave out the table's columns that are not needed, in a row that table.Table.Patch accepts. Their
	// vectors then have an unspecified value that is not null.
	Narrow(needed func(id expr.ColumnID, number int16) bool)
	// Complete decodes the columns that were left out into their vectors.
	Complete() error
}
