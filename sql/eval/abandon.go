package eval

import (
	"context"
	"slices"
	"sync"

	"datapunk/catalog/desc"
	"datapunk/index/fulltext/analyze"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// A function may work on one large value for seconds, and few check for cancellation. So such a call runs in its own goroutine,
// and is abandoned if its statement ends first. It then runs to completion, and its result is discarded.
//
// That requires the call to be self-contained. An immutable function needs nothing from the session, its arguments are private
// (Vector.CopyRow), and it owns its result vector until it is done. A function that is stable only because of output settings
// gets a copy of those (detached).

// leaves reports whether calls can be abandoned in this environment.
func (e *Env) leaves() bool { return e.Env != nil && e.Aside != nil && e.Context != nil }

// parts reports whether the call for these rows should run in its own goroutine. size is the total length of its arguments.
func (s *call) parts(sel []int32, size int) bool {
	return size >= budget.Large && len(sel) == 1 && s.env.leaves() && leavable(s.fn, s.vals)
}

// leavable reports whether a function can keep running with these arguments while its session moves on.
func leavable(fn *function.Func, args []*vector.Vector) bool {
	if fn.OID >= desc.FirstUser {
		return false
	}
	return fn.Volatility == function.Immutable ||
		(fn.DependsOnlyOnFormats() || bySearch[fn.Name]) && !slices.ContainsFunc(args, func(v *vector.Vector) bool { return v != nil && !function.SelfContained(v.Type) })
}

// bySearch lists the stable functions that may run for long, and also need the session's text search objects.
var bySearch = map[string]bool{
	"to_tsvector": true, "json_to_tsvector": true, "jsonb_to_tsvector": true, "ts_headline": true, "ts_match_tt": true, "ts_match_tq": true,
	"to_tsquery": true, "plainto_tsquery": true, "phraseto_tsquery": true, "websearch_to_tsquery": true,
}

// detached returns the environment for a call that may be abandoned. After end is called, it no longer reaches the session.
func (e *Env) detached() (env *function.Env, end func()) {
	search := &lentSearch{Search: e.Search}
	env = &function.Env{Context: function.Pinned(e.Context), Search: search, ASCIICase: e.ASCIICase, DefaultCollation: e.DefaultCollation, Ctype: e.Ctype}
	if e.Format != nil {
		how := e.Format.Copy()
		how.Names, how.Interrupt = nil, env.Interrupt
		if tell := how.Notice; tell != nil {
			how.Notice = func(notice *pgerr.Error) {
				if env.Interrupt() == nil {
					tell(notice)
				}
			}
		}
		env.Format = how
	}
	return env, search.end
}

// Formats are the session's formats for work on row i of v by function.AbandonableOnRow.
func (e *Env) Formats(v *vector.Vector, i int) *format.Context {
	if !function.IsLong(v, i) {
		return e.Format
	}
	env, _ := e.detached()
	return env.Format
}

// lentSearch is the session's text search for as long as the session waits.
type lentSearch struct {
	function.Search
	mu    sync.Mutex
	ended bool
}

func (l *lentSearch) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = true
}

func borrow[T any](l *lentSearch, ask func() (T, error)) (none T, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended {
		return none, context.Canceled
	}
	return ask()
}

func (l *lentSearch) Current() (types.OID, error) { return borrow(l, l.Search.Current) }

func (l *lentSearch) Configuration(oid types.OID) (*analyze.Configuration, error) {
	return borrow(l, func() (*analyze.Configuration, error) { return l.Search.Configuration(oid) })
}

func (l *lentSearch) Dictionary(oid types.OID) (*analyze.Dictionary, error) {
	return borrow(l, func() (*analyze.Dictionary, error) { return l.Search.Dictionary(oid) })
}

// StartSet starts a call that returns a set. Some look at all of a long argument before their first row.
func (e *Env) StartSet(fn *function.Func, c *function.Call, args []*vector.Vector) (function.Rows, error) {
	long := func(v *vector.Vector) bool { return function.IsLong(v, 0) }
	if !slices.ContainsFunc(args, long) || !e.leaves() || fn.Volatility != function.Immutable || fn.OID >= desc.FirstUser {
		return fn.Impl.Set(c, args)
	}
	own, held := *c, make([]*vector.Vector, len(args))
	for k, v := range args {
		held[k] = v.CopyRow(0)
	}
	own.State, own.Taken = nil, 0
	var rows function.Rows
	if _, err := e.RunAbandonable(func() (err error) {
		defer own.Taken.Release()
		rows, err = fn.Impl.Set(&own, held)
		return err
	}); err != nil {
		return nil, err
	}
	return rows, nil
}

// watched calls a kernel that may produce large values from small arguments. The kernel signals that when it reserves their
// memory, and those rows are then computed in their own goroutine.
func (s *call) watched(sel []int32) error {
	for len(sel) > 0 {
		s.run.Watched = true
		err := s.fn.Impl.Eval(&s.run, s.vals, sel, &s.out)
		s.run.Watched = false
		at, ok := err.(*vector.RowError)
		if !ok || at.Err != function.ErrAside {
			return err
		}
		s.run.Taken.Release()
		if err := s.aside(int32(at.Row)); err != nil {
			return err
		}
		sel = sel[slices.Index(sel, int32(at.Row))+1:]
	}
	return nil
}

// aside calls the kernel for one row.
func (s *call) aside(row int32) error {
	own := &call{fn: s.fn, run: s.run, output: s.output, vals: make([]*vector.Vector, len(s.vals))}
	for k, v := range s.vals {
		if v != nil {
			own.vals[k] = v.CopyRow(int(row))
		}
	}
	stable := s.fn.Volatility != function.Immutable
	if stable {
		env, end := s.env.detached()
		defer end()
		own.run.Env, own.run.State = env, nil // a state may point to the session
	}
	s.run.State, s.run.Taken, s.out = nil, 0, vector.Vector{}
	gone, err := s.env.RunAbandonable(func() error {
		defer own.run.Taken.Release()
		return own.fn.Impl.Eval(&own.run, own.vals, []int32{row}, &own.out)
	})
	if !gone {
		if s.out = own.out; !stable {
			s.run = own.run
		}
	}
	return err
}
