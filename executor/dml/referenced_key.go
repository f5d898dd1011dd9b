package dml

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/executor/tally"
	"datapunk/index"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// referencedKey maps the values of a foreign key to a storage key in the referenced unique index. For a partitioned
// table, that is the index of the partition that would hold the row.
type referencedKey struct {
	env       *op.Env
	catalog   Catalog
	def       *desc.ForeignKey
	table     *desc.Relation
	route     *table.Route // nil unless the table is partitioned
	indexes   map[types.OID]*referencedIndex
	lastIndex *referencedIndex // the index of the last key that find returned
	key       []byte           // that key
	row       []*vector.Vector // the buffer of findOnce; nil while that runs, since a cast may run the same statement
}

// referencedIndex is the referenced unique index of one table or partition.
type referencedIndex struct {
	index   *table.Index
	prefix  []byte
	rows    []byte  // the key prefix of the table's rows
	numbers []int16 // the numbers of the referenced columns in this table
	filled  uint64  // the later of the Since of the table and of the index
	tally   tally.Relation
}

func newReferencedKey(env *op.Env, catalog Catalog, def *desc.ForeignKey) (*referencedKey, error) {
	k := &referencedKey{env: env, catalog: catalog, def: def, table: catalog.Relation(def.Target), indexes: map[types.OID]*referencedIndex{}}
	if k.table == nil {
		return nil, pgerr.Internal("foreign key %s points to relation %d, which is gone", def.Name, def.Target)
	}
	if k.table.Partition == nil {
		return k, nil
	}
	var err error
	if k.route, err = table.NewRoute(catalog, k.table, env.Env, env.Session.Stored); err == nil {
		k.route.SkipDetaching = true // no new row may reference a partition that is being detached
	}
	return k, err
}

// errReplaced reports that the referenced table changed before it was locked, and that the referencedKey has been
// reinitialized.
var errReplaced = errors.New("dml: the target of a foreign key has changed")

// lock locks the referenced table, one of its partitions or an index. A row lock is a lock on a storage key, so it
// protects the row only while no rewrite or REINDEX changes that key. If one has committed since the statement began,
// lock returns errReplaced.
func (k *referencedKey) lock(r *desc.Relation) error {
	now, err := k.env.Session.LockReferenced(r.OID)
	if err != nil || now.Relation(r.OID) == r {
		return err
	}
	fresh, err := newReferencedKey(k.env, now, k.def)
	if err != nil {
		return err
	}
	*k = *fresh
	return errReplaced
}

// find returns the storage key at which the referenced unique index would hold the given foreign key values. It does
// not read that key. It returns nil if no row can have the values, for example because no partition accepts them.
// The key is valid until the next call.
func (k *referencedKey) find(vals []*vector.Vector) ([]byte, error) {
	for {
		key, err := k.findOnce(vals)
		if err != errReplaced {
			return key, err
		}
		if err := k.env.Interrupt(); err != nil {
			return nil, err
		}
	}
}

func (k *referencedKey) findOnce(vals []*vector.Vector) ([]byte, error) {
	if err := k.lock(k.table); err != nil {
		return nil, err
	}
	row := k.row
	if k.row = nil; len(row) != len(k.table.Columns) {
		row = make([]*vector.Vector, len(k.table.Columns))
	}
	for i, n := range k.def.Keys {
		v, err := k.convert(vals[i], k.catalog.Type(k.table.Columns[n-1].Type))
		if v == nil || err != nil {
			return nil, err
		}
		row[n-1] = v
	}
	in := k.table
	if k.route != nil {
		leaf, _, err := k.route.Find(row, 0)
		if err != nil || leaf == nil {
			return nil, err
		}
		if err := k.lock(leaf); err != nil {
			return nil, err
		}
		in = leaf
	}
	p, err := k.openIndex(in)
	if err != nil {
		return nil, err
	}
	if p.index.Desc.OID != in.Primary {
		if err := k.lock(p.index.Desc); err != nil {
			return nil, err
		}
	}
	k.lastIndex = p
	key := append(k.key[:0], p.prefix...)
	for _, c := range p.index.Keys {
		key = keycodec.Append(key, c.Column, row[k.def.Keys[slices.Index(p.numbers, c.Number)]-1], 0)
	}
	clear(row)
	k.key, k.row = key, row
	return key, nil
}

// lockKey locks a key that find has just returned FOR KEY SHARE. For an entry of a secondary index it first locks the
// row, in the same order as writers, so that the check conflicts with SELECT FOR UPDATE.
func (k *referencedKey) lockKey(key []byte, wait kv.Wait) error {
	ctx, txn := k.env.Context, k.env.Txn
	if !bytes.HasPrefix(key, k.lastIndex.rows) {
		entry, err := txn.Latest(ctx, key)
		if err == nil && entry.Found {
			err = txn.LockRow(ctx, k.rowKey(key, entry.Value), kv.KeyShare, wait)
		}
		if err != nil {
			return err
		}
	}
	return txn.LockRow(ctx, key, kv.KeyShare, wait)
}

// rowKey returns the storage key of the row, given a key that find has just returned and its value.
func (k *referencedKey) rowKey(key, value []byte) []byte {
	if bytes.HasPrefix(key, k.lastIndex.rows) {
		return key
	}
	row, _, _ := index.RowKeyOf(value)
	return slices.Concat(k.lastIndex.rows, row)
}

// count records a lookup in the statistics of the last key's index.
func (k *referencedKey) count(found bool) {
	if k.def.Period { // its queries count themselves
		return
	}
	c := k.lastIndex.tally.Now()
	if c.Scans++; found {
		c.Read++
		c.Fetched++
	}
}

// openIndex returns the referenced index of the referenced table or of one of its partitions.
func (k *referencedKey) openIndex(in *desc.Relation) (*referencedIndex, error) {
	if have := k.indexes[in.OID]; have != nil {
		return have, nil
	}
	t, err := table.Open(in, k.catalog)
	if err != nil {
		return nil, err
	}
	p := &referencedIndex{rows: t.Prefix}
	for _, oid := range in.Indexes {
		for at := oid; at != 0 && p.index == nil; at = k.catalog.Relation(at).Index.Parent {
			if at != k.def.Index {
				continue
			}
			if oid == in.Primary {
				p.index, p.prefix = t.Primary, t.Prefix
				break
			}
			p.index = t.Indexes[slices.IndexFunc(t.Indexes, func(x *table.Index) bool { return x.Desc.OID == oid })]
			p.prefix = p.index.Prefix
		}
	}
	if p.index == nil {
		return nil, pgerr.Internal("foreign key %s has lost its index", k.def.Name)
	}
	p.filled = max(in.Since, p.index.Desc.Since)
	p.tally = k.env.Tally.Of(p.index.Desc.OID)
	for _, n := range k.def.Keys {
		number, _ := in.Column(k.table.Columns[n-1].Name)
		p.numbers = append(p.numbers, number)
	}
	k.indexes[in.OID] = p
	return p, nil
}

// convert returns a referencing value in the referenced column's type, or nil if no value of that type equals it.
// A user-defined cast runs as the owner of the target, as in PostgreSQL.
func (k *referencedKey) convert(v *vector.Vector, t *types.Type) (*vector.Vector, error) {
	if cast := table.UserCast(k.catalog, t, v.Type); cast != "" {
		value := vector.NewConst(v, 0)
		err := k.env.Runner.For(k.table.Owner, "SELECT $1"+cast, []*vector.Vector{value}, func(row []*vector.Vector, i int) error {
			value = vector.NewConst(row[0], i)
			return nil
		})
		if v = value; err != nil || v.Null(0) {
			return nil, err
		}
	}
	return convertBuiltin(k.env, v, t)
}

// convertBuiltin converts a vector to type t by a built-in cast.
func convertBuiltin(env *op.Env, v *vector.Vector, t *types.Type) (*vector.Vector, error) {
	from, to := v.Type.Root(), t.Root()
	if from == types.BPChar && to != types.BPChar {
		v = textConstant(strings.TrimRight(v.String(v.Index(0)), " "))
	}
	if from.Phys == to.Phys && (from == to || to != types.Timestamp && to != types.Timestamptz) {
		return v, nil
	}
	out, err := convertViaText(env, v, t)
	if err != nil {
		if e, ok := errors.AsType[*pgerr.Error](err); ok && e.Code == pgerr.NumericValueOutOfRange {
			err = nil
		}
		return nil, err
	}
	switch {
	case from == types.Float8 && to == types.Float4 || from == types.Float4 && to == types.Float8:
		// Compare the binary values, not their text: 0.1 as a real is not equal to 0.1 as a double precision.
		if single, double := vector.Of[float32], vector.Of[float64]; to == types.Float8 {
			double(out)[0] = float64(single(v)[v.Index(0)])
		} else if float64(single(out)[0]) != double(v)[v.Index(0)] {
			return nil, nil
		}
	case to == types.Date: // a timestamp equals a date only at midnight
		back, err := convertViaText(env, out, v.Type)
		if err != nil || !sameDatum(back, 0, v, v.Index(0)) {
			return nil, err
		}
	}
	return out, nil
}

func textConstant(value string) *vector.Vector {
	v := vector.New(types.Text, 1)
	v.SetString(0, value)
	v.Const = true
	return v
}

// convertViaText converts a value to another type through its text form.
func convertViaText(env *op.Env, v *vector.Vector, t *types.Type) (*vector.Vector, error) {
	out := vector.New(t, 1)
	if err := format.ParseText(env.Format, t.BaseType(), -1, string(format.AppendText(nil, env.Format, v, v.Index(0))), out, 0); err != nil {
		return nil, err
	}
	out.Const = true
	return out, nil
}
