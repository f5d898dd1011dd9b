package store

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/maputil"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/types"
)

// uncommitted is set in the version of a snapshot that includes a transaction's own changes. Each such version is unique, so a
// value cached for it matches no other snapshot.
const uncommitted = 1 << 63

func (s *Store) draft() uint64 { return uncommitted | s.drafts.Add(1) }

// change is the creation or replacement of an object or, if object is nil, its deletion.
type change struct {
	database types.OID
	id       desc.ID
	object   desc.Object
	waits    bool // buffered: not yet written to the transaction
	previous int  // in a writer, the index of the change to the same object before it, or -1
}

// writer implements catalog.Writer.
type writer struct {
	store    *Store
	database types.OID
	txn      kv.Txn
	base     *snapshot
	view     *snapshot // base with the changes
	changes  []change
	last     map[desc.ID]int // the index of the last change to each object
	hooked   bool
	putsOff  bool
	level    compat.Level
	marked   markedView
	timeout  *int64 // see UseLockTimeout
}

// markedView is the view at the last Mark. It spares Since and RollbackTo from computing it.
type markedView struct {
	mark int
	view *snapshot
}

// Begin implements catalog.Store.
func (s *Store) Begin(database types.OID, txn kv.Txn) (catalog.Writer, error) {
	w := &writer{store: s, database: database, txn: txn, timeout: new(int64)}
	return w, w.Refresh()
}

func (w *writer) Snapshot() catalog.Snapshot { return w.view.At(w.level) }

func (w *writer) SetLevel(level compat.Level) { w.level = level }

func (w *writer) UseLockTimeout(timeout *int64) { w.timeout = timeout }

func (w *writer) Dirty() bool { return len(w.changes) > 0 }

func (w *writer) Mark() int {
	w.marked = markedView{len(w.changes), w.view}
	return len(w.changes)
}

func (w *writer) Since(mark int) (catalog.Snapshot, []desc.ID) {
	mark = min(mark, len(w.changes))
	return w.viewAt(mark).At(w.level), w.changedSince(mark)
}

// changedSince lists the objects that have changed after a mark, in the order of their last changes.
func (w *writer) changedSince(mark int) []desc.ID {
	return sliceutil.Map(w.finalChanges(mark), func(c change) desc.ID { return c.id })
}

// finalChanges returns the changes after a mark that no later one replaces.
func (w *writer) finalChanges(mark int) (final []change) {
	for i := mark; i < len(w.changes); i++ {
		if w.last[w.changes[i].id] == i {
			final = append(final, w.changes[i])
		}
	}
	return final
}

// wrote reports whether the transaction has changed an object.
func (w *writer) wrote(id desc.ID) bool {
	_, ok := w.last[id]
	return ok
}

// add records a change, and replaces the view by one that includes it.
func (w *writer) add(c change) {
	c.previous = w.lastBefore(c.id, len(w.changes))
	maputil.Put(&w.last, c.id, len(w.changes))
	w.changes = append(w.changes, c)
	next := w.store.edit(w.view)
	next.state(c.id.Class).apply(c)
	if w.view = next.snapshot; !w.hooked {
		w.hooked = true
		w.txn.OnCommit(func(ts kv.Timestamp) { w.store.publish(settled(w.finalChanges(0), ts)) })
	}
}

// settled finalizes the changes at commit. It replaces desc.Pending by the commit timestamp, and clears the New flag of enum
// labels.
func settled(changes []change, ts kv.Timestamp) []change {
	for i := range changes {
		switch o := changes[i].object.(type) {
		case *desc.Relation:
			if r := *o; r.Since == desc.Pending || r.Left == desc.Pending {
				r.Since, r.Left, changes[i].object = committed(r.Since, ts), committed(r.Left, ts), &r
			}
		case *desc.Type:
			changes[i].object = o.AsCommitted()
		}
	}
	return changes
}

// committed returns ts if moment is desc.Pending, and otherwise moment.
func committed(moment uint64, ts kv.Timestamp) uint64 {
	if moment == desc.Pending {
		return uint64(ts)
	}
	return moment
}

func (w *writer) Lock(ctx context.Context, id desc.ID) error {
	if err := w.txn.LockRow(ctx, objectKey(w.database, id), kv.Exclusive, kv.Wait{Timeout: *w.timeout}); err != nil {
		return err
	}
	return w.Refresh()
}

// claim locks an object that is about to be written. To prevent a lost update, it fails if another transaction has committed a
// version that this one has not seen. source is the descriptor from which the new version was cloned, or nil if unknown.
func (w *writer) claim(ctx context.Context, id desc.ID, source desc.Object) error {
	if id.Class == desc.ClassStatistics || desc.CommentedClass(id.Class) != 0 { // the last writer wins
		return nil
	}
	seen := w.base.in(id.Class).objects.at(id)
	if seen == nil && source == nil || w.wrote(id) {
		return nil
	}
	if err := w.txn.LockRow(ctx, objectKey(w.database, id), kv.Exclusive, kv.Wait{Timeout: *w.timeout}); err != nil {
		return err
	}
	latest, err := w.store.latest(w.database)
	if err != nil {
		return err
	}
	if source != nil {
		seen = source
	}
	if latest.in(id.Class).objects.at(id) != seen {
		return catalog.ConcurrentUpdateError()
	}
	return nil
}

// sourceOf returns the stored descriptor from which a relation was cloned, or nil.
func sourceOf(o desc.Object) desc.Object {
	if r, ok := o.(*desc.Relation); ok && r.Original() != nil {
		return r.Original()
	}
	return nil
}

func (w *writer) Put(ctx context.Context, o desc.Object) error {
	if err := w.view.checkBuiltin(o); err != nil {
		return err
	}
	o = w.view.own.reshaped(o)
	if err := w.claim(ctx, o.ID(), sourceOf(o)); err != nil {
		return err
	}
	c := change{database: w.database, id: o.ID(), object: o, waits: w.mayWait(o)}
	if !c.waits {
		if err := w.write(ctx, o); err != nil {
			return err
		}
	}
	w.add(c)
	return nil
}

// Admits implements catalog.Writer.
func (w *writer) Admits(ctx context.Context, o desc.Object) bool {
	return w.store.Gate == nil || w.store.Gate.Admit(ctx, o) == nil
}

func (w *writer) write(ctx context.Context, o desc.Object) error {
	if err := w.store.checkSupported(o); err != nil {
		return err
	}
	if gate := w.store.Gate; gate != nil {
		if err := gate.Admit(ctx, o); err != nil {
			return err
		}
	}
	value, err := json.Marshal(storedForm(o))
	if err != nil {
		return err
	}
	return write(ctx, w.txn, objectKey(w.database, o.ID()), value)
}

func (w *writer) DeferWrites() { w.putsOff = true }

// mayWait reports whether the write of a descriptor can be deferred until the commit. The transaction must have written an
// earlier version, and so hold the object's lock. Readers of the change stream need the catalog under which each row was
// written, but no row can contain a new enum label.
func (w *writer) mayWait(o desc.Object) bool {
	id := o.ID()
	before := w.view.in(id.Class).objects.at(id)
	if !w.putsOff || before == nil || !w.wrote(id) {
		return false
	}
	if t, ok := o.(*desc.Type); ok && len(t.Labels) > len(before.(*desc.Type).Labels) {
		return true
	}
	return !w.txn.Streamed()
}

func (w *writer) Flush(ctx context.Context) error {
	for i := range slices.Backward(w.changes) {
		if c := &w.changes[i]; c.waits && w.last[c.id] == i {
			if err := w.write(ctx, c.object); err != nil {
				return err
			}
			c.waits = false
		}
	}
	if !w.Dirty() {
		return nil
	}
	return w.txn.LockRow(ctx, commitKey(w.database), kv.KeyShare, kv.Wait{})
}

// commitKey is locked in shared mode by a transaction that commits changes to a database's catalog. It is never written.
func commitKey(database types.OID) []byte {
	return binary.BigEndian.AppendUint32(append(kv.StoragePrefix(nil, Storage), 'c'), uint32(database))
}

// HoldCommits implements catalog.Store.
func (s *Store) HoldCommits(ctx context.Context, txn kv.Txn, database types.OID) error {
	return txn.LockRow(ctx, commitKey(database), kv.Exclusive, kv.Wait{})
}

func (w *writer) Delete(ctx context.Context, id desc.ID) error {
	if err := write(ctx, w.txn, objectKey(w.database, id), nil); err != nil {
		return err
	}
	w.add(change{database: w.database, id: id})
	return nil
}

// OIDCell is the key of the cell that has the next OID.
func OIDCell() []byte { return append(kv.StoragePrefix(nil, CellStorage), "oid"...) }

// NewOID allocates an OID from the node's counter.
func (w *writer) NewOID(ctx context.Context) (types.OID, error) {
	var oid uint32
	err := w.txn.UpdateCell(ctx, OIDCell(), func(old kv.Cell) (kv.Cell, error) {
		oid = uint32(desc.FirstUser)
		if len(old.Value) == 4 {
			oid = binary.BigEndian.Uint32(old.Value)
		}
		return kv.Cell{Value: binary.BigEndian.AppendUint32(nil, oid+1)}, nil
	})
	return types.OID(oid), err
}
