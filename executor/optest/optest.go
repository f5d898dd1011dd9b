// Package optest provides helpers for operator tests: an environment with memory limits, inputs of random rows, and
// output as text.
package optest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"sort"
	"strings"
	"sync"
	"testing"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/budget"
	"datapunk/planner/plan"
	"datapunk/sql/builtin"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// Limits holds an operator's resource limits; 0 means unlimited.
type Limits struct {
	Bytes   int64
	Rows    int
	Node    int64 // memory for all operators together
	Files   int64 // bytes of temporary files
	Workers int   // number of workers that an operator can reserve
}

// Env returns an operator environment and its directory for temporary files. The test fails if any file is left at its
// end.
func Env(t testing.TB, l Limits) (*op.Env, *spill.Directory) {
	t.Helper()
	d, err := spill.OpenDirectory(t.TempDir() + "/temporary")
	if err != nil {
		t.Fatal(err)
	}
	l.Files = cmp.Or(l.Files, -1)
	account := budget.New(l.Node)
	space := &spill.Space{Memory: account.Child(), WorkMem: l.Bytes, HashMem: l.Bytes, Rows: l.Rows, Files: &spill.Files{Directory: d, Limit: l.Files}}
	t.Cleanup(func() {
		space.Close()
		if left, err := d.Left(); len(left) > 0 || err != nil {
			t.Errorf("temporary files are left: %v %v", left, err)
		}
		if n := account.Used(); n != 0 {
			t.Errorf("%d bytes of memory are left", n)
		}
	})
	env := &op.Env{Env: &eval.Env{Env: &function.Env{Context: t.Context()}}, Space: space}
	env.Batches = new(vector.Allocator)
	env.Batches.Begin(space.Memory)
	if l.Workers > 0 {
		env.Session, env.RunsToCompletion = newWorkerSession(t, l.Workers), true
	}
	return env, d
}

var functions = sync.OnceValues(func() (*function.Registry, error) { return function.New(builtin.Tables()...) })

// Functions returns a registry of the built-in functions.
func Functions(t testing.TB) *function.Registry {
	t.Helper()
	r, err := functions()
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Input is a fixed list of rows. It serves both as a plan node and as its operator.
type Input struct {
	plan.Base
	Rows *vector.Batch
	// Batch is the number of rows per batch.
	Batch int
	Fail  error // returned after the last row
	at    int
	out   vector.Batch
}

// Open starts at the first row.
func (i *Input) Open() error {
	i.at = 0
	return nil
}

// Next returns the next batch.
func (i *Input) Next(budget int) (*vector.Batch, error) {
	n := min(budget, i.Rows.N-i.at, vector.Size)
	if i.Batch > 0 {
		n = min(n, i.Batch)
	}
	if n <= 0 {
		return nil, i.Fail
	}
	sel := make([]int32, n)
	for k := range sel {
		sel[k] = int32(i.at + k)
	}
	i.at += n
	i.out = vector.Batch{Cols: i.Rows.Cols, N: i.Rows.N, Sel: sel}
	return &i.out, nil
}

// Close does nothing.
func (i *Input) Close() {}

// Columns lists the column types of the rows that Random generates.
var Columns = []*types.Type{types.Int4, types.Text, types.NumericType, types.Int8}

// Random generates n random rows with the types of Columns. The parameter few is the approximate number of distinct
// values in each of the first three columns; the last column is the row number. Column IDs start at first.
func Random(r *rand.Rand, n, few int, first expr.ColumnID) *Input {
	in := &Input{Rows: vector.NewBatch(Columns, max(n, 1)), Batch: 1 + r.IntN(300)}
	for k, t := range Columns {
		in.Out = append(in.Out, plan.Column{ID: first + expr.ColumnID(k), Typing: expr.Typing{T: t, M: -1}, Name: fmt.Sprintf("c%d", k)})
	}
	cols := in.Rows.Cols
	for i := range n {
		for k, c := range cols {
			if k < 3 && r.IntN(12) == 0 {
				c.SetNull(i)
				continue
			}
			v := r.IntN(few)
			switch k {
			case 0:
				vector.Of[int32](c)[i] = int32(v - few/2)
			case 1:
				c.SetString(i, strings.Repeat("é", v%3)+fmt.Sprint("long enough for the heap ", v)[:v%28])
			case 2:
				vector.Of[numeric.Decimal](c)[i] = numeric.FromInt64(int64(v))
			case 3:
				vector.Of[int64](c)[i] = int64(i)
			}
		}
	}
	in.Rows.N = n
	return in
}

// Column returns an expression that references column k.
func (i *Input) Column(k int) expr.Expr {
	c := i.Out[k]
	return &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name}
}

// Run opens an operator, reads all its rows with random batch budgets, and returns them as text.
func Run(t testing.TB, o op.Operator, r *rand.Rand) []string {
	t.Helper()
	out, err := Try(o, r)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// Try is like Run, but returns errors instead of failing the test.
func Try(o op.Operator, r *rand.Rand) ([]string, error) {
	defer o.Close()
	if err := o.Open(); err != nil {
		return nil, err
	}
	var out []string
	for {
		budget := vector.Size
		if r.IntN(3) == 0 {
			budget = 1 + r.IntN(20)
		}
		b, err := o.Next(budget)
		if b == nil || err != nil {
			return out, err
		}
		if b.Rows() > budget {
			return nil, fmt.Errorf("%d rows for a budget of %d", b.Rows(), budget)
		}
		for k := range b.Rows() {
			out = append(out, Row(b, b.Row(k)))
		}
	}
}

// Row formats row i of a batch.
func Row(b *vector.Batch, i int) string {
	var s strings.Builder
	for _, c := range b.Cols {
		if c.Null(i) {
			s.WriteString("|NULL")
			continue
		}
		switch j := c.Index(i); c.Phys() {
		case types.Int32:
			fmt.Fprintf(&s, "|%d", vector.Of[int32](c)[j])
		case types.Int64:
			fmt.Fprintf(&s, "|%d", vector.Of[int64](c)[j])
		case types.Numeric:
			fmt.Fprintf(&s, "|%s", vector.Of[numeric.Decimal](c)[j].String())
		case types.Bytes:
			fmt.Fprintf(&s, "|%q", c.String(i))
		case types.Float64:
			fmt.Fprintf(&s, "|%v", vector.Of[float64](c)[j])
		default:
			fmt.Fprintf(&s, "|%x", vector.AppendDatum(nil, c, i))
		}
	}
	return s.String()
}

// Sorted sorts rows, for comparisons that ignore order.
func Sorted(rows []string) []string {
	sort.Strings(rows)
	return rows
}
