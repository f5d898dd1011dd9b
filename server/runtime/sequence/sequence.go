// Package sequence implements nextval, currval, lastval and setval, and allocates row numbers. Both are stored in non-transactional
// cells of the key-value store.
package sequence

import (
	"context"
	"encoding/binary"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/store"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/sql/bind"
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// Cache holds the sequence values that one session has fetched. It implements function.Sequences.
type Cache struct {
	env    *stmtenv.Env
	cached map[types.OID]*cached
	last   types.OID // the sequence that lastval reads
	values []int64   // the result of Next, reused

	// family and shared hold for the catalog version familyVersion - 1.
	family        *family
	shared        map[types.OID]*shared
	familyVersion uint64
}

// New returns an empty Cache.
func New(env *stmtenv.Env) Cache { return Cache{env: env, cached: map[types.OID]*cached{}} }

// loggedAhead is the number of values that are logged in advance. A crash skips the unused ones.
const loggedAhead = 32

// cached is the session's state of one sequence.
type cached struct {
	def     *desc.SequenceDef // at the last fetch
	storage uint32
	value   int64 // the last value returned
	taken   int64 // the last value fetched (CACHE)
}

// relation locks and returns a sequence on which the user has one of the privileges, if any is asked for.
func (q *Cache) relation(oid types.OID, any desc.Privilege) (*desc.Relation, []byte, error) {
	if err := q.env.LockRelation(oid, kv.RowExclusive); err != nil {
		return nil, nil, err
	}
	return q.find(oid, any)
}

// find is relation without the lock.
func (q *Cache) find(oid types.OID, any desc.Privilege) (*desc.Relation, []byte, error) {
	snapshot, err := q.env.Catalog()
	if err != nil {
		return nil, nil, err
	}
	rel := snapshot.Relation(oid)
	if rel == nil {
		return nil, nil, pgerr.Newf(pgerr.UndefinedTable, "could not open relation with OID %d", oid)
	}
	if rel.Sequence == nil {
		return nil, nil, bind.NotSequence(rel, snapshot.Level())
	}
	if held, _ := privilege.Relation(rel).Held(snapshot, q.env.User.OID); any != 0 && held&any == 0 {
		return nil, nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for sequence %s", rel.Name)
	}
	return rel, sequenceKey(rel), nil
}

func sequenceKey(rel *desc.Relation) []byte {
	return binary.BigEndian.AppendUint32(append(kv.StoragePrefix(nil, store.CellStorage), "seq"...), rel.Storage)
}

// Pin creates a sequence's cell if it has none.
func (q *Cache) Pin(rel *desc.Relation) error {
	return q.env.Txn.UpdateCell(q.env.Context(), sequenceKey(rel), func(c kv.Cell) (kv.Cell, error) {
		if c.Value == nil {
			c = kv.Cell{Value: sequenceCell(rel.Sequence.Start, false)}
		}
		return c, nil
	})
}

// Read returns last_value, is_called and log_cnt.
func (q *Cache) Read(rel *desc.Relation) (last int64, called bool, ahead int64, err error) {
	_, key, err := q.find(rel.OID, desc.Usage|desc.Select|desc.Update)
	if err != nil {
		return 0, false, 0, err
	}
	cell, err := q.env.Txn.ReadCell(key)
	if err != nil {
		return 0, false, 0, err
	}
	last, called = sequenceState(cell.Value, rel.Sequence)
	if kept, _ := sequenceState(cell.Kept, rel.Sequence); called {
		ahead = max((kept-last)/rel.Sequence.Increment, 0)
	}
	return last, called, ahead, nil
}

// Stored returns last_value and is_called of a sequence of any database, without a lock or a check of privileges.
func Stored(txn kv.Txn, rel *desc.Relation) (last int64, called bool, err error) {
	cell, err := txn.ReadCell(sequenceKey(rel))
	last, called = sequenceState(cell.Value, rel.Sequence)
	return last, called, err
}

// A sequence's cell holds last_value and is_called.
func sequenceState(cell []byte, d *desc.SequenceDef) (last int64, called bool) {
	if len(cell) != 9 {
		return d.Start, false
	}
	return int64(binary.BigEndian.Uint64(cell)), cell[8] == 1
}

func sequenceCell(last int64, called bool) []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 9), uint64(last))
	if called {
		return append(b, 1)
	}
	return append(b, 0)
}

// State implements function.Sequences.
func (q *Cache) State(oid types.OID) (last int64, called bool, err error) {
	rel, _, err := q.relation(oid, desc.Usage|desc.Select)
	if err != nil {
		return 0, false, err
	}
	last, called, _, err = q.Read(rel)
	return last, called, err
}

// Next implements function.Sequences.
func (q *Cache) Next(oid types.OID, n int, identity bool) ([]int64, error) {
	needed := desc.Usage | desc.Update
	if identity {
		needed = 0
	}
	rel, key, err := q.relation(oid, needed)
	if err != nil {
		return nil, err
	}
	if q.env.ReadOnly && rel.Persistence != desc.Temp {
		return nil, pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute nextval() in a read-only transaction")
	}
	d := rel.Sequence
	own := q.cached[oid]
	if own == nil {
		own = new(cached)
	}
	q.values = q.values[:0]
	for ; n > 0; n-- {
		if own.def == d && own.storage == rel.Storage && own.value != own.taken {
			own.value += d.Increment
		} else {
			fresh, err := q.draw(rel, key, int64(n))
			if err != nil {
				return q.values, err
			}
			*own = fresh
		}
		q.cached[oid], q.last = own, oid
		q.values = append(q.values, own.value)
	}
	return q.values, nil
}

// fetch reserves the next n values, rounded up to a multiple of CACHE; fewer at the end of the sequence.
func (q *Cache) fetch(rel *desc.Relation, key []byte, n int64) (cached, error) {
	d := rel.Sequence
	cache := max(d.Cache, 1)
	if n = max(n, cache); n%cache != 0 {
		n += cache - n%cache
	}
	var first, last int64
	err := q.env.Txn.UpdateCell(q.env.Context(), key, func(old kv.Cell) (kv.Cell, error) {
		was, called := sequenceState(old.Value, d)
		if first = was; called {
			left := steps(d, was, 1)
			switch {
			case left > 0:
				first = was + d.Increment
			case !d.Cycle && d.Increment > 0:
				return old, pgerr.Newf(pgerr.SequenceGeneratorLimitExceeded, "nextval: reached maximum value of sequence \"%s\" (%d)", rel.Name, d.Max)
			case !d.Cycle:
				return old, pgerr.Newf(pgerr.SequenceGeneratorLimitExceeded, "nextval: reached minimum value of sequence \"%s\" (%d)", rel.Name, d.Min)
			case d.Increment > 0:
				first = d.Min
			default:
				first = d.Max
			}
		}
		last = first + d.Increment*steps(d, first, n-1)
		kept := old.Kept
		if ahead, out := sequenceState(kept, d); !out || !called || !reaches(d, was, last, ahead) {
			kept = sequenceCell(last+d.Increment*steps(d, last, loggedAhead), true)
		}
		return kv.Cell{Value: sequenceCell(last, true), Kept: kept}, nil
	})
	return cached{def: d, storage: rel.Storage, value: first, taken: last}, err
}

// steps returns how many increments, at most n, fit before the sequence wraps around.
func steps(d *desc.SequenceDef, from, n int64) int64 {
	if d.Increment > 0 {
		return min(n, int64((uint64(d.Max)-uint64(from))/uint64(d.Increment)))
	}
	return min(n, int64((uint64(from)-uint64(d.Min))/-uint64(d.Increment)))
}

// reaches reports whether third lies in (from, to], in the direction of the sequence.
func reaches(d *desc.SequenceDef, from, third, to int64) bool {
	if d.Increment > 0 {
		return from < third && third <= to
	}
	return from > third && third >= to
}

// Current implements function.Sequences.
func (q *Cache) Current(oid types.OID) (int64, error) {
	rel, _, err := q.relation(oid, desc.Usage|desc.Select)
	if err != nil {
		return 0, err
	}
	own := q.cached[oid]
	if own == nil {
		return 0, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "currval of sequence \"%s\" is not yet defined in this session", rel.Name)
	}
	return own.value, nil
}

// Last implements function.Sequences.
func (q *Cache) Last() (int64, error) {
	if snapshot, err := q.env.Catalog(); err != nil || snapshot.Relation(q.last) == nil {
		return 0, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "lastval is not yet defined in this session")
	}
	return q.Current(q.last)
}

// Discard implements DISCARD SEQUENCES.
func (q *Cache) Discard() {
	clear(q.cached)
	q.last = 0
}

// Set implements function.Sequences.
func (q *Cache) Set(oid types.OID, value int64, called bool) error {
	rel, key, err := q.relation(oid, desc.Update)
	if err != nil {
		return err
	}
	if q.env.ReadOnly && rel.Persistence != desc.Temp {
		return pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute setval() in a read-only transaction")
	}
	d := rel.Sequence
	if value < d.Min || value > d.Max {
		return pgerr.Newf(pgerr.NumericValueOutOfRange, "setval: value %d is out of bounds for sequence \"%s\" (%d..%d)", value, rel.Name, d.Min, d.Max)
	}
	shared, err := q.share(rel)
	if shared != nil {
		err = shared.release(value, called)
	}
	if err != nil {
		return err
	}
	own := q.cached[oid]
	if called {
		if own == nil {
			own = new(cached)
			q.cached[oid] = own
		}
		own.value = value
	}
	if own != nil { // discard the cached values
		own.taken = own.value
	}
	err = q.env.Txn.UpdateCell(q.env.Context(), key, func(kv.Cell) (kv.Cell, error) { return kv.Cell{Value: sequenceCell(value, called)}, nil })
	if err != nil || rel.Persistence == desc.Temp {
		return err
	}
	return shard.Of(q.env.Txn).ClearLeaseCaches(q.env.Context())
}

// CopyCells copies a sequence's state and the next number of a row from one storage to
// another.
func (q *Cache) CopyCells(ctx context.Context, source kv.Txn, from, to uint32) error {
	for _, kind := range []string{"seq", "row"} {
		key := func(storage uint32) []byte {
			return binary.BigEndian.AppendUint32(append(kv.StoragePrefix(nil, store.CellStorage), kind...), storage)
		}
		cell, err := source.ReadCell(key(from))
		if err != nil {
			return err
		}
		if cell.Value == nil {
			continue
		}
		if err := q.env.Txn.UpdateCell(ctx, key(to), func(kv.Cell) (kv.Cell, error) { return kv.Cell{Value: cell.Value}, nil }); err != nil {
			return err
		}
	}
	return nil
}

// Handover holds currval and lastval of a session that moves to another node.
type Handover struct {
	Current map[types.OID]int64
	Last    types.OID
}

// Export returns them.
func (q *Cache) Export() Handover {
	h := Handover{map[types.OID]int64{}, q.last}
	for oid, own := range q.cached {
		h.Current[oid] = own.value
	}
	return h
}

// Import sets them.
func (q *Cache) Import(h Handover) {
	q.last = h.Last
	for oid, value := range h.Current {
		q.cached[oid] = &cached{value: value, taken: value}
	}
}
