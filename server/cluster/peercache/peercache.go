// Package peercache lets the nodes of a cluster read each other's caches (docs/decision/060-peer-caches.md).
//
// A lookup is only ever an optimization: after any failure the caller does the work itself.
package peercache

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/cluster/rpc"
	"datapunk/internal/wait"
	"datapunk/sql/function"
)

const (
	// fanOut is the number of nodes that are asked for a key. With those to which they refer, a lookup makes at most maxCalls.
	fanOut, maxCalls = 2, 4
	// maxServing limits the lookups that a node answers at once.
	maxServing = 16
	// MaxValue is the size limit of an answer.
	MaxValue = 8 << 20
)

// Options configure an Exchange.
type Options struct {
	RPC *rpc.Endpoint
	// Build identifies the binary. Only equal ones share.
	Build string
	// Timeout is the deadline of a call.
	Timeout time.Duration
}

// Exchange is one node's client and server for one cache. Its lookups are of type Q. It begins disabled.
type Exchange[Q any] struct {
	Options
	method  string
	answer  func(context.Context, Q) []byte // nil after Close
	enabled atomic.Bool
	open    sync.RWMutex // shared while answer runs
	streams sync.Map     // the *rpc.Stream that are being served

	backoff backoff
	holders directory
	serving atomic.Int64

	hits, misses, served, failures atomic.Int64
}

// Stats are the counters of an Exchange.
type Stats struct{ Hits, Misses, Served, Failures int64 }

// New registers a cache under a name. answer returns nil for a miss.
func New[Q any](o Options, name string, answer func(context.Context, Q) []byte) *Exchange[Q] {
	x := &Exchange[Q]{Options: o, method: "cache." + name, answer: answer}
	o.RPC.HandleStream(x.method, x.serve)
	return x
}

// Enable starts or stops both asking and answering.
func (x *Exchange[Q]) Enable(on bool) { x.enabled.Store(on) }

// Active reports whether the exchange is enabled and the node is in a cluster. x may be nil.
func (x *Exchange[Q]) Active() bool { return x != nil && x.enabled.Load() && x.RPC.Self() != 0 }

// Close waits for the answers that are being computed, and refuses further lookups.
func (x *Exchange[Q]) Close() {
	x.open.Lock()
	defer x.open.Unlock()
	x.answer = nil
	for s := range x.streams.Range { // the callers have to connect to the successor
		s.(*rpc.Stream).Close()
	}
}

// Stats returns the counters.
func (x *Exchange[Q]) Stats() Stats {
	return Stats{x.hits.Load(), x.misses.Load(), x.served.Load(), x.failures.Load()}
}

// Fetch asks peers in turn until accept takes an answer. key selects the peers, and need not be unique.
func (x *Exchange[Q]) Fetch(ctx context.Context, key uint64, lookup Q, accept func([]byte) bool) bool {
	self := x.RPC.Self()
	nodes := owners(key, x.RPC.Nodes(), self)
	if len(nodes) == 0 {
		return false
	}
	if known := x.holders.get(key); known != 0 {
		nodes = slices.Insert(slices.DeleteFunc(nodes, func(n uint64) bool { return n == known }), 0, known)
	}
	ctx = function.Pinned(ctx)
	defer wait.Begin(ctx, wait.Remote).End()
	for i := 0; i < min(len(nodes), maxCalls) && ctx.Err() == nil; i++ {
		switch r := x.call(ctx, nodes[i], request[Q]{Key: key, Lookup: lookup}); {
		case len(r.value) > 0 && accept(r.value):
			x.holders.put(key, nodes[i])
			x.hits.Add(1)
			return true
		case len(r.value) > 0:
			x.fail(nodes[i])
		case r.holder != 0 && r.holder != self && !slices.Contains(nodes, r.holder):
			nodes = slices.Insert(nodes, i+1, r.holder)
		}
	}
	x.misses.Add(1)
	return false
}

func (x *Exchange[Q]) fail(node uint64) {
	x.failures.Add(1)
	x.backoff.fail(node, x.RPC.Clock.Now())
}

// call returns an empty reply if the node fails or is being avoided.
func (x *Exchange[Q]) call(ctx context.Context, node uint64, r request[Q]) reply {
	if !x.backoff.allow(node, x.RPC.Clock.Now()) {
		return reply{}
	}
	r.Build, r.From = x.Build, x.RPC.Self()
	answer, err := x.roundTrip(ctx, node, r)
	if err != nil && ctx.Err() == nil {
		x.fail(node)
	} else if err == nil {
		x.backoff.succeed(node)
	}
	return answer
}

func (x *Exchange[Q]) roundTrip(ctx context.Context, node uint64, r request[Q]) (reply, error) {
	ctx, cancel := context.WithTimeout(ctx, x.Timeout)
	defer cancel()
	message, err := json.Marshal(r)
	if err != nil {
		return reply{}, err
	}
	s, err := x.RPC.Open(ctx, node, x.method)
	if err != nil {
		return reply{}, err
	}
	stop := context.AfterFunc(ctx, s.Close)
	if err = s.Send(message); err == nil {
		message, err = s.Receive()
	}
	if !stop() {
		return reply{}, ctx.Err()
	} else if err != nil {
		s.Close()
		return reply{}, err
	}
	s.Release()
	return decodeReply(message)
}

var errRefused = errors.New("the node does not share this cache with the caller")

func (x *Exchange[Q]) serve(ctx context.Context, s *rpc.Stream) error {
	x.streams.Store(s, nil)
	defer x.streams.Delete(s)
	for {
		var r request[Q]
		message, err := s.Receive()
		if err == nil {
			err = json.Unmarshal(message, &r)
		}
		if err == nil {
			message, err = x.respond(ctx, r)
		}
		if err == nil {
			err = s.Send(message)
		}
		if err != nil {
			return err
		}
	}
}

func (x *Exchange[Q]) respond(ctx context.Context, r request[Q]) ([]byte, error) {
	x.open.RLock()
	defer x.open.RUnlock()
	if x.answer == nil || !x.enabled.Load() || r.Build != x.Build {
		return nil, errRefused
	}
	defer x.serving.Add(-1)
	if x.serving.Add(1) <= maxServing {
		ctx, cancel := context.WithTimeout(ctx, x.Timeout)
		defer cancel()
		if value := x.answer(ctx, r.Lookup); len(value) > 0 && len(value) <= MaxValue {
			x.served.Add(1)
			return reply{value: value}.encode(), nil
		}
	}
	holder := x.holders.get(r.Key)
	x.holders.put(r.Key, r.From) // which is about to have the value, or to know who has
	return reply{holder: holder}.encode(), nil
}
