package eval

import (
	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

// masked evaluates expr.Masked.
type masked struct{ value, column step }

func (s *masked) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	v, err := s.value.eval(b, sel)
	if err == nil || vector.WithoutRow(err) == error(errBatchFull) {
		return v, err
	}
	cause := pgerr.Of(vector.WithoutRow(err))
	if cause.Code == pgerr.QueryCanceled || cause.Severity == "FATAL" {
		return v, err
	}
	column, _ := s.column.eval(b, sel) // a constant
	concealed := pgerr.Newf(cause.Code, "the mask of column %s failed", column.String(0)).
		WithHint("An unmasked role can evaluate the mask to see the cause.")
	if row, ok := err.(*vector.RowError); ok {
		return v, &vector.RowError{Row: row.Row, Err: concealed}
	}
	return v, concealed
}
