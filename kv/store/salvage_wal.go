package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
)

// readWALs collects the writes in the WALs up to the first damage. What follows that is dropped, and only counted for
// the report.
func (v *salvager) readWALs(x *inspection) {
	lose := func(damage *kv.CorruptionError) {
		if damage != nil && v.WAL == nil {
			v.WAL = &LostWAL{CorruptionError: damage, Writes: map[kv.StorageID]int64{}}
		}
	}
	lose(x.damageIn(rowsDir + "/" + logsDir + "/*" + logSuffix))
	var next uint64 // sequence number
	for _, n := range x.wals {
		file, size, err := openSized(v.fs, x.dir, walPath(n))
		if err != nil {
			v.fail(err)
			lose(x.damageIn(walPath(n)))
			continue
		}
		f, after := recordFile{file, size, n}, int64(-1)
		if v.WAL == nil {
			end, err := f.scan(func(record []byte) { next = v.replay(bytes.Clone(record), n == slices.Max(x.wals)) })
			v.fail(err)
			lose(x.damageIn(walPath(n)))
			after = end.chunks
		}
		if v.WAL != nil {
			v.fail(v.countDropped(f, after))
		}
		_ = file.Close()
	}
	if v.WAL != nil && next != 0 { // files that were ingested later belong to the dropped commits
		v.cut = next
	}
}

// fail records err as the reason to end the salvage. Corruption and unreadable sectors are expected, and are ignored.
func (v *salvager) fail(err error) {
	if !errors.Is(err, kv.ErrCorrupt) && !unreadable(err) {
		v.err = cmp.Or(v.err, err)
	}
}

// replay adds the writes of one WAL record (a Pebble batch) to the salvage, and returns the sequence number that
// follows them. newest says that there is no later WAL.
func (v *salvager) replay(batch []byte, newest bool) uint64 {
	header, _ := batchrepr.ReadHeader(batch)
	sequence := uint64(header.SeqNum)
	for r := batchrepr.Read(batch); ; {
		kind, key, value, more, err := r.Next()
		if v.fail(err); !more {
			return sequence
		}
		switch kind {
		case pebble.InternalKeyKindLogData:
			continue
		case pebble.InternalKeyKindRangeDelete:
			d := rangeDeletion{start: key, end: value, sequence: sequence}
			if newest { // a later ingestion into its range would have begun another WAL
				d.newerThan = math.MaxUint64
			}
			v.deletions = append(v.deletions, d)
		case pebble.InternalKeyKindIngestSST:
			n, _ := binary.Uvarint(key)
			if _, found := v.tables[n]; found || v.Manifest == nil { // else it may have been compacted long ago
				v.tables[n] = tableEntry{file: n, sequence: sequence}
			}
		default:
			v.logged = append(v.logged, entry{key: key, value: value, sequence: sequence, deleted: !isSet(kind)})
		}
		sequence++
	}
}

func isSet(kind pebble.InternalKeyKind) bool {
	return kind == pebble.InternalKeyKindSet || kind == pebble.InternalKeyKindSetWithDelete
}

// countDropped adds to the report the intact WAL records that follow the damage at offset after. They are not replayed,
// since they may depend on lost commits.
func (v *salvager) countDropped(f recordFile, after int64) error {
	var record []byte
	var end int64 // of the chunk before
	return f.resync(after, func(offset int64, c chunk) {
		switch {
		case c.first:
			record = append([]byte{}, c.payload...)
		case record != nil && offset == end:
			record = append(record, c.payload...)
		default:
			record = nil
		}
		end = offset + int64(c.size)
		header, ok := batchrepr.ReadHeader(record)
		if !c.last || !ok {
			return
		}
		v.WAL.Records++
		v.cut = min(v.cut, uint64(header.SeqNum))
		for r := batchrepr.Read(record); ; {
			kind, key, _, more, _ := r.Next()
			if !more {
				break
			}
			if _, _, versioned := Version(key); versioned && isSet(kind) {
				v.WAL.Writes[storageOf(key)]++
			}
		}
	})
}
