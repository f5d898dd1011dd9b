package timescaledb

import (
	"math"
	"strconv"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// timeType returns the type in which users give the times of a hypertable or an aggregate.
func timeType(s ext.Session, c catalog.Snapshot, r *desc.Relation) (*types.Type, error) {
	if !partition.Automatic(r) {
		a, err := aggregateOf(s, c, r)
		if err != nil {
			return nil, err
		}
		return a.grid.t, nil
	} else if keyType(r) == types.UUID {
		return types.Timestamptz, nil
	}
	return keyType(r), nil
}

// keyAtAge returns the time that lies an interval, or for integer time a number, before the present.
func keyAtAge(s ext.Session, c catalog.Snapshot, r *desc.Relation, age string) (int64, error) {
	t, err := timeType(s, c, r)
	if err != nil {
		return 0, err
	}
	n, notNumber := strconv.ParseInt(age, 10, 64)
	if isInteger(t) != (notNumber == nil) {
		return 0, invalid("invalid age \"%s\" for a time of type %s", age, t.Name).WithHint("Use an integer for integer time, and otherwise an interval.")
	} else if !isInteger(t) {
		v := vector.New(types.IntervalType, 1)
		if err := ext.SetValue(s.Env().Format, v, 0, age); err != nil {
			return 0, err
		}
		return cutoff(s, v, t)
	}
	present, err := integerNow(s, c, r)
	least, greatest := partition.Limits(t)
	switch key := present - n; {
	case err != nil:
		return 0, err
	case n > 0 && key > present:
		return math.MinInt64, nil
	case n < 0 && key < present:
		return math.MaxInt64, nil
	default:
		return min(max(key, least), greatest), nil
	}
}

// integerNow calls the function of set_integer_now_func, as the owner of the hypertable.
func integerNow(s ext.Session, c catalog.Snapshot, r *desc.Relation) (present int64, _ error) {
	for !partition.Automatic(r) {
		a, err := aggregateOf(s, c, r)
		if err != nil {
			return 0, err
		}
		r = a.source
	}
	name := partition.Parameter(r.Options, partition.IntegerNowParameter)
	rows, err := s.System(`SELECT nspname, proname FROM pg_proc JOIN pg_namespace n ON n.oid = pronamespace
		WHERE pronargs = 0 AND ARRAY[nspname, proname]::text[] = parse_ident(nullif($1, ''))`, name)
	if err != nil {
		return 0, err
	} else if rows == nil {
		return 0, pgerr.Newf(pgerr.UndefinedFunction, "integer_now function not set on hypertable \"%s\"", r.Name).WithHint("Call set_integer_now_func.")
	}
	call := func() error {
		sql := safesql.Format("SELECT %s()::pg_catalog.int8", safesql.Qualified(rows[0].Text(0), rows[0].Text(1)))
		_, err := s.Run(ext.Query{SQL: sql.String(), UserSQL: true, Each: func(row ext.Row) error {
			if present = row.Int(0); row[0] == nil {
				return pgerr.Newf(pgerr.NullValueNotAllowed, "the integer_now function of \"%s\" returned null", r.Name)
			}
			return nil
		}})
		return err
	}
	if s.User().OID == r.Owner {
		err = call()
		return present, err
	}
	err = s.As(r.Owner, func() error { // the caller's search path must not decide what the owner runs
		path := safesql.Format("%s, pg_temp", safesql.Ident(c.Schema(r.Schema).Name)).String()
		if _, err := s.Run(ext.Query{SQL: "SELECT set_config('search_path', $1, true)", Args: []any{path}}); err != nil {
			return err
		}
		return call()
	})
	return present, err
}

// cutoffText is cutoff(relation, age), which returns the literal of keyAtAge for the relation's owner.
func cutoffText(s ext.Session, args ext.Row) (any, error) {
	r, c, err := timeSeries(s, args.Text(0))
	if err != nil {
		return nil, err
	} else if err := privilege.Relation(r).Owned(c, s.User().OID); err != nil {
		return nil, err
	}
	key, err := keyAtAge(s, c, r, args.Text(1))
	if err != nil {
		return nil, err
	}
	t, err := timeType(s, c, r)
	if err != nil {
		return nil, err
	}
	return keyText(s, t, key), nil
}
