package parquet

import (
	ingest "datapunk/ingest/format"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Checker returns a function that fails for the values of a column that Parquet cannot hold. A writer cannot go on after such a value.
func Checker(c ingest.Column, values *format.Context) func(v *vector.Vector, row int) error {
	if t := c.Type.BaseType(); t.Category != 'D' && t != types.NumericType && !t.IsArray() && t.Kind != types.Composite {
		return func(*vector.Vector, int) error { return nil }
	}
	b := &shredder{values: values, named: map[string]types.OID{}}
	p := b.part(c, nil, 0, 0)
	return func(v *vector.Vector, row int) error {
		for _, s := range b.sinks {
			s.plain, s.definitions, s.repetitions = s.plain[:0], s.definitions[:0], s.repetitions[:0]
		}
		return p.put(v, row, 0)
	}
}
