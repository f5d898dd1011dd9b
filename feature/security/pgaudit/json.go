package pgaudit

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"
)

// appendJSON writes what encoding/json reads as the record. It avoids reflection, since it runs under the chain's lock.
func (r *record) appendJSON(b []byte) []byte {
	key := func(name string) { b = append(append(append(b, `,"`...), name...), `":`...) }
	marshal := func(value any) {
		encoded, _ := json.Marshal(value) // strings cannot fail
		b = append(b, encoded...)
	}
	b = strconv.AppendInt(append(b, `{"id":`...), r.ID, 10)
	b = append(r.Time.AppendFormat(append(b, `,"time":"`...), time.RFC3339Nano), '"')
	for _, f := range [...][2]string{{"type", r.Type}, {"class", r.Class}, {"command", r.Command}, {"object_type", r.ObjectType}, {"object", r.Object},
		{"statement", r.Statement}, {"parameters", r.Parameters}, {"login", r.Login}, {"user", r.User}, {"database", r.Database},
		{"application", r.Application}, {"client", r.Client}, {"previous", r.Previous}} {
		if f[1] == "" {
			continue
		}
		if key(f[0]); strings.ContainsFunc(f[1], func(c rune) bool { return c < ' ' || c > '~' || c == '"' || c == '\\' }) {
			marshal(f[1])
		} else {
			b = append(append(append(b, '"'), f[1]...), '"')
		}
	}
	number := func(name string, value int64, always bool) {
		if value != 0 || always {
			key(name)
			b = strconv.AppendInt(b, value, 10)
		}
	}
	number("pid", int64(r.PID), false)
	number("statement_id", r.StatementID, false)
	number("substatement_id", r.SubstatementID, false)
	number("oldest", r.Oldest, false)
	if r.Rows != nil {
		number("rows", *r.Rows, true)
	}
	if len(r.Columns) > 0 {
		key("columns")
		marshal(r.Columns)
	}
	return append(b, '}')
}
