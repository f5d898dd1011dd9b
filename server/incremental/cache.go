package incremental

import (
	"datapunk/catalog"
	"datapunk/executor/dml"
	"datapunk/internal/maputil"
	"datapunk/server/incremental/dataflow"
	"datapunk/types"
)

// maxCachedCircuits limits the circuits that a session keeps. That of a simple view takes about 40 kB.
const maxCachedCircuits = 256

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
}

// take removes a circuit from the cache, so one that fails is not used again. It returns nil if there is none.
func (c *circuitCache) take(s catalog.Snapshot, view types.OID) *compiled {
	if c.version != s.Version() {
		c.version, c.idle = s.Version(), nil
	}
	found := c.idle[view]
	delete(c.idle, view)
	return found
}

func (c *circuitCache) put(s catalog.Snapshot, view types.OID, k *compiled) {
	if c.version != s.Version() || len(c.idle) >= maxCachedCircuits || k.circuit == nil || !k.circuit.Reusable() {
		return
	}
	maputil.Put(&c.idle, view, k)
}
