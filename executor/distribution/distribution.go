// Package distribution derives the placement of tables and indexes from their definitions (decision 057).
//
// A distributed table is hash-partitioned: its distribution column hashes to a bucket, and each shard owns a range of
// buckets. Storage parameters record the distribution, so dumps preserve it. Each storage gets a placement.Rule, which
// finds the bucket in an encoded key; the placement.Map holds the rules.
//
// Invariants:
//
//	D1  If a table's storage has a rule, the storages of its indexes have rules in the same colocation.
//	D2  In a distributed table without a primary key, a row's number modulo placement.Buckets is its bucket.
//	D3  A partition has the Spec of its parent.
//	D4  Equal values have the same bucket in all tables of a colocation.
package distribution

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

// These are the storage parameters in which a table's distribution (Spec) is recorded.
const (
	ColumnParameter     = "datapunk.distribution_column"
	ColocationParameter = "datapunk.colocation"
	ShardsParameter     = "datapunk.shard_count"
	ReferenceParameter  = "datapunk.reference"
)

// These defaults apply to a distributed table that does not specify its colocation or its number of shards.
const (
	DefaultColocation = "default"
	DefaultShards     = 32
)

// Extension names the extension that a database must have before its tables can be distributed. Installing it takes a
// superuser, so no one else can start storing tables outside the meta group (the cluster's default Raft group).
const Extension = "citus"

// Spec describes how a table is distributed. It is zero for an ordinary table.
type Spec struct {
	Column string
	// Colocation names a set of tables that are sharded alike, so that rows with equal distribution values are stored
	// together. Two tables are co-located if Colocation and Shards are equal, and their distribution columns have the
	// same HashType.
	Colocation string
	Shards     int // the initial number of shards; splits may add more
	// Reference marks a reference table. It is not sharded, but kept in the meta group, the Raft group of which every
	// node has a replica.
	Reference bool
}

// SpecOf reads a table's storage parameters.
func SpecOf(r *desc.Relation) Spec {
	get := func(name string) string { return partition.Parameter(r.Options, name) }
	s := Spec{Column: get(ColumnParameter), Reference: slices.Contains([]string{"true", "on", "yes", "1"}, strings.ToLower(get(ReferenceParameter)))}
	if s.Column != "" {
		shards, _ := strconv.ParseFloat(get(ShardsParameter), 64) // the binder has checked it
		s.Colocation, s.Shards = cmp.Or(get(ColocationParameter), DefaultColocation), cmp.Or(int(math.RoundToEven(shards)), DefaultShards)
	}
	return s
}

// IsParameter reports whether a name, or name=value, belongs to a Spec.
func IsParameter(option string) bool {
	name, _, _ := strings.Cut(option, "=")
	return name == ColumnParameter || name == ColocationParameter || name == ShardsParameter || name == ReferenceParameter
}

// Apply returns options with the distribution parameters replaced by those of s.
func (s Spec) Apply(options []string) (out []string) {
	out = sliceutil.Filter(options, func(o string) bool { return !IsParameter(o) })
	if s.Column != "" {
		out = append(out, ColumnParameter+"="+s.Column, ColocationParameter+"="+s.Colocation, ShardsParameter+"="+strconv.Itoa(s.Shards))
	}
	if s.Reference {
		out = append(out, ReferenceParameter+"=on")
	}
	return out
}

// Of returns the distribution column and the colocation ID of a table. ok is true only if all its rows, including those
// of its partitions, are sharded by the hash of that column's value.
func Of(m *placement.Map, rel *desc.Relation) (column int16, colocation uint32, ok bool) {
	rule := m.Rule(kv.StorageID(rel.Storage))
	if !byValue(rule) || rel.Partition == nil && len(rel.Children) > 0 {
		return 0, 0, false
	}
	column, _ = rel.Column(SpecOf(rel).Column)
	return column, rule.Colocation, column != 0
}

// IndexFollowsRows reports whether a table has a placement rule, and each entry of the index is stored in the same
// shard as the row that it points to.
func IndexFollowsRows(m *placement.Map, table, index *desc.Relation) bool {
	rows, entries := m.Rule(kv.StorageID(table.Storage)), m.Rule(kv.StorageID(index.Storage))
	return rows != nil && (rows == entries || rows.Method == placement.Whole || byValue(rows) && byValue(entries) && entries.Partitions == nil)
}

func byValue(r *placement.Rule) bool {
	return r != nil && (r.Method == placement.ByColumn || r.Method == placement.ByRowNumber)
}

// MapOf returns the map from tables and indexes to Raft groups that a kv.Txn or a kv.DB sees. It returns nil for a
// store that is not divided into Raft groups.
func MapOf(store any) *placement.Map {
	type mapped interface{ Placement() *placement.Map }
	found, ok := kv.As[mapped](store)
	if !ok {
		return nil
	}
	return found.Placement()
}

// Placed reports whether a relation has a placement rule, which assigns its keys to Raft groups. Without one it is
// stored in the meta group. store is a kv.Txn or a kv.DB.
func Placed(store any, r *desc.Relation) bool {
	return MapOf(store).Rule(kv.StorageID(r.Storage)) != nil
}

// GroupsOf returns the Raft groups that hold a relation, as a kv.Txn or a kv.DB sees them.
func GroupsOf(store any, r *desc.Relation) []kv.GroupID {
	m := MapOf(store)
	if rule := m.Rule(kv.StorageID(r.Storage)); rule != nil {
		return m.Colocation(rule.Colocation).Groups()
	}
	return []kv.GroupID{kv.MetaGroup}
}
