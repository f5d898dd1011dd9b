package ext

import (
	"reflect"

	"datapunk/internal/pgerr"
)

// Scan copies the values of a row to the variables that dest points to, like Scan of database/sql:
//
//	err := row.Scan(&job.id, &job.owner, &job.schedule)
//
// A variable has the type of its value (see Row), a type of the same kind, or the type any. An integer fits every integer type
// that can hold it, such as types.OID. Null gives the zero value, and a nil destination skips its column. Scan fails unless
// there is one destination for each column.
func (r Row) Scan(dest ...any) error {
	if len(dest) != len(r) {
		return pgerr.Internal("a row of %d columns was scanned into %d variables", len(r), len(dest))
	}
	for i, to := range dest {
		if to != nil && !assign(reflect.ValueOf(to).Elem(), r[i]) {
			return pgerr.Internal("column %d of a row, a %T, does not fit a %T", i+1, r[i], to)
		}
	}
	return nil
}

func assign(to reflect.Value, value any) bool {
	n, isInteger := value.(int64)
	switch from := reflect.ValueOf(value); {
	case value == nil:
		to.SetZero()
	case isInteger && to.CanInt() && !to.OverflowInt(n):
		to.SetInt(n)
	case isInteger && to.CanUint() && n >= 0 && !to.OverflowUint(uint64(n)):
		to.SetUint(uint64(n))
	case to.Kind() == reflect.Interface || to.Kind() == from.Kind() && from.CanConvert(to.Type()):
		to.Set(from.Convert(to.Type()))
	default:
		return false
	}
	return true
}
