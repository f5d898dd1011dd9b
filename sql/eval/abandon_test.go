package eval

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"datapunk/internal/budget"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// TestAside: a call that works on one long value for long ends with its statement, and what is left of it harms nobody.
func TestAside(t *testing.T) {
	long := strings.Repeat("x", 2*budget.Large)
	arg := vector.New(types.Text, 1)
	arg.SetString(0, long)
	ctx, cancel := context.WithCancelCause(context.Background())
	began, resume, read := make(chan bool), make(chan bool), make(chan string)
	kernel := func(_ *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		began <- true
		<-resume
		out.SetString(int(sel[0]), args[0].String(int(sel[0])))
		read <- out.String(0)
		return nil
	}
	s := &call{fn: &function.Func{OID: 1, Volatility: function.Immutable, Impl: &function.Impl{Eval: kernel}}, expensive: true,
		vals: []*vector.Vector{arg}, env: &Env{Env: &function.Env{Context: ctx, Aside: func(work func()) { go work() }}}}
	s.out.Init(types.Text, 1)

	over := errors.New("over")
	go func() {
		<-began
		cancel(over)
	}()
	if err := s.apply(oneSel); !errors.Is(err, over) {
		t.Fatalf("the call went on: %v", err)
	}
	arg.Init(types.Text, 1)
	arg.SetString(0, strings.Repeat("y", 2*budget.Large))
	s.out.Init(types.Text, 1)
	s.out.SetString(0, "new")
	resume <- true
	if got := <-read; got != long || s.out.String(0) != "new" {
		t.Fatalf("the call that was left behind found %q…, and the next one %q…", got[:3], s.out.String(0)[:3])
	}

	s.env.Context = context.Background()
	go func() { <-began; resume <- true; <-read }()
	if err := s.apply(oneSel); err != nil || s.out.Len(0) != len(long) {
		t.Fatalf("%d bytes: %v", s.out.Len(0), err)
	}
	s.fn.Impl.Eval = func(*function.Call, []*vector.Vector, []int32, *vector.Vector) error { panic("a fault") }
	defer func() {
		if f, _ := recover().(string); !strings.HasPrefix(f, "a fault") {
			t.Errorf("a fault gave %q", f)
		}
	}()
	_ = s.apply(oneSel)
}

// TestWatched: a call that makes a very long value of short arguments ends with its statement too.
func TestWatched(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	sizes := vector.New(types.Int4, 3)
	copy(vector.Of[int32](sizes), []int32{1, 1 << 30, 2})
	maker := function.Map1C(func(c *function.Call, size int32) (string, error) {
		if err := c.Reserve(int64(size)); err != nil || size < budget.Large {
			return "short", err
		}
		cancel()
		select {
		case <-t.Context().Done():
		case <-time.After(5 * time.Second):
		}
		return "long", nil
	})
	s := &call{fn: &function.Func{OID: 1, Volatility: function.Immutable, Impl: &maker}, expensive: true, makes: true,
		vals: []*vector.Vector{sizes}, env: &Env{Env: &function.Env{Context: ctx, Aside: func(work func()) { go work() }}}}
	s.out.Init(types.Text, 3)
	if err := s.apply([]int32{0, 1, 2}); !errors.Is(err, context.Canceled) {
		t.Errorf("the call went on: %v", err)
	}
}

// TestWeight: a long value counts where it lies in the rows that a scan has read, and among short ones.
func TestWeight(t *testing.T) {
	rows := make([]byte, 2*budget.Large)
	v := vector.New(types.Text, 2)
	v.Lend(rows)
	vector.Of[vector.View](v)[0].Lent(rows, 0, 20)
	vector.Of[vector.View](v)[1].Lent(rows, 20, len(rows))
	s := &call{vals: []*vector.Vector{v}}
	if short := []int32{0}; weight(v, short) >= budget.Large || s.hasLong(short) {
		t.Error("a short value is taken for long")
	}
	if both := []int32{0, 1}; weight(v, both) < budget.Large || !s.hasLong(both) {
		t.Error("a long value is taken for short")
	}
}

// TestLeavable: a stable function is left behind only if neither it nor its arguments need the catalog.
func TestLeavable(t *testing.T) {
	for _, c := range []struct {
		name string
		arg  *types.Type
		want bool
	}{
		{"array_to_string", types.Builtin(types.Int4.Array), true},
		{"concat", types.Text, true},
		{"concat", types.Builtin(types.OIDRecord), false},
		{"array_to_string", types.Builtin(types.Builtin(types.OIDRegclass).Array), false},
		{"table_to_xml", types.Text, false},
	} {
		fn := &function.Func{OID: 1, Schema: types.PgCatalog, Name: c.name, Volatility: function.Stable, Impl: &function.Impl{}}
		if got := leavable(fn, []*vector.Vector{vector.New(c.arg, 1)}); got != c.want {
			t.Errorf("%s of %s: %v", c.name, c.arg.Name, got)
		}
	}
}
