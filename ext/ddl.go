package ext

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
)

// DDLHook is called in the transaction of a statement that has changed the catalog, before the event triggers of
// ddl_command_end. It may run SQL, and its error fails the statement. It is not called in dry runs. A statement that
// commits on its way (CONCURRENTLY) calls it once, in its last transaction.
type DDLHook func(s Session, c *DDLCommand) error

// DDLCommand is a statement that has changed the catalog.
type DDLCommand struct {
	// Tag is the command tag. Text is the statement alone, with any passwords that it has.
	Tag, Text string
	// Before and After are the catalog without and with the statement's changes.
	Before, After catalog.Snapshot
	// Changed lists the descriptors that it created, altered or dropped, temporary ones included.
	Changed []desc.ID
	// Nested is set within a routine, and Scripted within the script of an extension.
	Nested, Scripted bool
	// Cascade is set if the statement may drop dependent objects, and Background in the session of a job.
	Cascade, Background bool
}
