package copydata

import (
	"datapunk/types"
	"datapunk/types/vector"
)

// jsonFormat is written here and not by ingest, because converting values needs the session's casts.
const jsonFormat = "json"

// writeJSON writes each row as a JSON object on a line of its own.
func writeJSON(env *Env, q Query, out Sink) (err error) {
	keys, names := make([][]byte, len(q.Columns)), vector.New(types.Text, len(q.Columns))
	for i, c := range q.Columns {
		names.SetBytes(i, []byte(c.Name))
		if keys[i], err = env.AppendJSON(nil, names, i); err != nil {
			return err
		}
	}
	var line []byte
	err = q.Run(func(b *vector.Batch) (err error) {
		for k := range b.Rows() {
			line = append(line[:0], '{')
			for i, key := range keys {
				if i > 0 {
					line = append(line, ',')
				}
				line = append(append(line, key...), ':')
				if line, err = appendLossless(line, env, q.Columns[i].Name, b.Cols[i], b.Row(k)); err != nil {
					return err
				}
			}
			for i, c := range line {
				if c == '\n' || c == '\r' { // white space in a json value: strings have them escaped
					line[i] = ' '
				}
			}
			line = append(line, '}', '\n')
			if err := out.CopyData(line); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return out.CopyDone()
}
