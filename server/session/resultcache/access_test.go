package resultcache

import (
	"testing"
	"time"

	"datapunk/internal/budget"
	"datapunk/internal/testsize"
	"datapunk/types"
	"datapunk/types/vector"
)

type settings map[string]string

func (s settings) Setting(name string) string { return s[name] }

// TestMemoryAccounting checks that the account holds exactly the entries, however recordings end.
func TestMemoryAccounting(t *testing.T) {
	testsize.Slow(t)
	memory := budget.New(400 << 10)
	c := New(memory, time.Now)
	c.Configure(settings{"datapunk.result_cache_size": "1000"})
	for i := range 500 {
		a := &Access{cache: c, key: Digest{byte(i % 40)}, recorded: &result{}}
		_, a.limit = c.get(a.key, version{tables: 1})
		taken := int64(0)
		if i%7 == 0 { // statements leave almost nothing
			taken = memory.Limit() - memory.Used() - 1000
		}
		if err := memory.Reserve(taken); err != nil {
			t.Fatal(err)
		}
		for range i % 31 {
			a.Record(&vector.Batch{N: 100, Cols: []*vector.Vector{vector.Value(types.Int4, int32(i))}})
		}
		if i%5 > 0 {
			a.Record(nil)
		}
		a.Close()
		memory.Release(taken)
		if s := c.Stats(); s.Bytes != memory.Used() || s.Bytes > memory.Limit()/memoryShare {
			t.Fatalf("step %d: %d bytes in use, %+v", i, memory.Used(), s)
		}
	}
	if c.Configure(settings{}); memory.Used() != 0 || c.Stats().Evictions == 0 {
		t.Errorf("%d bytes in use, %+v", memory.Used(), c.Stats())
	}
}

// TestConcurrentRecordings checks that unfinished recordings leave most of the memory to statements.
func TestConcurrentRecordings(t *testing.T) {
	testsize.Slow(t)
	memory := budget.New(8 << 20)
	c := New(memory, time.Now)
	c.Configure(settings{"datapunk.result_cache_size": "2048"})
	var open []*Access
	for i := range 100 {
		a := &Access{cache: c, key: Digest{byte(i)}, recorded: &result{}}
		_, a.limit = c.get(a.key, version{})
		for range 4 {
			a.Record(&vector.Batch{N: 1, Cols: []*vector.Vector{vector.Value(types.Text, string(make([]byte, 40<<10)))}})
		}
		open = append(open, a)
	}
	if used := memory.Used(); used < 1<<20 || used > 2<<20 {
		t.Errorf("recordings take %d bytes", used)
	}
	for i, a := range open {
		if i%2 == 0 {
			a.Record(nil)
		}
		a.Close()
	}
	if memory.Used() != c.Stats().Bytes || c.inUse != 0 {
		t.Errorf("%d bytes reserved, %d in use, %+v", memory.Used(), c.inUse, c.Stats())
	}
}
