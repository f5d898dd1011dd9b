package vector

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"datapunk/ext/vector/value"
	"datapunk/index"
	"datapunk/index/ranked"
	"datapunk/internal/simd/distance"
	"datapunk/kv"
	"datapunk/kv/kvtest"
	"datapunk/types"
	"datapunk/types/keycodec"
	column "datapunk/types/vector"
)

// model is an index beside a map of what it should have.
type model struct {
	*testing.T
	index  *ranked.Index
	env    *ranked.Env
	txn    kv.Txn
	rows   map[string][]float32
	random *rand.Rand
}

const testDims = 100

func (m *model) check(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

// vector draws from one of eight clusters, which differ between generations.
func (m *model) vector(generation int) []float32 {
	x, centre := make([]float32, testDims), rand.New(rand.NewPCG(uint64(generation), m.random.Uint64N(8)))
	for i := range x {
		x[i] = float32(centre.NormFloat64() + 0.4*m.random.NormFloat64())
	}
	return x
}

func datum(x []float32) *column.Vector { return column.Value(types.Bytea, value.Bytes(x)) }

func (m *model) entry(row string) index.Entry {
	if m.rows[row] == nil {
		return m.index.Removal([]byte(row))
	}
	return m.index.Entry(index.Entry{}, []*column.Vector{datum(m.rows[row])}, nil, 0, []byte(row))
}

func (m *model) set(row string, x []float32) {
	if m.rows[row] = x; x == nil {
		delete(m.rows, row)
	}
	e := m.entry(row)
	m.check(m.txn.Put(e.Key, e.Value))
}

func (m *model) merge(limit int) {
	_, _, err := m.index.Merge(m.env, m.txn, nil, limit, kv.Wait{})
	m.check(err)
}

func (m *model) search(view kv.View, q []float32) (rows []string) {
	scan, err := m.index.Scan(m.env, view, index.Condition{Value: datum(q)})
	m.check(err)
	for batch := new(kv.Batch); ; {
		if m.check(scan.Next(m.Context(), batch, 100)); batch.Len() == 0 {
			return rows
		}
		for i := range batch.Len() {
			row, _, _ := index.RowKeyOf(batch.Value(i))
			rows = append(rows, string(row))
		}
	}
}

// compare checks that a scan returns each row once, and the nearest ones among the first.
func (m *model) compare(generation int) {
	m.txn.NextCommand()
	view, err := m.txn.View(m.Context())
	m.check(err)
	defer view.Close()
	missed := 0
	for range 10 {
		q, want := m.vector(generation), slices.Sorted(maps.Keys(m.rows))
		got := m.search(view, q)
		if !slices.Equal(slices.Sorted(slices.Values(got)), want) {
			m.Fatalf("generation %d: a scan has %d rows of %d", generation, len(got), len(want))
		}
		slices.SortFunc(want, func(a, b string) int {
			return cmp.Compare(distance.SquaredL2.Floats(q, m.rows[a]), distance.SquaredL2.Floats(q, m.rows[b]))
		})
		for _, row := range want[:min(10, len(want))] {
			if slices.Index(got, row) >= 19 {
				missed++
			}
		}
	}
	if missed > 5 {
		m.Errorf("generation %d: %d of 100 neighbours are missed", generation, missed)
	}
	structure, err := m.index.Structure(m.env)
	m.check(err)
	checker := ranked.Checker{Snapshot: m.index.At(m.Context(), view), Structure: structure}
	for row := range m.rows {
		if correct, _, err := checker.Holds(m.entry(row)); !correct {
			m.Fatalf("row %s is wrong: %v", row, err)
		}
	}
}

// TestIndexesUnderChanges replaces and deletes rows, with less memory than the index takes.
func TestIndexesUnderChanges(t *testing.T) {
	given := map[string]string{"hnsw.ef_search": "40", "hnsw.max_scan_tuples": "300", "ivfflat.probes": "4", "ivfflat.max_probes": "99"}
	for name, method := range methods {
		t.Run(name, func(t *testing.T) {
			def := index.Def{Prefix: kv.StoragePrefix(nil, kv.FirstStorage), Options: []string{"lists=10"},
				Keys: []index.Key{{Column: keycodec.Column{Type: types.Bytea}, Class: "vector_l2_ops", Mod: testDims}}}
			m := &model{T: t, index: ranked.Kind{Method: method}.Open(def).(*ranked.Index), rows: map[string][]float32{}, random: rand.New(rand.NewPCG(1, 2)),
				env: &ranked.Env{Context: t.Context(), Setting: func(name string) string { return given[name] }, Memory: 150_000, Workers: 2},
				txn: kvtest.New().NewSession().Begin(kv.TxnOptions{})}
			for generation := range 3 {
				for range 800 {
					m.set(strconv.Itoa(m.random.IntN(700)), m.vector(generation))
				}
				for _, limit := range []int{300, 1000} {
					m.merge(limit)
					m.compare(generation)
				}
				for row := range 100 + 600*(generation%2) {
					m.set(strconv.Itoa(row), nil)
				}
				m.merge(1000)
				m.compare(generation)
			}
		})
	}
}
