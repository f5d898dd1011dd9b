package shard

import (
	"context"
	"crypto/rand"
	"math"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
	"datapunk/kv/txn"
)

const testDatabase, testColocation = 1, 1

// testCluster has three nodes with an unreplicated data group each. The first also has the meta group.
type testCluster struct {
	*DB
	t      *testing.T
	nodes  []*Node
	stores []*txn.DB
	stops  []func()
	table  kv.StorageID

	mu    sync.Mutex
	links []net.Conn
}

type testNetwork struct {
	c  *testCluster
	id uint64
}

func (n testNetwork) Self() uint64  { return n.id }
func (testNetwork) Nodes() []uint64 { return []uint64{1, 2, 3} }

func (n testNetwork) Dial(_ context.Context, to uint64) (net.Conn, error) {
	client, server := net.Pipe()
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	n.c.links = append(n.c.links, client)
	go n.c.nodes[to-1].RPC.Serve(n.id, server)
	return client, nil
}

type testHost struct{ Host }

func (testHost) Sure(context.Context) error  { return nil }
func (testHost) IsCatalog(kv.StorageID) bool { return false }

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func newStore(t *testing.T, prepared int) *txn.DB {
	o := txn.Options{Dir: "db", FS: vfs.NewMem(), CacheBytes: 1 << 20, RowCacheBytes: 1 << 20, MemtableBytes: 1 << 20, MaxPrepared: prepared}
	store := must(txn.Open(o)).(*txn.DB)
	t.Cleanup(func() { store.Close() })
	return store
}

func (c *testCluster) addNode() *Node {
	n := must(NewNode(c.t.Context(), Options{Network: testNetwork{c, uint64(len(c.nodes) + 1)}, Clock: clock.Wall{}, Entropy: rand.Reader, Election: 2 * time.Second}))
	n.Groups = fixedGroups{}
	c.t.Cleanup(n.Close)
	c.nodes = append(c.nodes, n)
	return n
}

func singleNode(t *testing.T) *testCluster {
	c := &testCluster{t: t}
	store := newStore(t, 8)
	c.DB = must(c.addNode().Open(t.Context(), store, testHost{}))
	check(c.Lead())
	t.Cleanup(c.Detach)
	return c
}

// newCluster also creates a table with shards in all four groups.
func newCluster(t *testing.T) *testCluster {
	c, ctx := singleNode(t), t.Context()
	for range 2 { // their stores stand in for replicas of the meta group
		store := newStore(t, 0)
		db := must(c.addNode().Open(ctx, store, testHost{}))
		t.Cleanup(db.Detach)
	}
	for i := range c.nodes {
		c.stores, c.stops = append(c.stores, newStore(t, math.MaxInt)), append(c.stops, func() {})
		t.Cleanup(c.nodes[i].Attach(kv.GroupID(i+1), c.stores[i]))
		c.elect(i)
		t.Cleanup(func() { c.stops[i]() })
	}
	check(c.Update(ctx, func(tx *Txn) error {
		check(tx.UpdateColocation(ctx, testColocation, kv.Wait{}, func(*placement.Colocation) (*placement.Colocation, error) {
			return &placement.Colocation{ID: testColocation, Database: testDatabase, Shards: placement.EvenShards(8, []kv.GroupID{0, 1, 2, 3})}, nil
		}))
		c.table = must(tx.CreateStorage(ctx))
		return tx.Place(ctx, placement.Rule{Storage: c.table, Colocation: testColocation, Method: placement.ByKey})
	}))
	return c
}

// elect begins a new leader term of a node's data group.
func (c *testCluster) elect(i int) {
	c.stops[i]()
	c.stops[i] = must(c.nodes[i].Lead(kv.GroupID(i+1), c.stores[i], testHost{}.Sure))
}

func (c *testCluster) breakLinks() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, link := range c.links {
		link.Close()
	}
	c.links = nil
}

func (c *testCluster) session() kv.Session {
	s := c.NewSession().(*Session)
	s.Database = testDatabase
	c.t.Cleanup(s.Close)
	return s
}

func (c *testCluster) key(i int) []byte { return append(kv.StoragePrefix(nil, c.table), byte(i)) }

func (c *testCluster) keyIn(group kv.GroupID) []byte {
	for i, m := 0, c.Placement(); ; i++ {
		if m.Colocation(testColocation).Owner(m.Rule(c.table).Bucket(c.key(i))) == group {
			return c.key(i)
		}
	}
}

// moveShard moves one to the next group.
func (c *testCluster) moveShard(i int) error {
	s := c.Placement().Colocation(testColocation).Shards[i%8]
	m := Move{Colocation: testColocation, From: s.Group, To: (s.Group + 1) % 4}
	m.Buckets.AddShard(s)
	return c.Move(c.t.Context(), m)
}
