package dml

import (
	"bytes"
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/executor/distribution"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/executor/tally"
	"datapunk/index"
	"datapunk/index/ranked"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Catalog is the catalog snapshot of a statement.
type Catalog = table.Catalog

// tableWriter stores the rows of one table: it takes the key locks, enforces uniqueness, maintains the indexes, queues
// foreign key checks and captures the changes. Its callers have already run the stages that precede the write.
type tableWriter struct {
	env          *op.Env
	catalog      Catalog
	Table        *table.Table
	exprs        map[types.OID]*indexExprs
	unauthorized []plan.IndexExprs // the index expressions whose privileges have not been checked yet
	layout       eval.Layout       // the positions of the new row's columns
	notNull      []int             // the positions of the NOT NULL columns
	checks       []*eval.Eval
	change       *logical.Change
	errorRow     errorRowFormat
	generated    []*eval.Eval
	foreignKeys  []*foreignKey
	nextNumber   uint64 // the next unused row number of the allocated block
	numbersLeft  uint64
	lastNumber   uint64 // the number of the last inserted row
	buffer       []byte
	key          []byte
	oldEntryBuf  index.Entry  // the buffer of oldEntry
	newEntryBuf  index.Entry  // where other entries are encoded, without reusing its buffers
	row          vector.Batch // the result of selectRow
	sel          [1]int32
	triggers     *triggers      // nil if no trigger can fire
	changes      *activeCapture // receives the changed rows for incrementally maintained views; nil if there are none
	tally        tally.Relation
	bulk         *bulkLoad       // nil outside a bulk load
	observer     op.LoadObserver // sees the rows that fill an empty table, or nil
	// optimistic is true during the first attempt of INSERT ... ON CONFLICT for a row. That attempt skips the
	// preliminary search for conflicts (precheck), and gives up if it would have to wait for a lock.
	optimistic  bool
	upserts     bool   // the statement has ON CONFLICT DO UPDATE
	numberBlock uint64 // the size of the last block of row numbers
	numbering   distribution.Numbering
	patch       rowPatch // set while a partial row is written
	inlineKey   []byte   // the key of the row that is changed next, if that row is known to have no out-of-line values
	// globals maps the indexes of a partition to the global indexes (unique across all partitions) that they are part
	// of.
	globals map[types.OID]*desc.Relation
	// entryBuffers and entries are scratch space that put reuses to build each row's index entries. entryBuffers has
	// one element for each index.
	entryBuffers []entryBuffer
	entries      []index.Entry
	// replacedEntry is scratch space for the new B-tree entry of an updated row.
	replacedEntry entryBuffer
	// oldKeysBuf is scratch space for the key values from which oldEntry encodes an old row's index entry.
	oldKeysBuf []*vector.Vector
	// exclusions caches the compiled exclusion constraints, by index.
	exclusions map[types.OID]*table.Exclusion
	derivers   map[*table.Index]*table.Deriver
	// foundEntries has the keys of some entries by their row keys, from the last search of an index (see searchEntry).
	foundEntries map[*table.Index]map[string]string
	// entryChecks and actions are the queues of deferred index checks and referential actions, created on first use.
	entryChecks map[entryCheck]*eventQueue
	actions     map[actionKey]*eventQueue
	// pending counts the additions to the pending list of each ranked index, such as HNSW (see countPending).
	pending []*ranked.Writes
	// streamedOldRow is the previous version of the current row, if logical decoding needs it (see saveOldRow). noteBuf
	// is scratch space for noteChange.
	streamedOldRow, noteBuf []byte
	overflowOldRow          []byte // the old row if it points to large values, else nil
}

// newTableWriter opens a table for writing. cols are the columns through which expressions refer to the row. mayFire
// selects the triggers and foreign keys to prepare.
func newTableWriter(env *op.Env, catalog Catalog, change *logical.Change, cols []logical.Col, indexes []plan.IndexExprs,
	mayFire func(enabled byte) bool) (*tableWriter, error) {
	t, err := table.Open(change.Table.Relation, catalog)
	if err != nil {
		return nil, err
	}
	w := &tableWriter{env: env, catalog: catalog, Table: t, exprs: map[types.OID]*indexExprs{}, layout: eval.Layout{}, change: change,
		tally: env.Tally.Of(t.Desc.OID), errorRow: errorRowFormat{rel: t.Desc, named: change.Named}, numbering: distribution.NumberingOf(t)}
	for _, c := range cols {
		if c.Number > 0 {
			w.layout[c.ID] = int(c.Number) - 1
		}
	}
	w.notNull = make([]int, 0, len(t.Desc.Columns))
	for k := range t.Desc.Columns {
		if c := &t.Desc.Columns[k]; c.RejectsNull() {
			w.notNull = append(w.notNull, k)
		}
	}
	for _, x := range indexes {
		e := &indexExprs{inputs: append(w.columnsIn(x.Keys...), w.columnsIn(x.Predicate)...), repeatable: repeatable(x.Keys...) && repeatable(x.Predicate)}
		if e.keys, err = op.Compile(x.Keys, w.layout, env); err != nil {
			return nil, err
		}
		if x.Predicate != nil {
			if e.predicate, err = eval.Compile(x.Predicate, w.layout, env.Env); err != nil {
				return nil, err
			}
		}
		w.exprs[x.Index] = e
	}
	w.unauthorized, w.globals = indexes, globalIndexes(catalog, t.Desc)
	for _, c := range change.Checks {
		e, err := eval.Compile(c.Expr, w.layout, env.Env)
		if err != nil {
			return nil, err
		}
		w.checks = append(w.checks, e)
	}
	for _, g := range change.Generated {
		e, err := eval.Compile(g.Expr, w.layout, env.Env)
		if err != nil {
			return nil, err
		}
		w.generated = append(w.generated, e)
	}
	if w.triggers, err = newTriggers(env, catalog, t.Desc, mayFire); err != nil {
		return nil, err
	}
	if err := w.startCapture(); err != nil {
		return nil, err
	}
	for i := range t.Desc.ForeignKeys {
		def := &t.Desc.ForeignKeys[i]
		onInsert, onUpdate := t.Desc.KeyEnabled(def.OID, desc.KeyInserted), t.Desc.KeyEnabled(def.OID, desc.KeyUpdated)
		if def.Guard || def.NotEnforced || !mayFire(onInsert) && !mayFire(onUpdate) {
			continue
		}
		k, err := newForeignKey(env, catalog, t, def)
		if err != nil {
			return nil, err
		}
		k.onInsert, k.onUpdate = onInsert, onUpdate
		w.foreignKeys = append(w.foreignKeys, k)
	}
	return w, nil
}

// allocateNumber returns an unused row number, the permanent identity of a row from which its ctid is derived. Numbers
// are reserved in blocks, whose size doubles up to 64.
func (w *tableWriter) allocateNumber() (uint64, error) {
	if w.numbersLeft == 0 {
		w.numberBlock = min(max(2*w.numberBlock, 1), 64) // small, since relpages must cover unused numbers
		block := w.numberBlock
		if w.Table.Desc.Primary == 0 { // rows are stored by number, and must keep their insertion order
			block = 1
		}
		first, err := w.env.Session.NextRow(w.env.Context, w.Table.Desc.Storage, block)
		if err != nil {
			return 0, err
		}
		w.nextNumber, w.numbersLeft = first, block
	}
	n := w.nextNumber
	w.nextNumber++
	w.numbersLeft--
	return n, nil
}

// selectRow returns a batch and a selection of row i, which are valid until the next call.
func (w *tableWriter) selectRow(cols []*vector.Vector, i int) (*vector.Batch, []int32) {
	w.row.Cols, w.row.N, w.sel[0] = cols, i+1, int32(i)
	return &w.row, w.sel[:]
}

func (w *tableWriter) schemaName() string {
	if s := w.catalog.Schema(w.Table.Desc.Schema); s != nil {
		return s.Name
	}
	return ""
}

// insert stores row i under a new row number. A conflict in one of the arbiter indexes of ON CONFLICT is returned
// instead of an error. If any is true, all indexes are arbiters.
func (w *tableWriter) insert(cols []*vector.Vector, i int, arbiters map[types.OID]bool, any bool) (*conflict, error) {
	number, err := w.allocateNumber()
	if err != nil {
		return nil, err
	}
	number = w.numbering.Number(number, cols, i)
	w.lastNumber = number
	if w.bulk != nil {
		return nil, w.loadRow(cols, i, number)
	}
	return w.put(cols, i, number, nil, arbiters, any)
}

// put stores row i under a new storage key, with its index entries. old is nil for an insertion, and otherwise the
// previous version of a row whose primary key has changed.
func (w *tableWriter) put(cols []*vector.Vector, i int, number uint64, old []*vector.Vector,
	arbiters map[types.OID]bool, any bool) (*conflict, error) {
	wait := kv.Wait{Timeout: w.env.LockTimeout}
	var memory []byte
	kept := len(arbiters) > 0 || any
	if !kept {
		memory = w.key[:0]
	}
	key := w.Table.RowKey(append(memory, w.Table.Prefix...), cols, i, number)
	rowKey := key[len(w.Table.Prefix):]
	if !kept {
		w.key = key
	}
	if hit, err := w.precheck(cols, i, key, arbiters, any); hit != nil || err != nil {
		return hit, err
	}
	var taken error // a violation of the primary key; arbiters and older unique indexes take precedence
	if x := w.Table.Primary; x != nil && w.globals != nil {
		if hit, err := w.claimGlobal(x, key, wait); err != nil || hit != nil && (any || arbiters[x.Desc.OID]) {
			return hit, err
		} else if hit != nil {
			taken = w.uniqueViolation(x, cols, cols, i, key)
		}
	}
	if x := w.Table.Primary; x != nil && taken == nil {
		arbiter := any || arbiters[x.Desc.OID]
		if hit, err := w.claimKey(x, key, arbiter); err != nil || hit != nil && arbiter {
			return hit, err
		} else if hit != nil {
			taken = w.uniqueViolation(x, cols, cols, i, key)
		}
	}
	if err := w.checkIndexPrivileges(); err != nil {
		return nil, err
	}
	if n := len(w.Table.Indexes); len(w.entryBuffers) < n {
		w.entryBuffers, w.entries = make([]entryBuffer, n), make([]index.Entry, 0, n)
	}
	entries := w.entries
	indexes := w.Table.Indexes
	if len(arbiters) > 0 && len(indexes) > 1 {
		indexes = slices.Clone(indexes)
		slices.SortStableFunc(indexes, func(a, b *table.Index) int {
			return cmp.Compare(trueFirst(arbiters[a.Desc.OID]), trueFirst(arbiters[b.Desc.OID]))
		})
	}
	for _, x := range indexes {
		if taken != nil && !arbiters[x.Desc.OID] && !(x.Unique && x.Deferrable == nil && x.Desc.OID < w.Table.Primary.Desc.OID) {
			continue
		}
		if x.Desc.Index.Unready {
			continue
		}
		if x.Deferrable != nil && (any || arbiters[x.Desc.OID]) {
			e := pgerr.New(pgerr.ObjectNotInPrerequisiteState, "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters").
				On(w.schemaName(), w.Table.Desc.Name)
			e.Constraint = x.Desc.Name
			return nil, e
		}
		spare := &w.entryBuffers[slices.Index(w.Table.Indexes, x)]
		keys, applies, err := w.appendKeys(spare.keys[:0], x, cols, i)
		if err != nil {
			return nil, err
		}
		if !applies {
			continue
		}
		if err := w.makeEntry(x, &spare.entry, keys, cols, i, rowKey); err != nil {
			return nil, err
		}
		e := spare.entry
		if (x.Desc.Index.Method == "btree" || x.Desc.Index.Compact) && x.Deferrable == nil && x.Excludes == nil { // no check retains the buffers
			spare.keys = keys
		} else {
			spare.entry = index.Entry{}
		}
		if c, err := w.checkUnique(x, e, keys, cols, i, wait, arbiters, any); c != nil || err != nil {
			return c, err
		}
		entries = append(entries, e)
	}
	if taken != nil {
		return nil, taken
	}
	if err := w.queueForeignKeyChecks(old, cols, i, key); err != nil {
		return nil, err
	}
	if err := w.putRow(key, old, cols, i, number); err != nil {
		return nil, err
	}
	if w.observer != nil {
		w.observer.AddRow(rowKey, w.buffer)
	}
	for _, e := range entries {
		if err := w.putEntry(e); err != nil {
			return nil, err
		}
	}
	return nil, w.capture(nil, cols, i, false)
}

// trueFirst is a sort key that orders true before false.
func trueFirst(arbiter bool) int {
	if arbiter {
		return 0
	}
	return 1
}

// remove deletes the row under key and its index entries. Row i of old has its values. moved, if not nil, is recorded
// in the tombstone: the row's new key, or only the storage prefix of its new partition.
func (w *tableWriter) remove(key []byte, old []*vector.Vector, i int, moved []byte) error {
	rowKey := key[len(w.Table.Prefix):]
	for _, x := range w.Table.Indexes {
		if in, err := w.storedEntry(x, old, i, rowKey); err != nil {
			return err
		} else if !in {
			continue
		}
		if err := w.removeEntry(x, &w.oldEntryBuf, rowKey); err != nil {
			return err
		}
	}
	if err := w.capture(old, nil, i, moved != nil); err != nil {
		return err
	}
	if err := w.saveOldRow(key, true); err != nil {
		return err
	}
	if len(moved) > kv.StorageLen { // the row stays in the table, and put records the update
		return w.env.Txn.Delete(key, moved)
	}
	if err := w.releaseValues(nil); err != nil {
		return err
	}
	return w.noteChange(note.Deleted, w.env.Txn.Delete(key, moved))
}

// replace overwrites the row under key with row i of cols, and updates the index entries that change. old has the
// previous values. A new primary key makes it a remove and a put.
func (w *tableWriter) replace(key []byte, old, cols []*vector.Vector, i int, number uint64) error {
	ctx := w.env.Context
	wait := kv.Wait{Timeout: w.env.LockTimeout}
	rowKey := key[len(w.Table.Prefix):]
	if !w.numbering.Fits(number, cols, i) {
		return pgerr.Unsupported("changing the distribution column of a table in insertion order or without a primary key").WithHint("Delete the row and insert it again.")
	}
	newKey := rowKey // SET assigns no key column of a partial row
	if w.patch.stored == nil {
		newKey = w.Table.KeyOfVersion(make([]byte, 0, 32), rowKey, cols, i, number)
	}
	if !bytes.Equal(rowKey, newKey) {
		if err := w.lockForKeyChange(key); err != nil {
			return err
		}
		full := append(append([]byte(nil), w.Table.Prefix...), newKey...)
		if err := w.remove(key, old, i, full); err != nil {
			return err
		}
		_, err := w.put(cols, i, number, old, nil, false)
		return err
	}
	spared := true   // no index has changed, as in PostgreSQL's HOT updates
	rekeyed := false // the primary key is a secondary index, and its value changes
	for _, x := range w.Table.Indexes {
		if w.indexUnchanged(x, old, cols, i) {
			continue
		}
		rekeyed = rekeyed || x.Unique && x.Desc.Index.Primary || x.Excludes != nil && x.Excludes.Primary
		wasIn, err := w.storedEntry(x, old, i, rowKey)
		if err != nil {
			return err
		}
		var oldEntry index.Entry
		if wasIn {
			oldEntry = w.oldEntryBuf
		}
		if x.Desc.Index.Unready {
			if wasIn {
				if err := w.removeEntry(x, &oldEntry, rowKey); err != nil {
					return err
				}
			}
			continue
		}
		spare := &w.replacedEntry
		if x.Desc.Index.Method != "btree" || x.Deferrable != nil || x.Excludes != nil { // a check may retain the buffers
			spare = new(entryBuffer)
		}
		is, isIn, err := w.appendKeys(spare.keys[:0], x, cols, i)
		if err != nil {
			return err
		}
		var entry index.Entry
		if isIn {
			if err = w.makeEntry(x, &spare.entry, is, cols, i, rowKey); err != nil {
				return err
			}
			spare.keys, entry = is, spare.entry
		}
		if x.Several {
			changed, err := w.replaceEntries(x, oldEntry, entry, rowKey)
			if err != nil {
				return err
			}
			spared = spared && !changed
			continue
		}
		same := wasIn && isIn && bytes.Equal(oldEntry.Key, entry.Key)
		if same && bytes.Equal(oldEntry.Value, entry.Value) {
			continue
		}
		if (!same || x.Excludes != nil) && referenceable(x) { // the key of such an entry need not have the whole value
			if err := w.lockForKeyChange(key); err != nil {
				return err
			}
		}
		spared = spared && !wasIn && !isIn
		same = same && !w.mayLackEntry(x) && x.Excludes == nil // the key may be another row's
		if isIn && x.Excludes != nil && x.Deferrable == nil {
			if err := w.lockExclusion(x, entry, is, i); err != nil {
				return err
			}
		}
		if wasIn && !same {
			if err := w.removeEntry(x, &oldEntry, rowKey); err != nil {
				return err
			}
		}
		if isIn {
			if same {
				if x.Desc.Index.Unique {
					if err := w.env.Txn.LockRow(ctx, entry.Key, kv.NoKeyExclusive, wait); err != nil {
						return err
					}
				}
			} else if _, err := w.checkUnique(x, entry, is, cols, i, wait, nil, false); err != nil {
				return err
			}
			if err := w.env.Txn.Put(entry.Key, entry.Value); err != nil {
				return err
			}
		}
	}
	if err := w.queueForeignKeyChecks(old, cols, i, key); err != nil {
		return err
	}
	if spared {
		w.tally.Now().Spared++
	} else if err := w.checkIndexPrivileges(); err != nil {
		return err
	}
	if err := w.saveOldRow(key, rekeyed); err != nil {
		return err
	}
	if err := w.putRow(key, old, cols, i, number); err != nil {
		return err
	}
	return w.capture(old, cols, i, false)
}

// sameDatum reports whether two values have the same stored form. Nulls are equal.
func sameDatum(a *vector.Vector, i int, b *vector.Vector, j int) bool {
	if a == b && i == j {
		return true
	}
	an, bn := a.Null(i), b.Null(j)
	if an || bn {
		return an && bn
	}
	if a.Type.Phys == types.Bytes && b.Type.Phys == types.Bytes {
		return bytes.Equal(a.Bytes(i), b.Bytes(j))
	}
	var x, y [32]byte
	return bytes.Equal(vector.AppendDatum(x[:0], a, i), vector.AppendDatum(y[:0], b, j))
}

// countRows adds changed rows to the table's statistics.
func (w *tableWriter) countRows(inserted, updated, deleted int64) {
	if w.isForeign() {
		return
	}
	w.env.Session.RowCount(w.Table.Desc.Storage, inserted, updated, deleted)
	c := w.tally.Now()
	c.Inserted += inserted
	c.Updated += updated
	c.Deleted += deleted
}
