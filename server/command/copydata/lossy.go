package copydata

import (
	"bytes"
	"slices"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	pgformat "datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// refuseLosses wraps a query that is written as Parquet. It fails at a value that would not be read back equal.
func refuseLosses(env *Env, q Query) Query {
	run := q.Run
	q.Run = func(out func(*vector.Batch) error) error {
		return run(func(b *vector.Batch) error {
			for i, c := range q.Columns {
				for k := 0; k < b.Rows() && mayLose(b.Cols[i].Type); k++ {
					if loss := lossAt(env, b.Cols[i], b.Row(k), false); loss != "" {
						return errLoss(c.Name, loss).WithHint("Cast the column to text, or use CSV or NDJSON.")
					}
				}
			}
			return out(b)
		})
	}
	return q
}

func errLoss(column, loss string) *pgerr.Error {
	return pgerr.Newf(pgerr.FeatureNotSupported, "column \"%s\" has %s", column, loss)
}

// appendLossless appends a value as JSON. An array or composite value that this would change becomes a string with its text form.
func appendLossless(line []byte, env *Env, column string, v *vector.Vector, row int) ([]byte, error) {
	loss := lossAt(env, v, row, true)
	if loss == "" {
		return env.AppendJSON(line, v, row)
	}
	if types.IsJSON(v.Type) {
		return nil, errLoss(column, loss).WithHint("Use CSV or Parquet, which keep it. To write it as NULL, select nullif(value::jsonb, 'null').")
	}
	text, err := pgformat.Text(nil, (&format.Request{Values: env.Values}).Neutral(), v, row)
	if err != nil {
		return nil, err
	}
	literal := vector.New(types.Text, 1)
	literal.SetBytes(0, text)
	return env.AppendJSON(line, literal, 0)
}

func mayLose(t *types.Type) bool {
	t = t.BaseType()
	return t.IsArray() || t.Kind == types.Composite || types.IsJSON(t)
}

// lossAt describes what a value loses, or returns "". The writer reports one that cannot be decoded.
func lossAt(env *Env, v *vector.Vector, row int, asJSON bool) (loss string) {
	switch t := v.Type.BaseType(); {
	case v.Null(row):
	case t.Name == "int2vector" || t.Name == "oidvector": // their lower bound is always 0
	case t.IsArray():
		if _, dims, _ := array.Header(v.Bytes(row)); slices.ContainsFunc(dims, func(d array.Dim) bool { return d.Lower != 1 }) {
			return "an array whose lower bound the format does not keep"
		} else if asJSON && len(dims) > 1 && (types.IsJSON(t.Elem) || t.Elem.BaseType().IsArray()) {
			return "an array whose dimensions the format does not distinguish from its elements"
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
