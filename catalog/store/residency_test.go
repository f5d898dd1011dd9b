package store

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/kv/kvtest"
	"datapunk/types"
)

const (
	firstTenant types.OID = 30000
	tenantTable types.OID = 20000
)

// tenants is a store with databases that have one table each, which a role with the database's OID owns.
type tenants struct {
	*Store
	t *testing.T
}

func (s tenants) must(err error) {
	if s.t.Helper(); err != nil {
		s.t.Fatal(err)
	}
}

func tableOf(database types.OID) *desc.Relation {
	return &desc.Relation{OID: tenantTable, Name: "t", Kind: desc.Table, Owner: database, Storage: uint32(database),
		Columns: []desc.Column{{Name: "a", Type: types.OIDInt4}}}
}

func newTenants(t *testing.T, n int) tenants {
	s := tenants{&Store{db: kvtest.New()}, t}.restart()
	objects := map[types.OID][]desc.Object{}
	for d := firstTenant; d < firstTenant+types.OID(n); d++ {
		objects[0] = append(objects[0], &desc.Database{OID: d, Name: fmt.Sprint(d)})
		objects[d] = []desc.Object{tableOf(d)}
	}
	txn, end := kv.Begin(s.db, kv.TxnOptions{})
	defer end()
	s.must(s.Bootstrap(t.Context(), txn, objects))
	_, err := txn.Commit(t.Context())
	s.must(err)
	return s
}

func (s tenants) restart() tenants {
	again, err := Open(s.t.Context(), s.db, nil)
	s.must(err)
	s.must(again.ReadSummaries(s.t.Context()))
	return tenants{again, s.t}
}

func (s tenants) table(database types.OID) *desc.Relation {
	c, err := s.Latest(database)
	s.must(err)
	return c.Relation(tenantTable)
}

// commit changes a database's table as a follower or a prepared transaction does, without loading the catalog.
func (s tenants) commit(database types.OID, change func(*desc.Relation)) {
	r := tableOf(database)
	change(r)
	txn, end := kv.Begin(s.db, kv.TxnOptions{})
	defer end()
	s.must(s.Bootstrap(s.t.Context(), txn, map[types.OID][]desc.Object{database: {r}}))
	_, err := txn.Commit(s.t.Context())
	s.must(err)
}

func (s tenants) wantLoaded(want ...types.OID) {
	s.t.Helper()
	var got []types.OID
	for _, d := range s.Loaded() {
		got = append(got, d.OID)
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("loaded are %v, want %v", got, want)
	}
}

func (s tenants) idle(database types.OID) bool {
	idle, _ := s.Idle(database)
	return idle
}

func (s tenants) naming(role types.OID) (list []types.OID) {
	for _, d := range s.Databases(func(_ *desc.Database, m *Summary) bool { return slices.Contains(m.Roles, role) }) {
		list = append(list, d.OID)
	}
	return list
}

func TestEviction(t *testing.T) {
	s, a, b, c := newTenants(t, 3), firstTenant, firstTenant+1, firstTenant+2
	s.wantLoaded()
	s.SetCapacity(1)
	release := s.Use(a, true)
	before, err := s.Latest(b)
	s.must(err)
	s.table(a)
	s.table(c)
	s.wantLoaded(a, c) // the one in use, and the most recent
	release()
	s.wantLoaded(a)
	if after, err := s.Latest(b); err != nil || after.Version() == before.Version() || after.Relation(tenantTable).Owner != b {
		t.Errorf("the reloaded catalog is wrong, or has its old version: %v", err)
	}
	now := time.Now()
	s.Expire(now)
	s.table(b) // no use
	if s.Expire(now.Add(idleTimeout - 1)); s.idle(a) || s.idle(b) || !s.idle(c) {
		t.Errorf("idle: %t after a client, %t while loaded, %t otherwise", s.idle(a), s.idle(b), s.idle(c))
	}
	s.Expire(now.Add(idleTimeout))
	if s.wantLoaded(); s.Bytes() != 0 || !s.idle(a) {
		t.Errorf("%d bytes are left; idle: %t", s.Bytes(), s.idle(a))
	}
}

// An old snapshot must still learn that a table has got another storage since.
func TestEvictionKeepsTransientFields(t *testing.T) {
	s, since := newTenants(t, 1), uint64(1<<60)
	s.table(firstTenant)
	s.commit(firstTenant, func(r *desc.Relation) { r.Since = since })
	s.evict(firstTenant)
	if s.wantLoaded(); s.table(firstTenant).Since != since {
		t.Error("the timestamp is lost")
	}
}

// No load misses a commit that was published before it ended.
func TestLoadsBesideCommits(t *testing.T) {
	s := newTenants(t, 1)
	var committed atomic.Uint32
	var done atomic.Bool
	var readers sync.WaitGroup
	for range 3 {
		readers.Go(func() {
			for !done.Load() && !t.Failed() {
				want := types.OID(committed.Load())
				if c, err := s.Latest(firstTenant); err != nil || c.Relation(tenantTable).Space < want {
					t.Errorf("commit %d is missing: %v", want, err)
				}
				s.evict(firstTenant)
			}
		})
	}
	for i := range uint32(2000) {
		s.commit(firstTenant, func(r *desc.Relation) { r.Space = types.OID(i) })
		committed.Store(i)
	}
	done.Store(true)
	readers.Wait()
}

func TestStoredSummaries(t *testing.T) {
	s, a, b := newTenants(t, 2*fewDatabases), firstTenant, firstTenant+1
	s.must(s.LoadUnsummarized())
	s.must(s.SaveSummaries(t.Context(), true))
	s = s.restart()
	s.must(s.LoadUnsummarized())
	if s.wantLoaded(); !slices.Equal(s.naming(a), []types.OID{a}) || s.DatabasesOf([]uint32{uint32(b), 17})[uint32(b)] != b {
		t.Errorf("role %d is named in %v", a, s.naming(a))
	}

	// However many rounds pass between a change and a crash, the next start knows of it.
	for rounds := range 4 {
		role := types.OID(50000 + rounds)
		s.commit(b, func(r *desc.Relation) { r.Owner = role })
		for range rounds {
			s.must(s.LoadUnsummarized())
			s.must(s.SaveSummaries(t.Context(), false))
		}
		if s = s.restart(); !slices.Equal(s.naming(role), []types.OID{b}) {
			t.Errorf("after %d rounds the role is named in %v", rounds, s.naming(role))
		}
	}
	s.must(s.LoadUnsummarized())
	s.wantLoaded()
}

func TestCopiesShareColumns(t *testing.T) {
	s, a, b := newTenants(t, 2), firstTenant, firstTenant+1
	s.commit(b, func(r *desc.Relation) { r.Owner = a })
	x, y := s.table(a), s.table(b)
	if &x.Columns[0] != &y.Columns[0] || x.Storage != uint32(a) || y.Storage != uint32(b) {
		t.Errorf("the storages are %d and %d; shared: %t", x.Storage, y.Storage, &x.Columns[0] == &y.Columns[0])
	}
}

func TestDeriveOutlivesEviction(t *testing.T) {
	s := newTenants(t, 1)
	owner := func() any {
		value, err := s.Derive(firstTenant, "owner", func(c catalog.Snapshot) any { return c.Relation(tenantTable).Owner })
		s.must(err)
		return value
	}
	version := s.Version()
	owner()
	s.evict(firstTenant)
	owner()
	if s.wantLoaded(); s.Version() != version {
		t.Error("a load or an eviction looks like a commit")
	}
	if s.commit(firstTenant, func(r *desc.Relation) { r.Owner = 17 }); owner() != types.OID(17) {
		t.Errorf("the owner is still %v", owner())
	}
}
