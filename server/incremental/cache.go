package incremental

import (
	"cmp"
	"weak"

	"datapunk/catalog"
	"datapunk/executor/dml"
	"datapunk/internal/maputil"
	"datapunk/server/incremental/dataflow"
	"datapunk/types"
)

// maxCachedCircuits limits the circuits that an idle session is sure to keep. That of a simple view takes about 40 kB. Further ones
// last until the next garbage collection.
const maxCachedCircuits = 32

// compiled is what a view's maintenance can use again. circuit and rows are nil until the first run.
type compiled struct {
	asOwner AsOwner
	circuit *dataflow.Circuit
	rows    *dml.RowWriter
}

// circuitCache has the circuits of one version of the catalog.
type circuitCache struct {
	version uint64
	idle    map[types.OID]*compiled
	excess  map[types.OID]weak.Pointer[compiled]
}

// take removes a circuit from the cache, so one that fails is not used again. It returns nil if there is none.
func (c *circuitCache) take(s catalog.Snapshot, view types.OID) *compiled {
	if c.version != s.Version() {
		c.version, c.idle, c.excess = s.Version(), nil, nil
	}
	found := cmp.Or(c.idle[view], c.excess[view].Value())
	delete(c.idle, view)
	delete(c.excess, view)
	return found
}

func (c *circuitCache) put(s catalog.Snapshot, view types.OID, k *compiled) {
	switch {
	case c.version != s.Version() || k.circuit == nil || !k.circuit.Reusable():
	case len(c.idle) < maxCachedCircuits:
		maputil.Put(&c.idle, view, k)
	default:
		maputil.Put(&c.excess, view, weak.Make(k))
	}
}
