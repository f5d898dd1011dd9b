package scrub

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/kv"
	"datapunk/server/node/identity"
	"datapunk/types"
)

// record is what a node stores for itself (docs/format/catalog.md). It is part of copies of the store, as are the segments.
type record struct {
	// Old is the OID below which relations are older than release 0.6, or 0 if there are none.
	Old types.OID `json:"old,omitempty"`
	// OldStorage is the highest storage of their indexes at the first start, and OldUntil the time of that start.
	OldStorage kv.StorageID `json:"old_storage,omitempty"`
	OldUntil   kv.Timestamp `json:"old_until,omitempty"`
	// Searched says that this node has searched those for zeros.
	Searched bool `json:"searched,omitempty"`
	// Placed lists the partitions of those whose rows are known to be within their bounds. AllPlaced replaces it at the end.
	Placed    []object `json:"placed,omitempty"`
	AllPlaced bool     `json:"allplaced,omitempty"`
	// Verified has for each copy the snapshot up to which it is known to be right.
	Verified map[copyID]kv.Timestamp `json:"verified"`
	Findings []Finding               `json:"findings,omitempty"`
}

func recordKey() []byte { return append(kv.StoragePrefix(nil, store.BuildStorage), "scrub"...) }

// shared is what all nodes of a cluster have.
type shared struct {
	// Upgraded says that a primary has checked the views of earlier releases.
	Upgraded     bool      `json:"upgraded,omitempty"`
	Acknowledged time.Time `json:"acknowledged,omitzero"`
}

const sharedCell identity.Cell[shared] = "scrubber"

// Open returns the scrubber of a store. It must be called before the first session can create a table.
func Open(ctx context.Context, h Host) (*Scrubber, error) {
	s := &Scrubber{Host: h, progress: map[copyID]*progress{}, replaced: map[object]bool{}, searched: map[object][]int16{},
		checkedViews: map[object]bool{}, regenerated: map[object]bool{}, placing: map[object]*placing{}, neverServed: neverServedBy05(h.Node)}
	s.checked.Store(&map[kv.StorageID]oldCheck{})
	err := s.load(ctx)
	if s.record.Old != 0 {
		stored, _ := checkedCell.Load(h.Node.DB) // an error only costs the work again
		s.addChecks(stored)
		h.Node.WithholdsIndex = s.withholds
	}
	return s, err
}

// load reads the record, or begins one.
func (s *Scrubber) load(ctx context.Context) error {
	txn, end := kv.Begin(s.Node.DB, kv.TxnOptions{ReadOnly: true})
	defer end()
	if stored, err := txn.Latest(ctx, recordKey()); err == nil && json.Unmarshal(stored.Value, &s.record) == nil && s.record.Verified != nil {
		return nil
	}
	s.record = record{Verified: map[copyID]kv.Timestamp{}} // one that cannot be read only costs the work again
	state, err := identity.Load(s.Node.DB)
	if state.FirstVersion != 0 || err != nil {
		return err
	}
	next, err := identity.NextOID(s.Node.DB)
	if s.dirty = next > desc.FirstUser; s.dirty {
		s.record.Old, s.record.OldUntil = next, s.Node.DB.Visible()
		for t := range s.tables() {
			for _, oid := range t.relation.Indexes {
				s.record.OldStorage = max(s.record.OldStorage, kv.StorageID(t.catalog.Relation(oid).Storage))
			}
		}
	}
	return err
}

// change changes the record. The next save stores it.
func (s *Scrubber) change(fn func(*record)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn(&s.record)
	s.dirty = true
}

// save stores the record if it has changed. After an error, as on a full disk, the next call tries again.
func (s *Scrubber) save(ctx context.Context) {
	if !s.dirty {
		return
	}
	txn, end := kv.Begin(s.Node.DB, kv.TxnOptions{Local: true})
	defer end()
	value, err := json.Marshal(s.record)
	if err == nil {
		err = txn.Put(recordKey(), value)
	}
	if err == nil {
		_, err = txn.Commit(ctx)
	}
	s.dirty = err != nil
}

// Acknowledge hides the findings so far on all nodes. It fails on a follower.
func (s *Scrubber) Acknowledge(ctx context.Context) error {
	return sharedCell.Update(ctx, s.Node.DB, func(shared *shared) error {
		shared.Acknowledged = s.now()
		return nil
	})
}

// maxFindings caps the record. The server log has all.
const maxFindings = 1000

// report logs and stores a finding. It replaces an earlier one of its kind about the relation, unless that says the same of a
// lasting condition. cause is only logged, since it may quote a row.
func (s *Scrubber) report(ctx context.Context, f Finding, cause string) {
	same := func(old Finding) bool { return old.Kind == f.Kind && old.object == f.object }
	if at := slices.IndexFunc(s.record.Findings, same); at >= 0 && f.Kind != differed && f.Kind != rewritten &&
		s.record.Findings[at].Storage == f.Storage && (f.Kind != misplaced && f.Kind != orphans || s.record.Findings[at].Detail == f.Detail) {
		return
	}
	f.At = s.now()
	s.Log(f.logLine(cause))
	s.change(func(r *record) {
		r.Findings = append(slices.DeleteFunc(r.Findings, func(old Finding) bool { return same(old) || !s.applies(old) }), f)
		r.Findings = r.Findings[max(len(r.Findings)-maxFindings, 0):]
	})
	s.save(ctx)
}

// applies reports whether the relation of a finding still exists, and has the same contents if that matters.
func (s *Scrubber) applies(f Finding) bool {
	snapshot, err := s.Node.Catalog.Latest(f.Database)
	if err != nil {
		return false
	}
	r := snapshot.Relation(f.Relation)
	return r != nil && (f.Storage == 0 || f.Storage == r.Storage)
}
