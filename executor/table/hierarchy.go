package table

import (
	"encoding/binary"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/vector"
)

// Hierarchy is a table with its partitions or inheritance children, all of whose rows a scan of the table returns. The
// storage prefix of a row's key identifies its table.
type Hierarchy struct {
	Named   *Table // the table that the statement names
	catalog Catalog
	members map[uint32]*Member
}

// Member is one table of a Hierarchy. It may have more columns than the named table, and other column numbers.
type Member struct {
	*Table
	numbers []int16 // its number for each column of the named table, 0 if dropped; nil if the layouts are the same
	columns int     // the number of the named table's columns
}

// OpenHierarchy returns the hierarchy of a table. Its members are opened on first use.
func OpenHierarchy(t *Table, c Catalog) *Hierarchy {
	named := &Member{Table: t, columns: len(t.Types)}
	return &Hierarchy{Named: t, catalog: c, members: map[uint32]*Member{t.Desc.Storage: named}}
}

// Of returns the member that stores the row with the given key.
func (f *Hierarchy) Of(key []byte) (*Member, error) {
	storage := binary.BigEndian.Uint32(key)
	if m := f.members[storage]; m != nil {
		return m, nil
	}
	if r := f.catalog.RelationByStorage(storage); r != nil {
		return f.Member(r)
	}
	return nil, pgerr.Internal("storage %d holds no rows of %s", storage, f.Named.Desc.Name)
}

// Member returns the member for a relation.
func (f *Hierarchy) Member(r *desc.Relation) (*Member, error) {
	if m := f.members[r.Storage]; m != nil {
		return m, nil
	}
	t, err := Open(r, f.catalog)
	if err != nil {
		return nil, err
	}
	m := &Member{Table: t, columns: len(f.Named.Types)}
	same := len(r.Columns) == len(f.Named.Desc.Columns)
	numbers := make([]int16, len(f.Named.Desc.Columns))
	for i := range numbers {
		if c := &f.Named.Desc.Columns[i]; !c.Dropped {
			numbers[i], _ = r.Column(c.Name)
			same = same && numbers[i] == int16(i+1)
		} else {
			same = same && r.Columns[i].Dropped
		}
	}
	if !same {
		m.numbers = numbers
	}
	f.members[r.Storage] = m
	return m, nil
}

// SameLayout reports whether the member has exactly the named table's columns, in the same order.
func (m *Member) SameLayout() bool { return m.numbers == nil }

// Number translates a column number of the named table to the member's. System columns keep theirs.
func (m *Member) Number(n int16) int16 {
	if m.numbers == nil || n <= 0 {
		return n
	}
	return m.numbers[n-1]
}

// FromNamed reorders the columns of row i from those of the table that the statement names to those of this partition
// or child table. The result shares the vectors of cols.
func (m *Member) FromNamed(cols []*vector.Vector, i int) []*vector.Vector {
	if m.numbers == nil {
		return cols
	}
	out := make([]*vector.Vector, len(m.Types))
	for n, at := range m.numbers {
		if at > 0 {
			out[at-1] = cols[n]
		}
	}
	for n := range out {
		if out[n] == nil { // dropped, or not in the named table
			out[n] = vector.New(m.Types[n], i+1)
			out[n].SetNull(i)
		}
	}
	return out
}

// ToNamed reorders the columns of this partition or child table to those of the table that the statement names. The
// result shares the vectors of cols.
func (m *Member) ToNamed(cols []*vector.Vector) []*vector.Vector {
	if m.numbers == nil {
		return cols
	}
	out := make([]*vector.Vector, m.columns)
	for n, at := range m.numbers {
		if at > 0 {
			out[n] = cols[at-1]
		} else {
			out[n] = vector.NullConst(types.BoolType)
		}
	}
	return out
}

// DecodeAll reads all columns of a row.
func (m *Member) DecodeAll(from kv.OverflowReader, row []byte) ([]*vector.Vector, error) {
	cols, numbers := make([]*vector.Vector, len(m.Types)), make([]int16, len(m.Types))
	for i, t := range m.Types {
		cols[i], numbers[i] = vector.New(t, 1), int16(i+1)
	}
	return cols, m.Decode(from, row, numbers, cols, 0)
}

// MovedPartitionError returns a serialization failure if a concurrent update has moved the row under key to another
// partition, and otherwise nil. moved is the new key from the row's tombstone.
func MovedPartitionError(key, moved []byte) error {
	if moved == nil || binary.BigEndian.Uint32(key) == binary.BigEndian.Uint32(moved) {
		return nil
	}
	return pgerr.New(pgerr.TRSerializationFailure, "tuple to be locked was already moved to another partition due to concurrent update")
}

// Catalog is the catalog snapshot in which tables are opened.
type Catalog = catalog.Snapshot
