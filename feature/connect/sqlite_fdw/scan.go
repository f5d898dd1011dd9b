package sqlite_fdw

import (
	"context"
	"database/sql/driver"
	"math"
	"strings"
	"time"

	"datapunk/feature/internal/remote"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

func (w wrapper) Scan(env *function.Env, r fdw.Request) (fdw.Rows, error) {
	return fdw.ScanSQL(env, w, r)
}

type result struct {
	env       *function.Env
	conn      *connection
	rows      remote.DriverRows
	interrupt func()
}

func (wrapper) Query(env *function.Env, q fdw.Query) (fdw.Rows, error) {
	c, err := connect(env, q.Table.Server)
	if err != nil {
		return nil, err
	}
	ctx, interrupt := context.WithCancel(context.WithoutCancel(env.Context))
	r := &result{env: env, conn: c, interrupt: interrupt, rows: remote.DriverRows{Fields: q.Fields, Style: remote.Style(env),
		Dates: func(value driver.Value, f *fdw.Field) (driver.Value, error) {
			return inUTC(value, f.Type.BaseType()), nil
		}}}
	if err = c.wait(env.Context, interrupt, func() (err error) {
		r.rows.Rows, err = c.QueryContext(ctx, q.SQL, nil)
		return err
	}); err != nil {
		r.Close()
	}
	return r, err
}

// inUTC applies the offset of a timestamp, as SQLite's date functions do. The input function of timestamp would ignore it.
func inUTC(value driver.Value, t *types.Type) driver.Value {
	text, _ := value.(string)
	if n := len(time.DateOnly); t == types.Timestamp && len(text) > n && strings.ContainsAny(text[n:], "+-") {
		compact := text[:n] + "T" + strings.ReplaceAll(text[n+1:], " ", "")
		for _, layout := range []string{"15:04:05-07:00", "15:04-07:00", "15:04:05-0700", "15:04:05-07"} {
			if at, err := time.Parse(time.DateOnly+"T"+layout, compact); err == nil {
				return at.UTC().Format(time.RFC3339Nano)
			}
		}
	}
	return dateOfNumber(value, t)
}

// dateOfNumber reads a number as a Julian day if that gives a year from 1 to 9999, and else as Unix time. Other numbers, such as
// milliseconds, are left to fail.
func dateOfNumber(value driver.Value, t *types.Type) driver.Value {
	const lastJulianDay, unixJulianDay, firstSecond, lastSecond = 5373484.5, 2440587.5, -62135596800, 253402300799
	seconds, real := value.(float64)
	if n, ok := value.(int64); ok {
		seconds = float64(n)
	} else if !real {
		return value
	}
	if seconds >= unixJulianDay+firstSecond/86400 && seconds < lastJulianDay {
		seconds = (seconds - unixJulianDay) * 86400
	}
	if t == types.Time || t == types.Timetz || seconds < firstSecond || seconds > lastSecond {
		return value
	}
	return time.UnixMilli(int64(math.Round(seconds * 1000))).UTC().Format("2006-01-02 15:04:05.000")
}

func (r *result) Next(out []*vector.Vector, limit int) (n int, err error) {
	if r.conn.closed {
		return 0, pgerr.New(pgerr.InvalidCursorState, "the subtransaction that opened the SQLite file was rolled back")
	}
	err = r.conn.wait(r.env.Context, r.interrupt, func() (err error) {
		n, err = r.rows.Next(out, limit)
		return err
	})
	return n, err
}

func (r *result) Close() {
	if r.rows.Rows != nil {
		r.rows.Rows.Close()
	}
	r.interrupt()
}
