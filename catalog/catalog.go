// Package catalog is the door to what everything is: snapshots of descriptors
// at a version, and changes to them.
//
// Invariants:
//
//	C1  A Snapshot never changes. Its version grows with every committed change of its
//	    database, of the root of a branch, or of the shared objects.
//	C2  A Writer's own changes are seen by its transaction's snapshots at once,
//	    by nobody else before the commit, and never after a rollback.
//	C3  Names are unique within a Lookup's namespace.
//	C4  Nothing is dropped while another object needs it (Dependents).
package catalog

import (
	"context"
	"iter"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// Snapshot is the catalog of one database, with the shared objects (roles,
// databases), at one version.
type Snapshot interface {
	Version() uint64
	Database() types.OID
	// Level is the compatibility level whose system relations the snapshot presents. At returns the same catalog at another level.
	Level() compat.Level
	At(compat.Level) Snapshot

	// Get returns the object of an id (Sub ignored), or nil.
	Get(class, oid types.OID) desc.Object
	// Comment is the comment on an object or column, or nil.
	Comment(on desc.ID) *desc.Comment
	// Find returns the object of a name, or nil.
	Find(desc.Lookup) desc.Object
	// All lists the objects of a class, in order of OID.
	All(class types.OID) iter.Seq[desc.Object]
	// Own lists all objects of the database, in no order, and none of those that databases share.
	Own() iter.Seq[desc.Object]
	// Count is how many objects of a class there are.
	Count(class types.OID) int
	// Dependents lists the objects that need the given one (Sub 0: or any part of it).
	Dependents(desc.ID) []desc.ID

	// Relation, Schema and Role are Get with their class.
	Relation(types.OID) *desc.Relation
	Schema(types.OID) *desc.Schema
	Role(types.OID) *desc.Role
	// RelationNamed finds a relation in a schema.
	RelationNamed(schema types.OID, name string) *desc.Relation
	// Holder is the relation that a constraint, column default or rule belongs to, or nil.
	Holder(types.OID) *desc.Relation
	// HasConstraint tells whether a table or a domain of a schema has a constraint of a name.
	HasConstraint(schema types.OID, name string) bool
	// Stored is the table that has a storage, or nil.
	Stored(storage uint32) *desc.Relation
	// Type finds any type: built in, a table's row type, or user-defined.
	Type(types.OID) *types.Type
	TypeNamed(schema types.OID, name string) *types.Type
	// Typing is good for comparing alone: two snapshots that give the same have the same types.
	Typing() any

	// Memo returns what make gave when it was first asked for by the key, for this
	// very state of the catalog: for what is dear to compute from a snapshot.
	Memo(key any, make func() any) any
	// MemoDefinitions is Memo for a value that depends neither on temporary tables nor on statistics, and so outlives
	// their changes.
	MemoDefinitions(key any, compute func() any) any

	// DependOnAll declares that the caller's result may depend on any object, in ways that the snapshot cannot observe.
	// A plan that is being made from it then does not outlive any change of the catalog.
	DependOnAll()
	// RoutineRecorder returns nil unless the snapshot is recording its reads.
	RoutineRecorder() RoutineRecorder
}

// RoutineRecorder records the lookups of routines that bypass a snapshot, for the plan that is being made from it.
type RoutineRecorder interface {
	// NoteRoutines makes the plan depend on all routines of a name, including future ones.
	NoteRoutines(schema types.OID, name string)
	// NoteAllRoutines makes it depend on all routines and types.
	NoteAllRoutines()
}

// Store keeps the catalogs of a node.
type Store interface {
	// Latest is the newest committed snapshot of a database; of 0, the shared objects.
	Latest(database types.OID) (Snapshot, error)
	// WithLeaving is a snapshot as a transaction sees it that reads the rows of an earlier moment: tables still have the
	// partitions that began to leave since (desc.Relation.Left). at tells that moment, and is seldom asked.
	WithLeaving(of Snapshot, at func() uint64) Snapshot
	// Version changes with every committed change of any database.
	Version() uint64
	// Await returns once Version is another than the given one, or with the context's error.
	Await(ctx context.Context, version uint64) error
	// Begin starts a change set within a transaction, on top of the latest.
	Begin(database types.OID, txn kv.Txn) (Writer, error)
	// Publisher takes what a prepared transaction changed in a database (Writer.Changes). What
	// it returns is to be called as the transaction is committed.
	Publisher(database types.OID, changes []byte) (func(kv.Timestamp), error)
	// Clone copies the objects of one database for CREATE DATABASE, each as renew makes
	// it, which gives relations storages of their own, or nil to leave an object out. The snapshot may be of another store.
	Clone(ctx context.Context, txn kv.Txn, from Snapshot, to types.OID, renew func(desc.Object) (desc.Object, error)) error
	// HoldCommits waits for the transactions that are committing changes to a database's catalog, and keeps others from
	// starting to do so until txn ends.
	HoldCommits(ctx context.Context, txn kv.Txn, database types.OID) error
	// Then returns the catalog of a database as a view of the past or of a pin shows it.
	Then(ctx context.Context, view kv.View, database types.OID) (Snapshot, error)
	// Forget removes a dropped database's objects.
	Forget(ctx context.Context, txn kv.Txn, database types.OID) error
}

// Overtaken is the error of a change that goes by a version of an object which another transaction has replaced meanwhile.
func Overtaken() error {
	return pgerr.New(pgerr.TRSerializationFailure, "tuple concurrently updated").
		WithDetail("Another transaction has changed the catalog while this statement ran.").WithHint("The transaction might succeed if retried.")
}

// Writer is one transaction's change set.
type Writer interface {
	// UseLockTimeout limits each wait for an object to the milliseconds that are then in a variable. 0 is no limit.
	UseLockTimeout(*int64)
	// Snapshot is the latest committed catalog under the transaction's own changes.
	Snapshot() Snapshot
	// SetLevel chooses the compatibility level of Snapshot.
	SetLevel(compat.Level)
	// Refresh moves the base to the latest committed version.
	Refresh() error
	// Dirty tells whether anything was changed.
	Dirty() bool
	// NewOID allots an OID, unique in the node.
	NewOID(ctx context.Context) (types.OID, error)
	// Lock keeps other transactions from changing an object, and refreshes: so what Snapshot has of
	// it may be changed and Put without undoing what another did.
	Lock(ctx context.Context, id desc.ID) error
	// Put fails with Overtaken rather than undo what another transaction has committed.
	Put(ctx context.Context, object desc.Object) error
	Delete(ctx context.Context, id desc.ID) error
	// PutOff lets Put keep further versions of an object that the transaction has written in memory, since a descriptor is
	// written as a whole. Who asks for that must call Flush before the transaction is committed or prepared.
	PutOff()
	// Flush writes the last version of what was put off. Nothing may be rolled back to a savepoint afterwards.
	Flush(ctx context.Context) error
	// Mark and RollbackTo go with the transaction's savepoints.
	Mark() int
	RollbackTo(mark int)
	// Since returns Snapshot without the changes after a mark, and the objects that these wrote or deleted, each once.
	Since(mark int) (before Snapshot, changed []desc.ID)
	// Touches tells whether anything in a schema was changed, or the schema.
	Touches(schema types.OID) bool
	// Changes writes the changes down for Store.Publisher, when the transaction is prepared.
	Changes() ([]byte, error)
}
