package txn

import (
	"encoding/binary"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// prober speeds up the uniqueness checks of a statement that inserts many keys in random order. Opening a Pebble
// iterator costs several times as much as a seek, so the statement keeps one open for all checks.
//
// That iterator shows the store as it was when it was opened, so it is replaced once another commit writes to the
// storage. It also misses the keys that this transaction spills to the store meanwhile. These are added to a Bloom
// filter, which saves searching the spilled sstables for most keys.
type prober struct {
	probe   *mvcc.Probe  // or nil
	writes  kv.Timestamp // the newest commit that probe is known to include
	spilled keyFilter
	streak  int // consecutive keys that were not found
	counted int // probes that have not been reported

	unfiltered bool // see SkipKeyFilters
}

// SkipKeyFilters makes the rest of the transaction prove keys new neither by commit.Pipeline.Lacks nor by the range cache.
func (t *txn) SkipKeyFilters() { t.prober.unfiltered = true }

// lacks reports whether the store certainly has no version of a key. It may return false negatives.
func (p *prober) lacks(t *txn, key []byte) (bool, error) {
	if p.streak < threshold.UniquenessProbeMisses || t.pinned == 0 { // the probe is closed with the statement's view
		return false, nil
	}
	if t.db().pipeline.Retention.Inherits(kv.StorageID(binary.BigEndian.Uint32(key))) {
		return false, nil
	}
	if written := t.s.db.pipeline.Written(key); p.probe == nil || written > p.writes {
		p.close()
		var err error
		if p.probe, err = t.reader().NewProbe(key); err != nil {
			return false, err
		}
		p.writes = max(p.writes, written)
	}
	if p.spilled.mayHave(key) {
		return false, nil
	}
	has, err := p.probe.Has(key)
	return !has && err == nil, err
}

// reportEvery is how many probes a transaction reports at once. As it is a prime, the reports go to all of a table's unique
// indexes in turn.
const reportEvery = 127

// count reports the absent keys of a transaction that has many (commit.Pipeline.NoteProbes).
func (p *prober) count(t *txn, key []byte) error {
	if p.counted++; p.counted < reportEvery {
		return nil
	}
	p.counted = 0
	return t.db().pipeline.NoteProbes(kv.StorageOf(key), reportEvery)
}

// noteRun adds the keys of a write buffer that has just been spilled to the Bloom filter, since the open iterator does
// not see them. If the keys arrived in order, or the filter would exceed size bytes, it closes the iterator instead.
func (p *prober) noteRun(b *buffer, size int) {
	if p.probe == nil || !b.unordered || !p.spilled.reserve(len(b.nodes), size) {
		p.close()
		return
	}
	for n := range int32(len(b.nodes)) {
		p.spilled.add(b.key(n))
	}
}

func (p *prober) close() {
	if p.probe != nil {
		p.probe.Close()
		p.probe, p.spilled = nil, keyFilter{}
	}
}

func (p *prober) reset() {
	p.close()
	*p = prober{}
}
