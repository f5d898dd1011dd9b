package rebalance

import (
	"context"
	"maps"
	"sync"
	"time"

	"datapunk/cluster/rpc"
	"datapunk/internal/fmath"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

// Measuring a storage reads it, so a size is reused for reuseFactor times as long as that took. For a user's request, one that took
// less than cheapMeasurement is repeated.
const (
	reuseFactor      = 200
	cheapMeasurement = 250 * time.Millisecond
)

// measurement has the bytes of a storage by bucket, which neither moves nor splits change.
type measurement struct {
	bytes []int64
	at    time.Time
	took  time.Duration
}

// bucketBytes sums the sizes of some storages.
func (r *Rebalancer) bucketBytes(ctx context.Context, rules []*placement.Rule, requested bool) ([]int64, error) {
	total := make([]int64, placement.Buckets)
	for _, rule := range rules {
		r.mu.Lock()
		m, known := r.sizes[rule.Storage]
		r.mu.Unlock()
		if began := r.host.Now(); !known || began.Sub(m.at) > reuseFactor*m.took || requested && m.took < cheapMeasurement {
			bytes, err := r.db.BucketBytes(ctx, rule)
			if err != nil {
				return nil, err
			}
			m = measurement{bytes, began, r.host.Now().Sub(began)}
			r.mu.Lock()
			r.sizes[rule.Storage] = m
			r.mu.Unlock()
		}
		for b, size := range m.bytes {
			total[b] += size
		}
	}
	return total, nil
}

func (r *Rebalancer) forgetDropped() {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.sizes, func(id kv.StorageID, _ measurement) bool { return r.db.Placement().Rule(id) == nil })
}

// accesses and rates are by colocation and bucket.
type (
	accesses map[uint32]map[placement.Bucket]int64
	rates    map[uint32][]float64
)

const (
	readAccesses rpc.Method[rpc.None, accesses] = "rebalance.accesses"
	// rateWindow is the time constant of the moving average.
	rateWindow = 30 * time.Second
)

func (r *Rebalancer) localAccesses(context.Context, rpc.None) (accesses, error) {
	all := accesses{}
	for _, c := range r.db.Placement().Colocations() {
		all[c.ID] = map[placement.Bucket]int64{}
		for b, n := range r.db.Accesses(c.ID) {
			if n > 0 {
				all[c.ID][placement.Bucket(b)] = n
			}
		}
	}
	return all, nil
}

// loadSample is the counters of the nodes that have answered, and the rates up to then. It is immutable.
type loadSample struct {
	at    time.Time
	nodes map[uint64]accesses
	rates rates
}

func (r *Rebalancer) sampleLoad(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, checkEvery)
	defer cancel()
	endpoint, next := r.db.Node().RPC, &loadSample{at: r.host.Now(), nodes: map[uint64]accesses{}, rates: rates{}}
	var calls sync.WaitGroup
	var mu sync.Mutex
	for _, node := range endpoint.Nodes() {
		calls.Go(func() {
			if found, err := readAccesses.Call(ctx, endpoint, node, rpc.None{}); err == nil {
				mu.Lock()
				defer mu.Unlock()
				next.nodes[node] = found
			}
		})
	}
	calls.Wait()
	for _, c := range r.db.Placement().Colocations() {
		next.rates[c.ID] = next.average(r.load.Load(), c.ID)
	}
	r.load.Store(next)
}

// average continues a colocation's rates from the previous sample.
func (s *loadSample) average(previous *loadSample, colocation uint32) []float64 {
	seconds := max(s.at.Sub(previous.at), time.Millisecond).Seconds()
	kept, average := fmath.Exp(-seconds/rateWindow.Seconds()), make([]float64, placement.Buckets)
	for b, rate := range previous.rates[colocation] {
		average[b] = kept * rate
	}
	for node, before := range previous.nodes {
		for b, n := range s.nodes[node][colocation] {
			average[b] += (1 - kept) * float64(max(n-before[colocation][b], 0)) / seconds // a restart resets the counters
		}
	}
	return average
}
