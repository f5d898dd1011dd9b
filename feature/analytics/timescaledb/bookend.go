package timescaledb

import (
	"cmp"

	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// cells holds one replaceable value for each group. A vector alone would keep the bytes of replaced values.
type cells struct {
	fixed *vector.Vector // for variable-length types, scratch space
	long  [][]byte       // nil is null
	size  int
}

func (c *cells) grow(n int) {
	if c.fixed.Type.Phys != types.Bytes {
		c.fixed.Grow(n)
	} else {
		c.long = append(c.long, make([][]byte, n-len(c.long))...)
	}
}

func (c *cells) set(group int, v *vector.Vector, i int) {
	if c.long == nil {
		c.fixed.Set(group, v, i)
		return
	}
	old := c.long[group]
	switch {
	case v.Null(i):
		c.long[group] = nil
	case old == nil:
		c.long[group] = append([]byte{}, v.Bytes(i)...)
	default:
		c.long[group] = append(old[:0], v.Bytes(i)...)
	}
	c.size += cap(c.long[group]) - cap(old)
}

// get returns a group's value, which is valid until the next call.
func (c *cells) get(group int) (*vector.Vector, int) {
	if c.long == nil {
		return c.fixed, group
	}
	if c.fixed.Init(c.fixed.Type, 1); c.long[group] == nil {
		c.fixed.SetNull(0)
	} else {
		c.fixed.SetBytes(0, c.long[group])
	}
	return c.fixed, 0
}

// bookend is first(value, key) or last(value, key). It skips null keys. Among equal keys, any row may win.
type bookend struct {
	sign         int // -1 for first
	compare      kernel.Compare
	int64Keys    bool
	seen         []bool
	values, keys cells
}

func newBookend(sign int) function.NewAggregator {
	return func(c *function.Call) (function.Aggregator, error) {
		key := c.Args[1]
		b := &bookend{sign: sign, compare: kernel.Comparer(key, cmp.Or(c.Collation, key.Collation)),
			int64Keys: key == types.Timestamptz || key == types.Timestamp || key == types.Int8,
			values:    cells{fixed: vector.New(c.Args[0], 1)}, keys: cells{fixed: vector.New(key, 1)}}
		if t := key.BaseType(); b.compare == nil || t.OID < types.FirstUser && t != types.Unknown && system.OperatorClass(system.AccessMethod("btree"), t, "") == 0 {
			return nil, pgerr.Newf(pgerr.UndefinedFunction, "could not find a %c operator for type %s", "<=>"[sign+1], key.Name)
		}
		return b, nil
	}
}

func (b *bookend) Grow(n int) {
	if n > len(b.seen) {
		b.seen = append(b.seen, make([]bool, n-len(b.seen))...)
		b.values.grow(n)
		b.keys.grow(n)
	}
}

func (b *bookend) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	if b.int64Keys {
		b.addInt64(groups, args[0], args[1], sel)
		return nil
	}
	for k, i := range sel {
		if !args[1].Null(int(i)) && b.wins(int(groups[k]), args[1], args[1].Index(int(i))) {
			b.values.set(int(groups[k]), args[0], int(i))
		}
	}
	return nil
}

// addInt64 is Add for 64-bit keys. It copies 64-bit values directly while there are no nulls.
func (b *bookend) addInt64(groups []int32, values, keys *vector.Vector, sel []int32) {
	times, mask, best, seen := vector.Of[int64](keys), keys.Mask(), vector.Of[int64](b.keys.fixed), b.seen
	flip := int64(min(-b.sign, 0)) // all ones reverses the order
	if p := values.Type.Phys; (p == types.Int64 || p == types.Float64) && !values.Const && len(values.Nulls)+len(keys.Nulls)+len(b.values.fixed.Nulls) == 0 {
		from, to := vector.Of[int64](values), vector.Of[int64](b.values.fixed)
		for k, i := range sel {
			if t, g := times[int(i)&mask], groups[k]; t^flip < best[g]^flip || !seen[g] {
				best[g], seen[g], to[g] = t, true, from[i]
			}
		}
		return
	}
	for k, i := range sel {
		if t, g := times[int(i)&mask], groups[k]; (t^flip < best[g]^flip || !seen[g]) && !keys.Null(int(i)) {
			best[g], seen[g] = t, true
			b.values.set(int(g), values, int(i))
		}
	}
}

// wins records a key if it beats that of its group.
func (b *bookend) wins(group int, key *vector.Vector, i int) bool {
	if b.seen[group] {
		if best, at := b.keys.get(group); b.compare(key, i, best, at)*b.sign <= 0 {
			return false
		}
	}
	b.seen[group] = true
	b.keys.set(group, key, i)
	return true
}

func (b *bookend) Merge(other function.Aggregator, from, to int) error {
	o := other.(*bookend)
	if key, i := o.keys.get(from); o.seen[from] && b.wins(to, key, i) {
		value, i := o.values.get(from)
		b.values.set(to, value, i)
	}
	return nil
}

func (b *bookend) Result(first, n int, out *vector.Vector) error {
	for i := range n {
		switch value, at := b.values.get(first + i); {
		case !b.seen[first+i] || value.Null(at):
			out.SetNull(i)
		case b.values.long != nil:
			out.SetBytes(i, value.Bytes(at))
		default:
			out.Set(i, value, at)
		}
	}
	return nil
}

// StateTypes implements function.Storable. A state is the winning row.
func (b *bookend) StateTypes() []*types.Type {
	return []*types.Type{b.values.fixed.Type, b.keys.fixed.Type}
}

func (b *bookend) SaveState(group int, out []*vector.Vector) {
	for k, from := range []*cells{&b.values, &b.keys} {
		switch value, at := from.get(group); {
		case !b.seen[group] || value.Null(at):
			out[k].SetNull(0)
		case from.long != nil:
			out[k].SetBytes(0, value.Bytes(at))
		default:
			out[k].Set(0, value, at)
		}
	}
}

func (b *bookend) MergeState(group int, state []*vector.Vector) error {
	return b.Add([]int32{int32(group)}, state, []int32{0})
}

func (b *bookend) Size() int       { return 49*len(b.seen) + b.values.size + b.keys.size }
func (b *bookend) Orderless() bool { return true }
