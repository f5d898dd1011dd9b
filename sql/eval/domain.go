package eval

import (
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// toDomain checks values, including nulls, against a domain's constraints.
type toDomain struct {
	arg step
	t   *types.Type
	env *Env
	output
}

func (s *toDomain) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	var failed *vector.RowError
	v, err := upTo(s.arg, b, &sel, &failed)
	if err != nil {
		return nil, err
	}
	s.out = *v
	s.out.Type = s.t
	if v.Const && len(sel) > 0 {
		sel = sel[:1]
	}
	if len(sel) == 0 {
		return result(&s.out, failed)
	}
	if err := format.CheckDomains(s.env.Format, s.t, &s.out, sel); err != nil {
		return &s.out, err
	}
	return result(&s.out, failed)
}
