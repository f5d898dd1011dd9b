package ext

import (
	"context"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// ObjectKind declares that the rows of an extension's table are objects, as those of a system catalog are. The server then lists them
// in datapunk.objects, and carries them through DROP, renames, changes of roles, dumps, merges, resets and undrop (package ext/object).
type ObjectKind struct {
	// Name is a singular noun, such as "pipeline". Dumps contain it, so it must never change.
	Name string
	// Root has one row for each object, and a primary key.
	Root ObjectTable
	// Parts hold further rows of the objects. A part comes after the tables that it links to.
	Parts []ObjectTable
	// Is selects the rows of Root that are objects of this kind. Nil selects all.
	Is func(Record) bool
	// NameColumns identify an object for users and across branches. Nulls are left out. The default is the column "name".
	NameColumns []string

	// Creator is the routine that creates such objects, as schema.name or as .name for any schema. Restoring or merging one needs
	// EXECUTE on it, or a superuser if there is none.
	// A database's owner can restore rows of its own making, so the extension must act on them with no more than the rights of the
	// object's owner.
	Creator string
	// Operable says that the extension lets roles with the USAGE privilege run, pause and resume an object (object.Operation).
	Operable bool
	// Installation is the column that stores ext.Installation, if copies of an object must not start by themselves.
	Installation string
	// Database is a column that may name the object's own database. In a merge, each branch stands for itself there.
	Database string
	// Pause stops an object that runs a user's code. It is called if a restore gives the object to a superuser instead of its owner.
	Pause func(Record)
	// Copied adjusts the root row of an object that comes from a dump, a definition or a revision.
	Copied func(Record)
	// Revised adjusts a root row that the server is about to update, for example by counting a version.
	Revised func(Record)
	// Drop replaces the deletion of an object's rows. It runs as the bootstrap superuser.
	Drop func(Session, Record) error
	// Work describes what the objects do in the background. If it is nil, they have nothing to pause.
	Work *ObjectWork

	// Merge says what a merge does with objects that the other branch has changed.
	Merge MergeRule
	// NoReset exempts the objects from dolt_reset, because they record or grant something that must not be undone.
	NoReset bool
	// Internal rows are state that users do not know as objects. They are dumped and reset, but neither listed nor merged.
	Internal bool
	// Transfer is for an Internal kind with NoReset and without Parts, whose rows record facts about relations.
	Transfer *ObjectTransfer
	// PlainDump leaves the tables to pg_extension_config_dump, so that dumps fit PostgreSQL's extension of the same name.
	PlainDump bool

	// Query replaces all of the above for a kind that consists of ordinary catalog objects, such as triggers. It returns each
	// object's name, the OID of its owner, its definition and the OID of its relation. It runs as Session.System in every database.
	// With Drop or Work, which then run as the caller, it also returns a key. Their Record has the fields "relation" and "key".
	Query string
}

// ObjectWork lets the server show the state of objects, and pause them with datapunk.pause_object.
type ObjectWork struct {
	// Job is the column of the root that has the Job.ID, if each object has a job of its own.
	Job string
	// State returns what the job runner does not know, such as "paused", "failing" or "idle", and otherwise "". It may be nil.
	State func(Session, Record) (string, error)
	// Switch pauses or resumes an object, as a role that may change it. If it is nil, the server stores the pause and holds back the Job.
	Switch func(s Session, r Record, pause bool) error
}

// ObjectTransfer carries rows through dumps, merges, resets and undrop, where References cannot describe how they refer to the
// catalog. Each of these events only adds rows, so none has conflicts. All functions are required.
type ObjectTransfer struct {
	// Flush waits briefly until the rows that the node has queued are stored. It is called before a database is copied.
	Flush func(context.Context, Host)
	// Export converts stored rows to a form that is valid in another catalog.
	Export func(ObjectExport) ([]Record, error)
	// Import adds exported rows to the session's database. If they are from a dump, the database's owner may have made them up.
	Import func(s Session, rows []Record, dump bool) error
}

// ObjectExport is the argument of ObjectTransfer.Export.
type ObjectExport struct {
	Session Session
	// Catalog is the state in which to interpret Rows. These may have duplicates, and may be newer than it.
	Catalog catalog.Snapshot
	Rows    []Record
	// Relation, unless it is 0, selects what concerns that relation.
	Relation types.OID
	// Dump selects what the current role may see, and forbids OIDs in the result.
	Dump bool
}

// MergeRule is the value of ObjectKind.Merge.
type MergeRule uint8

// The merge rules.
const (
	MergeThreeWay MergeRule = iota
	MergeRefused            // unless both branches have made the same change
	MergeSkipped            // each branch has its own, and the merge warns of differences
)

// ObjectTable describes a table of an ObjectKind. Its regclass and regrole columns are dumped and compared by name, and a serial
// primary key is renumbered if it is taken.
type ObjectTable struct {
	// Name is schema.table, without quotes.
	Name string
	// Owner is a column with the OID or the name of a role. Without one an object belongs to the owner of its first referenced
	// relation, or else to the superusers. Any other regrole column names a grantee, whose rows DROP OWNED deletes.
	Owner string
	// Links are the foreign keys of a part. The first one says to which object a row belongs.
	Links []Link
	// Class applies to the whole table. Progress and Status list the columns that have those classes in a table of a lower one.
	Class            StateClass
	Progress, Status []string
	// References lists the columns that refer to catalog objects.
	References []Reference
	Rules      ObjectRules
}

// ObjectRules are what a feature's own functions ensure for one table of a kind. A dump or a definition bypasses those functions, and one
// bad row could stop the jobs of all roles.
type ObjectRules struct {
	// Valid lists constant SQL conditions on a row. Null passes, as in CHECK.
	Valid []string
	// Check is called before a row is written, as the role that writes it.
	Check func(Session, Record) error
	// Fixed lists the fields of a root row on which the meaning of its progress depends. A change of one replaces the object.
	Fixed []string
	// Renamed is called after a row of a part has followed a rename.
	Renamed func(s Session, before, after Record) error
}

// StateClass says how a table or a column of an object is versioned.
type StateClass uint8

// The classes. All but LocalState are dumped.
const (
	DefinitionState StateClass = iota // what users declare: printed, compared and merged
	ProgressState                     // what commits with users' data, such as offsets: merged if only one branch has changed it
	StatusState                       // counters and history: never compared
	LocalState                        // never leaves its database
)

// Link is a foreign key of one column. An empty Table is the root.
type Link struct{ Column, Table, Key string }

// Reference is a dependency of an object on catalog objects.
type Reference struct {
	// Column and Context are columns, or paths into JSON columns, such as "options.query".
	Column, Context string
	Form            ReferenceForm
	// Find resolves a Computed reference. It returns only objects that exist.
	Find   func(catalog.Snapshot, Record) []desc.ID
	OnDrop DropRule
	// Owned says that the object's owner has to own the relation. An Automatic one without an Installation follows ALTER TABLE OWNER.
	Owned bool
	// Readable lets every role that can read the whole relation dump the object. It is for a RelationOID.
	Readable bool
	// Writes makes the relation an output in lineage, instead of an input.
	Writes bool
	// FixedColumns of the relation cannot be renamed, retyped or dropped.
	FixedColumns []string
	// Altered is called after a statement has changed the relation's columns. It may refuse that, or edit the record.
	Altered func(r Record, c catalog.Snapshot, before, after *desc.Relation) error
}

// ReferenceForm says how a column refers to catalog objects. Names follow renames.
type ReferenceForm uint8

// The forms.
const (
	RelationOID ReferenceForm = iota // a regclass
	ColumnName                       // of the regclass in Context
	RoutineName                      // in the schema that Context names
	SchemaName
	ServerName // of a foreign server
	TablespaceName
	NameText // a relation's name as SQL has it
	SQLText  // statements, under the search path in Context
	Computed // what Find returns; it cannot be renamed
)

// DropRule says what becomes of an object when something that it refers to is dropped.
type DropRule uint8

// The drop rules.
const (
	Restrict  DropRule = iota // the statement needs CASCADE, as for a view
	Automatic                 // the object is dropped too, like an index
	Warn                      // the object stays as it is, also after a rename, and the statement warns
	Keep                      // the object stays
)

// Record is a row as text by column name. It lacks the columns that are null. Values of regclass and regrole are OIDs.
type Record map[string]string

// KindTable reports whether a table belongs to an ObjectKind.
func KindTable(schema, name string) bool {
	is := func(t ObjectTable) bool { return t.Name == schema+"."+name }
	return slices.ContainsFunc(inOrder, func(e *Extension) bool {
		return slices.ContainsFunc(e.Kinds, func(k ObjectKind) bool { return is(k.Root) || slices.ContainsFunc(k.Parts, is) })
	})
}
