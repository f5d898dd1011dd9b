package fdw

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// Command is a way to modify a table.
type Command string

// The commands. COPY is an Insert.
const (
	Insert Command = "insert"
	Update Command = "update"
	Delete Command = "delete"
)

// Modifier is an optional interface of a Wrapper. Only a SQLSource gets updates and deletes. The executor fires triggers and computes
// defaults and generated columns; constraints are left to the source.
type Modifier interface {
	Updatable(t *Table) bool
	// Modify is called for a statement's first row.
	Modify(env *function.Env, r ModifyRequest) (Modification, error)
}

// ModifyRequest describes what a statement does to one table.
type ModifyRequest struct {
	Table   *Table
	User    types.OID
	Command Command
	// Columns are those to write, as indexes into Table.Columns.
	Columns []int
	// DoNothing is ON CONFLICT DO NOTHING.
	DoNothing bool
	// Returning asks for each row as it was stored or deleted. Flush then follows every Add, unless Returner is used.
	Returning bool
}

// Modification writes rows. After an error it is abandoned, so it must hold nothing that needs closing.
type Modification interface {
	// Add queues row i of vectors that match Table.Columns. id has the values of RemoteTable.RowID, except for Insert.
	Add(id []string, row []*vector.Vector, i int) error
	// Flush writes the queued rows and returns how many were affected. With Returning, stored holds the added row at index 0, and
	// Flush replaces its values.
	Flush(stored []*vector.Vector) (int64, error)
}

// Returner is an optional interface of a Modification, which saves the round trip for each row of INSERT ... RETURNING.
type Returner interface {
	// NextStored replaces Flush after any number of calls of Add. It writes the queued rows, puts the next one that was stored at
	// index 0 of stored, and reports whether there was one.
	NextStored(stored []*vector.Vector) (bool, error)
}

// DirectModifier is an optional interface of a SQLSource with the dialect PostgreSQL.
type DirectModifier interface {
	// Execute runs a whole UPDATE or DELETE and returns the number of rows. One with RETURNING goes to Query.
	Execute(env *function.Env, q Query) (int64, error)
}

// RowIdentifier is an optional interface of a SQLSource that has to ask the server for RemoteTable.RowID.
type RowIdentifier interface {
	// RowID is called when an UPDATE or DELETE is planned.
	RowID(env *function.Env, t *Table, user types.OID) ([]RemoteColumn, error)
}

// Truncater is an optional interface of a Wrapper.
type Truncater interface {
	// Truncate empties tables of one server.
	Truncate(env *function.Env, tables []*Table, user types.OID, cascade, restart bool) error
}

// OpenModifier is Open for a command. It fails if the table does not allow the command.
func OpenModifier(s catalog.Snapshot, r *desc.Relation, command Command) (Modifier, *Table, error) {
	w, t, err := Open(s, r)
	if err != nil {
		return nil, nil, err
	}
	m, ok := w.(Modifier)
	if _, sql := w.(SQLSource); !ok || !sql && command != Insert {
		return nil, nil, catalog.Unwritable(s, r, map[Command]string{Insert: "insert into", Update: "update", Delete: "delete from"}[command])
	}
	if !m.Updatable(t) {
		return nil, nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "foreign table \"%s\" does not allow %ss", r.Name, command)
	}
	return m, t, nil
}
