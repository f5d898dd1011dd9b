package distribution

import (
	"context"
	"encoding/json"
	"fmt"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
	"datapunk/types"
)

// router is the part of shard.Txn that assigns the storage of a table or index to Raft groups. The transaction of a dry
// run does not implement it.
type router interface {
	Place(context.Context, placement.Rule) error
	UseColocation(ctx context.Context, database uint32, label string, w kv.Wait, create func(groups []kv.GroupID) (*placement.Colocation, error)) (*placement.Colocation, error)
}

// DatabaseLabel is the label of the colocation that holds the tables of a database that is assigned to one Raft group
// as a whole. That colocation has a single shard.
const DatabaseLabel = "database"

// Placer decides which Raft groups store a new table or index, by giving its storage a placement.Rule. The storage must
// have been created by the transaction, and not yet written to.
type Placer struct {
	Context context.Context
	Txn     kv.Txn
	Wait    kv.Wait
	// Catalog is where the tables and their indexes are looked up. Database is the database that they will belong to,
	// which differs from the catalog's when a database is copied.
	Catalog  catalog.Snapshot
	Database types.OID
	NewOID   func(context.Context) (types.OID, error)
}

// Table assigns a table and its indexes to Raft groups. A distributed table is sharded by its distribution column. Any
// other goes to its database's own Raft group, if there is one and withDatabase is true, and otherwise stays in the
// meta group.
func (p Placer) Table(r *desc.Relation, withDatabase bool) error {
	spec := SpecOf(r)
	if spec != (Spec{}) {
		if err := Check(p.Catalog, r); err != nil || spec.Reference {
			return err
		}
	} else if !withDatabase || !MapOf(p.Txn).Has(uint32(p.Database)) || Obstacle(r) != "" {
		return nil
	}
	c, err := p.colocation(r)
	if c == nil {
		return err
	}
	return p.placeMissing(r, c.ID)
}

// Indexes checks that a changed table can still be distributed as it is, and assigns its new indexes to the same shards
// as the table.
func (p Placer) Indexes(r *desc.Relation) error {
	rule := MapOf(p.Txn).Rule(kv.StorageID(r.Storage))
	if rule == nil && SpecOf(r) == (Spec{}) {
		return nil
	}
	if err := Check(p.Catalog, r); err != nil || rule == nil {
		return err
	}
	return p.placeMissing(r, rule.Colocation)
}

// Copy assigns the storage to, which will receive a copy of the distributed table or index r from another database, to
// Raft groups. It reuses the original's placement rule, because the copied keys depend on it.
func (p Placer) Copy(source kv.Txn, r *desc.Relation, to kv.StorageID) error {
	from := kv.StorageID(r.Storage)
	if r.Index != nil {
		r = p.Catalog.Relation(r.Index.Table)
	}
	if SpecOf(r).Column == "" {
		return nil
	}
	c, err := p.colocation(r)
	if c == nil {
		return err
	}
	rule := MapOf(source).Rule(from)
	if rule == nil { // a restored backup has no placement map in memory, so read the stored rule
		stored, err := source.Latest(p.Context, placement.RuleKey(from))
		if err != nil {
			return err
		} else if json.Unmarshal(stored.Value, &rule) != nil {
			return pgerr.Newf(pgerr.DataCorrupted, "the placement of table \"%s\" is missing", r.Name)
		}
	}
	return p.place(*rule, to, r, c.ID)
}

// colocation returns the set of shards that a table belongs in. For a distributed table that is its colocation, which
// is created if necessary. For any other it is the single shard of its database, or nil if the database has no Raft
// group of its own.
func (p Placer) colocation(r *desc.Relation) (*placement.Colocation, error) {
	txn, ok := kv.As[router](p.Txn)
	if !ok {
		return nil, nil
	}
	spec := SpecOf(r)
	_, column := r.Column(spec.Column)
	if column == nil {
		return txn.UseColocation(p.Context, uint32(p.Database), DatabaseLabel, p.Wait, nil)
	}
	label := fmt.Sprintf("%d/%d/%s", HashType(p.Catalog.Type(column.Type)), spec.Shards, spec.Colocation)
	return txn.UseColocation(p.Context, uint32(p.Database), label, p.Wait, func(groups []kv.GroupID) (*placement.Colocation, error) {
		id, err := p.NewOID(p.Context)
		return &placement.Colocation{ID: uint32(id), Shards: placement.EvenShards(spec.Shards, groups)}, err
	})
}

// placeMissing assigns a rule to each storage of a table and its indexes that has none.
func (p Placer) placeMissing(r *desc.Relation, colocation uint32) error {
	t, err := table.Open(r, p.Catalog)
	if err != nil {
		return err
	}
	column, _ := r.Column(SpecOf(r).Column)
	for _, x := range t.Indexes {
		if x.Desc.Index.Method == "btree" && x.Desc.Index.HasDerivedKey() { // its dictionary would have to be in every group
			return pgerr.Unsupported("the operator class of index \"%s\" on a table outside the meta group", x.Desc.Name)
		}
		if x.Lists != nil && column != 0 {
			return pgerr.Unsupported("distributing the posting lists of index \"%s\"", x.Desc.Name).WithHint("Repeat the statement.")
		}
		rule := indexRule(t, x, column)
		if x.Ranked != nil && byValue(&rule) {
			for _, s := range MapOf(p.Txn).Colocation(colocation).Shards {
				rule.Partitions = append(rule.Partitions, uint16(s.First))
			}
		}
		if err := p.place(rule, kv.StorageID(x.Desc.Storage), r, colocation); err != nil {
			return err
		}
	}
	return p.place(rowRule(t, column), t.Storage(), r, colocation)
}

func (p Placer) place(rule placement.Rule, storage kv.StorageID, of *desc.Relation, colocation uint32) error {
	if MapOf(p.Txn).Rule(storage) != nil {
		return nil
	}
	txn, _ := kv.As[router](p.Txn)
	rule.Storage, rule.Table, rule.Colocation = storage, uint32(of.OID), colocation
	return txn.Place(p.Context, rule)
}
