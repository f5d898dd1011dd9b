package transfer

import (
	"bytes"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/jsonb"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// warnOfLosses wraps a query that is written as JSON or Parquet. It warns once for each column with a value that would not be read back equal.
func warnOfLosses(env *Env, q Query, asJSON bool) Query {
	run, losses := q.Run, make([]string, len(q.Columns))
	q.Run = func(out func(*vector.Batch) error) error {
		err := run(func(b *vector.Batch) error {
			for i := range losses {
				if losses[i] == "" {
					losses[i] = lossIn(env, b, b.Cols[i], asJSON)
				}
			}
			return out(b)
		})
		for i, loss := range losses {
			if loss != "" && err == nil {
				e := pgerr.Newf(pgerr.Warning, "column \"%s\" has %s", q.Columns[i].Name, loss).WithHint("CSV, Arrow and Avro keep such values.")
				e.Severity = "WARNING"
				env.Notice(e)
			}
		}
		return err
	}
	return q
}

func lossIn(env *Env, b *vector.Batch, v *vector.Vector, asJSON bool) (loss string) {
	for k := 0; k < b.Rows() && loss == "" && mayLose(v.Type); k++ {
		loss = lossAt(env, v, b.Row(k), asJSON)
	}
	return loss
}

func mayLose(t *types.Type) bool {
	t = t.Undomained()
	return t.IsArray() || t.Kind == types.Composite || t == types.JSON || t == types.JSONB
}

// lossAt describes what a value loses, or returns "". The writer reports one that cannot be decoded.
func lossAt(env *Env, v *vector.Vector, row int, asJSON bool) (loss string) {
	switch t := v.Type.Undomained(); {
	case v.Null(row):
	case t.IsArray():
		if _, dims, _ := array.Header(v.Bytes(row)); slices.ContainsFunc(dims, func(d array.Dim) bool { return d.Lower != 1 }) {
			return "an array whose lower bound the format does not keep"
		}
		if mayLose(t.Elem) {
			a, err := array.Decode(v.Bytes(row), t.Elem)
			for i := 0; err == nil && i < a.N && loss == ""; i++ {
				loss = lossAt(env, a.Elems, i, asJSON)
			}
		}
	case t.Kind == types.Composite:
		fields, err := record.Decode(v.Bytes(row), env.Values.Names.TypeByOID)
		for i := 0; err == nil && i < len(fields) && loss == ""; i++ {
			loss = lossAt(env, fields[i], 0, true) // Parquet's structures are read as JSON
		}
	case !asJSON:
	case t == types.JSONB && jsonb.KindOf(v.Bytes(row)) == jsonb.Null, t == types.JSON && string(bytes.TrimSpace(v.Bytes(row))) == "null":
		return "a JSON null, which the format does not distinguish from NULL"
	}
	return loss
}
