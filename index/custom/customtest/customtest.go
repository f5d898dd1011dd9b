// Package customtest is the conformance suite for index methods of extensions (index/custom).
package customtest

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"datapunk/index"
	"datapunk/index/custom"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/kvtest"
	"datapunk/types"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// Case describes an index of a method, and what its operators mean. For a method that hashes its keys, the values are the hashes.
type Case struct {
	Keys    []*types.Type
	Options []string // as name=value
	// Value returns a random constant for a key. It should repeat values often enough for conditions to match.
	Value func(r *rand.Rand, key int) *vector.Vector
	// Matches is the operator of a strategy, from 1 to Method.Strategies, for two constants that are not NULL.
	Matches func(strategy int, stored, sought *vector.Vector) bool
}

// Run fails the test if Check does.
func Run(t *testing.T, m *custom.Method, c Case) {
	t.Helper()
	if err := Check(t.Context(), m, c); err != nil {
		t.Fatal(err)
	}
}

const rows, searches, workers = 500, 200, 4

// Check stores random rows in an index, and returns the first of these rules that the method breaks:
//
//   - An entry depends only on its row: not on the position in a batch, earlier calls or other goroutines.
//   - Arguments stay unchanged.
//   - A search finds every matching row, and none twice. With no condition it finds all, including those with NULL.
//   - Searches leave out most rows that do not match.
func Check(ctx context.Context, m *custom.Method, c Case) error {
	s := &suite{Case: c, method: m, random: rand.New(rand.NewPCG(1, 2)), txn: kvtest.New().NewSession().Begin(kv.TxnOptions{})}
	defer s.txn.Rollback()
	s.generate()
	before := s.contents()
	if err := s.fill(); err != nil {
		return err
	} else if !bytes.Equal(before, s.contents()) {
		return errors.New("method Entry has changed its arguments")
	}
	return s.search(ctx)
}

type suite struct {
	Case
	method  *custom.Method
	random  *rand.Rand
	txn     kv.Txn
	columns []*vector.Vector
}

func (s *suite) open() index.Searched {
	def := index.Def{Prefix: kv.StoragePrefix(nil, kv.FirstStorage), Options: s.Options}
	def.Keys = sliceutil.Map(s.Keys, func(t *types.Type) index.Key { return index.Key{Column: keycodec.Column{Type: t}} })
	return custom.Kind{Method: s.method}.Open(def).(index.Searched)
}

func (s *suite) generate() {
	for key, t := range s.Keys {
		v := vector.New(t, rows)
		for row := range rows {
			if s.random.IntN(10) == 0 {
				v.SetNull(row)
			} else {
				v.Set(row, s.Value(s.random, key), 0)
			}
		}
		s.columns = append(s.columns, v)
	}
}

func (s *suite) contents() (all []byte) {
	for _, v := range s.columns {
		for row := range rows {
			all = index.AppendColumn(all, v, row)
		}
	}
	return all
}

func rowKey(row int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(row)) }

// fill makes each entry twice: from the batch by several goroutines, and from constants by another Index in reverse order.
func (s *suite) fill() error {
	shared, entries := s.open(), make([]index.Entry, rows)
	var group sync.WaitGroup
	for first := range workers {
		group.Go(func() {
			for row := first; row < rows; row += workers {
				entries[row] = shared.Entry(index.Entry{}, s.columns, nil, row, rowKey(row))
			}
		})
	}
	group.Wait()
	other := s.open()
	for row, e := range slices.Backward(entries) {
		values := sliceutil.Map(s.columns, func(v *vector.Vector) *vector.Vector { return vector.NewConst(v, row) })
		if again := other.Entry(index.Entry{}, values, nil, row, rowKey(row)); !bytes.Equal(e.Key, again.Key) || !bytes.Equal(e.Value, again.Value) {
			return fmt.Errorf("row %d has two different entries", row)
		}
		if err := s.txn.Put(e.Key, e.Value); err != nil {
			return err
		}
	}
	return nil
}

// conditions returns a search like the planner's: up to two alternatives, each with up to three conditions.
func (s *suite) conditions() (lists [][]index.Condition) {
	for range 1 + s.random.IntN(2) {
		var conds []index.Condition
		for i := range 1 + s.random.IntN(3) {
			key := s.random.IntN(len(s.Keys))
			if i == 0 && !s.method.Exhaustive {
				key = 0
			}
			conds = append(conds, index.Condition{Key: key, Strategy: 1 + s.random.IntN(max(s.method.Strategies, 1)), Value: s.Value(s.random, key)})
		}
		lists = append(lists, conds)
	}
	return lists
}

func (s *suite) matches(row int, lists [][]index.Condition) bool {
	return slices.ContainsFunc(lists, func(conds []index.Condition) bool {
		return !slices.ContainsFunc(conds, func(c index.Condition) bool {
			return s.columns[c.Key].Null(row) || !s.Matches(c.Strategy, vector.NewConst(s.columns[c.Key], row), c.Value)
		})
	})
}

func (s *suite) search(ctx context.Context) error {
	x, others, falsePositives := s.open(), 0, 0
	for lists, n := [][]index.Condition{nil}, 0; n < searches; lists, n = s.conditions(), n+1 {
		found, err := read(ctx, x.Search(index.Reading{Open: s.txn.LatestScan}, lists))
		if err != nil {
			return err
		}
		for row, times := range found {
			switch matches := s.matches(row, lists); {
			case times > 1 || matches && times == 0:
				return fmt.Errorf("search %d finds row %d %d times", n, row, times)
			case !matches:
				others, falsePositives = others+1, falsePositives+times
			}
		}
	}
	if 2*falsePositives > others {
		return fmt.Errorf("searches find %d of %d rows that do not match", falsePositives, others)
	}
	return nil
}

// read returns how often a scan finds each row.
func read(ctx context.Context, scan kv.Scanner) ([]int, error) {
	found := make([]int, rows)
	if scan == nil {
		return found, nil
	}
	defer scan.Close()
	for batch := new(kv.Batch); ; {
		if err := scan.Next(ctx, batch, 100); err != nil || batch.Len() == 0 {
			return found, err
		}
		for i := range batch.Len() {
			key, _, _ := index.RowKeyOf(batch.Value(i))
			found[binary.BigEndian.Uint64(key)]++
		}
	}
}
