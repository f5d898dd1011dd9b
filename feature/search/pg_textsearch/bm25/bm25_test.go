package bm25

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"datapunk/index/ranked"
)

// memory is a store with pending entries. An empty text is a deletion.
type memory struct {
	ranked.Store
	keys       map[string][]byte
	pending    map[string]string
	blockReads int
}

func (m *memory) Put(key, value []byte) error { m.keys[string(key)] = slices.Clone(value); return nil }
func (m *memory) Delete(key []byte) error     { delete(m.keys, string(key)); return nil }

func (m *memory) Get(key []byte) ([]byte, bool, error) {
	if key[0] == tagBlock {
		m.blockReads++
	}
	value, found := m.keys[string(key)]
	return value, found, nil
}

func (m *memory) Pending(fn func(rowKey, value []byte, live bool) error) error {
	for _, row := range slices.Sorted(maps.Keys(m.pending)) {
		if err := fn([]byte(row), []byte(m.pending[row]), m.pending[row] != ""); err != nil {
			return err
		}
	}
	return nil
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func analyze(text []byte) Document { return NewDocument(strings.Fields(string(text))) }

func setup(t *testing.T) (*Index, *memory) {
	return &Index{&ranked.Def{Options: ranked.Options{"k1": "1.2", "b": "0.75"}}, &ranked.Env{Context: t.Context(), Memory: 200_000, Workers: 2}, analyze},
		&memory{keys: map[string][]byte{}, pending: map[string]string{}}
}

func (m *memory) merge(x *Index) {
	u := must(x.NewUpdater(m))
	must(0, m.Pending(func(row, value []byte, _ bool) error {
		must(0, u.Delete(row))
		return u.Insert(row, value)
	}))
	must(0, u.Finish())
	clear(m.pending)
}

func TestAgainstScan(t *testing.T) {
	x, m := setup(t)
	r, rows := rand.New(rand.NewPCG(1, 2)), map[string]Document{}
	text := func(words int) (s string) {
		for range words {
			s += " w" + strconv.Itoa(r.IntN(1+r.IntN(1+r.IntN(200))))
		}
		return s
	}
	for round := range 6 {
		for range 700 {
			row := strconv.Itoa(r.IntN(1500))
			m.pending[row] = text(max(r.IntN(60)-10, 0))
			rows[row] = analyze([]byte(m.pending[row]))
		}
		if round%3 != 2 {
			m.merge(x)
		}
		for range 6 {
			compare(t, x, m, rows, analyze([]byte(text(1+r.IntN(5)))))
		}
	}
	m.merge(x)
	for row := range rows {
		m.pending[row] = ""
	}
	if m.merge(x); len(m.keys) != 1 {
		t.Errorf("an empty index has %d keys", len(m.keys))
	}
}

func compare(t *testing.T, x *Index, m *memory, rows map[string]Document, query Document) {
	got, want := NewStatistics(query), NewStatistics(query)
	for _, d := range rows {
		want.count(d, 1)
	}
	if must(0, x.Count(m, got)); got.Totals != want.Totals || !maps.Equal(got.Frequencies, want.Frequencies) {
		t.Fatalf("statistics %v, want %v", got, want)
	}
	scorer, left := x.Scorer(query, got), maps.Clone(rows)
	cursor, previous := must(x.Top(m, scorer)), float32(1e9)
	for row := must(cursor.Next()); row != nil; row = must(cursor.Next()) {
		score := scorer.Score(left[string(row)])
		if score == 0 || score > previous {
			t.Fatalf("%v: row %s scores %v after %v", query, row, score, previous)
		}
		delete(left, string(row))
		previous = score
	}
	for row, d := range left {
		if scorer.Score(d) > 0 {
			t.Fatalf("%v: row %s is missing", query, row)
		}
	}
}

func TestTopSkipsBlocks(t *testing.T) {
	x, m := setup(t)
	for i := range 40 * blockSize {
		m.pending[strconv.Itoa(i)] = "common word"
	}
	m.pending["1"], m.pending["9"] = "common rare word", "common rare"
	m.merge(x)
	query := analyze([]byte("common rare"))
	stats := NewStatistics(query)
	must(0, x.Count(m, stats))
	if row := must(must(x.Top(m, x.Scorer(query, stats))).Next()); string(row) != "9" || m.blockReads > 4 {
		t.Errorf("row %s after %d blocks", row, m.blockReads)
	}
}
