package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
	"slices"
)

// changes are what becomes other in the rows of a table that is written anew.
type changes struct {
	// exprs gives, by column number, the stored expression of a column's new value over the
	// old row (and, for a generated column, the new).
	exprs map[int16]string
	added int16 // the column that gets its default, or 0
	shape *reshaping
}

// rewrite writes the rows of a table as it was into new storages for the table as it
// shall be, indexes included.
// order is the storage of an index by which they are written. Without values the rows stay the same, and snapshots of before read the old ones.
func (x *Executor) rewrite(old, r *desc.Relation, values *changes, order []byte) error {
	storage, err := x.Txn.CreateStorage(x.Context)
	if err != nil {
		return err
	}
	r.Before = nil
	if values == nil {
		r.Before = &desc.Former{Storage: old.Storage, Since: old.Since, Before: old.Before}
	}
	r.Storage, r.Since = uint32(storage), desc.Pending
	x.Txn.DropStorage(kv.StorageID(old.Storage))
	for _, oid := range r.Indexes {
		index := x.Writer.Snapshot().Relation(oid)
		if index == nil {
			return pgerr.Internal("index %d of %s is gone", oid, r.Name)
		}
		index = index.Clone()
		if oid == r.Primary {
			index.Storage = r.Storage
		} else {
			x.Txn.DropStorage(kv.StorageID(index.Storage))
			if storage, err = x.Txn.CreateStorage(x.Context); err != nil {
				return err
			}
			index.Storage, index.Since, index.Index.Invalid, index.Index.Unready = uint32(storage), desc.Pending, false, false
		}
		if err := x.Writer.Put(x.Context, index); err != nil {
			return err
		}
	}
	if err := x.Writer.Put(x.Context, r); err != nil {
		return err
	}
	return x.fill(old, r, true, r.Indexes, values, order)
}

// converter computes the changed columns of rewritten rows, batch by batch.
type converter struct {
	values []*eval.Eval // by column of the new table, nil: as it was
	into   []*vector.Vector
	old    vector.Batch
	out    []*vector.Vector
	same   bool // every column is as it was
	sel    [1]int32
	*changes
}

func (x *Executor) converter(source, target *table.Table, how *changes, env *eval.Env) (*converter, error) {
	if how == nil {
		how = &changes{}
	}
	c := &converter{values: make([]*eval.Eval, len(target.Types)), changes: how}
	cols, layout := x.storedColumns(source)
	binder := x.Bind("", x.Writer.Snapshot(), nil, false)
	for n, text := range how.exprs {
		e, err := binder.Running(text, cols)
		if err != nil {
			return nil, err
		}
		if c.values[n-1], err = eval.Compile(e, layout, env); err != nil {
			return nil, err
		}
	}
	if n := how.added; n != 0 {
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
	c.same = len(how.exprs) == 0 && how.shape == nil && len(target.Types) == len(source.Types)
	return c, nil
}

// begin takes a batch of n old rows.
func (c *converter) begin(old []*vector.Vector, target *table.Table, n int) {
	c.old = vector.Batch{Cols: old, N: n}
	if c.same {
		c.out = old
		return
	}
	for i, t := range target.Types {
		c.into[i].Init(t, n)
		if c.out[i] = c.into[i]; i < len(old) && c.values[i] == nil && (c.shape == nil || !c.shape.concerns(t)) {
			c.out[i] = old[i]
		}
	}
}

// row makes row i of the new table's columns out of the old one's.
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
			b, err := c.shape.value(target.Types[n], c.old.Cols[n].Bytes(i))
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

// eachRow reads every row of a table, all columns by number.
func (x *Executor) eachRow(r *desc.Relation, fn func([]*vector.Vector) error) error {
	t, err := table.Open(r, x.Writer.Snapshot())
	if err != nil {
		return err
	}
	values, numbers := t.Row()
	scan := x.Txn.LatestScan(kv.Span{Start: t.Prefix, End: keycodec.Successor(t.Prefix)}, kv.ScanOptions{})
	defer scan.Close()
	var rows kv.Batch
	for {
		if err := scan.Next(x.Context, &rows, 512); err != nil {
			return err
		}
		if rows.Len() == 0 {
			return nil
		}
		for k := range rows.Len() {
			for i, typ := range t.Types {
				values[i].Init(typ, 1)
			}
			if err := t.Decode(rows.Value(k), numbers, values, 0); err != nil {
				return err
			}
			if err := fn(values); err != nil {
				return err
			}
		}
	}
}

// dropPrimary drops the primary key by which a table's rows lie, and gives them their numbers as keys.
func (x *Executor) dropPrimary(old *desc.Relation) error {
	r, index := old.Clone(), desc.ID{Class: desc.ClassRelation, OID: old.Primary}
	r.Primary, r.Indexes = 0, without(r.Indexes, index.OID)
	r.Uniques = slices.DeleteFunc(r.Uniques, func(u desc.Unique) bool { return u.Index == index.OID })
	if err := x.rewrite(old, r, nil, nil); err != nil {
		return err
	}
	if err := x.forgetIndex(old, index.OID); err != nil {
		return err
	}
	return x.Writer.Delete(x.Context, index) // its storage was the rows' own, which the rewrite has dropped
}
