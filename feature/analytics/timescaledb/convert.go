package timescaledb

import (
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

func isInteger(t *types.Type) bool { return t == types.Int2 || t == types.Int4 || t == types.Int8 }

func isTime(t *types.Type) bool {
	return t == types.Date || t == types.Timestamp || t == types.Timestamptz
}

// timeAs converts row i of an integer, a date, a timestamp or a literal to the type of a time column, in the session's zone.
func timeAs(env *function.Env, v *vector.Vector, i int, to *types.Type) (int64, error) {
	from := v.Type.BaseType()
	if from == to || isInteger(from) && isInteger(to) {
		return partition.Integer(v, i), nil
	}
	if !(isTime(from) && isTime(to)) && from != types.Text && from != types.Unknown {
		return 0, invalid("invalid time argument type \"%s\"", from.Name).WithHint("Cast the argument to \"%s\".", to.Name)
	}
	out := vector.New(to, 1)
	err := format.ParseText(env.Format, to, -1, string(format.AppendText(nil, isoStyle(env), v, v.Index(i))), out, 0)
	return partition.Integer(out, 0), err
}

// isoStyle returns the session's format with the only date style that always reads back as the same time.
func isoStyle(env *function.Env) *format.Context {
	iso := env.Format.Copy()
	if iso.Datetime != nil {
		iso.Datetime.DateStyle = datetime.StyleISO
	}
	return iso
}

// keyText returns the literal of a key in the type of a time column.
func keyText(s ext.Session, t *types.Type, key int64) string {
	v := vector.New(t, 1)
	least, greatest := partition.Limits(t)
	partition.SetInteger(v, 0, min(max(key, least), greatest))
	return string(format.AppendText(nil, isoStyle(s.Env()), v, 0))
}

// afterMidnight reports whether the first row is a time that the conversion to a date rounds down.
func afterMidnight(env *function.Env, v *vector.Vector) bool {
	exact, err := timeAs(env, v, 0, types.Timestamp)
	return err == nil && exact%day != 0
}
