package store

import (
	"context"
	"strconv"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/kvtest"
	"datapunk/types"
)

// counting is a transaction that counts its writes.
type counting struct {
	kv.Txn
	streamed bool
	puts     int
}

func (c *counting) Streamed() bool          { return c.streamed }
func (c *counting) Note([]byte, bool) error { return nil }

func (c *counting) Put(key, value []byte) error {
	c.puts++
	return c.Txn.Put(key, value)
}

// begin opens a store with one database, and a transaction in it.
func begin(t *testing.T, db kv.DB) (*Store, kv.Txn) {
	s, err := Open(t.Context(), db, nil)
	if err != nil {
		t.Fatal(err)
	}
	s.mu.databases[desc.PostgresDatabase] = &entry{}
	if _, err := s.Latest(desc.PostgresDatabase); err != nil {
		t.Fatal(err)
	}
	session := db.NewSession()
	t.Cleanup(session.Close)
	return s, session.Begin(kv.TxnOptions{})
}

// TestPutOff adds labels to a type: its first and its last version are written, and no version changes afterwards.
func TestPutOff(t *testing.T) {
	testsize.Slow(t)
	const labels = 100
	for _, streamed := range []bool{false, true} {
		ctx, db := t.Context(), kvtest.New()
		must := func(err error) {
			if t.Helper(); err != nil {
				t.Fatal(err)
			}
		}
		s, plain := begin(t, db)
		txn := &counting{Txn: plain, streamed: streamed}
		w, err := s.Begin(desc.PostgresDatabase, txn)
		must(err)
		w.DeferWrites()
		grown := func(e *desc.Type, name string) *desc.Type {
			e = e.CloneForAppend()
			e.Labels = append(e.Labels, types.Label{OID: 1, Name: name, New: true})
			return e
		}
		e := &desc.Type{OID: 20000, Array: 20001, Name: "e", Schema: types.Public}
		for i := range labels {
			next := grown(e, strconv.Itoa(i))
			grown(e, "another way")
			e = next
			must(w.Put(ctx, e))
		}
		must(w.Flush(ctx))
		_, err = txn.Commit(ctx)
		must(err)
		if txn.puts != 2 {
			t.Errorf("streamed %v: %d writes", streamed, txn.puts)
		}
		again, _ := begin(t, db)
		for _, s := range []*Store{s, again} {
			c, err := s.Latest(desc.PostgresDatabase)
			must(err)
			for i := range labels {
				if l := c.Type(e.OID).LabelNamed(strconv.Itoa(i)); l == nil || l.New {
					t.Fatalf("streamed %v: label %d is %v", streamed, i, l)
				}
			}
		}
	}
}

// TestAwait waits for a version, and not for one that is over.
func TestAwait(t *testing.T) {
	testsize.Slow(t)
	s, _ := begin(t, kvtest.New())
	version := s.Version()
	ended, end := context.WithCancel(t.Context())
	if end(); s.Await(ended, version) == nil {
		t.Error("a version is over without a change")
	}
	go s.publish(nil)
	for range 2 {
		if err := s.Await(t.Context(), version); err != nil || s.Version() == version {
			t.Errorf("version %d after %d: %v", s.Version(), version, err)
		}
	}
}
