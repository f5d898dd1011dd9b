package txn

import (
	"errors"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/kv"
)

// The storages of the tests: one in each of two scopes, and one without a scope.
const (
	inFirst kv.StorageID = kv.FirstStorage + iota
	inSecond
	unscoped
	scopedRows = 10
)

// scopedStore has rows in those storages, and a session that writes to all.
type scopedStore struct {
	*DB
	t      *testing.T
	writer kv.Session
}

func newScopedStore(t *testing.T) scopedStore {
	db := openMem(t, nil).(*DB)
	t.Cleanup(func() { _ = db.Close() })
	db.SetScope(inFirst, 1)
	db.SetScope(inSecond, 2)
	s := scopedStore{db, t, db.NewSession()}
	t.Cleanup(s.writer.Close)
	s.update()
	return s
}

func (s scopedStore) update() {
	for _, id := range []kv.StorageID{inFirst, inSecond, unscoped} {
		change(s.t, s.writer, id, scopedRows, put)
	}
}

// begin starts a transaction in a session that is confined to a scope, or to none for 0.
func (s scopedStore) begin(scope kv.SnapshotScope, o kv.TxnOptions) kv.Txn {
	session := s.NewSession()
	s.t.Cleanup(session.Close)
	session.(kv.ScopedSession).Confine(uint32(scope), scope)
	return session.Begin(o)
}

func (s scopedStore) view(tx kv.Txn) kv.View {
	v, err := tx.View(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	return v
}

// wantVersions collects until each row of the storages has at most the given number of versions, and checks that none
// has fewer.
func (s scopedStore) wantVersions(first, second, others int) {
	s.t.Helper()
	want := [...]int{first * scopedRows, second * scopedRows, others * scopedRows}
	var got [3]int
	for range 100 { // a round may run out of time
		if err := s.pipeline.Collect(); err != nil {
			s.t.Fatal(err)
		}
		if got = [...]int{versions(s.t, s.DB, inFirst), versions(s.t, s.DB, inSecond), versions(s.t, s.DB, unscoped)}; got == want {
			return
		}
	}
	s.t.Errorf("the storages have %v versions, want %v", got, want)
}

func (s scopedStore) wantReads(v kv.View, id kv.StorageID, want error) {
	s.t.Helper()
	ctx := s.t.Context()
	_, found, err := v.Get(ctx, numbered(id, 1))
	if !errors.Is(err, want) || err == nil && !found {
		s.t.Errorf("Get in storage %d: found %v, error %v, want %v", id, found, err, want)
	}
	keys := [][]byte{numbered(id, 1), numbered(id, 2), numbered(id, 3), numbered(id, 4)}
	if err := v.GetEach(ctx, keys, func(_, _ []byte) {}); !errors.Is(err, want) {
		s.t.Errorf("GetEach in storage %d: error %v, want %v", id, err, want)
	}
	scan := v.Scan(id.Span(), kv.ScanOptions{})
	defer scan.Close()
	var batch kv.Batch
	if err := scan.Next(ctx, &batch, 100); !errors.Is(err, want) || err == nil && batch.Len() != scopedRows {
		s.t.Errorf("Scan of storage %d: %d rows, error %v, want %v", id, batch.Len(), err, want)
	}
}

func TestSnapshotHoldsBackItsScope(t *testing.T) {
	testsize.Slow(t)
	s := newScopedStore(t)
	tx := s.begin(1, kv.TxnOptions{})
	old := s.view(tx)
	s.update()
	s.wantVersions(2, 1, 2)
	s.wantReads(old, inFirst, nil)
	s.wantReads(old, unscoped, nil)
	s.wantReads(old, inSecond, kv.ErrTooOld)

	past := kv.TxnOptions{Past: old.Snapshot()}
	if _, err := s.begin(2, past).View(t.Context()); !errors.Is(err, kv.ErrTooOld) {
		t.Errorf("the past of the collected scope: %v", err)
	}
	everywhere := s.begin(0, past)
	s.wantReads(s.view(everywhere), inFirst, nil)
	s.wantReads(s.view(everywhere), inSecond, kv.ErrTooOld)
	everywhere.Rollback()

	tx.Rollback()
	s.wantVersions(1, 1, 1)
	old = s.view(s.begin(0, kv.TxnOptions{}))
	s.update()
	s.wantVersions(2, 2, 2)
	s.wantReads(old, inSecond, nil)
}

func TestDropWaitsForItsScope(t *testing.T) {
	testsize.Slow(t)
	s := newScopedStore(t)
	old := s.view(s.begin(1, kv.TxnOptions{}))
	drop := s.writer.Begin(kv.TxnOptions{})
	for _, id := range []kv.StorageID{inFirst, inSecond, unscoped} {
		drop.DropStorage(id)
	}
	if _, err := drop.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.wantVersions(1, 0, 1)
	s.wantVersions(1, 0, 1) // a later round must not forget the scope of the removed storage
	s.wantReads(old, inFirst, nil)
	s.wantReads(old, inSecond, kv.ErrTooOld)
}

func TestLatestScanHoldsBackAnotherScope(t *testing.T) {
	testsize.Slow(t)
	s := newScopedStore(t)
	scan := s.begin(1, kv.TxnOptions{}).LatestScan(inSecond.Span(), kv.ScanOptions{})
	defer scan.Close()
	s.update()
	s.wantVersions(2, 2, 2)
}

func TestOutwaitSnapshotsOfOwnDatabase(t *testing.T) {
	testsize.Slow(t)
	s := newScopedStore(t)
	s.view(s.begin(1, kv.TxnOptions{}))
	s.update()
	for scope, want := range map[kv.SnapshotScope]error{0: kv.ErrLockTimeout, 1: kv.ErrLockTimeout, 2: nil} {
		if err := s.begin(scope, kv.TxnOptions{}).OutwaitSnapshots(t.Context(), s.Visible(), kv.Wait{Timeout: 1}); !errors.Is(err, want) {
			t.Errorf("in database %d: %v, want %v", scope, err, want)
		}
	}
}
