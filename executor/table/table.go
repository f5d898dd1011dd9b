// Package table maps a relation's descriptors to its storage format: it encodes and decodes rows, storage keys and
// index entries. It also has what scans and writers share: partition routing, out-of-line values, exclusion checks and
// the recheck of concurrently updated rows.
//
// A row is stored under the key storage prefix · row key. The row key is the encoded primary key (keycodec), or the row
// number in 8 bytes for a table that has no primary key or is kept in insertion order. A row keeps its number when it
// is updated. After its primary key was dropped, a table has opaque keys until it is rewritten: existing rows keep
// theirs, and new ones get newRowMark and their number. Each kind of index encodes its own entries (package index,
// docs/format/index.md).
//
// A row that grows too long has its largest values moved to the table's overflow storage, as by TOAST; primary key
// columns always stay in the row.
package table

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/index"
	"datapunk/index/brin"
	"datapunk/index/inverted"
	"datapunk/index/ranked"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/keycodec"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// Table is an opened table. It holds no transaction and may be shared.
type Table struct {
	Desc    *desc.Relation
	Types   []*types.Type // by column, dropped ones included
	Prefix  []byte
	Key     []KeyColumn // the columns of the row key; empty if that is the row number, or opaque
	Indexes []*Index    // the secondary indexes, including those being built
	Primary *Index      // the primary key if it is the row key, or nil
	// Deferred lists the columns whose out-of-line values are decoded as empty placeholders, to save fetching values
	// that the statement may never need (plan.Scan.Deferred).
	Deferred []int16

	codec     *rowcodec.Codec
	missing   []*vector.Vector // in their stored form
	rowTarget int
	dropped   []int // the positions of the dropped columns
	// stored is the result of AsStored. It is nil, like findType, unless a column has desc.Column.ShortRecords.
	stored   *Table
	findType func(types.OID) *types.Type
}

// KeyColumn is one key column: a column of the table, or an expression.
type KeyColumn struct {
	keycodec.Column
	Number int16       // the column number, or 0 for an expression
	Place  index.Place // where an index entry stores the column
	// Derived says what is stored in place of the column's values (see Deriver).
	Derived index.Derivation
}

// Index is an opened index.
type Index struct {
	index.Index
	Desc    *desc.Relation
	Prefix  []byte
	Keys    []KeyColumn
	Include []int16
	covered []*types.Type   // the types of Include
	Unique  bool            // unique and not deferrable, so that each key has one entry
	Derives bool            // Entry needs the keys that a Deriver computes
	Several bool            // a row may have many entries, as in an inverted index
	Ranked  *ranked.Index   // the embedded Index if it is a ranked index, such as HNSW or BM25; else nil
	Lists   *inverted.Lists // the embedded Index if it is a GIN index with posting lists; else nil
	// Deferrable is the deferrable constraint that the index enforces, or nil.
	Deferrable *desc.Unique
	// Excludes is the exclusion constraint that the index enforces, or nil.
	Excludes   *desc.Unique
	strategies []int // the strategy numbers of its operators
}

// SetEntry is Entry in place.
func (x *Index) SetEntry(e *index.Entry, keys, cols []*vector.Vector, i int, rowKey []byte) {
	if setter, ok := x.Index.(index.EntrySetter); ok {
		setter.SetEntry(e, keys, cols, i, rowKey)
	} else {
		*e = x.Entry(*e, keys, cols, i, rowKey)
	}
}

// SummaryKeys returns the keys of a BRIN index.
func (x *Index) SummaryKeys() (keys []brin.Key) {
	for _, k := range x.Keys {
		keys = append(keys, brin.Key{Column: k.Column, Number: int(k.Number), Index: kv.StorageID(x.Desc.Storage)})
	}
	return keys
}

// Open prepares a table and its indexes for reading and writing.
func Open(rel *desc.Relation, catalog Catalog) (*Table, error) {
	t := &Table{Desc: rel, Prefix: kv.StoragePrefix(nil, kv.StorageID(rel.Storage)), rowTarget: rowTarget(rel.Options)}
	for i := range rel.Columns {
		c := &rel.Columns[i]
		if c.Dropped {
			t.dropped = append(t.dropped, i)
		}
		ct := catalog.Type(c.Type)
		if ct == nil {
			return nil, pgerr.Internal("column %s of %s has unknown type %d", c.Name, rel.Name, c.Type)
		}
		if t.Types = append(t.Types, ct); c.ShortRecords {
			t.findType = catalog.Type
		}
	}
	t.codec = rowcodec.New(t.Types)
	t.missing = make([]*vector.Vector, len(rel.Columns))
	for i := range rel.Columns {
		if c := &rel.Columns[i]; c.HasMissing && c.Missing != nil {
			v := vector.New(t.Types[i], 1)
			if _, ok := v.DecodeDatum(0, c.Missing); !ok {
				return nil, pgerr.New(pgerr.DataCorrupted, "missing value of a column is corrupt")
			}
			v.Const = true
			t.missing[i] = v
		}
	}
	for _, oid := range rel.Indexes {
		x := catalog.Relation(oid)
		if x == nil {
			return nil, pgerr.Internal("index %d of %s is gone", oid, rel.Name)
		}
		i, err := openIndex(x, rel.ExclusionConstraint(oid), catalog)
		if err != nil {
			return nil, err
		}
		for _, n := range i.Include {
			i.covered = append(i.covered, t.Types[n-1])
		}
		for k := range rel.Uniques {
			if u := &rel.Uniques[k]; u.Index == oid && u.Deferrable {
				i.Deferrable = u
			}
		}
		if oid == rel.Primary {
			t.Key, t.Primary = i.Keys, i
			continue
		}
		t.Indexes = append(t.Indexes, i)
	}
	if t.findType != nil {
		t.stored = new(*t)
	}
	return t, nil
}

// OpenRanked opens a ranked index, such as HNSW or BM25, without its table. It returns nil for any other relation.
func OpenRanked(x *desc.Relation, catalog Catalog) (*ranked.Index, error) {
	if x == nil || x.Index == nil || access.Ranked(x.Index.Method) == nil {
		return nil, nil
	}
	i, err := openIndex(x, nil, catalog)
	if err != nil {
		return nil, err
	}
	return i.Ranked, nil
}

func openIndex(x *desc.Relation, excludes *desc.Unique, catalog Catalog) (*Index, error) {
	i := &Index{Desc: x, Prefix: kv.StoragePrefix(nil, kv.StorageID(x.Storage)), Include: x.Index.Include, Unique: x.Index.Unique && x.Index.Immediate, Excludes: excludes,
		Derives: x.Index.HasDerivedKey(), Several: access.Ability(x.Index).Several}
	keys := make([]index.Key, len(x.Index.Keys))
	for n, k := range x.Index.Keys {
		t, as := catalog.Type(k.Type), (*types.Type)(nil)
		if t == nil {
			return nil, pgerr.Internal("index %s has a key of unknown type %d", x.Name, k.Type)
		}
		if k.As != 0 {
			as = catalog.Type(k.As)
		}
		keys[n] = access.Key(x.Index, n, t, as)
		i.Keys = append(i.Keys, KeyColumn{Column: keys[n].Column, Number: k.Column, Derived: keys[n].Derived})
		if excludes != nil {
			class := cmp.Or(k.OpClass, system.OperatorClass(system.AccessMethod(x.Index.Method), t, ""))
			i.strategies = append(i.strategies, system.StrategyIn(catalog, class, excludes.Operators[n]))
		}
	}
	i.Index = access.Open(x, keys, excludes != nil)
	i.Ranked, _ = i.Index.(*ranked.Index)
	i.Lists, _ = i.Index.(*inverted.Lists)
	for n := range i.Keys {
		i.Keys[n].Place = i.Place(n)
	}
	return i, nil
}

// Missing returns the value of a column in rows that were written before it was added, or nil for null.
func (t *Table) Missing(number int16) *vector.Vector {
	m := t.missing[number-1]
	if m == nil || t.stored == nil {
		return m
	}
	v := vector.New(m.Type, 1)
	v.Set(0, m, 0)
	if t.adapt(number, v, 0) != nil {
		return m // it is corrupt, which reading a row reports
	}
	return v
}

// Row allocates vectors for one row, and returns them with their column numbers.
func (t *Table) Row() ([]*vector.Vector, []int16) {
	values, numbers := make([]*vector.Vector, len(t.Types)), make([]int16, len(t.Types))
	for i, typ := range t.Types {
		values[i], numbers[i] = vector.New(typ, 1), int16(i+1)
	}
	return values, numbers
}

// newRowMark is the first byte of the row key of a new row in a table whose primary key was dropped
// (desc.Relation.OpaqueKeys); the row number follows. It sorts after the first byte of every encoded primary key, so
// new keys cannot collide with those that the older rows keep.
const newRowMark = 0x02

// RowKey appends the row key of a new row i to dst. cols is indexed by column number, and number is the row number.
func (t *Table) RowKey(dst []byte, cols []*vector.Vector, i int, number uint64) []byte {
	if len(t.Key) == 0 {
		if t.Desc.OpaqueKeys {
			dst = append(dst, newRowMark)
		}
		return binary.BigEndian.AppendUint64(dst, number)
	}
	for _, k := range t.Key {
		dst = keycodec.Append(dst, k.Column, cols[k.Number-1], i)
	}
	return dst
}

// KeyOfVersion appends to dst the row key of an updated row, whose previous version has the row key stored. It is like
// RowKey, except that a row keeps its old key in a table whose primary key was dropped.
func (t *Table) KeyOfVersion(dst, stored []byte, cols []*vector.Vector, i int, number uint64) []byte {
	if len(t.Key) == 0 && t.Desc.OpaqueKeys {
		return append(dst, stored...)
	}
	return t.RowKey(dst, cols, i, number)
}

// Patchable reports whether a stored row can be updated by Patch. If not, Encode would change other columns too: those that were
// added or dropped since, or composite values that are older than their type.
func (t *Table) Patchable(row []byte) bool {
	return t.stored == nil && t.codec.Patchable(row, t.dropped)
}

// Patch is Encode for a row that differs from the patchable row old only in the given columns. It reads no other.
func (t *Table) Patch(buffer []byte, h rowcodec.Header, old []byte, numbers []int16, cols []*vector.Vector, i int) ([]byte, error) {
	row, ok := t.codec.Patch(buffer, h, old, numbers, cols, i)
	if !ok {
		return nil, t.corruptRow()
	}
	return row, nil
}

// Decode reads columns of a row by number into row i of out; a negative number is
// a system column. Large values are fetched from the reader.
func (t *Table) Decode(from kv.OverflowReader, row []byte, numbers []int16, out []*vector.Vector, i int) error {
	for k, n := range numbers {
		v := out[k]
		if n < 0 {
			if err := t.system(row, n, v, i); err != nil {
				return err
			}
			continue
		}
		switch t.codec.Decode(row, int(n)-1, v, i) {
		case rowcodec.Missing:
			if m := t.missing[n-1]; m != nil {
				v.Set(i, m, 0)
			} else {
				v.SetNull(i)
			}
		case rowcodec.External:
			if err := t.decodeExternal(from, row, n, v, i); err != nil {
				return err
			}
		case rowcodec.Corrupt:
			return t.corruptRow()
		}
		if t.stored != nil {
			if err := t.adapt(n, v, i); err != nil {
				return err
			}
		}
	}
	return nil
}

// DecodeRows reads the given columns of the rows that sel names into out, column by column.
func (t *Table) DecodeRows(from kv.OverflowReader, rows [][]byte, sel []int32, numbers []int16,
	out []*vector.Vector) error {
	var rest []int32
	for k, n := range numbers {
		rest = rest[:0]
		if n < 0 || t.stored != nil && t.Desc.Columns[n-1].ShortRecords {
			rest = append(rest, sel...)
		} else {
			rest = t.codec.DecodeColumn(rows, sel, int(n)-1, out[k], rest)
		}
		values := t.batchReader(from, rows, rest, n)
		for _, i := range rest {
			if err := t.Decode(values, rows[i], numbers[k:k+1], out[k:k+1], int(i)); err != nil {
				return err
			}
		}
	}
	return nil
}

// perBlock is the number of rows per block in a ctid. There are no heap blocks here, so a row's ctid is simulated by
// splitting its row number into a block number and an offset.
const perBlock = 200

// CTID returns the ctid that stands for a row number.
func CTID(number uint64) int64 {
	n := max(number, 1) - 1
	return int64(n/perBlock)<<16 | int64(n%perBlock+1)
}

// RowFrom returns the first row number whose ctid is at least ctid, or greater than it if behind is true.
func RowFrom(ctid int64, behind bool) uint64 {
	block, row := uint64(ctid)>>16, uint64(ctid)&(1<<16-1)
	if behind {
		row++
	}
	return block*perBlock + min(max(row, 1), perBlock+1)
}

// IsKey reports whether an index is unique, or keeps a key WITHOUT OVERLAPS.
func (x *Index) IsKey() bool { return x.Unique || x.Excludes != nil && x.Excludes.Period }

// SameKeys reports whether two versions of a row agree in the columns of all unique secondary indexes, so that the
// change does not conflict with FOR KEY SHARE. The caller has found both under the same primary key.
func (t *Table) SameKeys(from kv.OverflowReader, a, b []byte) (bool, error) {
	for _, x := range t.Indexes {
		if !x.IsKey() {
			continue
		}
		for _, k := range x.Keys {
			if k.Number == 0 {
				return false, nil
			}
			old, now := vector.New(k.Type, 1), vector.New(k.Type, 1)
			if err := errors.Join(t.Decode(from, a, []int16{k.Number}, []*vector.Vector{old}, 0), t.Decode(from, b, []int16{k.Number}, []*vector.Vector{now}, 0)); err != nil {
				return false, err
			}
			if old.Null(0) != now.Null(0) || !old.Null(0) && !bytes.Equal(vector.AppendDatum(nil, old, 0), vector.AppendDatum(nil, now, 0)) {
				return false, nil
			}
		}
	}
	return true, nil
}

// system decodes a system column, such as ctid or xmin.
func (t *Table) system(row []byte, number int16, v *vector.Vector, i int) error {
	h, ok := rowcodec.ReadHeader(row)
	if !ok {
		return t.corruptRow()
	}
	out := vector.Of[int64](v)
	switch number {
	case -1: // ctid: 200 rows to a block, numbered from 1
		out[i] = CTID(h.Number)
	case -2:
		out[i] = int64(h.XMin)
	case -6:
		out[i] = int64(t.Desc.OID)
	default: // cmin, xmax, cmax
		out[i] = 0
	}
	return nil
}

// Locate sets the key of a row's entry e to the one under which it is stored. The two differ only for an entry that is
// older than the deferrable constraint of its index (desc.IndexDef.BareKeys). get reads a key of the index.
func (x *Index) Locate(ctx context.Context, e *index.Entry,
	get func(context.Context, []byte) (value []byte, found bool, err error)) error {
	if !x.Desc.Index.BareKeys {
		return nil
	}
	value, found, err := get(ctx, e.Key[:e.Bare:e.Bare])
	if err != nil || !found {
		return err
	}
	owner, _, ok := index.RowKeyOf(value)
	if !ok {
		return kv.ErrCorrupt
	}
	if bytes.Equal(owner, e.Key[e.Bare:]) {
		e.Key = e.Key[:e.Bare]
	}
	return nil
}

// HasNull reports whether any key column of an entry is null.
func (x *Index) HasNull(key []byte) bool {
	from, to := keycodec.NotNull()
	key = key[len(x.Prefix):]
	for _, k := range x.Keys {
		if len(key) == 0 || key[0] < from || key[0] >= to {
			return true
		}
		var ok bool
		if key, ok = keycodec.Skip(key, k.Column); !ok {
			return false
		}
	}
	return false
}

// KeyValues decodes the key columns of an entry, or of a row's key if value is nil. ok is false if one is null or
// cannot be decoded.
func (x *Index) KeyValues(key, value []byte) (values []*vector.Vector, ok bool) {
	if len(key) < len(x.Prefix) {
		return nil, false
	}
	for _, k := range x.Keys {
		values = append(values, vector.New(k.Type, 1))
	}
	_, covered, _ := index.RowKeyOf(value)
	return values, x.entryKeys(key, covered, values) == nil && !slices.ContainsFunc(values, func(v *vector.Vector) bool { return v.Null(0) })
}
