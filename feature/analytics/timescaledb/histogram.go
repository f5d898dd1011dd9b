package timescaledb

import (
	"encoding/binary"
	"math"
	"strconv"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

const maxBins = 1 << 20

// histogram is histogram(value, min, max, bins). It has two more bins for the values outside the range.
type histogram struct {
	call   *function.Call
	counts [][]int64 // by group
	size   int
}

func (h *histogram) Grow(n int) {
	h.counts = append(h.counts, make([][]int64, max(n-len(h.counts), 0))...)
}

// bins returns the n counters of a group.
func (h *histogram) bins(group, n int) ([]int64, error) {
	if h.counts[group] == nil {
		if err := budget.Check(int64(8 * n)); err != nil {
			return nil, err
		}
		h.counts[group], h.size = make([]int64, n), h.size+8*n
	}
	if len(h.counts[group]) != n {
		return nil, invalid("number of buckets must not change between calls")
	}
	return h.counts[group], nil
}

func (h *histogram) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	values, lows, highs, sizes := vector.Of[float64](args[0]), vector.Of[float64](args[1]), vector.Of[float64](args[2]), vector.Of[int32](args[3])
	for k, row := range sel {
		i := int(row)
		if args[0].Null(i) || args[1].Null(i) || args[2].Null(i) || args[3].Null(i) {
			continue
		}
		value, low, high, n := values[args[0].Index(i)], lows[args[1].Index(i)], highs[args[2].Index(i)], int(sizes[args[3].Index(i)])
		if n < 1 || n > maxBins {
			return invalid("number of buckets must be between 1 and %d", maxBins)
		}
		if !(low < high) || math.IsInf(high/2-low/2, 0) || math.IsNaN(value) {
			return pgerr.New(pgerr.InvalidParameterValue, "histogram needs finite bounds in ascending order, and values other than NaN")
		}
		bins, err := h.bins(int(groups[k]), n+2)
		switch {
		case err != nil:
			return err
		case value < low:
			bins[0]++
		case value >= high:
			bins[n+1]++
		default:
			if math.IsInf(high-low, 0) {
				value, low, high = value/2, low/2, high/2
			}
			bins[min(int(float64(n)*((value-low)/(high-low)))+1, n)]++
		}
	}
	return nil
}

func (h *histogram) Merge(other function.Aggregator, from, to int) error {
	return h.addCounts(to, other.(*histogram).counts[from])
}

// StateTypes implements function.Storable. A state has the counters as varints.
func (h *histogram) StateTypes() []*types.Type { return []*types.Type{types.Builtin(types.OIDBytea)} }

func (h *histogram) SaveState(group int, out []*vector.Vector) {
	var state []byte
	for _, count := range h.counts[group] {
		state = binary.AppendVarint(state, count)
	}
	out[0].SetBytes(0, state)
}

func (h *histogram) MergeState(group int, state []*vector.Vector) error {
	if state[0].Null(0) {
		return nil
	}
	var counts []int64
	for rest := state[0].Bytes(0); len(rest) > 0; {
		count, n := binary.Varint(rest)
		if n <= 0 {
			return pgerr.New(pgerr.DataCorrupted, "the state of a histogram is damaged")
		}
		counts, rest = append(counts, count), rest[n:]
	}
	return h.addCounts(group, counts)
}

func (h *histogram) addCounts(to int, counts []int64) error {
	if counts == nil {
		return nil
	}
	bins, err := h.bins(to, len(counts))
	for i := range bins {
		bins[i] += counts[i]
	}
	return err
}

func (h *histogram) Result(first, n int, out *vector.Vector) error {
	for i, counts := range h.counts[first : first+n] {
		var text []byte
		for _, count := range counts {
			text = strconv.AppendInt(append(text, ','), count, 10)
		}
		if text == nil {
			out.SetNull(i)
		} else if err := format.ParseText(h.call.Env.Format, out.Type, -1, "{"+string(text[1:])+"}", out, i); err != nil {
			return err
		}
	}
	return nil
}

func (h *histogram) Size() int       { return h.size + 24*len(h.counts) }
func (h *histogram) Orderless() bool { return true }
