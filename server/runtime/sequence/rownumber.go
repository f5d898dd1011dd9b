package sequence

import (
	"context"
	"encoding/binary"
	"maps"
	"sync"

	"datapunk/catalog/store"
	"datapunk/kv"
)

// RowNumbers allocates row numbers from blocks in memory. A cell stores each storage's high-water mark.
type RowNumbers struct {
	mu struct {
		sync.Mutex
		of map[uint32]*reserved
	}
}

// reserved is the unused part of a block.
type reserved struct {
	next, limit uint64
	refilled    chan struct{} // not nil while a session reserves the next block, which may wait for another node
}

// rowBlock is the number of row numbers that one cell update reserves.
const rowBlock = 4096

// Retain discards the storages that are not among those listed.
func (r *RowNumbers) Retain(live map[uint32]bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.mu.of, func(storage uint32, _ *reserved) bool { return !live[storage] })
}

// Allocate allots count numbers of a storage.
func (r *RowNumbers) Allocate(ctx context.Context, txn kv.Txn, storage uint32, count uint64) (uint64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	free := r.mu.of[storage]
	if free == nil {
		if r.mu.of == nil {
			r.mu.of = map[uint32]*reserved{}
		}
		free = &reserved{}
		r.mu.of[storage] = free
	}
	for free.next+count > free.limit {
		if err := r.refill(ctx, txn, storage, free, max(rowBlock, count)); err != nil {
			return 0, err
		}
	}
	free.next += count
	return free.next - count, nil
}

// refill replaces free with a new block, or waits for the session that does. It gives up r.mu meanwhile.
func (r *RowNumbers) refill(ctx context.Context, txn kv.Txn, storage uint32, free *reserved, size uint64) error {
	if refilled := free.refilled; refilled != nil {
		r.mu.Unlock()
		defer r.mu.Lock()
		select {
		case <-refilled:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	var block reserved
	free.refilled = make(chan struct{})
	r.mu.Unlock()
	defer func() {
		r.mu.Lock()
		close(free.refilled)
		*free = block
	}()
	err := txn.UpdateCell(ctx, rowCell(storage), func(old kv.Cell) (kv.Cell, error) {
		first := uint64(1)
		if len(old.Value) == 8 {
			first = binary.BigEndian.Uint64(old.Value)
		}
		block = reserved{next: first, limit: first + size}
		return kv.Cell{Value: binary.BigEndian.AppendUint64(nil, block.limit)}, nil
	})
	if err != nil {
		block = reserved{}
	}
	return err
}

// Highest returns an upper bound of the numbers that any node has allotted for a storage.
func (r *RowNumbers) Highest(txn kv.Txn, storage uint32) (uint64, error) {
	cell, err := txn.ReadCell(rowCell(storage))
	if err != nil || len(cell.Value) != 8 {
		return 0, err
	}
	limit := binary.BigEndian.Uint64(cell.Value)
	r.mu.Lock()
	defer r.mu.Unlock()
	if free := r.mu.of[storage]; free != nil && free.limit == limit {
		limit = free.next
	}
	return limit - 1, nil
}

func rowCell(storage uint32) []byte {
	return binary.BigEndian.AppendUint32(append(kv.StoragePrefix(nil, store.CellStorage), "row"...), storage)
}
