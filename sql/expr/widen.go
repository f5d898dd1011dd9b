package expr

import "datapunk/types"

// Wider returns the wider of two integer, float or datetime types, in which a cross-type comparison is done. It returns nil for
// other pairs.
func Wider(a, b *types.Type) *types.Type {
	for _, order := range [][]*types.Type{{types.Int2, types.Int4, types.Int8}, {types.Float4, types.Float8},
		{types.Date, types.Timestamp, types.Timestamptz}} {
		x, y := -1, -1
		for i, t := range order {
			if t == a {
				x = i
			}
			if t == b {
				y = i
			}
		}
		if x >= 0 && y >= 0 && x != y {
			return order[max(x, y)]
		}
	}
	return nil
}

// Widened casts e to a type that Wider returned.
func Widened(e Expr, t *types.Type) Expr {
	if e.Type().Root() == t {
		return e
	}
	return &Cast{Typing: Of(t), Arg: e, Method: Widen, Form: Implied}
}
