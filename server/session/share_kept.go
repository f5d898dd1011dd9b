package session

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"datapunk/catalog"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Reports ask the same again and again, by any session of a pool. Planning is not divided among the nodes, so each node keeps for a while
// what it has found: the leader what the ways to share a statement cost, and all nodes the plans of their shares.

const (
	keptFor  = 60_000_000 // µs; tables grow and get segments meanwhile
	mostKept = 64         // of each kind, for one state of a database's catalog
	keptText = 16 << 10   // the length of a statement or an order, at most
)

// shelf has what was found lately, by what was asked.
type shelf[V any] struct {
	mu sync.Mutex
	by map[string]shelved[V]
}

type shelved[V any] struct {
	value V
	made  datetime.Timestamp
}

// shelfOf gives the one for a kind of value. Any change of the catalog, its statistics too, brings an empty one.
func shelfOf[V any](snapshot catalog.Snapshot) *shelf[V] {
	return snapshot.Memo((*shelf[V])(nil), func() any { return &shelf[V]{by: map[string]shelved[V]{}} }).(*shelf[V])
}

// take removes a value, so that one session has it at a time. If there is none it gives the zero value, made now.
func (s *shelf[V]) take(key string, now datetime.Timestamp) shelved[V] {
	s.mu.Lock()
	defer s.mu.Unlock()
	v, found := s.by[key]
	if delete(s.by, key); !found || now < v.made || now > v.made+keptFor {
		return shelved[V]{made: now}
	}
	return v
}

// put keeps a value. On a full shelf any other makes room.
func (s *shelf[V]) put(key string, v shelved[V]) {
	if len(key) > keptText {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for other := range s.by {
		if len(s.by) < mostKept {
			break
		}
		delete(s.by, other)
	}
	s.by[key] = v
}

// weighing is what the leader has found out about a statement. It decides which way is taken, and never what the answer is.
type weighing struct {
	prices []*price // in the order in which they were asked for
	texts  []string // of shares that were read back as the same
}

// recall takes up the weighing of an earlier run. A statement with partitions has none: only its plan tells which of them are to be locked.
func (h *sharing) recall() {
	if slices.ContainsFunc(h.whole.Uses, func(u logical.Use) bool {
		r := h.snapshot.Relation(u.Relation)
		return r != nil && len(r.Children) > 0
	}) {
		return
	}
	key, err := proto.Marshal(h.written)
	if err != nil {
		return
	}
	key = fmt.Append(key, h.whole.Uses, len(h.nodes), h.always, h.s.user.OID, h.s.shareSettings())
	for _, p := range h.params {
		if p == nil {
			return
		}
		v := valuesOf(p, 1)
		key = append(fmt.Append(key, v.Type, len(v.Block), ""), v.Block...)
	}
	kept := shelfOf[weighing](h.snapshot)
	before := kept.take(string(key), h.s.engine.Now())
	h.known = before.value
	h.remember = func() {
		if h.weighed > 1 && !slices.Contains(h.known.prices, nil) { // planning fails for a statement that is cancelled, too
			kept.put(string(key), shelved[weighing]{h.known, before.made})
		}
	}
}

// planShare makes the share of an order ready to run. done closes it, and keeps its plan.
func (s *Session) planShare(ctx context.Context, o *order, wrap wrapping) (x *execution, done func(), err error) {
	snapshot, asked := s.standby.catalog, *o
	asked.Moment, asked.At, asked.Now = 0, 0, 0
	key, err := json.Marshal(asked)
	if err != nil {
		return nil, nil, err
	}
	kept := shelfOf[*plan.Plan](snapshot)
	p := kept.take(string(key), s.engine.Now())
	var q *logical.Query
	var params []*vector.Vector
	if p.value != nil {
		if _, params, err = o.vectors(snapshot); err == nil {
			x, err = s.execute(ctx, snapshot, p.value, params, wrap)
		}
	} else if q, params, err = s.readOrder(snapshot, o); err == nil {
		x, err = s.planAs(ctx, &Prepared{wrap: wrap}, snapshot, q, params, nil)
	}
	return x, func() {
		if x.close(); !x.plan.Fixed {
			kept.put(string(key), shelved[*plan.Plan]{x.plan, p.made})
		}
	}, err
}
