package backfill

import (
	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/types"
	"datapunk/types/vector"
)

// Changes describes the columns that a table rewrite recomputes.
type Changes struct {
	// Exprs maps column numbers to the stored expressions of their new values. They read the old row, or the new one
	// for a generated column.
	Exprs   map[int16]string
	Added   int16    // the column that gets its default, or 0
	Reshape Reshaper // or nil
}

// Rewrite rewrites a table: it copies the rows of old to new storage for the new descriptor r, rebuilds the indexes,
// and stores the descriptors. If order is the key prefix of an index, rows are written in that index's order. If values
// is nil the rows are copied unchanged, and older snapshots keep reading the old storage.
func (x *Runner) Rewrite(old, r *desc.Relation, values *Changes, order []byte) error {
	x.resetLayout(r, values != nil)
	r.Before = nil
	if values == nil {
		r.Before = &desc.FormerStorage{Storage: old.Storage, Since: old.Since, Before: old.Before}
	}
	if err := x.replaceStorages(old, r, r.Indexes, false); err != nil {
		return err
	}
	if deferred, err := x.deferRewrite(old, r, values); deferred || err != nil {
		return err
	}
	return x.fill(old, r, true, r.Indexes, values, order)
}

// replaceStorages gives r and some of its indexes empty storages instead of those of old, and stores the descriptors.
// keepsKeys says that the entries will be copied, and not built again.
func (x *Runner) replaceStorages(old, r *desc.Relation, indexes []types.OID, keepsKeys bool) error {
	storage, err := x.Txn.CreateStorage(x.Context)
	if err != nil {
		return err
	}
	r.Storage, r.Since = uint32(storage), desc.Pending
	x.Txn.DropStorage(kv.StorageID(old.Storage))
	for _, oid := range indexes {
		index := x.Writer.Snapshot().Relation(oid)
		if index == nil {
			return pgerr.Internal("index %d of %s is gone", oid, r.Name)
		}
		index = index.Clone()
		if oid == r.Primary {
			index.Storage = r.Storage
		} else {
			if index.Storage != old.Storage {
				x.Txn.DropStorage(kv.StorageID(index.Storage))
			}
			if storage, err = x.Txn.CreateStorage(x.Context); err != nil {
				return err
			}
			index.Storage, index.Since, index.Index.Invalid, index.Index.Unready = uint32(storage), desc.Pending, false, false
			index.Index.BareKeys = index.Index.BareKeys && keepsKeys
			index.Index.PostingLists = index.Index.PostingLists && distribution.SpecOf(r) == distribution.Spec{}
		}
		if err := x.Writer.Put(x.Context, index); err != nil {
			return err
		}
	}
	if err := x.Writer.Put(x.Context, r); err != nil {
		return err
	}
	return x.Placer().Table(r, distribution.Placed(x.Txn, old) || distribution.SpecOf(old).Reference)
}

// resetLayout returns a table that is being rewritten to its normal layout. Earlier DDL may have avoided a rewrite by
// leaving the rows under a dropped primary key's keys, by keeping a new primary key as a secondary index, or by leaving
// composite values with the attributes that their types had earlier. The last is only cured if the rewrite decodes and
// encodes the values, as reencoded says.
func (x *Runner) resetLayout(r *desc.Relation, reencoded bool) {
	if r.OpaqueKeys = false; r.AwaitsKeyOrder() {
		r.ByInsertion, r.Reordered = false, false
		if key := r.ImmediateKey(); key != nil {
			r.Primary = key.Index
			x.Txn.DropStorage(kv.StorageID(x.Writer.Snapshot().Relation(key.Index).Storage))
		}
	}
	for i := 0; reencoded && i < len(r.Columns); i++ {
		r.Columns[i].ShortRecords, r.Columns[i].DroppedFields = false, nil
	}
}

// converter computes the changed columns of rewritten rows, batch by batch.
type converter struct {
	values []*eval.Eval // by column of the new table; nil keeps the old value
	into   []*vector.Vector
	old    vector.Batch
	out    []*vector.Vector
	same   bool // no column changes
	sel    [1]int32
	*Changes
}

func (x *Runner) converter(source, target *table.Table, how *Changes, env *eval.Env) (*converter, error) {
	if how == nil {
		how = &Changes{}
	}
	c := &converter{values: make([]*eval.Eval, len(target.Types)), Changes: how}
	cols, layout := x.Columns(source)
	binder := x.Binder()
	for n, text := range how.Exprs {
		e, err := binder.Running(text, cols)
		if err != nil {
			return nil, err
		}
		if c.values[n-1], err = eval.Compile(e, layout, env); err != nil {
			return nil, err
		}
	}
	if n := how.Added; n != 0 {
		e, err := binder.Default(target.Desc, n)
		if err == nil {
			err = binder.MayRun(e)
		}
		if err != nil {
			return nil, err
		}
		if c.values[n-1], err = eval.Compile(e, layout, env); err != nil {
			return nil, err
		}
	}
	for _, t := range target.Types {
		c.into = append(c.into, vector.New(t, 1))
	}
	c.out = make([]*vector.Vector, len(c.values))
	c.same = len(how.Exprs) == 0 && how.Reshape == nil && len(target.Types) == len(source.Types)
	return c, nil
}

// begin starts a batch of n old rows.
func (c *converter) begin(old []*vector.Vector, target *table.Table, n int) {
	c.old = vector.Batch{Cols: old, N: n}
	if c.same {
		c.out = old
		return
	}
	for i, t := range target.Types {
		c.into[i].Init(t, n)
		if c.out[i] = c.into[i]; i < len(old) && c.values[i] == nil && (c.Reshape == nil || !c.Reshape.Affects(t)) {
			c.out[i] = old[i]
		}
	}
}

// row computes row i of the new table from the old one, and returns the new table's columns.
func (c *converter) row(i int, target *table.Table) ([]*vector.Vector, error) {
	if c.same {
		return c.out, nil
	}
	for n, e := range c.values {
		into := c.into[n]
		switch {
		case c.out[n] != into:
		case e != nil:
			c.sel[0] = int32(i)
			v, err := e.Run(&c.old, c.sel[:])
			if err != nil {
				return nil, err
			}
			if v.Null(i) {
				into.SetNull(i)
			} else {
				into.Set(i, v, v.Index(i))
			}
		case n < len(c.old.Cols) && !c.old.Cols[n].Null(i):
			b, err := c.Reshape.Convert(target.Types[n], c.old.Cols[n].Bytes(i))
			if err != nil {
				return nil, err
			}
			into.SetBytes(i, b)
		default:
			into.SetNull(i)
		}
	}
	return c.out, nil
}

// Reshaper converts stored values after a composite type has changed.
type Reshaper interface {
	// Affects reports whether values of a type contain the composite type.
	Affects(*types.Type) bool
	// Convert returns such a value in its new layout.
	Convert(t *types.Type, value []byte) ([]byte, error)
}
