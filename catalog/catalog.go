// Package catalog defines the interfaces of the system catalog. A Snapshot is an immutable, versioned view of one database's
// descriptors (package desc), a Writer holds one transaction's changes to them, and a Store keeps the catalogs of all databases
// of a node. Package store implements them.
//
// Invariants:
//
//	C1  A Snapshot is immutable. Its version increases with every committed change to its database, to the root
//	    database of a branch, or to the shared objects.
//	C2  A Writer's changes are visible at once to its own transaction, and to others only after the commit.
//	    A rollback discards them.
//	C3  Names are unique within a Lookup's namespace.
//	C4  An object is not dropped while another depends on it (see Snapshot.Dependents).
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

	// Get returns the object with the given class and OID, or nil.
	Get(class, oid types.OID) desc.Object
	// Comment returns the comment on an object or column, or nil.
	Comment(on desc.ID) *desc.Comment
	// Find returns the object with the given name, or nil.
	Find(desc.Lookup) desc.Object
	// All lists the objects of a class, in order of OID.
	All(class types.OID) iter.Seq[desc.Object]
	// LocalObjects iterates over all objects of the database, in no particular order. It excludes shared objects.
	LocalObjects() iter.Seq[desc.Object]
	// Count returns the number of objects of a class.
	Count(class types.OID) int
	// Dependents returns the objects that depend on the given one. If its Sub is 0, that includes dependents of any of its
	// columns.
	Dependents(desc.ID) []desc.ID
	// Mentioning returns the local and shared objects whose desc.MentionedRoles include a role, in order of OID. If
	// classes are given, it returns only their objects. A system relation has the columns of all compatibility levels.
	Mentioning(role types.OID, classes ...types.OID) []desc.Object

	// Relation, Schema and Role are typed shorthands for Get.
	Relation(types.OID) *desc.Relation
	Schema(types.OID) *desc.Schema
	Role(types.OID) *desc.Role
	// RelationNamed finds a relation in a schema.
	RelationNamed(schema types.OID, name string) *desc.Relation
	// SchemasWith returns the schemas that have a relation, type or routine of a name, in no particular order and perhaps repeatedly.
	// It ignores array types, and the built-in types and functions that have no descriptors.
	SchemasWith(name string) []types.OID
	// OwningRelation returns the relation that owns the constraint, column default or rule with the given OID, or nil.
	OwningRelation(types.OID) *desc.Relation
	// HasConstraint reports whether any table or domain in a schema has a constraint with the given name.
	HasConstraint(schema types.OID, name string) bool
	// RelationByStorage returns the table whose rows are in the given storage, or nil.
	RelationByStorage(storage uint32) *desc.Relation
	// Type finds any type: built in, a table's row type, or user-defined.
	Type(types.OID) *types.Type
	TypeNamed(schema types.OID, name string) *types.Type

	// Memo caches a value that is expensive to derive from a snapshot. It calls make once for each key and state of the
	// catalog, and returns that result from then on.
	Memo(key any, make func() any) any
	// MemoLocal is Memo for a value that depends on no role, database or other shared object, and so outlives their changes.
	MemoLocal(key any, compute func() any) any
	// MemoIncremental caches a value that is derived from the objects of some classes, which must be all shared or all local.
	// It outlives the changes of other objects. When those objects have changed, update gets the value of an earlier catalog,
	// which it must not modify, and the differences from that in order of OID; a replaced object is both removed and added. At
	// first the value is nil and all objects are added. All later catalogs inherit the key, so there must be few.
	MemoIncremental(key any, classes []types.OID, update func(previous any, removed, added []desc.Object) any) any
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
	// Latest returns the newest committed snapshot of a database. For database 0 it has only the shared objects.
	Latest(database types.OID) (Snapshot, error)
	// WithDetachingPartitions adapts a snapshot for a transaction that reads at an earlier timestamp: tables keep the partitions whose
	// DETACH CONCURRENTLY began after it (desc.Relation.Left). at returns that timestamp, and is called only if there are such
	// partitions.
	WithDetachingPartitions(of Snapshot, at func() uint64) Snapshot
	// Version changes with every committed change of any database.
	Version() uint64
	// Await blocks until Version differs from the given version, or ctx ends.
	Await(ctx context.Context, version uint64) error
	// Begin returns a Writer for a transaction, based on the latest snapshot.
	Begin(database types.OID, txn kv.Txn) (Writer, error)
	// Publisher decodes a prepared transaction's changes (Writer.Changes). It returns a function that publishes
	// them, which must be called when the transaction commits.
	Publisher(changes []byte) (func(kv.Timestamp), error)
	// Clone copies the objects of a database for CREATE DATABASE. Each passes through renew, which assigns new storages to
	// relations, and returns nil to omit an object. The snapshot may belong to another store.
	Clone(ctx context.Context, txn kv.Txn, from Snapshot, to types.OID, renew func(desc.Object) (desc.Object, error)) error
	// HoldCommits waits for the transactions that are committing changes to a database's catalog, and keeps others from
	// starting to do so until txn ends.
	HoldCommits(ctx context.Context, txn kv.Txn, database types.OID) error
	// SnapshotAt returns the catalog of a database as seen by a historical or pinned view.
	SnapshotAt(ctx context.Context, view kv.View, database types.OID) (Snapshot, error)
	// DropDatabase removes a dropped database's objects.
	DropDatabase(ctx context.Context, txn kv.Txn, database types.OID) error
}

// ConcurrentUpdateError returns the serialization failure for a change that is based on a version of an object which a concurrent
// transaction has replaced.
func ConcurrentUpdateError() error {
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
	// Refresh rebases the changes on the latest committed version.
	Refresh() error
	// Dirty reports whether the transaction has changed the catalog.
	Dirty() bool
	// NewOID allocates an OID that is unique in the node.
	NewOID(ctx context.Context) (types.OID, error)
	// Lock locks an object against changes by other transactions, and then calls Refresh. The caller can thus read the object
	// from Snapshot, modify it and Put it without losing a concurrent update.
	Lock(ctx context.Context, id desc.ID) error
	// Put creates or replaces an object. It fails with ConcurrentUpdateError rather than overwrite another transaction's
	// committed change.
	Put(ctx context.Context, object desc.Object) error
	// Admits reports whether all nodes of the cluster can read a descriptor. If so, it shuts out those that cannot, as Put does.
	Admits(context.Context, desc.Object) bool
	Delete(ctx context.Context, id desc.ID) error
	// DeferWrites lets Put buffer further versions of an object that the transaction has already written, since each write stores
	// the whole descriptor. The caller must call Flush before the transaction commits or is prepared.
	DeferWrites()
	// Flush writes the last version of each buffered object. The transaction must not roll back to a savepoint afterwards.
	Flush(ctx context.Context) error
	// Mark and RollbackTo implement savepoints: RollbackTo discards the changes that were made after Mark returned mark.
	Mark() int
	RollbackTo(mark int)
	// Since returns Snapshot without the changes after a mark, and the objects that these wrote or deleted, each once.
	Since(mark int) (before Snapshot, changed []desc.ID)
	// Touches reports whether the transaction has changed a schema or any object in it.
	Touches(schema types.OID) bool
	// Changes serializes the changes for Store.Publisher. It is called when the transaction is prepared.
	Changes() ([]byte, error)
}
