package distsql

import (
	"fmt"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"datapunk/catalog"
	"datapunk/sql/logical"
	"datapunk/types/datetime"
)

// Reports repeat their queries, from any session of a pool, and planning is not distributed. So the leader caches the cost estimates
// of a statement's candidates, and each node caches the plans of its fragments.

const (
	cacheTTL    = 60_000_000 // µs; tables grow and get segments meanwhile
	maxCached   = 64         // of each kind, for one state of a database's catalog
	maxKeyBytes = 16 << 10   // the length of a statement or a request, at most
)

// cache is a bounded map whose entries expire.
type cache[V any] struct {
	mu sync.Mutex
	by map[string]cacheEntry[V]
}

type cacheEntry[V any] struct {
	value V
	made  datetime.Timestamp
}

// cacheOf returns a catalog snapshot's cache for a type of value. DDL and ANALYZE therefore invalidate it.
func cacheOf[V any](snapshot catalog.Snapshot) *cache[V] {
	return snapshot.Memo((*cache[V])(nil), func() any { return &cache[V]{by: map[string]cacheEntry[V]{}} }).(*cache[V])
}

// take removes a value, so that one session has it at a time. If there is none it returns the zero value, made now.
func (s *cache[V]) take(key string, now datetime.Timestamp) cacheEntry[V] {
	s.mu.Lock()
	defer s.mu.Unlock()
	v, found := s.by[key]
	if delete(s.by, key); !found || now < v.made || now > v.made+cacheTTL {
		return cacheEntry[V]{made: now}
	}
	return v
}

// put stores a value. A full cache evicts an arbitrary entry.
func (s *cache[V]) put(key string, v cacheEntry[V]) {
	if len(key) > maxKeyBytes {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for other := range s.by {
		if len(s.by) < maxCached {
			break
		}
		delete(s.by, other)
	}
	s.by[key] = v
}

// estimates holds the costs of one statement's candidates. They affect the choice of a plan, never the result.
type estimates struct {
	list  []*estimate // in the order in which they were asked for
	texts []string    // fragment queries known to survive deparsing
}

// loadEstimates reuses the estimates of an earlier run. Statements on partitions are excluded, since only planning finds the
// partitions to lock.
func (h *planner) loadEstimates() {
	if slices.ContainsFunc(h.whole.Uses, func(u logical.Use) bool {
		r := h.snapshot.Relation(u.Relation)
		return r != nil && len(r.Children) > 0
	}) {
		return
	}
	if h.env.Txn.Assigned() != 0 || h.env.CatalogChanges != nil { // its candidates differ
		return
	}
	key, err := proto.Marshal(h.parsed)
	if err != nil {
		return
	}
	key = fmt.Append(key, h.whole.Uses, len(h.nodes), h.distributions != nil, h.always, h.env.User.OID, h.fragmentSettings())
	for _, p := range h.params {
		if p == nil {
			return
		}
		v := valuesOf(p, 1)
		key = append(fmt.Append(key, v.Type, len(v.Block), ""), v.Block...)
	}
	kept := cacheOf[estimates](h.snapshot)
	before := kept.take(string(key), h.env.Now())
	h.known = before.value
	h.saveEstimates = func() {
		if h.estimated > 1 && !slices.Contains(h.known.list, nil) { // planning fails for a statement that is cancelled, too
			kept.put(string(key), cacheEntry[estimates]{h.known, before.made})
		}
	}
}
