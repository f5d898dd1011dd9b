// Package integrity says which tables, indexes and column segments are affected by damage in a file, and what to do about it
// (docs/guide/corruption.md).
package integrity

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/executor/largeobject"
	"datapunk/index/column"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/format"
)

// Kind is what a storage holds.
type Kind string

// The kinds.
const (
	Table    Kind = "table"
	Index    Kind = "index"
	Segments Kind = "column segments"
	System   Kind = "system"
)

// Object is the owner of a storage.
type Object struct {
	Storage  kv.StorageID
	Kind     Kind
	Database string    // "" for System
	Relation types.OID // of the table, for Segments
	Name     string    // qualified and quoted
	Table    string    // of an Index, likewise
}

// Derived reports whether the object can be rebuilt from its table.
func (o Object) Derived() bool { return o.Kind == Index || o.Kind == Segments }

func (o Object) String() string {
	switch o.Kind {
	case System:
		return o.Name
	case Index:
		return fmt.Sprintf("index %s of table %s", o.Name, o.Table)
	case Segments:
		return "the column segments of table " + o.Name
	}
	return "table " + o.Name
}

// Qualified is String with the database.
func (o Object) Qualified() string {
	if o.Kind == System {
		return o.Name
	}
	return fmt.Sprintf("%v in database %s", o, format.QuoteIdent(o.Database))
}

// Advice is the remedy for damage in the object on a standalone node.
func (o Object) Advice() string {
	if o.Derived() {
		return fmt.Sprintf("No rows are lost. Run CALL datapunk.repair_index('%s').", strings.ReplaceAll(o.Name, "'", "''"))
	}
	return "Restore a backup, or stop the node and run datapunk salvage."
}

// MemberAdvice is the remedy on a member of a cluster.
const MemberAdvice = "This node repairs itself as soon as another member is healthy. Retry the statement."

// Objects lists owners by storage.
type Objects []Object

// SystemObjects are the storages that every store has.
var SystemObjects = Objects{
	{Storage: 0, Kind: System, Name: "the transaction state and replication stream"},
	{Storage: store.Storage, Kind: System, Name: "the system catalog"},
	{Storage: store.CellStorage, Kind: System, Name: "the sequences and counters"},
	{Storage: largeobject.Storage, Kind: System, Name: "the large objects"},
	{Storage: column.Directory, Kind: System, Name: "the directory of column segments"},
	{Storage: store.OriginStorage, Kind: System, Name: "the replication origins"},
	{Storage: store.SummaryStorage, Kind: System, Name: "the summaries of databases"},
	{Storage: store.BuildStorage, Kind: System, Name: "the checkpoints of index builds"},
	{Storage: store.HistoryStorage, Kind: System, Name: "the DDL history"},
}

// List returns the objects of all databases.
func List(catalog *store.Store, segments *column.Tables) Objects {
	all := slices.Clone(SystemObjects)
	shared, err := catalog.Latest(0)
	if err != nil {
		return all
	}
	for d := range shared.All(desc.ClassDatabase) {
		snapshot, err := catalog.Latest(d.ID().OID)
		if err != nil {
			continue // dropped
		}
		name := func(r *desc.Relation) string {
			if schema := snapshot.Schema(r.Schema); schema != nil {
				return format.QuoteIdent(schema.Name) + "." + format.QuoteIdent(r.Name)
			}
			return format.QuoteIdent(r.Name)
		}
		for c := range snapshot.All(desc.ClassRelation) {
			r := c.(*desc.Relation)
			if r.OID < desc.FirstUser || !r.HasRows() || r.Storage == 0 {
				continue
			}
			o := Object{Storage: kv.StorageID(r.Storage), Kind: Table, Database: d.(*desc.Database).Name, Relation: r.OID, Name: name(r)}
			all = append(all, o)
			for _, oid := range r.Indexes {
				if x := snapshot.Relation(oid); x != nil && oid != r.Primary && x.Storage != 0 {
					all = append(all, Object{kv.StorageID(x.Storage), Index, o.Database, oid, name(x), o.Name})
				}
			}
			if t := segments.Newest(o.Storage); t != nil {
				for _, id := range t.Storages() {
					all = append(all, Object{id, Segments, o.Database, r.OID, o.Name, ""})
				}
			}
		}
	}
	slices.SortFunc(all, func(a, b Object) int { return cmp.Compare(a.Storage, b.Storage) })
	return all
}

// storageOf returns the storage at which a bound lies. A separator of an sstable's index may be shorter than a storage id.
func storageOf(bound []byte) kv.StorageID {
	var id [kv.StorageLen]byte
	copy(id[:], bound)
	return kv.StorageID(binary.BigEndian.Uint32(id[:]))
}

// Between returns the objects of a range of storages, both ends included.
func (all Objects) Between(first, last kv.StorageID) Objects {
	outside := func(id kv.StorageID) bool { return id < first || id > last }
	return slices.DeleteFunc(slices.Clone(all), func(o Object) bool {
		return outside(o.Storage) && (o.Kind != Table || outside(o.Storage.Overflow()))
	})
}

// Affected returns the objects that may have keys in a damaged part of an sstable. It returns none if its bounds are unknown.
func (all Objects) Affected(damage *kv.CorruptionError) Objects {
	switch {
	case damage.End != nil:
		return all.Between(storageOf(damage.Start), storageOf(damage.End))
	case damage.Start != nil:
		return all.Between(storageOf(damage.Start), math.MaxUint32)
	}
	return nil
}

// maxNamed is how many objects one line names.
const maxNamed = 8

// Describe returns the damage and what it affects, in one line.
func (all Objects) Describe(damage *kv.CorruptionError) string {
	affected := all.Affected(damage)
	if len(affected) == 0 {
		return damage.Error()
	}
	names := sliceutil.Map(affected[:min(len(affected), maxNamed)], Object.Qualified)
	if len(affected) > maxNamed {
		names = append(names, fmt.Sprintf("and %d more", len(affected)-maxNamed))
	}
	return fmt.Sprintf("%v (affects %s)", damage, strings.Join(names, ", "))
}

// ClientError returns the error for a statement that has met damage. It names nothing of another database than the session's.
func (all Objects) ClientError(damage *kv.CorruptionError, database string) *pgerr.Error {
	read := all.Affected(damage)
	if damage.Key != nil {
		read = all.Between(storageOf(damage.Key), storageOf(damage.Key))
	}
	if len(read) != 1 || read[0].Kind != System && read[0].Database != database {
		return pgerr.Newf(pgerr.DataCorrupted, "%v", damage).WithHint("The view datapunk.corruption lists what is affected.")
	}
	return pgerr.Newf(pgerr.DataCorrupted, "could not read %v: %v", read[0], damage).WithHint("%s", read[0].Advice())
}
