package system

import (
	"encoding/binary"
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
	"datapunk/types/vector"
)

// Key is the value of a lookup: an OID or number, or a text.
type Key struct {
	Number int64
	Text   string
}

// OID is a numeric key as an OID.
func (k Key) OID() types.OID { return types.OID(k.Number) }

// search is a lookup: the values that some columns of a table must have.
type search struct {
	rel     *desc.Relation
	columns []int16
	keys    []*vector.Vector
}

// key returns the value that the current lookup wants in a column, if it restricts that column.
func (s *Source) key(column string) (Key, bool) {
	for i, n := range s.search.columns {
		if s.search.rel.Columns[n-1].Name == column {
			return keyOf(s.search.keys[i], 0), true
		}
	}
	return Key{}, false
}

// Schemas lists the schemas in which a lookup has to search for a relation, type or routine, in order of OID. column holds the
// schema of a row.
func (s *Source) Schemas(column, name string) []types.OID {
	if key, ok := s.key(column); ok {
		return []types.OID{key.OID()}
	}
	list := append(s.SchemasWith(name), types.PgCatalog, InformationSchema)
	slices.Sort(list)
	return slices.Compact(list)
}

// ExtraIndex describes a lookup for which PostgreSQL has no index on a system catalog, or returns nil. No catalog lists it.
func ExtraIndex(rel *desc.Relation) *desc.Relation {
	if rel.OID != desc.ClassConstraint {
		return nil
	}
	return &desc.Relation{Name: "pg_constraint_confrelid_index", Kind: desc.Index,
		Index: &desc.IndexDef{Table: rel.OID, Keys: []desc.IndexKey{{Column: rel.Number("confrelid"), Type: types.OIDOid}}}}
}

// Find returns a batch, and those of its rows in which columns equal keys. It may return extra rows (Y3), but not for a single
// column, so that the lookups for the elements of a list do not overlap. The batch has at least the columns in numbers, or all if
// that is nil.
func (c *Catalog) Find(snapshot catalog.Snapshot, relation *desc.Relation, numbers, columns []int16, keys []*vector.Vector) (*vector.Batch, []int32) {
	t := c.tables[shapeID{relation.OID, relation.Level}]
	s := &Source{snapshot, search{t.rel, columns, keys}}
	for i, n := range columns {
		name, key := t.rel.Columns[n-1].Name, keyOf(keys[i], 0)
		find, finds := t.Find[name], t.Finds[name]
		if find == nil || finds != nil && !finds(s, key) {
			continue
		}
		if numbers != nil && !slices.Contains(numbers, n) {
			numbers = append(slices.Clip(numbers), n)
		}
		r := t.newRows(numbers)
		find(r, s, key)
		rows := make([]int32, 0, r.n)
		for row := range r.n {
			if keyOf(r.cols[n-1], row) == key {
				rows = append(rows, int32(row))
			}
		}
		return r.batch(), rows
	}
	return c.findHashed(snapshot, t, columns, keys)
}

type hashKey struct {
	table   *table
	columns string
}

// findHashed searches the whole table through a hash index, which is built once for each snapshot.
func (c *Catalog) findHashed(snapshot catalog.Snapshot, t *table, columns []int16, keys []*vector.Vector) (*vector.Batch, []int32) {
	batch := c.Rows(snapshot, t.rel)
	var name [16]byte
	places := snapshot.Memo(hashKey{t, string(appendNumbers(name[:0], columns))}, func() any {
		m := make(map[string][]int32, batch.N)
		var form []byte
		for i := range batch.N {
			form = form[:0]
			for _, n := range columns {
				form = keyOf(batch.Cols[n-1], i).append(form)
			}
			m[string(form)] = append(m[string(form)], int32(i))
		}
		return m
	}).(map[string][]int32)
	var form [64]byte
	b := form[:0]
	for _, k := range keys {
		b = keyOf(k, 0).append(b)
	}
	return batch, places[string(b)]
}

func appendNumbers(b []byte, list []int16) []byte {
	for _, n := range list {
		b = append(b, byte(n))
	}
	return b
}

// append appends the key's encoding to b.
func (k Key) append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(k.Number))
	b = append(b, k.Text...)
	return append(b, 0)
}

// keyOf reads a value for a hash table.
func keyOf(v *vector.Vector, i int) Key {
	i = v.Index(i)
	switch v.Phys() {
	case types.Bool:
		if vector.Of[bool](v)[i] {
			return Key{Number: 1}
		}
	case types.Int16:
		return Key{Number: int64(vector.Of[int16](v)[i])}
	case types.Int32:
		return Key{Number: int64(vector.Of[int32](v)[i])}
	case types.Int64:
		return Key{Number: vector.Of[int64](v)[i]}
	case types.Float32:
		return Key{Number: int64(math.Float32bits(vector.Of[float32](v)[i]))}
	case types.Bytes:
		return Key{Text: v.String(i)}
	}
	return Key{}
}
