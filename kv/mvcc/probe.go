package mvcc

import (
	"github.com/cockroachdb/pebble/v2"

	"datapunk/kv"
	"datapunk/kv/store"
)

// Probe checks for many keys whether the store had any version of them when the probe was created. It is for one
// goroutine, and pins the files and memtables of that time until it is closed.
type Probe struct {
	reader  *Reader
	it      *pebble.Iterator
	bare    []byte
	metered metered
	storage kv.StorageID // the storage under which its reads are counted
}

// NewProbe returns a probe. key is the first key that will be looked up.
func (r *Reader) NewProbe(key []byte) (*Probe, error) {
	it, bare, err := r.point(key)
	if err != nil {
		return nil, err
	}
	return &Probe{reader: r, it: it, bare: bare, storage: storageOf(key)}, nil
}

// Has reports whether a key has any version, visible or not.
func (p *Probe) Has(key []byte) (bool, error) {
	p.bare = store.AppendBare(p.bare[:0], key)
	found := p.it.SeekPrefixGE(p.bare)
	p.metered.update(p.reader.Meter, p.it)
	return found, store.WrapRead(storageOf(key), p.it.Error())
}

// Close releases the probe. Has has already returned any error.
func (p *Probe) Close() {
	p.reader.totals().note(p.it, p.storage, true)
	_ = p.it.Close()
}
