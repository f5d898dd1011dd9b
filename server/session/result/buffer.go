package result

import (
	"datapunk/executor/spill"
	"datapunk/internal/budget"
	"datapunk/internal/sliceutil"
	"datapunk/server/pgwire/client"
	"datapunk/types"
	"datapunk/types/vector"
)

// Buffer keeps the rows of a statement such as EXPLAIN.
type Buffer struct {
	client.Results
	Header []client.Column
	Rows   *vector.Batch
	grown  budget.Growth
}

func (k *Buffer) Columns(cols []client.Column) error {
	k.Header = cols
	list := sliceutil.Map(cols, func(c client.Column) *types.Type { return c.Type })
	k.Rows = vector.NewBatch(list, 0)
	return nil
}

func (k *Buffer) Batch(b *vector.Batch) error {
	if err := k.grown.Add(2 * int(spill.Filled(b))); err != nil { // the rows are copied when they grow
		return err
	}
	k.Rows.AppendRows(b.Cols, b.Selection(nil))
	return nil
}

// Discard lets notices through, but no rows.
type Discard struct{ client.Results }

func (Discard) Columns([]client.Column) error { return nil }

func (Discard) Batch(*vector.Batch) error { return nil }
