// Package partition routes rows to the partitions of a table. A Scheme holds the bounds of one table's partitions.
//
// Bounds and rows are compared as bytes, in the encoding of index keys (types/keycodec). The order is thus that of the key's
// operator class, and a lookup is a binary search.
//
// Invariants:
//
//	P1  No row fits two partitions. Code that adds a partition must call Overlap first.
//	P2  A Scheme is immutable, and is valid for one version of the table's descriptor. So code that removes a
//	    partition must change the table's descriptor first, and code that adds one must change it last.
package partition

import (
	"bytes"
	"cmp"
	"maps"
	"runtime"
	"slices"
	"sort"
	"sync"
	"weak"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// Scheme holds the bounds of one partitioned table's partitions.
type Scheme struct {
	Def     *desc.PartitionDef
	Keys    []keycodec.Column
	Default types.OID // the default partition, or 0
	ranges  []span    // in order
	values  map[string]types.OID
	arrange func() (order []types.OID, places map[types.OID]int)
	hashes  []remainder
	moduli  []uint64 // of hashes, each once, in order
}

type span struct {
	low, high []byte // high excluded
	partition types.OID
}

type remainder struct {
	modulus, remainder uint64
	partition          types.OID
}

func (r remainder) compare(other remainder) int {
	return cmp.Or(cmp.Compare(r.modulus, other.modulus), cmp.Compare(r.remainder, other.remainder))
}

type key struct{ types.OID }

// Of returns the scheme of a partitioned table in catalog c. The caller's descriptor may be from an earlier catalog.
func Of(c catalog.Snapshot, table *desc.Relation) *Scheme {
	return c.MemoLocal(key{table.OID}, func() any {
		table := cmp.Or(c.Relation(table.OID), table)
		if s, ok := schemes.Load(weak.Make(table)); ok {
			return s
		}
		s, lasts := schemeOf(c, table)
		if lasts {
			remember(table, s)
		}
		return s
	}).(*Scheme)
}

type leavingKey struct{ types.OID }

// WithLeaving returns a table's scheme including the partition that is being detached, whose bounds apply until that finishes.
func WithLeaving(c catalog.Snapshot, table *desc.Relation) *Scheme {
	if table.Leaving == 0 {
		return Of(c, table)
	}
	return c.MemoLocal(leavingKey{table.OID}, func() any {
		whole := *cmp.Or(c.Relation(table.OID), table)
		whole.Children = whole.ChildrenWithDetaching()
		s, _ := schemeOf(c, &whole)
		return s
	}).(*Scheme)
}

// schemes caches the schemes by table descriptor (weak.Pointer[desc.Relation]), so that unrelated catalog changes do not
// rebuild them.
var schemes sync.Map

func remember(table *desc.Relation, s *Scheme) {
	named := weak.Make(table)
	if _, known := schemes.LoadOrStore(named, s); !known {
		runtime.AddCleanup(table, func(named weak.Pointer[desc.Relation]) { schemes.Delete(named) }, named)
	}
}

// Grown records that a table has gained a partition; was and is are its old and new descriptors. It derives the new scheme from
// the old one, so that adding thousands of partitions does not take quadratic time.
func Grown(was, is, partition *desc.Relation) {
	known, ok := schemes.Load(weak.Make(was))
	if !ok || partition.Bound == nil {
		return
	}
	old := known.(*Scheme)
	schemes.Delete(weak.Make(was)) // a transaction keeps all the descriptors that it has written
	s := &Scheme{Def: is.Partition, Keys: old.Keys, Default: old.Default, values: maps.Clone(old.values), hashes: slices.Clone(old.hashes)}
	if s.add(partition.OID, partition.Bound); len(s.ranges) == 0 {
		s.ranges = old.ranges
	} else {
		at := old.behind(s.ranges[0].low)
		s.ranges = slices.Concat(old.ranges[:at], s.ranges, old.ranges[at:])
	}
	s.finish()
	remember(is, s)
}

// schemeOf builds the scheme of a table. lasts reports that it depends on nothing else in this state of the catalog.
func schemeOf(c catalog.Snapshot, table *desc.Relation) (s *Scheme, lasts bool) {
	s, lasts = &Scheme{Def: table.Partition, values: map[string]types.OID{}}, true
	for _, k := range s.Def.Keys {
		s.Keys = append(s.Keys, keycodec.Column{Type: c.Type(k.Type), Collation: k.Collation, As: c.Type(k.As)})
		lasts = lasts && k.Type < desc.FirstUser && k.As < desc.FirstUser
	}
	for _, oid := range table.Children {
		if p := c.Relation(oid); p != nil && p.Bound != nil {
			s.add(oid, p.Bound)
		} else {
			lasts = false
		}
	}
	slices.SortFunc(s.ranges, func(a, b span) int { return bytes.Compare(a.low, b.low) })
	s.finish()
	return s, lasts
}

// finish completes a scheme that has all its bounds, with its ranges in order.
func (s *Scheme) finish() {
	slices.SortFunc(s.hashes, remainder.compare)
	for _, h := range s.hashes {
		if n := len(s.moduli); n == 0 || s.moduli[n-1] != h.modulus {
			s.moduli = append(s.moduli, h.modulus)
		}
	}
	s.arrange = sync.OnceValues(s.arranged)
}

// Ranges are the partitions of a table by ranges, in their order.
func (s *Scheme) Ranges() []types.OID {
	list := make([]types.OID, len(s.ranges))
	for i, r := range s.ranges {
		list[i] = r.partition
	}
	return list
}

func (s *Scheme) add(oid types.OID, b *desc.PartitionBound) {
	switch {
	case b.Default:
		s.Default = oid
	case b.Modulus > 0:
		s.hashes = append(s.hashes, remainder{uint64(b.Modulus), uint64(b.Remainder), oid})
	case b.From != nil:
		s.ranges = append(s.ranges, span{s.edge(b.From), s.edge(b.To), oid})
	default:
		for _, v := range b.Values {
			s.values[string(s.edge([]desc.Datum{v}))] = oid
		}
	}
}

// edge encodes a range bound. Values after MINVALUE or MAXVALUE are ignored.
func (s *Scheme) edge(list []desc.Datum) []byte {
	var out []byte
	for i, d := range list {
		switch {
		case d.Edge < 0:
			return out // before every key that begins so
		case d.Edge > 0:
			return append(out, 0xff)
		case d.Null:
			out = keycodec.AppendNull(out, s.Keys[i])
			continue
		}
		v := vector.New(s.Keys[i].Type, 1)
		v.DecodeDatum(0, d.Value)
		out = keycodec.Append(out, s.Keys[i], v, 0)
	}
	return out
}

// Find is the partition of a row by the values of its key, 0 if there is none. hash is the
// row's, for HASH.
func (s *Scheme) Find(keys []*vector.Vector, i int, hash func() (uint64, error)) (types.OID, error) {
	if s.Def.Strategy == 'h' {
		h, err := hash()
		if err != nil {
			return 0, err
		}
		return s.hashed(h), nil
	}
	var form []byte
	for k, v := range keys {
		if v.Null(i) && s.Def.Strategy == 'r' {
			return s.Default, nil // no range has nulls
		}
		form = keycodec.Append(form, s.Keys[k], v, i)
	}
	if s.Def.Strategy == 'l' {
		if oid, ok := s.values[string(form)]; ok {
			return oid, nil
		}
		return s.Default, nil
	}
	if at := s.behind(form); at < len(s.ranges) && bytes.Compare(s.ranges[at].low, form) <= 0 {
		return s.ranges[at].partition, nil
	}
	return s.Default, nil
}

// behind returns the index of the first range whose upper bound is above a key.
func (s *Scheme) behind(form []byte) int {
	return sort.Search(len(s.ranges), func(k int) bool { return bytes.Compare(s.ranges[k].high, form) > 0 })
}

// hashed is the partition by HASH of a row with a hash, 0 if there is none.
func (s *Scheme) hashed(hash uint64) types.OID {
	for _, m := range s.moduli {
		if at, ok := slices.BinarySearchFunc(s.hashes, remainder{modulus: m, remainder: hash % m}, remainder.compare); ok {
			return s.hashes[at].partition
		}
	}
	return 0
}

// Overlap returns a partition that overlaps a new bound, or 0. empty reports a range that can hold no row.
func (s *Scheme) Overlap(b *desc.PartitionBound) (with types.OID, empty bool) {
	if b.Default {
		return s.Default, false
	}
	for _, h := range s.hashes {
		small, large := min(h.modulus, uint64(b.Modulus)), max(h.modulus, uint64(b.Modulus))
		if large%small == 0 && h.remainder%small == uint64(b.Remainder)%small {
			return h.partition, false
		}
	}
	for _, v := range b.Values {
		if oid, ok := s.values[string(s.edge([]desc.Datum{v}))]; ok {
			return oid, false
		}
	}
	if b.From == nil {
		return 0, false
	}
	low, high := s.edge(b.From), s.edge(b.To)
	if bytes.Compare(low, high) >= 0 {
		return 0, true
	}
	if at := s.behind(low); at < len(s.ranges) && bytes.Compare(s.ranges[at].low, high) < 0 {
		return s.ranges[at].partition, false
	}
	return 0, false
}

// Order lists the partitions in the order of their bounds, the default one last. It must not be changed.
func (s *Scheme) Order() []types.OID {
	order, _ := s.arrange()
	return order
}

// Position returns the OID of a table's root, and then the place of each level in the Order of its parent.
func Position(c catalog.Snapshot, table *desc.Relation) []int {
	if table.Bound == nil {
		return []int{int(table.OID)}
	}
	parent := c.Relation(table.Parents[0])
	_, places := Of(c, parent).arrange()
	return append(Position(c, parent), places[table.OID])
}

// arranged returns the partitions in bound order, and the index of each.
func (s *Scheme) arranged() (order []types.OID, places map[types.OID]int) {
	places = map[types.OID]int{}
	add := func(oid types.OID) {
		if _, there := places[oid]; !there && oid != 0 {
			places[oid] = len(order)
			order = append(order, oid)
		}
	}
	for _, r := range s.ranges {
		add(r.partition)
	}
	for _, form := range slices.Sorted(maps.Keys(s.values)) {
		add(s.values[form])
	}
	for _, h := range s.hashes {
		add(h.partition)
	}
	add(s.Default)
	return order, places
}

// Moduli returns the distinct moduli of the hash partitions, in order.
func (s *Scheme) Moduli() []int32 {
	return sliceutil.Map(s.moduli, func(m uint64) int32 { return int32(m) })
}

// HashSeed is the seed for hashing each value of a key (PostgreSQL's HASH_PARTITION_SEED).
const HashSeed int64 = 0x7A5B22367996DCFD

// Combine adds the hash of a non-null value to the total of the previous ones, which starts at 0.
func Combine(total uint64, hash int64) uint64 {
	return total ^ (uint64(hash) + 0x49a0f4dd15e5a8e3 + total<<54 + total>>7)
}
