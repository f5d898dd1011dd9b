package eval

import (
	"bytes"

	"datapunk/catalog/desc"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// byCode memoizes a step's result for each code of a vector.Dictionary, so that a pattern, for example, is matched once for
// each distinct text. A code is computed at the first selected row that has it, so unselected values are never evaluated.
type byCode struct {
	of        *vector.Dictionary
	period    uint64  // in which the results were computed, see call.period
	constants []byte  // the step's other arguments
	places    []int32 // by code: where values has the result, or unknown
	truths    []uint8 // by code: 0 or 1 for a result that is false or true, else undecided or nullTruth
	values    *vector.Vector
	n         int                // of them
	own       *vector.Dictionary // the dictionary of the results, whose codes are their indexes
	fresh, at []int32
	scratch   []byte
	days      dayCoder
	spent     int // the cost of clearing places, minus what later rows have saved
}

const (
	unknown   = -1
	undecided = 2
	nullTruth = 4
)

// never is the sentinel for a step that must not memoize.
var never = &byCode{}

const (
	// mostConstant and mostRemembered bound the bytes of a step's other arguments, and of the results that it keeps.
	mostConstant   = 64 << 10
	mostRemembered = 4 << 20
	// placesPerRow is the number of places that can be cleared in the time of one row's call. A step stops memoizing once it
	// has wasted mostSpent places.
	placesPerRow = 64
	mostSpent    = 1 << 20
)

// pure reports whether f is a built-in function that is not volatile, so that the number of its calls cannot be observed.
func pure(f *function.Func) bool {
	return f.OID < desc.FirstUser && f.Volatility != function.Volatile
}

// period identifies the time for which results of the call may be reused. Those of an immutable function never expire. Those of a
// stable one expire with the execution, and whenever it is resumed: settings may change between two fetches from a cursor.
func (s *call) period() uint64 {
	if s.fn.Volatility == function.Immutable {
		return 0
	}
	return s.env.Execution + s.env.Fetches
}

// once computes a step for sel, of n rows, with one call for each code, if one argument has codes and the others are constants.
// compute writes the results of some rows to out. If it is not done, the step is to compute all rows itself: it does so where a
// row fails.
func once(memory **byCode, period uint64, args []*vector.Vector, sel []int32, n int, out *vector.Vector, compute func(sel []int32) error) (done bool, err error) {
	v := varying(args)
	if v == nil || *memory == never {
		return false, nil
	}
	d, codes := v.Codes()
	if d == nil && v.Type != types.Date {
		return false, nil
	} else if *memory == nil {
		*memory = &byCode{}
	}
	m := *memory
	if d == nil {
		if d, codes = m.days.code(v, sel, n); d == nil {
			return false, nil
		}
	}
	if m.period != period {
		m.of, m.period = nil, period
	}
	if m.turnTo(d, args); m.spent > mostSpent {
		*memory = never
		return false, nil
	}
	m.spent = max(m.spent-placesPerRow*len(sel), 0)
	if m.recall(codes, sel, n, out) {
		return true, nil
	}
	if m.look(codes, sel, n); len(m.fresh) > 0 {
		if err := compute(m.fresh); err != nil {
			m.of = nil
			if _, ofRow := err.(*vector.RowError); ofRow {
				return false, nil
			}
			return false, err
		}
		m.keep(out, codes)
	}
	out.Init(m.values.Type, n)
	out.Choose(m.values, sel, m.at)
	if out.Phys() != types.Bool {
		copy(out.Code(m.own), m.at[:n])
	}
	return true, nil
}

// varying returns the only argument that is no constant, or nil.
func varying(args []*vector.Vector) (only *vector.Vector) {
	for _, v := range args {
		switch {
		case v == nil || v.Const && v.HeapBytes() > mostConstant:
			return nil
		case v.Const:
		case only != nil || v.Phys() == types.Numeric: // numbers of one scale are quick as they are
			return nil
		default:
			only = v
		}
	}
	return only
}

// turnTo forgets the results unless they are of this dictionary and these constants.
func (m *byCode) turnTo(d *vector.Dictionary, args []*vector.Vector) {
	m.scratch = m.scratch[:0]
	for _, v := range args {
		switch {
		case !v.Const:
			m.scratch = append(m.scratch, 'c')
		case v.Null(0):
			m.scratch = append(m.scratch, 'n')
		default:
			m.scratch = vector.AppendDatum(append(m.scratch, 'v'), v, 0)
		}
	}
	if d == m.of && bytes.Equal(m.scratch, m.constants) && (m.values == nil || m.values.HeapBytes() < mostRemembered) {
		return
	}
	m.of, m.constants, m.scratch = d, m.scratch, m.constants
	m.values, m.n, m.own = nil, 0, &vector.Dictionary{Len: d.Len} // vectors may have the bytes of the old values still
	if cap(m.places) < d.Len {
		m.places = make([]int32, d.Len)
	}
	m.places = m.places[:d.Len]
	for i := range m.places {
		m.places[i] = unknown
	}
	m.truths = m.truths[:0]
	m.spent += d.Len
}

// recall answers a condition in one pass, or is false if a row's result is new. It does not try while new codes keep coming.
func (m *byCode) recall(codes, sel []int32, n int, out *vector.Vector) bool {
	if len(m.truths) == 0 || len(m.fresh) > 0 {
		return false
	}
	out.Init(m.values.Type, n)
	truths, to, all := m.truths, vector.Of[uint8](out), uint8(0)
	for _, i := range sel {
		truth := truths[codes[i]]
		to[i], all = truth&1, all|truth
	}
	if all&undecided != 0 {
		return false
	}
	if all&nullTruth != 0 {
		for _, i := range sel {
			if truths[codes[i]] == nullTruth {
				out.Nulls.Set(int(i))
			}
		}
	}
	return true
}

// look finds the index of each row's result, and lists the rows whose results must still be computed.
func (m *byCode) look(codes, sel []int32, n int) {
	if len(m.at) < n {
		m.at = make([]int32, max(n, vector.Size))
	}
	places, at, fresh := m.places, m.at, m.fresh[:0]
	for _, i := range sel {
		p := places[codes[i]]
		if p == unknown {
			p = int32(m.n + len(fresh))
			places[codes[i]], fresh = p, append(fresh, i)
		}
		at[i] = p
	}
	m.fresh = fresh
}

// keep takes the results of the fresh rows.
func (m *byCode) keep(results *vector.Vector, codes []int32) {
	if m.values == nil {
		m.values = vector.New(results.Type, len(m.fresh))
	}
	m.values.Grow(m.n + len(m.fresh))
	m.values.Gather(m.n, results, m.fresh)
	m.n += len(m.fresh)
	if results.Phys() != types.Bool {
		return
	}
	for len(m.truths) < len(m.places) {
		m.truths = append(m.truths, undecided)
	}
	for _, i := range m.fresh {
		if m.truths[codes[i]] = nullTruth; !results.Null(int(i)) {
			m.truths[codes[i]] = vector.Of[uint8](results)[results.Index(int(i))]
		}
	}
}
