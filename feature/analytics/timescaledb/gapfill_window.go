package timescaledb

import (
	"math/big"

	"datapunk/catalog/partition"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// Both window functions take the three arguments of the function that they stand for, and then these.
const presentArg, bucketArg = 3, 4

func isTrue(v *vector.Vector, i int) bool { return !v.Null(i) && vector.Of[bool](v)[v.Index(i)] }

// locf carries the last observation forward: locf(value, prev, treat_null_as_missing).
type locf struct {
	rows function.Partition
	last cells
}

func (l *locf) Partition(p function.Partition) error {
	l.rows = p
	return nil
}

func (l *locf) Row(f *function.Frame, out *vector.Vector, at int) error {
	args, i, err := l.rows.Args(f.Row)
	if err != nil {
		return err
	}
	if f.Row == 0 {
		l.last = cells{fixed: vector.New(out.Type, 1)}
		l.last.grow(1)
		l.last.set(0, args[1], i)
	}
	if isTrue(args[presentArg], i) && !(args[0].Null(i) && isTrue(args[2], i)) {
		l.last.set(0, args[0], i)
	}
	value, _ := l.last.get(0)
	out.Set(at, value, 0)
	return nil
}

// sample is a point of a series. Its value is in the field that fits its type.
type sample struct {
	known         bool
	time, integer int64
	float         float64
}

func sampleAt(times, values *vector.Vector, i int) sample {
	if times.Null(i) || values.Null(i) {
		return sample{}
	}
	s := sample{known: true, time: partition.Integer(times, i)}
	switch values.Type.Phys {
	case types.Float8.Phys:
		s.float = vector.Of[float64](values)[values.Index(i)]
	case types.Float4.Phys:
		s.float = float64(vector.Of[float32](values)[values.Index(i)])
	default:
		s.integer = partition.Integer(values, i)
	}
	return s
}

// interpolator fills gaps linearly: interpolate(value, prev, next).
type interpolator struct {
	call          *function.Call
	rows          function.Partition
	before, after sample
	gapEnd        int // the row of after
}

func (p *interpolator) Partition(rows function.Partition) error {
	p.rows, p.gapEnd = rows, 0
	return nil
}

// outside reads a record of a time and a value.
func (p *interpolator) outside(v *vector.Vector, i int) (sample, error) {
	if v.Null(i) {
		return sample{}, nil
	}
	fields, err := record.Decode(v.Bytes(i), p.call.Env.Names.TypeByOID)
	if err != nil || len(fields) != 2 || fields[0].Type != p.call.Args[bucketArg] || fields[1].Type != p.call.Return {
		return sample{}, invalid("prev and next of interpolate must be records of a %s and a %s", p.call.Args[bucketArg].Name, p.call.Return.Name)
	}
	return sampleAt(fields[0], fields[1], 0), nil
}

// findGapEnd sets after to the first sample behind a row.
func (p *interpolator) findGapEnd(row int) error {
	for p.gapEnd = row; ; {
		args, i, err := p.rows.Args(p.gapEnd)
		if err != nil {
			return err
		}
		if isTrue(args[presentArg], i) {
			p.after = sampleAt(args[bucketArg], args[0], i)
			return nil
		}
		if p.gapEnd++; p.gapEnd == p.rows.Len() {
			p.after, err = p.outside(args[2], i)
			return err
		}
	}
}

func (p *interpolator) Row(f *function.Frame, out *vector.Vector, at int) error {
	args, i, err := p.rows.Args(f.Row)
	if err != nil {
		return err
	}
	if isTrue(args[presentArg], i) {
		p.before = sampleAt(args[bucketArg], args[0], i)
		out.Set(at, args[0], i)
		return nil
	}
	now := partition.Integer(args[bucketArg], i)
	if f.Row == 0 {
		p.before, err = p.outside(args[1], i)
	}
	if err == nil && f.Row >= p.gapEnd {
		err = p.findGapEnd(f.Row)
	}
	a, b := p.before, p.after
	if err != nil || !a.known || !b.known || now < a.time || now > b.time || a.time == b.time {
		out.SetNull(at)
		return err
	}
	left, right := uint64(now-a.time), uint64(b.time-now)
	switch value := (a.float*float64(right) + b.float*float64(left)) / float64(left+right); out.Type {
	case types.Float8:
		vector.Of[float64](out)[at] = value
	case types.Float4:
		vector.Of[float32](out)[at] = float32(value)
	default:
		partition.SetInteger(out, at, weightedMean(a.integer, b.integer, right, left))
	}
	return nil
}

// weightedMean is exact, and rounds halves away from zero.
func weightedMean(a, b int64, weightA, weightB uint64) int64 {
	product := func(n int64, weight uint64) *big.Int {
		return new(big.Int).Mul(big.NewInt(n), new(big.Int).SetUint64(weight))
	}
	sum := product(a, weightA)
	sum.Add(sum, product(b, weightB))
	sum.Add(sum, product(int64(sum.Sign()), (weightA+weightB)/2))
	return sum.Quo(sum, product(1, weightA+weightB)).Int64()
}
