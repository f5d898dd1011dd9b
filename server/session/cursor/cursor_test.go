package cursor

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"datapunk/executor/spill"
	"datapunk/internal/budget"
	"datapunk/internal/testsize"
	"datapunk/types"
	"datapunk/types/vector"
)

// numbers is a query that gives the numbers from 1 to n.
type numbers struct {
	n, given int64
	memory   *budget.Account
	files    spill.Files
}

func (q *numbers) Types() []*types.Type { return []*types.Type{types.Int8} }
func (q *numbers) Reversible() bool     { return true }
func (q *numbers) Restart()             { q.given = 0 }
func (q *numbers) key() []byte          { return strconv.AppendInt(nil, q.given, 10) }

func (q *numbers) Space() *spill.Space {
	return &spill.Space{Memory: q.memory.Child(), WorkMem: 64 << 10, Rows: 7, Files: &q.files}
}

func (q *numbers) Fetch(limit int64, out Out) (bool, error) {
	for left := limit; limit == 0 || left > 0; {
		n := min(q.n-q.given, 5)
		if limit > 0 {
			n = min(n, left)
		}
		if n == 0 {
			return true, nil
		}
		b := vector.NewBatch(q.Types(), int(n))
		for b.N = 0; b.N < int(n); b.N++ {
			q.given++
			vector.Of[int64](b.Cols[0])[b.N] = q.given
		}
		if err := out(b); err != nil {
			return false, err
		}
		left -= n
	}
	return false, nil
}

// expected is where a move leads among n rows, and the rows that it gives.
func expected(n, at int64, direction Direction, count int64) (to int64, rows []int64) {
	switch {
	case direction == Absolute && count < 0:
		to = n + 1 + count
	case direction == Absolute:
		to = count
	case direction == Backward:
		to = at - count
	default:
		to = at + count
	}
	to = min(max(to, 0), n+1)
	if direction == Absolute || direction == Relative || count == 0 {
		rows = []int64{to}
	} else {
		for step := min(max(to-at, -1), 1); at != to; at += step {
			rows = append(rows, at+step)
		}
	}
	return to, slices.DeleteFunc(rows, func(row int64) bool { return row < 1 || row > n })
}

// TestMoves moves cursors at random over more rows than they may hold in memory, and ends their transactions on the way.
func TestMoves(t *testing.T) {
	testsize.Slow(t)
	directory, err := spill.OpenDirectory(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	memory := budget.New(0)
	for seed := range uint64(150) {
		r := rand.New(rand.NewPCG(seed, 0))
		q, scroll := &numbers{n: r.Int64N(60), memory: memory, files: spill.Files{Directory: directory, Limit: -1}}, Scroll(r.IntN(3))
		var key func() []byte
		if r.IntN(2) == 0 {
			key = q.key
		}
		c, at, hold := New(q, scroll, key), int64(0), r.IntN(40)
		for step := range 30 {
			if step == hold {
				if key, err = nil, c.Hold(); err != nil {
					t.Fatal(err)
				}
			}
			direction, count := Direction(r.IntN(4)), r.Int64N(30)-10
			to, want := expected(q.n, at, direction, count)
			if scroll == Ahead && (to <= at || direction == Absolute && count < 0) {
				continue
			}
			var got []int64
			n, err := c.Move(direction, count, func(b *vector.Batch) error {
				for _, i := range b.Selection(nil) {
					got = append(got, vector.Of[int64](b.Cols[0])[i])
				}
				return nil
			})
			if err != nil || !slices.Equal(got, want) || n != int64(len(want)) || c.OnRow() != (to >= 1 && to <= q.n) {
				t.Fatalf("seed %d: from %d of %d by %d in direction %d: %d rows %v, want %v: %v", seed, at, q.n, count, direction, n, got, want, err)
			}
			if at = to; key != nil && c.OnRow() {
				if got, err := c.Key(); string(got) != strconv.FormatInt(at, 10) {
					t.Fatalf("seed %d: the key of row %d is %q: %v", seed, at, got, err)
				}
			}
		}
		c.Close()
	}
	if left, _ := directory.Left(); len(left) > 0 || memory.Used() > 0 || directory.Counts()[spill.Kept.String()] == 0 {
		t.Errorf("files %v and %d bytes are left, of %v", left, memory.Used(), directory.Counts())
	}
}
