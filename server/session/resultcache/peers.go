package resultcache

import (
	"context"
	"encoding/binary"
	"slices"

	"datapunk/catalog/store"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/server/cluster/peercache"
	"datapunk/types"
	"datapunk/types/vector"
)

// PeerLookup asks another node for a result.
type PeerLookup struct {
	Key, Schema Digest
	Storages    []kv.StorageID
	Valid       txn.Interval
}

// Share connects the cache to those of the other nodes. It must precede the first lookup.
func (c *Cache) Share(o peercache.Options, db *txn.DB) *peercache.Exchange[PeerLookup] {
	c.db = db
	c.peers = peercache.New(o, "result", c.answerPeer)
	return c.peers
}

// validity translates a local version for RC5. It includes the catalog, so that both nodes mean the same objects by their OIDs.
func (c *Cache) validity(v version, storages []kv.StorageID) txn.Interval {
	current, tables := c.db.Validity(storages...)
	if current != v.tables {
		return txn.Interval{}
	}
	_, definitions := c.db.Validity(store.Storage)
	return tables.Intersect(definitions)
}

func (c *Cache) answerPeer(_ context.Context, l PeerLookup) []byte {
	c.mu.Lock()
	r, found := c.entries.Get(l.Key)
	c.unlock()
	if !found || r.version.schema != l.Schema || c.validity(r.version, l.Storages).Intersect(l.Valid).Empty() {
		return nil
	}
	return r.encode()
}

// fetch returns a hit from another node, and stores the result here too. Otherwise it returns nil.
func (c *Cache) fetch(r *Request, key Digest, v version, limit int64) *Access {
	if !c.peers.Active() || r.Query.local || r.TempSchema != 0 || limit == 0 {
		return nil
	}
	l := PeerLookup{Key: key, Schema: v.schema, Storages: slices.Collect(r.storages)}
	if l.Valid = c.validity(v, l.Storages); l.Valid.Empty() {
		return nil
	}
	found := &result{version: v}
	accept := func(message []byte) bool { return found.decode(message, r.Catalog.Type) }
	if !c.peers.Fetch(r.Env.Context, binary.BigEndian.Uint64(key[:]), l, accept) || found.size() > limit || c.resize(0, found.size()) != "" {
		return nil
	}
	c.put(key, found, found.size())
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.pin(found) {
		return nil
	}
	return &Access{Status: statusPeerHit, cache: c, hit: true, pinned: found, unread: *found}
}

// encode writes the numbers of rows and columns, the columns' types and the data. It returns nil if the result is too large, or if
// an OID does not identify a column's type.
func (r *result) encode() []byte {
	if len(r.data) > peercache.MaxValue || r.rows > peercache.MaxValue {
		return nil
	}
	message := binary.BigEndian.AppendUint32(nil, uint32(r.rows))
	message = binary.BigEndian.AppendUint32(message, uint32(len(r.columns)))
	for _, t := range r.columns {
		if t.OID == types.OIDRecord || t.Elem != nil && t.Elem.OID == types.OIDRecord {
			return nil
		}
		message = binary.BigEndian.AppendUint32(message, uint32(t.OID))
	}
	return append(message, r.data...)
}

// decode is the inverse of encode. It reads all values, so that replaying them cannot fail.
func (r *result) decode(message []byte, typeOf func(types.OID) *types.Type) bool {
	if len(message) < 8 {
		return false
	}
	rows, columns := int(binary.BigEndian.Uint32(message)), int(binary.BigEndian.Uint32(message[4:]))
	if message = message[8:]; rows > peercache.MaxValue || columns > len(message)/4 || columns*(4+rows) > len(message) {
		return false
	}
	r.rows, r.columns, r.data = rows, make([]*types.Type, columns), message[4*columns:]
	for i := range r.columns {
		if r.columns[i] = typeOf(types.OID(binary.BigEndian.Uint32(message[4*i:]))); r.columns[i] == nil {
			return false
		}
	}
	for replay := (Access{unread: *r}); ; {
		if b, err := replay.Next(vector.Size); b == nil {
			return err == nil && len(replay.unread.data) == 0
		}
	}
}
