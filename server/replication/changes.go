package replication

import (
	"context"
	"maps"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/ext"
	"datapunk/kv"
	"datapunk/server/replication/decode"
	"datapunk/types"
)

// ReadChanges implements ext.Session.
func (b *Backend) ReadChanges(ctx context.Context, r ext.ChangeReader) (reached uint64, err error) {
	end, err := b.streamEnd()
	if err != nil || kv.Position(r.From) >= end {
		return r.From, err
	}
	d, err := decode.New(ctx, b.node.DB.Stream(), b.node.Catalog, b.env.Database.OID, kv.Position(r.From), tableOutput{r, map[types.OID]bool{}})
	if err != nil {
		return 0, err
	}
	d.WholeRows, d.WholeDeletes = true, r.Table == 0
	d.Done = func(t *decode.Transaction) error {
		if !r.Committed(uint64(t.End), t.Time) {
			return errEnoughChanges
		}
		return nil
	}
	if err := d.Run(ctx, end); err != nil && err != errEnoughChanges {
		return 0, err
	}
	return uint64(d.Position()), nil
}

// tableOutput is the output plugin behind an ext.ChangeReader.
type tableOutput struct {
	ext.ChangeReader
	outside map[types.OID]bool // the other tables that the transaction has written, which it may still attach
}

func (tableOutput) Binary() bool                                     { return true }
func (tableOutput) Message(*decode.Transaction, *note.Message) error { return nil }

func (o tableOutput) Begin(*decode.Transaction) error {
	clear(o.outside)
	return nil
}

// Commit reports a gap while the table is unlogged, and the partitions that have left or joined it.
func (o tableOutput) Commit(t *decode.Transaction) error {
	if table := t.Catalog.Relation(o.Table); table != nil && table.Persistence != desc.Permanent {
		return o.emit(t, 'G', table, nil, nil)
	}
	if o.Partition == nil || t.Before == t.Catalog || t.Catalog.Relation(o.Table) == nil {
		return nil
	}
	had, has := o.partitions(t.Before), o.partitions(t.Catalog)
	for _, oid := range slices.Sorted(maps.Keys(had)) {
		if has[oid] == nil {
			if err := o.Partition(change(t, 'D', had[oid]), ext.QualifiedName(t.Before, had[oid])); err != nil {
				return err
			}
		}
	}
	for _, oid := range slices.Sorted(maps.Keys(has)) {
		if had[oid] == nil && (t.Before.Relation(oid) != nil || o.outside[oid]) {
			if err := o.Partition(change(t, 'I', has[oid]), ext.QualifiedName(t.Catalog, has[oid])); err != nil {
				return err
			}
		}
	}
	return nil
}

// partitions returns those that store the rows of the table.
func (o tableOutput) partitions(c catalog.Snapshot) map[types.OID]*desc.Relation {
	leaves := map[types.OID]*desc.Relation{}
	if table := c.Relation(o.Table); table != nil && table.Partition != nil {
		for _, r := range table.InheritanceTree(c) {
			if r.Partition == nil {
				leaves[r.OID] = r
			}
		}
	}
	return leaves
}

var changeOps = map[note.Kind]byte{note.Inserted: 'I', note.Updated: 'U', note.Deleted: 'D'}

func (o tableOutput) Change(t *decode.Transaction, c *decode.Change) error {
	return o.emit(t, changeOps[c.Kind], c.Table.Relation, c.Old, c.New)
}

// Truncate reports to Each only that of the whole table, as a publication with publish_via_partition_root does.
func (o tableOutput) Truncate(t *decode.Transaction, truncation *note.Truncation) error {
	if slices.Contains(truncation.Tables, o.Table) {
		return o.emit(t, 'T', t.Catalog.Relation(o.Table), nil, nil)
	} else if o.Partition == nil {
		return nil
	}
	partitions := o.partitions(t.Catalog)
	for _, oid := range truncation.Tables {
		if r := partitions[oid]; r != nil {
			if err := o.Partition(change(t, 'T', r), ext.QualifiedName(t.Catalog, r)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (o tableOutput) emit(t *decode.Transaction, op byte, table *desc.Relation, before, after decode.Row) error {
	root := table
	for root != nil && root.OID != o.Table && root.Bound != nil {
		root = t.Catalog.Relation(root.Parents[0])
	}
	if o.Table != 0 && (root == nil || root.OID != o.Table) {
		if table != nil && o.Partition != nil {
			o.outside[table.OID] = true
		}
		return nil
	}
	c := change(t, op, table)
	c.Old, c.New = before, after
	return o.Each(c)
}

func change(t *decode.Transaction, op byte, table *desc.Relation) *ext.Change {
	return &ext.Change{Op: op, Relation: table, LSN: uint64(t.At), End: uint64(t.End), XID: uint64(t.XID), Time: t.Time, Commit: t.Timestamp}
}
