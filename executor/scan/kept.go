package scan

import (
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/types/vector"
)

// Keeper has rows for Kept, in parts: what goes to disk can be read when it is whole.
type Keeper interface {
	// Part gives part n, nil if there is none.
	Part(n int) (*spill.Rows, error)
	// More adds to part n, for a reader that wants budget rows; false if nothing comes any more.
	More(n, budget int) (bool, error)
}

// Kept gives the rows of a WITH query or a work table, which are in memory or on disk.
type Kept struct {
	keeper Keeper
	env    *op.Env
	source Complete      // the keeper, if it is one
	all    *vector.Batch // the rows, once twins read them
	begun  bool
	part   int
	parts  []keptPart
	out    vector.Batch
}

type keptPart struct {
	rows *spill.Rows
	scan *spill.Scan
}

// NewKept reads kept rows.
func NewKept(keeper Keeper) *Kept { return &Kept{keeper: keeper} }

// Open starts at the first row.
func (k *Kept) Open() error {
	k.all, k.begun = nil, false
	_, err := k.open(0)
	return err
}

// open goes to a part, if there is one.
func (k *Kept) open(n int) (bool, error) {
	rows, err := k.keeper.Part(n)
	if err != nil || rows == nil {
		return false, err
	}
	k.part = n
	if n == len(k.parts) {
		k.parts = append(k.parts, keptPart{})
	}
	if p := &k.parts[n]; p.rows != rows {
		*p = keptPart{rows, rows.Scan()}
	}
	k.parts[n].scan.Rewind()
	return true, nil
}

// Next passes rows on.
func (k *Kept) Next(budget int) (*vector.Batch, error) {
	if k.begun = true; k.all != nil {
		return nil, nil
	}
	for {
		b, err := k.parts[k.part].scan.Next(budget)
		if b != nil && b.N > vector.Size {
			return k.copied(b), err
		}
		if b != nil || err != nil {
			return b, err
		}
		more, err := k.keeper.More(k.part, budget)
		if err == nil && !more {
			more, err = k.open(k.part + 1)
		}
		if !more {
			return nil, err
		}
	}
}

// copied is a batch of just the rows that count. Rows in memory lie in one batch, and an expression over some of them would need
// room for all.
func (k *Kept) copied(b *vector.Batch) *vector.Batch {
	for i, c := range b.Cols {
		if i == len(k.out.Cols) {
			k.out.Cols = append(k.out.Cols, vector.New(c.Type, len(b.Sel)))
		}
		k.out.Cols[i].Init(c.Type, len(b.Sel))
		k.out.Cols[i].Take(c, b.Sel, k.source != nil)
	}
	k.out.N = len(b.Sel)
	return &k.out
}

// Close leaves the rows to their keeper.
func (k *Kept) Close() { k.all = nil }
