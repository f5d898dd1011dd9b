// Package decode implements logical decoding. It reads the change stream for one database, and passes each transaction's row
// changes to an output plugin.
//
// The stream has whole transactions in commit order, so no reorder buffer is needed. Descriptors appear in the stream like
// rows, so the decoder tracks the catalog as it reads, even within a transaction.
package decode

import (
	"context"

	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/catalog/store"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/types"
)

// pulseSteps is the number of steps between calls of Decoder.Pulse.
const pulseSteps = 1024

// Decoder decodes the stream for one consumer, and tracks its position.
type Decoder struct {
	// From is where output begins. Earlier commits only update the catalog.
	From kv.Position
	// WholeRows reports all that is logged of an old row, unless the replica identity is the primary key. It includes incremental views.
	WholeRows bool
	// WholeDeletes reports all that is logged of a deleted row, whatever the replica identity is. A large value that is not logged is nil.
	WholeDeletes bool
	// Pulse, if not nil, is called periodically, even while there is no output.
	Pulse func() error
	// Done, if not nil, is called after each transaction that was passed to the Output. Its error ends Run.
	Done func(*Transaction) error

	stream kv.Stream
	past   *store.Past
	out    Output
	at     kv.Position
	tables map[kv.StorageID]*Table // nil for a storage that is not a table of the database
	steps  kv.StepReader
	count  int // of steps

	txn     Transaction
	begun   bool // Output.Begin was called for txn
	change  Change
	storage kv.StorageID // of the last write
	written []byte       // its value
	values  largeValues
}

// New returns a decoder at a position, from which the caller must retain the stream.
func New(ctx context.Context, stream kv.Stream, catalogs *store.Store, database types.OID, at kv.Position, out Output) (*Decoder, error) {
	past, err := catalogs.Past(ctx, database, at)
	if err != nil {
		return nil, err
	}
	return &Decoder{stream: stream, past: past, out: out, at: at, tables: map[kv.StorageID]*Table{}}, nil
}

// Position returns the position before which all commits have been decoded.
func (d *Decoder) Position() kv.Position { return d.at }

// Run decodes the commits up to a position, which must be durable. After an error of Done the decoder may go on; after any
// other it may not.
func (d *Decoder) Run(ctx context.Context, to kv.Position) error {
	err := d.stream.Read(ctx, d.at, to, func(e *kv.Entry) error { return d.entry(ctx, e) })
	if err == nil {
		d.at = max(d.at, to)
	}
	return err
}

func (d *Decoder) entry(ctx context.Context, e *kv.Entry) error {
	d.txn = Transaction{XID: e.XID, Start: e.Start, Commit: e.Commit(), End: e.End, Time: e.Time, Timestamp: e.At, Catalog: d.past.Snapshot()}
	d.txn.Before = d.txn.Catalog
	d.begun = false
	if d.txn.Catalog.Count(desc.ClassOrigin) > 0 {
		if err := d.each(ctx, e, d.origin); err != nil {
			return err
		}
	}
	if err := d.each(ctx, e, d.step); err != nil {
		return err
	}
	d.values = largeValues{}
	if d.begun {
		d.txn.At = e.End
		if err := d.out.Commit(&d.txn); err != nil {
			return err
		}
	}
	if d.at = e.End; d.begun && d.Done != nil {
		return d.Done(&d.txn)
	}
	return nil
}

// each calls fn with the steps of an entry.
func (d *Decoder) each(ctx context.Context, e *kv.Entry, fn func(*kv.Step) error) error {
	for d.steps.Reset(e); ; {
		step, err := d.steps.Next()
		if step == nil {
			return err
		}
		if d.count++; d.count%pulseSteps == 0 {
			if err = context.Cause(ctx); err == nil && d.Pulse != nil {
				err = d.Pulse()
			}
		}
		if err == nil {
			err = fn(step)
		}
		if err != nil {
			return err
		}
	}
}

// origin extracts a transaction's origin. Its note comes last, but the Output needs it first.
func (d *Decoder) origin(step *kv.Step) (err error) {
	if kind, body := note.Split(step.Value); step.Kind == kv.StepNote && kind == note.Relayed {
		d.txn.Origin, err = note.ReadOrigin(body)
	}
	return err
}

func (d *Decoder) step(step *kv.Step) error {
	wanted := d.txn.Commit >= d.From
	d.txn.At = step.Position
	switch step.Kind {
	case kv.StepNote:
		if wanted {
			return d.note(note.Split(step.Value))
		}
	case kv.StepPut, kv.StepDelete, kv.StepLoad:
		if kv.IsOverflow(step.Key) {
			if step.Kind == kv.StepDelete || !wanted || len(step.Key) != kv.StorageLen+len(kv.ValueID{}) { // or an index's dictionary
				return nil
			}
			return d.values.add(step.Key[kv.StorageLen:], step.Value)
		}
		d.values.stale = true
		if d.storage = step.Storage(); d.storage == store.Storage {
			return d.descriptor(step, wanted)
		}
		d.written = append(d.written[:0], step.Value...)
	}
	return nil
}

// descriptor applies a change to the catalog.
func (d *Decoder) descriptor(step *kv.Step, wanted bool) error {
	own, err := d.past.Apply(step)
	if now := d.past.Snapshot(); now != d.txn.Catalog {
		d.txn.Catalog = now
		clear(d.tables)
	}
	if err != nil || !own || !wanted {
		return err
	}
	return d.begin()
}

// table returns the table of the last write, or nil.
func (d *Decoder) table() (t *Table, err error) {
	t, known := d.tables[d.storage]
	if known {
		return t, nil
	}
	if r := d.txn.Catalog.RelationByStorage(uint32(d.storage)); r != nil && (r.Kind == desc.Table || d.WholeRows && (r.Maintenance() != desc.Manual || r.Windowed())) {
		if t, err = openTable(d.txn.Catalog, r, &d.values, d.WholeRows); err != nil {
			return nil, err
		}
	}
	d.tables[d.storage] = t
	return t, nil
}

func (d *Decoder) begin() error {
	if d.begun {
		return nil
	}
	d.begun = true
	return d.out.Begin(&d.txn)
}

func (d *Decoder) note(kind note.Kind, body []byte) error {
	switch kind {
	case note.Inserted, note.Updated, note.Deleted:
		t, err := d.table()
		if t == nil {
			return err
		}
		if kind == note.Deleted && d.WholeDeletes && len(body) > 0 {
			err = t.wholeDelete(&d.change, body)
		} else {
			err = t.change(&d.change, kind, body, d.written)
		}
		if err != nil {
			return err
		}
		if err := d.begin(); err != nil {
			return err
		}
		return d.out.Change(&d.txn, &d.change)
	case shard.MirrorNote:
		step, err := shard.ReadMirrored(body)
		if err != nil {
			return err
		}
		step.Position = d.txn.At
		return d.step(&step)
	case note.Value:
		n := min(len(body), len(kv.ValueID{}))
		return d.values.add(body[:n], body[n:])
	case note.Truncated:
		t, err := note.ReadTruncation(body)
		if err != nil || t.Database != d.txn.Catalog.Database() {
			return err
		}
		if err := d.begin(); err != nil {
			return err
		}
		return d.out.Truncate(&d.txn, t)
	case note.Said:
		m, err := note.ReadMessage(body)
		if err != nil || m.Database != d.txn.Catalog.Database() {
			return err
		}
		if !m.Transactional {
			d.txn.XID, d.txn.At = 0, d.txn.End
		} else if err := d.begin(); err != nil {
			return err
		}
		return d.out.Message(&d.txn, m)
	}
	return nil
}
