package record

// Table describes the source table of a change. It is immutable: after DDL, records point to a new one. Columns are named as fields are.
type Table struct {
	// Index is its place in the stream's list of tables.
	Index int
	// Schema and Name are those at the source.
	Schema, Name string
	// Key lists the columns that identify a row. If it is nil, rows may repeat, and changes have whole old rows.
	Key []string
	// WholeOld means that Record.Old and the fields of a deletion have all columns, and that every update has Old.
	WholeOld bool
	// Replays means that the target may already have a change, or a later version of another row.
	Replays bool
	// Cascades lists this table's foreign keys whose actions change it without a record, as in MySQL.
	Cascades []Cascade
}

// Cascade is a foreign key with a referential action.
type Cascade struct {
	Name    string
	Columns []string
	// OnDelete and OnUpdate are 'c' for CASCADE, 'n' for SET NULL, or 0.
	OnDelete, OnUpdate byte
}
