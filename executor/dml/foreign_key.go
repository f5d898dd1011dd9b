package dml

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/internal/budget"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/types/rowcodec"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// foreignKey checks one foreign key on the referencing side: the key of each new or changed row must exist in the
// referenced table.
type foreignKey struct {
	env      *op.Env
	catalog  Catalog
	from     *table.Table
	def      *desc.ForeignKey
	target   *referencedKey
	checks   eventQueue
	head     []byte
	seen     []byte       // the buffer of snapshotValue
	seenAt   kv.Timestamp // the snapshot that it has read
	cols     []*vector.Vector
	verified verifiedKeys    // unused if the constraint is deferrable
	present  map[string]bool // the keys that lockAhead has found and locked

	onInsert, onUpdate byte // pg_trigger.tgenabled of the two checks

	// eager makes check look up the key at once, before the row is written, so that a bad row can still be skipped.
	eager bool
	probe []*vector.Vector // the values of the last eager check
}

// verifiedKeys caches the keys that a foreign key's checks have found and locked in the referenced table, so that each
// distinct key is looked up once. It is valid only within the same execution and command ID.
type verifiedKeys struct {
	execution  uint64
	command    uint32
	last, next []byte              // the encoded values of the last key found, and of the one being checked
	earlier    map[string]struct{} // filled only while many checks are queued
	queued     int
	grown      budget.Growth
}

// maxVerifiedBytes limits the length of a cached key.
const maxVerifiedBytes = 48

// has reports whether the values of the next check, in row i of vals, were verified.
func (v *verifiedKeys) has(env *op.Env, vals []*vector.Vector, i int) bool {
	if v.execution != env.Execution || v.command != env.Txn.Command() {
		v.execution, v.command, v.last, v.earlier = env.Execution, env.Txn.Command(), v.last[:0], nil
	}
	v.next = v.next[:0]
	for _, value := range vals {
		v.next = vector.AppendDatum(v.next, value, i)
	}
	_, found := v.earlier[string(v.next)]
	if v.queued--; v.queued <= 0 {
		v.queued, v.earlier = 0, nil
	}
	return found || len(v.last) > 0 && bytes.Equal(v.last, v.next)
}

// add records that the values last passed to has were found.
func (v *verifiedKeys) add() error {
	if v.last, v.next = v.next, v.last; v.queued < threshold.MinBatchChangeRows || len(v.last) > maxVerifiedBytes || len(v.earlier) == threshold.MaxVerifiedKeys {
		return nil
	}
	if v.earlier == nil {
		v.earlier = map[string]struct{}{}
	}
	v.earlier[string(v.last)] = struct{}{}
	return v.grown.Add(2 * maxVerifiedBytes)
}

func newForeignKey(env *op.Env, catalog Catalog, from *table.Table, def *desc.ForeignKey) (*foreignKey, error) {
	to, err := newReferencedKey(env, catalog, def)
	k := &foreignKey{env: env, catalog: catalog, from: from, def: def, target: to}
	k.checks = eventQueue{env: env, on: constraintOf(def, from), run: k.verify, transient: !def.Period}
	k.checks.name = op.InternalTrigger{Table: from.Desc, Constraint: def.Name, OID: def.OID, Which: desc.KeyInserted}
	if err == nil && !def.Period && !leasesKeys(to.table) && table.PrelockerOf(env.Txn, kv.StorageID(to.table.Storage)) != nil {
		k.checks.batch, k.checks.batchSize = k.lockAhead, vector.Size
	}
	return k, err
}

// needsCheck reports whether an inserted row (old is nil) or an updated row must be checked.
func (k *foreignKey) needsCheck(old, cols []*vector.Vector, i int) bool {
	if old == nil {
		return FiresUnder(k.onInsert, k.env.Session.Replica())
	}
	return k.changed(old, cols, i) && FiresUnder(k.onUpdate, k.env.Session.Replica())
}

// changed reports whether an update has changed a referencing column.
func (k *foreignKey) changed(old, cols []*vector.Vector, i int) bool {
	for _, c := range k.def.Columns {
		if !sameDatum(old[c-1], i, cols[c-1], i) {
			return true
		}
	}
	return false
}

// check enforces the foreign key for row i, which is stored under key. A row with nulls in the referencing columns
// passes or fails at once, according to MATCH SIMPLE or MATCH FULL. Otherwise check queues the lookup in the referenced
// table, or runs it at once if k.eager is set.
func (k *foreignKey) check(cols []*vector.Vector, i int, key []byte) error {
	nulls := 0
	k.cols = k.cols[:0]
	for _, c := range k.def.Columns {
		if k.cols = append(k.cols, cols[c-1]); cols[c-1].Null(i) {
			nulls++
		}
	}
	if nulls > 0 {
		if k.def.Match == 'f' && nulls < len(k.cols) {
			e := pgerr.Newf(pgerr.ForeignKeyViolation, "insert or update on table \"%s\" violates foreign key constraint \"%s\"", k.from.Desc.Name, k.def.Name).
				WithDetail("MATCH FULL does not allow mixing of null and nonnull key values.")
			return k.withConstraint(e)
		}
		return nil
	}
	if k.eager {
		return k.checkNow(i)
	}
	k.present = nil
	k.verified.queued++
	k.head = append(binary.LittleEndian.AppendUint32(k.head[:0], k.env.Txn.Command()), key...)
	return k.checks.add(k.head, k.cols, i)
}

// verify runs a queued foreign key check for the referencing values vals. head holds the command ID under which the
// referencing row was written, followed by that row's storage key.
func (k *foreignKey) verify(head []byte, vals []*vector.Vector) error {
	if k.verified.has(k.env, vals, 0) && k.env.Uses(optimization.ForeignKeyCache) {
		k.target.count(true)
		return nil
	}
	if ok, err := k.lockedAhead(vals); ok || err != nil {
		return err
	}
	if k.env.Txn.Command() > binary.LittleEndian.Uint32(head)+1 { // a later command may have changed the row
		if still, err := k.rowStillHas(head[4:], vals); err != nil || !still {
			return err
		}
	}
	if k.def.Deferrable || k.env.Session.IsDeferred(k.checks.on) {
		return k.lookUp(vals)
	}
	return k.lookUpAndCache(vals)
}

// rowStillHas reports whether the row under key still exists and references vals. If not, the check is obsolete: an
// update has queued its own.
func (k *foreignKey) rowStillHas(key []byte, vals []*vector.Vector) (bool, error) {
	latest, err := k.env.Txn.Latest(k.env.Context, key)
	for err == nil && !latest.Found && latest.Moved != nil && table.MovedPartitionError(key, latest.Moved) == nil {
		key = append([]byte(nil), latest.Moved...)
		latest, err = k.env.Txn.Latest(k.env.Context, key)
	}
	if err != nil || !latest.Found {
		return false, err
	}
	now := make([]*vector.Vector, len(vals))
	for n, c := range k.def.Columns {
		now[n] = vector.New(k.from.Types[c-1], 1)
	}
	if err := k.decode(latest.Value, now); err != nil {
		return false, err
	}
	return sameValues(now, vals), nil
}

// decode reads the referencing columns of an encoded row into out. If that fails, it retries with the table's current
// definition, since a transaction that applies replicated changes may have added a column after the check was queued.
func (k *foreignKey) decode(row []byte, out []*vector.Vector) error {
	if k.from.Decode(k.env.Txn, row, k.def.Columns, out, 0) == nil {
		return nil
	}
	catalog, err := k.env.Session.LockReferenced(k.from.Desc.OID)
	if err != nil {
		return err
	}
	wider, err := table.Open(catalog.Relation(k.from.Desc.OID), catalog)
	if err != nil {
		return err
	}
	k.from = wider
	return wider.Decode(k.env.Txn, row, k.def.Columns, out, 0)
}

// sameValues reports whether row 0 of a equals row 0 of b in every column.
func sameValues(a, b []*vector.Vector) bool {
	for n := range a {
		if !sameDatum(a[n], 0, b[n], 0) {
			return false
		}
	}
	return true
}

// lookUp finds the referenced row and locks it FOR KEY SHARE. It returns the violation if there is none.
func (k *foreignKey) lookUp(vals []*vector.Vector) error {
	if k.def.Period {
		return k.checkCovered(vals)
	}
	if err := checkLookupPrivilege(k.env, k.catalog, k.target.table, k.from.Desc, k.def); err != nil {
		return err
	}
	key, err := k.target.find(vals)
	if err != nil {
		return err
	}
	if key == nil {
		return k.violation(vals)
	}
	txn := k.env.Txn
	var seen, seenRow []byte // the key's value and its row in the snapshot, if they were read
	settled := k.target.route == nil && txn.Options().Isolation != kv.ReadCommitted
	if settled || k.target.route != nil {
		if seen, err = k.snapshotValue(key); err != nil {
			return err
		}
	}
	if !settled || seen != nil {
		if found, err := k.target.share(key); found || err != nil {
			return err
		}
	}
	err = k.target.lockKey(key, kv.Wait{Policy: kv.Skip})
	if errors.Is(err, kv.ErrSkipped) { // wait only for a row that the snapshot has
		if seen, err = k.snapshotValue(key); err == nil && seen == nil {
			return k.violation(vals)
		} else if err == nil {
			seenRow, err = k.snapshotRow(key, seen)
		}
		if err == nil {
			err = k.target.lockKey(key, kv.Wait{Timeout: k.env.LockTimeout})
		}
	}
	if err != nil {
		return err
	}
	latest, err := txn.Latest(k.env.Context, key)
	if err == nil && latest.Found && !latest.Own && seen != nil && latest.Version > k.seenAt {
		latest.Value = bytes.Clone(latest.Value)
		if seenRow == nil {
			seenRow, err = k.snapshotRow(key, seen)
		}
		if err == nil {
			latest.Found, err = k.stillHasRow(key, latest.Value, seenRow)
		}
	}
	k.target.count(latest.Found)
	switch {
	case err != nil:
		return err
	case latest.Found && (seen != nil || latest.Own || !settled):
		return nil
	case latest.Found || seen == nil:
		return k.violation(vals)
	case txn.Options().Isolation != kv.ReadCommitted:
		err = pgerr.New(pgerr.TRSerializationFailure, "could not serialize access due to concurrent update")
	default:
		if rowKey := k.target.rowKey(key, seen); !bytes.Equal(rowKey, key) {
			// Only the tombstone of the row, not that of its index entry, records a move to another partition.
			key = rowKey
			if latest, err = txn.Latest(k.env.Context, key); err != nil {
				return err
			}
		}
		if err = table.MovedPartitionError(key, latest.Moved); err == nil {
			return k.violation(vals)
		}
	}
	return withLookupContext(pgerr.Of(err), k.catalog, k.target.table, k.from.Desc, k.def)
}

// snapshotRow returns the row that a key's value in the snapshot belongs to. It leaves the last result of snapshotValue intact.
func (k *foreignKey) snapshotRow(key, seen []byte) ([]byte, error) {
	rowKey := k.target.rowKey(key, seen)
	if bytes.Equal(rowKey, key) {
		return seen, nil
	}
	k.seen = nil
	return k.snapshotValue(rowKey)
}

// stillHasRow reports whether the latest value of a key belongs to a version of the given row, and not to a new row that
// has replaced it.
func (k *foreignKey) stillHasRow(key, latest, row []byte) (bool, error) {
	if rowKey := k.target.rowKey(key, latest); !bytes.Equal(rowKey, key) {
		now, err := k.env.Txn.Latest(k.env.Context, rowKey)
		if err != nil {
			return false, err
		}
		latest = now.Value
	}
	was, _ := rowcodec.ReadHeader(row)
	is, _ := rowcodec.ReadHeader(latest)
	return row == nil || was.Number == is.Number, nil
}

// snapshotValue returns the value of a key in the transaction's snapshot, or nil. As in PostgreSQL, a partitioned table
// is read in the newest snapshot instead. So is an index that was rebuilt without the versions that the snapshot needs.
// A key that is missing there may have been deleted since, which is a serialization failure.
func (k *foreignKey) snapshotValue(key []byte) ([]byte, error) {
	ctx, txn := k.env.Context, k.env.Txn
	take := txn.View
	if k.target.route != nil {
		take = txn.Newest
	}
	view, err := take(ctx)
	if err != nil {
		return nil, err
	}
	filled := k.target.lastIndex.filled
	rebuilt := k.target.route == nil && txn.Options().Isolation != kv.ReadCommitted && filled != desc.Pending && filled > uint64(view.Snapshot())
	if rebuilt {
		view.Close()
		if view, err = txn.Newest(ctx); err != nil {
			return nil, err
		}
	}
	defer view.Close()
	value, found, err := view.Get(ctx, key)
	if err == nil && !found && rebuilt {
		err = kv.ErrWriteConflict
	}
	if err != nil || !found {
		return nil, err
	}
	k.seen, k.seenAt = append(k.seen[:0], value...), view.Snapshot()
	return k.seen, nil
}

// checkLookupPrivilege checks that the owner of the referenced table may run the query by which PostgreSQL checks a
// foreign key (see lookupStatement). No such query runs here, but the error must be the same.
func checkLookupPrivilege(env *op.Env, catalog Catalog, target, from *desc.Relation, def *desc.ForeignKey) error {
	err := env.Session.MayLook(target)
	if err == nil {
		return nil
	}
	e := *pgerr.Of(err)
	if e.Position > 0 { // the error points at the table's name
		e.Position, e.InternalQuery, e.InternalPosition = 0, lookupStatement(catalog, target, from, def), len("SELECT 1 FROM ONLY ")+1
		if target.Partition != nil {
			e.InternalPosition -= len("ONLY ")
		}
		return &e
	}
	return withLookupContext(&e, catalog, target, from, def)
}

// lookupStatement returns the query with which PostgreSQL checks a foreign key. It is only shown in errors.
func lookupStatement(catalog Catalog, target, from *desc.Relation, def *desc.ForeignKey) string {
	parts := make([]string, len(def.Keys))
	for i, n := range def.Keys {
		key, column := &target.Columns[n-1], &from.Columns[def.Columns[i]-1]
		parts[i] = table.Equality(catalog, table.Operand{Column: key, Text: safesql.Ident(key.Name).String()}, table.Operand{Column: column, Text: "$" + strconv.Itoa(i+1)})
	}
	return "SELECT 1 FROM " + fromItem(catalog, target) + " x WHERE " + strings.Join(parts, " AND ") + " FOR KEY SHARE OF x"
}

// withLookupContext adds to an error the CONTEXT line that PostgreSQL shows for a failed foreign key query.
func withLookupContext(e *pgerr.Error, catalog Catalog, target, from *desc.Relation, def *desc.ForeignKey) error {
	return e.WithWhere("SQL statement \"%s\"", lookupStatement(catalog, target, from, def))
}

func (k *foreignKey) violation(vals []*vector.Vector) error {
	e := pgerr.Newf(pgerr.ForeignKeyViolation, "insert or update on table \"%s\" violates foreign key constraint \"%s\"", k.from.Desc.Name, k.def.Name).
		WithDetail("Key is not present in table \"%s\".", k.target.table.Name)
	if readable(k.env, k.from.Desc, k.def.Columns) {
		e.WithDetail("Key (%s)=(%s) is not present in table \"%s\".", columnNames(k.from.Desc, k.def.Columns), valueText(k.env, vals, 0), k.target.table.Name)
	}
	return k.withConstraint(e)
}

func constraintOf(def *desc.ForeignKey, changed *table.Table) op.Constraint {
	return op.Constraint{OID: def.OID, Table: changed.Desc.OID, Deferrable: def.Deferrable, Deferred: def.Deferred}
}

func (k *foreignKey) withConstraint(e *pgerr.Error) error {
	if s := k.catalog.Schema(k.from.Desc.Schema); s != nil {
		e.On(s.Name, k.from.Desc.Name)
	}
	e.Constraint = k.def.Name
	return e
}

func columnNames(rel *desc.Relation, numbers []int16) string {
	var parts []string
	for _, n := range numbers {
		parts = append(parts, rel.Columns[n-1].Name) // unquoted, as PostgreSQL prints them here
	}
	return strings.Join(parts, ", ")
}

// checkNow looks up the row that row i of k.cols references, without queuing the check.
func (k *foreignKey) checkNow(i int) error {
	if k.verified.has(k.env, k.cols, i) && k.env.Uses(optimization.ForeignKeyCache) {
		k.target.count(true)
		return nil
	}
	for n, v := range k.cols {
		if n == len(k.probe) {
			k.probe = append(k.probe, new(vector.Vector))
		}
		k.probe[n].Init(v.Type, 1)
		k.probe[n].Set(0, v, i)
	}
	return k.lookUpAndCache(k.probe)
}

// lookUpAndCache is lookUp for the values last passed to k.verified.has.
func (k *foreignKey) lookUpAndCache(vals []*vector.Vector) error {
	command := k.env.Txn.Command()
	if err := k.lookUp(vals); err != nil || command != k.env.Txn.Command() { // a cast has run queries
		return err
	}
	return k.verified.add()
}
