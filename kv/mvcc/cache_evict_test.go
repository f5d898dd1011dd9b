package mvcc

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"datapunk/internal/evict"
	"datapunk/kv"
	"datapunk/kv/store"
)

// reconfigure gives a cache random options. Short keys count as storage 0.
func reconfigure(c *Cache, r *rand.Rand, limit int64) {
	c.Configure(CacheOptions{evict.Options{Policy: evict.Policies()[r.IntN(5)], Capacity: limit >> r.IntN(3), TTL: 2}, make([]kv.StorageID, r.IntN(2))})
	c.Expire(1)
	c.TakeRecent(1 << 20)
}

func checkShard(t *testing.T, s *cacheShard) {
	t.Helper()
	var live [logCount]int
	s.eachSlot(func(_ int, slot uint64) { live[logOf(slot)] += recordSize(s.record(slot & placeMask)) })
	size := 0
	for log, l := range s.logs {
		if size += l.size; l.live != live[log] {
			t.Fatalf("log %d has %d live bytes, and counts %d", log, live[log], l.live)
		}
	}
	if size != s.size || size > 2*s.limit+lastChunk {
		t.Fatalf("%d bytes, counted as %d, with a limit of %d", size, s.size, s.limit)
	}
}

func cacheWith(policy evict.Policy, capacity int64, pinned ...kv.StorageID) *Cache {
	c := NewCache(capacity)
	c.Configure(CacheOptions{evict.Options{Policy: policy, Capacity: capacity, TTL: time.Minute}, pinned})
	return c
}

var testRow = []Version{{TS: 1, Value: make([]byte, 88)}}

func lookUp(c *Cache, key []byte) (hit bool) {
	if _, _, hit = c.Get(key, All); !hit {
		c.Fill(key, c.Begin(key), testRow, 0)
	}
	return hit
}

// readRange returns the number of hits.
func readRange(c *Cache, rows int) (hits int) {
	for n := range rows {
		if lookUp(c, numberedKey(n)) {
			hits++
		}
	}
	return hits
}

// indexScan reads another storage as commit.Pipeline.Expect does.
func indexScan(c *Cache) {
	for n := range 30_000 {
		key := numberedKey(n)
		key[0] = 1
		c.FillExpected(key, c.Begin(key), testRow, 0)
		c.Get(key, All)
	}
}

func TestScanResistance(t *testing.T) {
	for policy, resists := range map[evict.Policy]bool{evict.S3FIFO: true, evict.TinyLFU: true, evict.LFU: true, evict.LRU: false, evict.TTL: false} {
		c := cacheWith(policy, 1<<20)
		for range 8 {
			readRange(c, 1000)
		}
		indexScan(c)
		if hits, misses := c.Counts(); hits != 7000 || misses != 31_000 {
			t.Errorf("%s: %d hits, %d misses", policy, hits, misses)
		}
		if hits := readRange(c, 1000); hits > 700 != resists {
			t.Errorf("%s: %d hot rows are left", policy, hits)
		}
	}
}

func TestPinAndExpire(t *testing.T) {
	c := cacheWith(evict.TTL, 1<<20, 100)
	usage := func() (u CacheUsage) { c.AddUsage(&u); return u }
	readRange(c, 1000)
	indexScan(c)
	if c.Expire(time.Second); usage().Entries < 5000 {
		t.Errorf("expired early: %+v", usage())
	}
	if c.Expire(time.Minute); usage().Entries != 1000 || readRange(c, 1000) != 1000 {
		t.Errorf("want only the pinned rows: %+v", usage())
	}
	if readRange(c, 20_000); usage().PinnedBytes > 530<<10 || usage().Bytes > 1<<20 {
		t.Errorf("a pinned table that is too large: %+v", usage())
	}
	c.Configure(CacheOptions{Options: evict.Options{Policy: evict.LRU, Capacity: 256 << 10}})
	if u := usage(); u.PinnedBytes != 0 || u.Bytes > 256<<10 || u.Entries == 0 {
		t.Errorf("unpinned and shrunk: %+v", u)
	}
}

// TestShardStaysBounded replays rows of any size under changing options.
func TestShardStaysBounded(t *testing.T) {
	r, zeros := rand.New(rand.NewPCG(5, 6)), make([]byte, maxCached)
	s := &NewCache(0).shards[0]
	for range 60 {
		s.configure(CacheOptions{evict.Options{Policy: evict.Policies()[r.IntN(5)]}, make([]kv.StorageID, r.IntN(2))}, 1<<(8+r.IntN(13)))
		largest := uint32(maxCached) >> r.IntN(10)
		for range 400 {
			s.replay(access{kv.StorageID(r.IntN(2)), r.Uint32N(60), r.Uint32N(largest), accessKind(r.IntN(3))}, zeros)
			checkShard(t, s)
		}
	}
}

func TestMissRatio(t *testing.T) {
	const lookups = 300_000
	measure := func(c *Cache) (missRatio float64) {
		zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.01, 1, 200_000)
		for n := range lookups {
			if !lookUp(c, numberedKey(int(zipf.Uint64()))) && n >= lookups/2 {
				missRatio += 2.0 / lookups
			}
		}
		return missRatio
	}
	c := cacheWith(evict.S3FIFO, 4<<20)
	if c.Trace() != nil {
		t.Error("a trace without accesses")
	}
	measure(c)
	// The sample depends on a random hash seed, and is small here.
	if got, want := c.Trace().MissRatio(evict.TTL, 1<<20), measure(cacheWith(evict.TTL, 1<<20)); math.Abs(got-want) > 0.1 {
		t.Errorf("predicted %.3f, measured %.3f", got, want)
	}
}

func TestGrowBlockCache(t *testing.T) {
	r := openReader(t, store.Options{Dir: t.TempDir(), Memtable: 1 << 20})
	const rows = 320
	run, err := r.Store.NewRun(false)
	must(t, err)
	for n := range rows {
		must(t, run.Set(store.AppendVersion(nil, numberedKey(n), 1, store.Committed), make([]byte, 64<<10)))
	}
	must(t, run.Finish())
	must(t, r.Store.IngestRuns(t.Context(), []*store.Run{run}))
	r.Store.GrowBlockCache(64 << 20)
	for n := range rows {
		_, _, _, err := r.Chain(numberedKey(n), All)
		must(t, err)
	}
	grown := r.Store.Metrics().BlockCache.Size
	r.Store.GrowBlockCache(-64 << 20)
	if shrunk, initial := r.Store.Metrics().BlockCache.Size, r.Store.BlockCacheCapacity(); grown <= initial || shrunk > initial {
		t.Errorf("%d bytes, then %d, with an initial capacity of %d", grown, shrunk, initial)
	}
}
