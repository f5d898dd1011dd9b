package identity

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync/atomic"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// A member that loses its disk and is started by its usual command comes up as a standalone primary. It learns better when
// its cluster calls it. Such a call fences only a database that is new, empty, or an inactive restored copy of the caller's, and only
// from a caller that knows what its superuser knows. A superuser can lift the fence (decision 027).

const (
	newDatabaseAge = 10 * time.Minute
	// ExpectedFor is how long after the last call datapunk.health warns.
	ExpectedFor = time.Minute
)

// FenceAdvice is what an operator is told about a fenced node.
const FenceAdvice = "If this node has lost its data, CALL datapunk.remove_node() in that cluster, and start with an empty directory and --join. " +
	"If it is meant to run alone, stop that cluster's nodes or remove it there, and run datapunk activate."

// Fence is a node's state in memory about such calls.
type Fence struct {
	// Calls has the call that waits for Consider.
	Calls chan Call

	last   atomic.Pointer[Call]
	raised atomic.Bool   // State.Fenced may be set
	system atomic.Uint64 // the system identifier, once a store has been open
}

// Call is a cluster's attempt to reach a member at this node's address.
type Call struct {
	Member uint64 // the ID that the cluster expects
	System string // the caller's SystemDigest
	Host   string
	Time   time.Time
	// Authorized reports whether the caller could log in as the superuser.
	Authorized func() bool
}

func (c Call) String() string {
	return fmt.Sprintf("a cluster with a member at %s expects its node %d at this address", c.Host, c.Member)
}

// Open restores the fence of a store that was just opened.
func (f *Fence) Open(state State, logf func(format string, args ...any)) {
	if state.Fenced != "" {
		f.raised.Store(true)
		logf("this node is fenced: %s. %s", state.Fenced, FenceAdvice)
	}
}

// SetSystem records the system identifier.
func (f *Fence) SetSystem(id uint64) { f.system.Store(id) }

// SystemDigest returns a hash of the system identifier, or "" before a store has been open.
func (f *Fence) SystemDigest() string {
	system := f.system.Load()
	if system == 0 {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, system)))
}

// LastCall returns the last call that was considered, or nil.
func (f *Fence) LastCall() *Call { return f.last.Load() }

// Consider fences the database if it cannot be the one that clients expect at this address. It then returns the error with which to
// end all sessions. noCreate is the option --no-create.
func (f *Fence) Consider(ctx context.Context, db kv.DB, call Call, noCreate bool, logf func(format string, args ...any)) (refusal error) {
	if last := f.last.Swap(&call); last == nil || call.Time.Sub(last.Time) > ExpectedFor {
		logf("%s, but this node is in no cluster", call)
	}
	next, err := NextOID(db)
	suspect := func(state State) bool {
		if state.Restored != nil {
			return call.System == f.SystemDigest()
		}
		if noCreate { // such a command cannot have replaced a lost disk by a new database
			return false
		}
		return !state.Created.IsZero() && (next == desc.FirstUser || call.Time.Sub(state.Created) < newDatabaseAge)
	}
	state, failed := Load(db)
	if err != nil || failed != nil || state.Fenced != "" || !suspect(state) || state.Restored == nil && !call.Authorized() {
		return nil
	}
	f.raised.Store(true)
	err = Update(ctx, db, func(state *State) error {
		if suspect(*state) { // unless it was activated meanwhile
			state.Fenced = call.String()
		}
		return nil
	})
	if refusal = f.Check(db); err != nil || refusal == nil {
		return nil // the cluster calls again
	}
	logf("this node is fenced: %s. %s", call, FenceAdvice)
	return refusal
}

// Check returns the error that clients of a fenced node get, or nil.
func (f *Fence) Check(db kv.DB) error {
	if !f.raised.Load() {
		return nil
	}
	state, err := Load(db)
	if err != nil || state.Fenced == "" {
		return err
	}
	return &pgerr.Error{Severity: "FATAL", Code: pgerr.CannotConnectNow, Message: "this node is fenced: " + state.Fenced, Hint: FenceAdvice}
}
