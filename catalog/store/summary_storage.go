package store

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"slices"
	"sync"

	"datapunk/kv"
	"datapunk/types"
)

// Each node stores the summaries for its next start (docs/format/catalog.md). No commit has to maintain them, so they stay right
// beside a leader of an earlier release: a header gives a timestamp, and a summary counts only if its database has no later
// version of any descriptor.

// summaryFormat must change with the meaning of a Summary.
const summaryFormat = 1

// fewDatabases is the number of databases up to which a start loads them all, so that no summary has to be stored.
const fewDatabases = 8

// summaryHeader is stored under database 0.
type summaryHeader struct {
	Format   int          `json:"format"`
	AsOf     kv.Timestamp `json:"asof"`
	Features int          `json:"features,omitempty"` // Store.FeaturesVersion
}

// summarySaver is the state of SaveSummaries.
type summarySaver struct {
	mu sync.Mutex
	// published is a snapshot of an earlier call. A commit may be visible just before it is published, but not for that long.
	published kv.Timestamp
	version   uint64 // the store's, at that call
	done      uint64 // the version up to which nothing is left to store
}

func summaryKey(database types.OID) []byte {
	return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, SummaryStorage), uint32(database))
}

// ReadSummaries reads the stored summaries that are still right. It must be called before the store is used. After an error some
// are missing, which only costs the time to load their catalogs.
func (s *Store) ReadSummaries(ctx context.Context) error {
	txn, end := kv.Begin(s.db, kv.TxnOptions{ReadOnly: true})
	defer end()
	var header summaryHeader
	usable := func() bool {
		return header.Format == summaryFormat && header.Features == s.FeaturesVersion && header.AsOf != 0
	}
	summaries := map[types.OID]*Summary{}
	err := rows(ctx, txn.LatestScan(SummaryStorage.Span(), kv.ScanOptions{}), func(b *kv.Batch, i int) error {
		database := types.OID(binary.BigEndian.Uint32(b.Key(i)[kv.StorageLen:]))
		if database == 0 {
			return json.Unmarshal(b.Value(i), &header)
		} else if !usable() {
			return nil
		}
		summaries[database] = &Summary{}
		return json.Unmarshal(b.Value(i), summaries[database])
	})
	if err != nil || !usable() {
		return err
	}
	err = rows(ctx, txn.LatestScan(Storage.Span(), kv.ScanOptions{Since: header.AsOf, KeysOnly: true}), func(b *kv.Batch, i int) error {
		delete(summaries, types.OID(binary.BigEndian.Uint32(b.Key(i)[kv.StorageLen:])))
		return nil
	})
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for database, summary := range summaries {
		if e := s.mu.databases[database]; e != nil {
			e.summary, e.saved = summary, true
		} else {
			s.mu.dropped = append(s.mu.dropped, database)
		}
	}
	return nil
}

// SaveSummaries stores the summaries of the databases that have changed. It is to be called every few seconds, and with last set
// once nothing commits any more. After an error the next call tries again.
func (s *Store) SaveSummaries(ctx context.Context, last bool) error {
	v := &s.saver
	v.mu.Lock()
	defer v.mu.Unlock()
	s.mu.RLock()
	version, few := s.mu.version, len(s.mu.databases) <= fewDatabases
	s.mu.RUnlock()
	if few || version == v.done {
		return nil
	}
	txn, end := kv.Begin(s.db, kv.TxnOptions{Local: true, Durability: kv.Async})
	defer end()
	view, err := txn.View(ctx)
	if err != nil {
		return err
	}
	asOf, upTo := v.published, v.version
	if view.Settled() {
		if v.published, v.version = view.Snapshot(), version; last {
			asOf, upTo = v.published, v.version
		}
	}
	if view.Close(); asOf == 0 {
		return nil
	}
	changed, dropped := s.unsavedSummaries(upTo)
	if len(changed) > 0 {
		if err := writeSummaries(ctx, txn, summaryHeader{summaryFormat, asOf, s.FeaturesVersion}, changed); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for database, summary := range changed {
		if e := s.mu.databases[database]; e != nil && summary != nil && e.summary == summary {
			e.saved = true
		}
	}
	v.done, s.mu.dropped = upTo, slices.Delete(s.mu.dropped, 0, dropped)
	return nil
}

// unsavedSummaries returns what has to be stored, with nil for what has to be deleted, and how many dropped databases that
// covers. It leaves out the summary of a database that has changed after a version, since that commit may not be durable.
func (s *Store) unsavedSummaries(upTo uint64) (changed map[types.OID]*Summary, dropped int) {
	for _, d := range s.Loaded() {
		s.mu.RLock()
		e := s.mu.loaded[d.OID]
		settled := e != nil && e.committed <= upTo
		if s.mu.RUnlock(); settled {
			s.summarize(d.OID)
		}
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	changed = map[types.OID]*Summary{}
	for _, database := range s.mu.dropped {
		changed[database] = nil
	}
	for database, e := range s.mu.databases {
		if e.committed > upTo {
			changed[database] = nil
		} else if !e.saved {
			changed[database] = e.summary
		}
	}
	return changed, len(s.mu.dropped)
}

func writeSummaries(ctx context.Context, txn kv.Txn, header summaryHeader, changed map[types.OID]*Summary) error {
	put := func(database types.OID, value any) error {
		encoded, err := json.Marshal(value)
		if err != nil {
			return err
		}
		return txn.Put(summaryKey(database), encoded)
	}
	err := put(0, header)
	for database, summary := range changed {
		if err != nil {
			return err
		} else if summary == nil {
			err = txn.Delete(summaryKey(database), nil)
		} else {
			err = put(database, summary)
		}
	}
	if err == nil {
		_, err = txn.Commit(ctx)
	}
	return err
}
