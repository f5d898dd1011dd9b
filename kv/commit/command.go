package commit

import (
	"github.com/cockroachdb/pebble/v2"

	"datapunk/kv"
	"datapunk/kv/gc"
	"datapunk/kv/mvcc"
	"datapunk/kv/stream"
)

// Command holds the writes of one transaction, ready to commit except for its timestamp.
type Command struct {
	Batch      *pebble.Batch
	XID        kv.XID   // 0 if it has none
	Also       []kv.XID // other transactions that a follower redoes in the same command
	Durability kv.Durability
	Patch      []int // the end offsets in Batch of the keys that get the timestamp
	Values     []int // the end offsets of the values whose last 8 bytes get it
	Installs   []Install
	Safe       kv.Timestamp
	Removed    int64           // garbage versions that the batch deletes
	Runs       []mvcc.RunEntry // spilled writes; their Commit field gets the commit timestamp
	Created    []kv.StorageID
	Dropped    []kv.StorageID
	// Dirty lists the key spans in which the command replaced or deleted rows that are not in Installs, so that garbage
	// collection visits them. A span whose To is 0 gets the command's own timestamps.
	Dirty   []gc.Span
	Applied func(kv.Timestamp) // called under the commit mutex, before a snapshot can include the commit
	Entry   stream.Draft       // the commit's stream entry, which is also in Batch
	Undo    []byte             // on a leader, the steps that restore the unversioned keys in Batch
	// Announced makes new snapshots include the commit before it is durable. It is set if the Applied hook may reveal
	// the commit to other sessions, as a catalog change does.
	Announced bool
	// Moves is set if the transaction may have changed the key of a row.
	Moves bool
	// Writes is how many keys the transaction has written, counting repetitions. A leader leaves that many timestamps
	// free before the commit, for followers to use while they replay it (timestamps.go).
	Writes int
	// Decided and Backdated are set when this store takes part in a two-phase commit that another store decides, and
	// are 0 otherwise. Decided is the commit timestamp chosen there. Backdated is the timestamp that the row versions
	// get in this store, which may be lower than TS; see shared_oracle.go.
	Decided, Backdated kv.Timestamp
	// Inexact is set on a replayed commit whose versions the leader may have stored under an earlier timestamp that is
	// not known here. Older snapshots may then differ between the replicas; see sequencer.Exact.
	Inexact bool
	// Redone holds the leader's timestamps of the commits that a follower replays in this command. If it replays
	// several at once, Merged gives, for each element of Patch and Installs, the index in Redone of the commit that
	// wrote it.
	Redone    []kv.Timestamp
	Merged    []uint32
	TS        kv.Timestamp
	retainers []*Retainer // pins that wait for TS
	cells     uint64      // sequence number of the last cell write before it in the WAL
	tenure    *tenure     // the term in which it was proposed, or nil
	ticket    uint64
}

// awaited reports whether the command becomes visible only once it is durable.
func (c *Command) awaited() bool {
	return c.Durability != kv.Async && (c.Durability != kv.LocalSync || !c.Proposed())
}

// Install is a row version that a commit puts into the row cache, so that reads of a recently written key need not go
// to the store. Pipeline.Apply fills in its timestamp.
type Install struct {
	Key     []byte
	Version mvcc.Version
	// Large is set in a large commit, which updates the row cache only if that has the key already.
	Large bool
	// Replaces is set if the key may have older versions, so that it must be queued for garbage collection. Pipeline.Apply
	// also sets it if the row cache knows of such versions.
	Replaces bool
}
