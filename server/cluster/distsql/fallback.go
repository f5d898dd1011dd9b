package distsql

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/spill"
	"datapunk/internal/optimization"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// A fragment may evaluate a row that a join or LIMIT would have skipped on one node, and the statement must not fail for that row.
// So after a data error the coordinator runs the statement again locally, on the same view. The first rows are held back, so that
// the client gets none twice.

const (
	maxHeldBytes   = 1 << 20
	heldBatchBytes = 1 << 10 // about what a batch takes besides its values
)

// Fallback is what a distributed statement needs for that.
type Fallback struct {
	Binder  *bind.Binder // not yet used
	Written *pg.Node
	Epoch   int // of the settings
	User    types.OID

	held  []*vector.Batch
	bytes int64
}

// Hold keeps a copy of some rows, and reports whether it has room for more.
func (f *Fallback) Hold(b *vector.Batch) bool {
	own := b.Like()
	own.AppendRows(b.Cols, b.Selection(nil))
	f.held, f.bytes = append(f.held, own), f.bytes+spill.Size(own)+heldBatchBytes
	return f.bytes < maxHeldBytes
}

// Flush passes on the rows that were held. f may be nil.
func (f *Fallback) Flush(out func(*vector.Batch) error) (err error) {
	for i := 0; f != nil && i < len(f.held) && err == nil; i++ {
		err = out(f.held[i])
	}
	return err
}

// Forced returns the error that makes a query begin again, if the session forces this fallback.
func (*Fallback) Forced(env *function.Env) error {
	if env.FallsBack(optimization.DistributedQuery) {
		return errRunLocally
	}
	return nil
}
