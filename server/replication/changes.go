package replication

import (
	"context"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/ext"
	"datapunk/kv"
	"datapunk/server/replication/decode"
)

// ReadChanges implements ext.Session.
func (b *Backend) ReadChanges(ctx context.Context, r ext.ChangeReader) (reached uint64, err error) {
	end, err := b.streamEnd()
	if err != nil || kv.Position(r.From) >= end {
		return r.From, err
	}
	d, err := decode.New(ctx, b.node.DB.Stream(), b.node.Catalog, b.s.Database().OID, kv.Position(r.From), tableOutput{r})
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
type tableOutput struct{ ext.ChangeReader }

func (tableOutput) Binary() bool                                     { return true }
func (tableOutput) Begin(*decode.Transaction) error                  { return nil }
func (tableOutput) Message(*decode.Transaction, *note.Message) error { return nil }

// Commit reports a gap while the table is unlogged.
func (o tableOutput) Commit(t *decode.Transaction) error {
	if table := t.Catalog.Relation(o.Table); table != nil && table.Persistence != desc.Permanent {
		return o.emit(t, 'G', table, nil, nil)
	}
	return nil
}

var changeOps = map[note.Kind]byte{note.Inserted: 'I', note.Updated: 'U', note.Deleted: 'D'}

func (o tableOutput) Change(t *decode.Transaction, c *decode.Change) error {
	return o.emit(t, changeOps[c.Kind], c.Table.Relation, c.Old, c.New)
}

// Truncate reports only that of the whole table, as a publication with publish_via_partition_root does.
func (o tableOutput) Truncate(t *decode.Transaction, truncation *note.Truncation) error {
	if !slices.Contains(truncation.Tables, o.Table) {
		return nil
	}
	return o.emit(t, 'T', t.Catalog.Relation(o.Table), nil, nil)
}

func (o tableOutput) emit(t *decode.Transaction, op byte, table *desc.Relation, before, after decode.Row) error {
	root := table
	for root != nil && root.OID != o.Table && root.Bound != nil {
		root = t.Catalog.Relation(root.Parents[0])
	}
	if o.Table != 0 && (root == nil || root.OID != o.Table) {
		return nil
	}
	return o.Each(&ext.Change{Op: op, Relation: table, Old: before, New: after, LSN: uint64(t.At), End: uint64(t.End), XID: uint64(t.XID), Time: t.Time, Commit: t.Timestamp})
}
