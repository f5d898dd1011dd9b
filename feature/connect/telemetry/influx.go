package telemetry

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"datapunk/ext"
	"datapunk/feature/connect/telemetry/wire"
)

// maxMeasurements is the most tables that a request writes to, and batchValues the most values in a statement.
const maxMeasurements, batchValues = 1000, 200_000

// writeLines implements the write routes of InfluxDB 1 and 2.
func writeLines(r *request) error {
	query := r.URL.Query()
	precision := map[string]time.Duration{"": 1, "n": 1, "ns": 1, "u": time.Microsecond, "us": time.Microsecond, "ms": time.Millisecond,
		"s": time.Second, "m": time.Minute, "h": time.Hour}[query.Get("precision")]
	if precision == 0 {
		return refuse(http.StatusBadRequest, "precision must be ns, us, ms, s, m or h")
	} else if policy := query.Get("rp"); policy != "" && policy != "autogen" {
		return refuse(http.StatusBadRequest, "retention policy %q is not supported: use add_retention_policy on the table", policy)
	}
	measurements, err := r.readPoints(precision)
	if err != nil {
		return err
	}
	var denied error // does not keep the other measurements from being written
	for _, name := range slices.Sorted(maps.Keys(measurements)) {
		switch err := r.writeMeasurement(name, measurements[name]); {
		case err == nil:
		case statusOf(err) == http.StatusBadRequest:
			r.reject(len(measurements[name]), name, err)
		case statusOf(err) == http.StatusForbidden:
			denied = err
		default:
			return err
		}
	}
	return denied
}

// readPoints returns the valid points by measurement, with their tags among the fields.
func (r *request) readPoints(precision time.Duration) (map[string][]*wire.Point, error) {
	body, err := r.body("identity")
	if err = cmp.Or(err, r.memory.Add(2*len(body))); err != nil {
		return nil, err
	}
	measurements := map[string][]*wire.Point{}
	for p, invalid := range wire.Lines(string(body), precision, r.host.Now()) {
		if err := r.memory.Add(128 + 96*(len(p.Tags)+len(p.Fields))); err != nil {
			return nil, err
		}
		if r.Read++; invalid == nil {
			invalid = flatten(&p)
		}
		if invalid != nil {
			r.reject(1, lineOf(&p), invalid)
		} else if measurements[p.Measurement] = append(measurements[p.Measurement], &p); len(measurements) > maxMeasurements {
			return nil, refuse(http.StatusRequestEntityTooLarge, "a request can have at most %d measurements", maxMeasurements)
		}
	}
	return measurements, nil
}

func lineOf(p *wire.Point) string { return fmt.Sprint("line ", p.Line) }

func (r *request) writeMeasurement(table string, points []*wire.Point) error {
	l, err := r.prepareTable(table, points)
	if err != nil {
		return err
	}
	for _, c := range l.conflicts {
		r.reject(1, lineOf(c.point), c.reason)
	}
	sql := l.upsertStatement(table)
	write := func(batch []*wire.Point) error {
		err := r.upsert(len(batch), sql, l.arrays(batch)...)
		// A retry adds a column that was dropped meanwhile. The same error from within a trigger would last.
		if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == "42703" && e.Where == "" {
			return refuse(http.StatusServiceUnavailable, "%v", e)
		}
		return err
	}
	merged := mergeDuplicates(l.points)
	r.Filtered += int64(len(l.points) - len(merged))
	for batch := range slices.Chunk(merged, min(batchRows, batchValues/(len(l.used)+1))) {
		if err := writeBatch(r, batch, write, lineOf); err != nil {
			return err
		}
	}
	return nil
}

// mergeDuplicates unites the fields of points with the same series and time. It sorts by the primary key, which keeps concurrent
// requests from deadlocking.
func mergeDuplicates(points []*wire.Point) (merged []*wire.Point) {
	slices.SortFunc(points, func(a, b *wire.Point) int {
		return cmp.Or(bytes.Compare(a.Series[:], b.Series[:]), cmp.Compare(a.Time, b.Time), a.Line-b.Line)
	})
	var last *wire.Point
	for _, p := range points {
		if last != nil && last.Series == p.Series && last.Time == p.Time {
			last.Fields, p.Fields = append(last.Fields, p.Fields...), nil
		} else {
			merged, last = append(merged, p), p
		}
	}
	return merged
}

// upsertStatement keeps the stored values of the fields that a point lacks.
func (l *layout) upsertStatement(table string) string {
	var names, arrays, updates []string
	for i, column := range l.used {
		name := ext.QuoteName(column)
		names, arrays = append(names, name), append(arrays, fmt.Sprintf("$%d::text[]::%s[]", i+4, l.types[column]))
		updates = append(updates, fmt.Sprintf("%[1]s = coalesce(excluded.%[1]s, stored.%[1]s)", name))
	}
	return fmt.Sprintf(`INSERT INTO %s AS stored (series_id, time, time_ns, %s) SELECT * FROM unnest($1::uuid[], $2::timestamptz[], $3::int2[], %s)
		ON CONFLICT (series_id, time, time_ns) DO UPDATE SET %s`, ext.QuoteName(table), strings.Join(names, ", "), strings.Join(arrays, ", "), strings.Join(updates, ", "))
}

// arrays returns the arguments of upsertStatement. Of a repeated field, the last value counts.
func (l *layout) arrays(points []*wire.Point) []any {
	ids, times, nanos := make([]pgtype.UUID, len(points)), make([]time.Time, len(points)), make([]int16, len(points))
	args, columns := []any{ids, times, nanos}, map[string]pgtype.FlatArray[pgtype.Text]{}
	for _, name := range l.used {
		columns[name] = make([]pgtype.Text, len(points))
		args = append(args, columns[name])
	}
	for i, p := range points {
		t := time.Unix(0, p.Time)
		ids[i], times[i], nanos[i] = pgtype.UUID{Bytes: p.Series, Valid: true}, t.Truncate(time.Microsecond), int16(t.Nanosecond()%1000)
		for _, f := range p.Fields {
			columns[f.Name][i] = pgtype.Text{String: f.Value, Valid: true}
		}
	}
	return args
}
