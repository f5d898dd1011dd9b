package transfer

import (
	"bytes"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

// warnOfLosses wraps a query that is written as JSON or Parquet. It warns once for each column with a value that would not be read back equal.
func warnOfLosses(env *Env, q Query, asJSON bool) Query {
	run, losses := q.Run, make([]string, len(q.Columns))
	q.Run = func(out func(*vector.Batch) error) error {
		err := run(func(b *vector.Batch) error {
			for i := range losses {
				if losses[i] == "" {
					losses[i] = lossIn(b, b.Cols[i], asJSON)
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

func lossIn(b *vector.Batch, v *vector.Vector, asJSON bool) string {
	t := v.Type.Undomained()
	if !t.IsArray() && (!asJSON || t != types.JSON && t != types.JSONB) {
		return ""
	}
	for k := range b.Rows() {
		switch row := b.Row(k); {
		case v.Null(row):
		case t.IsArray():
			if _, dims, _ := array.Header(v.Bytes(row)); slices.ContainsFunc(dims, func(d array.Dim) bool { return d.Lower != 1 }) {
				return "an array whose lower bound the format does not keep"
			}
		case t == types.JSONB && jsonb.KindOf(v.Bytes(row)) == jsonb.Null, t == types.JSON && string(bytes.TrimSpace(v.Bytes(row))) == "null":
			return "a JSON null, which the format does not distinguish from NULL"
		}
	}
	return ""
}
