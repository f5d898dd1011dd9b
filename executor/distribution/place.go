package distribution

import (
	"context"
	"fmt"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
	"datapunk/types"
)

// router is the part of shard.Txn that places storages. The transaction of a dry run has none.
type router interface {
	Place(context.Context, placement.Rule) error
	UseColocation(ctx context.Context, database uint32, label string, w kv.Wait, create func(groups []kv.GroupID) (*placement.Colocation, error)) (*placement.Colocation, error)
}

// DatabaseLabel is that of the colocation of a placed database, which has one shard.
const DatabaseLabel = "database"

// Placer gives rules to storages that a transaction has created and not yet written to.
type Placer struct {
	Context context.Context
	Txn     kv.Txn
	Wait    kv.Wait
	// Catalog has the tables and their indexes, which are placed as part of Database.
	Catalog  catalog.Snapshot
	Database types.OID
	NewOID   func(context.Context) (types.OID, error)
}

// Table places a table and its indexes. If it has no Spec and withDatabase is set, it goes where its database is placed.
func (p Placer) Table(r *desc.Relation, withDatabase bool) error {
	spec := SpecOf(r)
	if spec != (Spec{}) {
		if err := Check(p.Catalog, r); err != nil || spec.Reference {
			return err
		}
	} else if !withDatabase || !MapOf(p.Txn).Has(uint32(p.Database)) || Obstacle(p.Catalog, r) != "" {
		return nil
	}
	c, err := p.colocation(r)
	if c == nil {
		return err
	}
	return p.placeMissing(r, c.ID)
}

// Indexes checks a table whose definition has changed, and places its new indexes (D1).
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

// Copy places the storage that gets a copy of a distributed table, or of one of its indexes, in another database.
func (p Placer) Copy(r *desc.Relation, to kv.StorageID) error {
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
	return p.place(r, c.ID, func(storage kv.StorageID) (kv.StorageID, bool) { return to, storage == from })
}

// colocation returns that of a distributed table, which it may create, or else that of the database. It may be nil.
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

func (p Placer) placeMissing(r *desc.Relation, colocation uint32) error {
	return p.place(r, colocation, func(storage kv.StorageID) (kv.StorageID, bool) { return storage, MapOf(p.Txn).Rule(storage) == nil })
}

// place computes the rule of each storage of a table. target says which storage gets it, if any.
func (p Placer) place(r *desc.Relation, colocation uint32, target func(kv.StorageID) (kv.StorageID, bool)) error {
	t, err := table.Open(r, p.Catalog)
	if err != nil {
		return err
	}
	txn, _ := kv.As[router](p.Txn)
	put := func(of *desc.Relation, rule placement.Rule) error {
		storage, wanted := target(kv.StorageID(of.Storage))
		if !wanted {
			return nil
		}
		rule.Storage, rule.Table, rule.Colocation = storage, uint32(r.OID), colocation
		return txn.Place(p.Context, rule)
	}
	column, _ := r.Column(SpecOf(r).Column)
	for _, x := range t.Indexes {
		if err := put(x.Desc, indexRule(t, x, column)); err != nil {
			return err
		}
	}
	return put(r, rowRule(t, column))
}
