package txn

import (
	"encoding/binary"

	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// probing is for a statement that inserts many rows whose keys come in no order. Each key has to be looked for in the store, and to
// open an iterator costs several times as much as the look. So the statement keeps one.
//
// That iterator shows the store as it was. Like a gap it is good for a storage until a commit writes there. The keys that go
// from the transaction's own buffer to the store meanwhile are in a Bloom filter, which spares a search in each of its runs.
type probing struct {
	probe   *mvcc.Probe  // or nil
	writes  kv.Timestamp // no later commit is sure to be seen
	spilled keyFilter
	streak  int // keys in a row that were not there
}

// probeAfter is the streak from which on an iterator is kept.
const probeAfter = 16

// lacks tells that the store certainly has no version of a key. It may say no where it has none.
func (p *probing) lacks(t *txn, key []byte) (bool, error) {
	if p.streak < probeAfter || t.pinned == 0 { // the end of the statement's view is that of the probe
		return false, nil
	}
	if t.db().set.Retention.Inherits(kv.StorageID(binary.BigEndian.Uint32(key))) {
		return false, nil
	}
	if written := t.s.db.set.Written(key); p.probe == nil || written > p.writes {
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

// noteRun is told of a buffer that has gone to the store. The filter takes up to size bytes.
func (p *probing) noteRun(b *buffer, size int) {
	if p.probe == nil || !b.mixed || !p.spilled.reserve(len(b.nodes), size) {
		p.close()
		return
	}
	for n := range int32(len(b.nodes)) {
		p.spilled.add(b.key(n))
	}
}

func (p *probing) close() {
	if p.probe != nil {
		p.probe.Close()
		p.probe, p.spilled = nil, keyFilter{}
	}
}

func (p *probing) reset() {
	p.close()
	*p = probing{}
}
