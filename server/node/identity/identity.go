// Package identity records which database a data directory holds, and whether it is the original or a copy (decision 027).
// It also fences a new database that has taken the place of a cluster's member.
//
// The state lives in cells of the store, so it is replicated to followers and included in backups.
package identity

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/kv"
	"datapunk/types"
)

// ID identifies one history of one database system. All members of a cluster have the same ID.
type ID struct {
	// System is PostgreSQL's system identifier. Copies keep it.
	System uint64 `json:"system,string"`
	// Timeline is random, and changes with each restore and each forced recovery. It is empty for a database that was created
	// before timelines existed.
	Timeline string `json:"timeline,omitempty"`
}

// maxPredecessors caps State.Predecessors.
const maxPredecessors = 32

// State is the durable identity of a database.
type State struct {
	ID
	// Predecessors are the histories that this one replaces, oldest first.
	Predecessors []ID `json:"predecessors,omitempty"`
	// Restored is set from a restore until the copy is activated.
	Restored *Restore `json:"restored,omitempty"`
	// Created is when the database was initialized. Activation clears it.
	Created time.Time `json:"created,omitzero"`
	// FirstVersion is the cluster version of the binary that initialized the database. It is 0 before release 0.6.
	FirstVersion int `json:"first_version,omitempty"`
	// Fenced, if not empty, says why the node must not act as a primary until it is activated.
	Fenced string `json:"fenced,omitempty"`
	// Retirements are the cluster authority's proofs of forced recoveries (trust.Retirements) that the timeline accounts for.
	Retirements []byte `json:"retirements,omitempty"`
}

// Restore describes the origin of a restored copy.
type Restore struct {
	Source string    `json:"source"`
	Time   time.Time `json:"time"` // of the last restored commit
	// NextOID separates the objects that came with the backup from those that were created on the copy.
	NextOID types.OID `json:"next_oid"`
}

// RestoredAdvice is what an operator is told about a restored copy.
const RestoredAdvice = "This is a restored copy: its subscriptions are paused, and it cannot write to the original's archive. " +
	"If it replaces the original, CALL datapunk.activate()."

// Paused reports whether an object that acts on its own, such as a subscription, must stay idle: it came with a restored copy
// that has not been activated, and the original may still be running it.
func (s State) Paused(object types.OID) bool { return s.Restored != nil && object < s.Restored.NextOID }

// Succeeds reports whether this database may take over what belongs to another history.
func (s State) Succeeds(other ID) bool {
	return s.Restored == nil && slices.Contains(s.Predecessors, other)
}

// Fork starts a new timeline that succeeds the current one and the given others.
func (s *State) Fork(entropy io.Reader, others ...ID) (err error) {
	for _, id := range append(others, s.ID) {
		if id != (ID{}) && !slices.Contains(s.Predecessors, id) {
			s.Predecessors = append(s.Predecessors, id)
		}
	}
	s.Predecessors = s.Predecessors[max(len(s.Predecessors)-maxPredecessors, 0):]
	var random [8]byte
	_, err = io.ReadFull(entropy, random[:])
	s.Timeline = hex.EncodeToString(random[:])
	return err
}

// Activate declares the database to be the one in service.
func (s *State) Activate() { s.Restored, s.Created, s.Fenced = nil, time.Time{}, "" }

const stateCell Cell[State] = "identity"

// Load returns the state of a store. Its ID is zero if the store has never been served.
func Load(db kv.DB) (State, error) {
	s, err := stateCell.Load(db)
	if err != nil {
		return s, err
	}
	system, err := readCell(db, cellKey("system"))
	if len(system) == 8 {
		s.System = binary.BigEndian.Uint64(system) >> 1
	}
	return s, err
}

// Update changes the state durably. It fails on a follower.
func Update(ctx context.Context, db kv.DB, change func(*State) error) error {
	before, err := Load(db)
	if err != nil {
		return err
	}
	return stateCell.Update(ctx, db, func(s *State) error {
		s.System = before.System
		return change(s)
	})
}

// NextOID returns the OID that the next object will get. It is desc.FirstUser if no object was ever created.
func NextOID(db kv.DB) (types.OID, error) {
	value, err := readCell(db, store.OIDCell())
	if len(value) != 4 {
		return desc.FirstUser, err
	}
	return types.OID(binary.BigEndian.Uint32(value)), err
}

// Cell names a small JSON value that belongs to the whole database system.
type Cell[T any] string

// LastBackup is the time of the last backup that was requested from the primary.
const LastBackup Cell[time.Time] = "last backup"

func cellKey(name string) []byte { return append(kv.StoragePrefix(nil, store.CellStorage), name...) }

func readCell(db kv.DB, key []byte) ([]byte, error) {
	txn, end := kv.Begin(db, kv.TxnOptions{ReadOnly: true})
	defer end()
	cell, err := txn.ReadCell(key)
	return cell.Value, err
}

func (c Cell[T]) decode(text []byte) (value T, err error) {
	if len(text) > 0 && json.Unmarshal(text, &value) != nil {
		err = fmt.Errorf("%w: invalid value of cell %q", kv.ErrCorrupt, string(c))
	}
	return value, err
}

// Load returns the value, or the zero value if none was stored.
func (c Cell[T]) Load(db kv.DB) (value T, err error) {
	text, err := readCell(db, cellKey(string(c)))
	if err != nil {
		return value, err
	}
	return c.decode(text)
}

// Update changes the value atomically, and returns when the change is durable.
func (c Cell[T]) Update(ctx context.Context, db kv.DB, change func(*T) error) error {
	txn, end := kv.Begin(db, kv.TxnOptions{})
	defer end()
	err := txn.UpdateCell(ctx, cellKey(string(c)), func(old kv.Cell) (kv.Cell, error) {
		value, err := c.decode(old.Value)
		if err == nil {
			err = change(&value)
		}
		if err != nil {
			return old, err
		}
		text, err := json.Marshal(value)
		return kv.Cell{Value: text}, err
	})
	if err == nil {
		_, err = txn.Commit(ctx)
	}
	return err
}

// Store replaces the value.
func (c Cell[T]) Store(ctx context.Context, db kv.DB, value T) error {
	return c.Update(ctx, db, func(old *T) error { *old = value; return nil })
}
