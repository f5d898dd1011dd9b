package shard

import (
	"bytes"
	"context"
	"errors"

	"datapunk/kv"
	"datapunk/kv/txn"
)

// swapCell updates a cell (a non-transactional value, such as a sequence) on the meta leader by compare-and-swap.

const swapCell GroupMethod[cellSwap, cellState] = "shard.cell"

const maxCellGuesses = 1024

// cellSwap is a compare-and-swap request: it sets a cell to New if its value is Old, or only reads it if New is nil.
type cellSwap struct {
	Key []byte
	Old kv.Cell
	New *kv.Cell
}

type cellState struct {
	Cell    kv.Cell
	Swapped bool
}

// counters is the state that a follower needs to draw from the meta leader's counters: its guesses of the current
// values of cells, such as sequences, for compare-and-swap, and its pool of transaction IDs.
type counters struct {
	swapping chan struct{} // a lock that serializes this node's sessions, so that only nodes race in compare-and-swap
	guesses  map[string]kv.Cell
	xids     xidPool
}

func sameCell(a, b kv.Cell) bool { return bytes.Equal(a.Value, b.Value) && bytes.Equal(a.Kept, b.Kept) }

func (n *Node) handleCells() {
	errDiffers := errors.New("the cell has another value")
	swapCell.Handle(n, func(ctx context.Context, store *txn.DB, r cellSwap) (state cellState, err error) {
		err = update(ctx, store, func(t kv.Txn) (err error) {
			err = t.UpdateCell(ctx, r.Key, func(old kv.Cell) (kv.Cell, error) {
				if r.New == nil || !sameCell(old, r.Old) {
					return old, errDiffers
				}
				return *r.New, nil
			})
			if state.Swapped = err == nil; state.Swapped || errors.Is(err, errDiffers) {
				state.Cell, err = t.ReadCell(r.Key)
			}
			return err
		})
		return state, err
	})
}

// UpdateCell implements kv.Txn. On a coordinating follower it may call fn several times; the last result is stored.
func (t *Txn) UpdateCell(ctx context.Context, key []byte, fn func(kv.Cell) (kv.Cell, error)) error {
	if !t.remote {
		return t.Txn.UpdateCell(ctx, key, fn)
	}
	c := &t.db.counters
	select {
	case c.swapping <- struct{}{}:
		defer func() { <-c.swapping }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.guesses == nil || len(c.guesses) > maxCellGuesses {
		c.guesses = map[string]kv.Cell{}
	}
	for {
		r := cellSwap{Key: key, Old: c.guesses[string(key)]}
		next, refusal := fn(r.Old)
		if refusal == nil {
			r.New = &next
		}
		state, err := swapCell.Call(ctx, t.db.node, kv.MetaGroup, r)
		if err != nil {
			return err
		}
		if c.guesses[string(key)] = state.Cell; state.Swapped || refusal != nil && sameCell(state.Cell, r.Old) {
			return refusal
		}
	}
}

// ReadCell implements kv.Txn.
func (t *Txn) ReadCell(key []byte) (kv.Cell, error) {
	if !t.remote {
		return t.Txn.ReadCell(key)
	}
	state, err := swapCell.Call(t.lenient(), t.db.node, kv.MetaGroup, cellSwap{Key: key})
	return state.Cell, err
}
