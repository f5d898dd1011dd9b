package scan

import (
	"slices"

	"datapunk/executor/hash"
	"datapunk/index/column"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// bloomProbe is a condition that a column equals a rare value. The Bloom filter of a segment's column excludes most
// segments that lack the value. It is built at the first such search, and cached like the column.
type bloomProbe struct {
	number int16
	t      *types.Type
	value  *vector.Vector
}

// findBloomProbes returns the scan's column = constant conditions that per-segment Bloom filters can test. It returns
// none unless the scan expects fewer rows than the table has segments, so that many can be skipped.
func (s *segmentSource) findBloomProbes(t *column.Table) (list []bloomProbe) {
	if s.node.Est.Rows >= float64(len(t.Segments)) || !s.mayPrune(t, s.out.conds) {
		return nil
	}
	for _, e := range s.out.conds {
		call, ok := e.(*expr.Call)
		if !ok || !call.Func.Equality || len(call.Args) != 2 || collate.Loose(uint32(call.InputCollation())) {
			continue
		}
		for side, arg := range call.Args {
			c, ok := arg.(*expr.Column)
			value := call.Args[1-side]
			at := slices.IndexFunc(s.node.Out, func(o plan.Column) bool { return ok && o.ID == c.ID })
			if at < 0 || at >= len(s.node.Numbers) || !kernel.Bytewise(c.T, call.InputCollation()) || widened(c.T) != widened(value.Type()) || s.dependent(value) {
				continue
			}
			by, err := eval.Compile(value, nil, s.env.Env)
			if err != nil {
				continue
			}
			if v, err := by.Value(); err == nil && !v.Null(0) {
				list = append(list, bloomProbe{number: s.node.Numbers[at], t: c.T, value: vector.NewConst(v, 0)})
			}
		}
	}
	return list
}

// bloomExcludes reports whether the current segment can be skipped, because a Bloom filter shows that a value required
// by an equality condition does not occur in it.
func (s *segmentSource) bloomExcludes() (bool, error) {
	if _, plain := s.scan.From(); !plain || s.bloomProbes == nil {
		return false, nil
	}
	if at := s.scan.Segment() + 1; at != s.bloomSegment {
		s.bloomSegment, s.bloomMiss = at, false
		for _, n := range s.bloomProbes {
			made, err := s.scan.Derived(s.env.Context, column.Bloom, int(n.number), n.t,
				func(c *column.Column) (any, int) { return buildBloomFilter(c, n.t) })
			if err != nil {
				return false, err
			}
			if f, _ := made.(*hash.Filter); f != nil && len(f.Keep(n.value, []int32{0}, make([]uint64, 1), nil)) == 0 {
				s.bloomMiss = true
			}
		}
	}
	return s.bloomMiss, nil
}

// buildBloomFilter returns the filter of a column and its size, or nil if the column cannot be read.
func buildBloomFilter(c *column.Column, t *types.Type) (*hash.Filter, int) {
	f, v := hash.NewFilter(c.Rows(), 0), vector.New(t, vector.Size)
	for from := 0; from < c.Rows(); from += vector.Size {
		n := min(vector.Size, c.Rows()-from)
		v.Init(t, n)
		if c.Read(v, column.Place{From: from}, n, vector.Sequence(nil, n)) != nil {
			return nil, 0
		}
		f.Add(v, n, vector.Sequence(nil, n))
	}
	return f, f.Size()
}
