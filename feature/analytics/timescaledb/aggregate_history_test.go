package timescaledb_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"time"
)

const (
	keys   = 3
	margin = 100 // by which windows and cutoffs can lie outside the times of the rows
)

// A history is a hypertable m (t, k, v), aggregates over it, and steps. No step depends on another, so any can be left out.
type history struct {
	timeType   string
	times      span
	unit       int64 // of the type: 24 for dates, else 1
	chunkWidth int64
	aggregates []*definition
	setup      []string
	steps      []step
}

// A step has statements, and a function that applies them to the model and reports whether they succeed.
type step struct {
	sql     []string // or nil for a dump and restore
	apply   func(*model) bool
	cleanup string // runs even after an error
	chunks  string // the relation whose chunks the model asks for
}

type definition struct {
	name string
	grid
	hierarchical, realTime bool
	joins, having          bool
	divides                bool  // it fails for a value of 0
	unselected             bool  // it has the least time instead of the bucket
	shift                  int64 // what it adds to the bucket
}

// A grid divides time into buckets.
type grid struct {
	arguments   string // of time_bucket, with %s for the time
	width       int64  // the greatest
	floor, next func(int64) int64
}

func fixed(arguments string, width, origin int64) grid {
	return grid{arguments, width, func(t int64) int64 { return floorTo(t-origin, width) + origin }, func(t int64) int64 { return t + width }}
}

func calendar(arguments, zone string, monthly bool) grid {
	location, err := time.LoadLocation(zone)
	if err != nil {
		panic(err)
	}
	start := func(t int64, later int) int64 {
		year, month, day := time.Unix(t*3600, 0).In(location).Date()
		if monthly {
			return time.Date(year, month+time.Month(later), 1, 0, 0, 0, 0, location).Unix() / 3600
		}
		return time.Date(year, month, day+later, 0, 0, 0, 0, location).Unix() / 3600
	}
	g := grid{arguments, 25, func(t int64) int64 { return start(t, 0) }, func(t int64) int64 { return start(t, 1) }}
	if monthly {
		g.width = 31*24 + 1
	}
	return g
}

func hours(year int, month time.Month, day int) int64 {
	return time.Date(year, month, day, 0, 0, 0, 0, time.UTC).Unix() / 3600
}

// grids returns pairs of a grid and a coarser one that an aggregate over it may have.
func (h *history) grids() [][2]grid {
	monday := hours(2000, 1, 3)
	every := func(n int64) grid { return fixed(fmt.Sprintf("interval '%d hours', %%s", n), n, monday) }
	days := func(n int64) grid { return fixed(fmt.Sprintf("interval '%d days', %%s", n), 24*n, monday) }
	month := calendar("interval '1 month', %s", "UTC", true)
	if h.isInteger() {
		plain := func(n int64) grid { return fixed(fmt.Sprintf("%d::%s, %%s", n, h.timeType), n, 0) }
		offset := func(n int64) grid { return fixed(fmt.Sprintf("%d::%s, %%s, 3::%[2]s", n, h.timeType), n, 3) }
		return [][2]grid{{plain(12), plain(48)}, {plain(35), plain(70)}, {plain(100), plain(200)}, {offset(20), offset(60)}}
	} else if h.timeType == "date" {
		return [][2]grid{{days(1), month}, {days(2), days(6)}, {days(7), days(14)}, {month, month}}
	}
	origin := func(n int64) grid {
		return fixed(fmt.Sprintf("interval '%d hours', %%s, origin => %s", n, h.literal(h.times.start+5)), n, h.times.start+5)
	}
	offset := func(n int64) grid {
		return fixed(fmt.Sprintf(`interval '%d hours', %%s, "offset" => interval '-7 hours'`, n), n, monday-7)
	}
	list := [][2]grid{{every(12), days(2)}, {days(1), month}, {every(17), every(51)}, {days(7), days(14)}, {month, month}, {origin(30), origin(60)}, {offset(24), offset(72)}}
	if h.timeType == "timestamptz" {
		for _, zone := range []string{"Europe/Berlin", "Australia/Sydney"} { // whose clocks change within the times
			monthly := calendar("interval '1 month', %s, '"+zone+"'", zone, true)
			list = append(list, [2]grid{calendar("interval '1 day', %s, '"+zone+"'", zone, false), monthly}, [2]grid{monthly, monthly})
		}
	}
	return list
}

func (h *history) isInteger() bool { return strings.HasPrefix(h.timeType, "int") }

func (h *history) literal(t int64) string {
	switch at := time.Unix(t*3600, 0).UTC(); {
	case t == beginning || t == forever:
		return "NULL"
	case h.isInteger():
		return fmt.Sprintf("%s '%d'", h.timeType, t)
	case h.timeType == "date":
		return at.Format("date '2006-01-02'")
	default:
		return h.timeType + at.Format(" '2006-01-02 15:04'")
	}
}

// length returns the SQL for the distance between two times.
func (h *history) length(n int64) string {
	if h.isInteger() {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("interval '%d hours'", n)
}

// number returns the SQL that converts a column of times to those of the model.
func (h *history) number(column string) string {
	if h.isInteger() {
		return column
	}
	return "(extract(epoch FROM " + column + ") / 3600)::int8"
}

// age returns the age of a time for a policy. A moment passes before that runs, so it aims at the middle of the hour.
func (h *history) age(t int64) string {
	if t == beginning || t == forever {
		return "NULL"
	} else if h.isInteger() {
		return fmt.Sprintf("%d::%s", 10000-t, h.timeType)
	}
	return time.Unix(t*3600, 0).UTC().Format("now() - timestamptz '2006-01-02 15:") + "30'"
}

type generator struct {
	*rand.Rand
	*history
	spacing int64 // of the times of rows
}

func (g generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func pick[T any](g generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func newHistory(seed uint64, steps int, dumps bool) *history {
	first := hours(2024, 3, 22)
	g := generator{rand.New(rand.NewPCG(seed, 0)), &history{times: span{first, first + 20*24}, unit: 1}, 8}
	g.timeType, g.chunkWidth = pick(g, "timestamptz", "timestamptz", "timestamptz", "timestamp", "date", "int4", "int8"), pick[int64](g, 72, 96, 168)
	if g.isInteger() {
		g.times = span{-120, 360}
	} else if g.timeType == "date" {
		g.unit, g.spacing = 24, 24
	}
	g.setup = []string{"CREATE TABLE devices AS SELECT id, 0 AS site FROM generate_series(0, 2) id",
		"CREATE TABLE m (t " + g.timeType + ", k int, v int, PRIMARY KEY (k, t))",
		"SELECT create_hypertable('m', by_range('t', " + g.length(g.chunkWidth) + "))",
		"ALTER TABLE m SET (timescaledb.compress, timescaledb.orderby = 't', timescaledb.segmentby = '" + pick(g, "k", "") + "')"}
	if g.isInteger() {
		g.setup = append(g.setup, "SELECT set_integer_now_func('m', 'now_"+g.timeType+"')")
	}
	g.steps = append(g.steps, g.load(g.times))
	grids := pick(g, g.grids()...)
	lower := g.define("a", grids[0], false)
	if !lower.unselected && lower.shift == 0 && g.oneIn(2) {
		lower.divides = false // whether a real-time source fails would depend on the plan
		g.define("upper", grids[1], true)
	} else if g.oneIn(3) {
		g.define("other", pick(g, g.grids()...)[0], false)
	}
	for _, d := range g.aggregates {
		g.setup = append(g.setup, g.create(d))
	}
	for i := range g.aggregates {
		g.steps = append(g.steps, g.refresh(i, span{beginning, forever}, false))
	}
	for range steps {
		g.steps = append(g.steps, g.step())
	}
	if dumps {
		g.steps[len(g.steps)-1-g.IntN(steps)] = step{apply: func(*model) bool { return true }}
	}
	return g.history
}

func (g generator) define(name string, buckets grid, hierarchical bool) *definition {
	d := &definition{name: name, grid: buckets, hierarchical: hierarchical, realTime: g.oneIn(3), having: g.oneIn(5)}
	if !hierarchical {
		d.joins, d.divides = g.oneIn(5), !d.having && g.oneIn(2)
	}
	if d.unselected = g.oneIn(8); !d.unselected && g.oneIn(8) && buckets.width > g.unit {
		d.shift = g.unit
	}
	g.aggregates = append(g.aggregates, d)
	return d
}

func (g generator) create(d *definition) string {
	source, key, count, sum, having := "m", "k", "count(*)", "sum(v)", ""
	switch {
	case d.hierarchical:
		source, count, sum = "a", "sum(n)", "sum(s)"
	case d.divides:
		sum = "sum(1000 / v)"
	}
	if d.joins {
		source, key = "m JOIN devices ON id = k", "site"
	}
	if d.having {
		having = " HAVING " + count + " > 1"
	}
	bucket := "time_bucket(" + fmt.Sprintf(d.arguments, "t") + ")"
	selected := bucket
	switch {
	case d.unselected:
		selected = "min(t)"
	case d.shift > 0 && g.timeType == "date":
		selected += " + 1"
	case d.shift > 0:
		selected += " + " + g.length(d.shift)
	}
	return fmt.Sprintf("CREATE MATERIALIZED VIEW %s (t, k, n, s) WITH (timescaledb.continuous, timescaledb.materialized_only = %t) AS\n"+
		"  SELECT %s, %s, %s AS n, %s AS s FROM %s GROUP BY %s, %[4]s%[9]s WITH NO DATA", d.name, !d.realTime, selected, key, count, sum, source, bucket, having)
}

func (g generator) rowTime() int64 {
	return g.times.start + g.spacing*g.Int64N((g.times.end-g.times.start)/g.spacing)
}

func (g generator) anyTime() int64 {
	if g.oneIn(3) {
		return floorTo(g.rowTime(), 24)
	}
	return floorTo(g.times.start-margin/2+g.Int64N(g.times.end-g.times.start+margin), g.unit)
}

func (g generator) rowSpan() span {
	start := g.rowTime()
	return span{start, min(start+g.spacing*pick[int64](g, 1, 3, 10, 30), g.times.end)}
}

func (g generator) window() span {
	a, b := g.anyTime(), g.anyTime()
	return span{pick(g, min(a, b), min(a, b), beginning), pick(g, max(a, b), max(a, b), forever)}
}

func (g generator) step() step {
	i := g.IntN(len(g.aggregates))
	switch n := g.IntN(100); {
	case n < 38:
		return g.write()
	case n < 42:
		write := g.write()
		return step{sql: append([]string{"BEGIN"}, write.sql...), cleanup: "ROLLBACK", apply: func(m *model) bool {
			trial := *m
			trial.aggregates = nil
			return write.apply(&trial)
		}}
	case n < 68:
		return g.refresh(i, g.window(), g.oneIn(6))
	case n < 74:
		return g.refreshPolicy(i)
	case n < 82:
		return g.retention("m", func(m *model, before int64) { m.dropChunks(before) })
	case n < 86:
		return g.retention(g.aggregates[i].name, func(m *model, before int64) { m.dropBuckets(m.aggregates[i], before) })
	case n < 88:
		on := g.oneIn(2)
		return always(fmt.Sprintf("ALTER MATERIALIZED VIEW %s SET (timescaledb.materialized_only = %t)", g.aggregates[i].name, !on),
			func(m *model) { m.aggregates[i].realTime = on })
	case n < 91:
		id, site := g.IntN(keys), g.Int64N(2)
		return always(fmt.Sprintf("UPDATE devices SET site = %d WHERE id = %d", site, id), func(m *model) { m.sites[id] = site })
	case n < 92:
		return step{sql: []string{"ALTER MATERIALIZED VIEW " + g.aggregates[i].name + " SET (timescaledb.compress)",
			"SELECT compress_chunk(c) FROM show_chunks('" + g.aggregates[i].name + "') c"}, apply: func(*model) bool { return true }}
	case n < 94:
		return g.policy("compression", "m", g.age(g.anyTime()), func(*model) bool { return true })
	}
	return always(fmt.Sprintf("SELECT %s_chunk(c) FROM show_chunks('m', %s => %s) c",
		pick(g, "compress", "compress", "decompress"), pick(g, "older_than", "newer_than"), g.literal(g.anyTime())), func(*model) {})
}

func always(sql string, apply func(*model)) step {
	return step{sql: []string{sql}, apply: func(m *model) bool { apply(m); return true }}
}

func writing(sql string, change func(rows map[[2]int64]int64) ([]int64, bool)) step {
	return step{sql: []string{sql}, apply: func(m *model) bool { return m.write(change) }}
}

func (g generator) write() step {
	switch n := g.IntN(40); {
	case n < 14:
		rows := []row{{time: g.rowTime(), key: g.Int64N(keys), sum: max(0, g.Int64N(130)-30)}}
		if t := g.rowTime(); t != rows[0].time && g.oneIn(2) {
			rows = append(rows, row{time: t, key: g.Int64N(keys), sum: 1 + g.Int64N(99)})
		}
		return g.insert(rows, pick(g, "", upsert))
	case n < 20:
		return g.load(g.rowSpan())
	case n < 22: // TimescaleDB cannot move a row to another chunk, and may fail within a compressed one
		from, key := g.rowTime(), g.Int64N(keys)
		chunk := floorTo(from, g.chunkWidth)
		to := chunk + g.spacing*g.Int64N(g.chunkWidth/g.spacing)
		to = min(max(to, g.times.start), g.times.end)
		at := func(t int64) string { return fmt.Sprintf(" WHERE t = %s AND k = %d", g.literal(t), key) }
		decompress := fmt.Sprintf("SELECT decompress_chunk(c) FROM show_chunks('m', %s, %s) c; ", g.literal(chunk+g.chunkWidth), g.literal(chunk))
		return writing(decompress+"DELETE FROM m"+at(to)+"; UPDATE m SET t = "+g.literal(to)+at(from), func(rows map[[2]int64]int64) (times []int64, _ bool) {
			if _, taken := rows[[2]int64{to, key}]; taken {
				delete(rows, [2]int64{to, key})
				times = append(times, to)
			}
			if value, found := rows[[2]int64{from, key}]; found {
				delete(rows, [2]int64{from, key})
				times, rows[[2]int64{to, key}] = append(times, from, to), value
			}
			return times, true
		})
	case n < 23:
		return always("TRUNCATE m", func(m *model) {
			m.rows = map[[2]int64]int64{}
			m.mark(nil, span{beginning, forever}, invalid)
		})
	}
	s, key, deletes := g.rowSpan(), g.Int64N(2*keys), g.oneIn(2)
	condition := fmt.Sprintf("t >= %s AND t < %s", g.literal(s.start), g.literal(s.end))
	matches := func(at [2]int64, _ int64) bool { return s.has(at[0]) && (key >= keys || at[1] == key) }
	if g.oneIn(5) { // the repair of bad rows
		condition, matches = "v = 0", func(_ [2]int64, value int64) bool { return value == 0 }
	} else if key < keys {
		condition += fmt.Sprint(" AND k = ", key)
	}
	sql := "UPDATE m SET v = v + 1 WHERE " + condition
	if deletes {
		sql = "DELETE FROM m WHERE " + condition
	}
	return writing(sql, func(rows map[[2]int64]int64) (times []int64, _ bool) {
		for at, value := range maps.Clone(rows) {
			if !matches(at, value) {
				continue
			} else if times, rows[at] = append(times, at[0]), value+1; deletes {
				delete(rows, at)
			}
		}
		return times, true
	})
}

const upsert, ignore = " ON CONFLICT (k, t) DO UPDATE SET v = excluded.v", " ON CONFLICT DO NOTHING"

func (g generator) insert(added []row, onConflict string) step {
	var values []string
	for _, r := range added {
		values = append(values, fmt.Sprintf("(%s, %d, %d)", g.literal(r.time), r.key, r.sum))
	}
	return writing("INSERT INTO m VALUES "+strings.Join(values, ", ")+onConflict, func(rows map[[2]int64]int64) (times []int64, _ bool) {
		for _, r := range added {
			if _, taken := rows[[2]int64{r.time, r.key}]; taken && onConflict == "" {
				return nil, false
			} else if !taken || onConflict == upsert {
				times, rows[[2]int64{r.time, r.key}] = append(times, r.time), r.sum
			}
		}
		return times, true
	})
}

// load fills a span, whose chunks may have been dropped.
func (g generator) load(s span) step {
	var rows []row
	for t := s.start; t < s.end; t += g.spacing {
		if t == s.start || !g.oneIn(3) {
			rows = append(rows, row{time: t, key: g.Int64N(keys), sum: 1 + g.Int64N(99)})
		}
	}
	return g.insert(rows, pick(g, ignore, upsert))
}

func (g generator) refresh(i int, window span, force bool) step {
	sql := fmt.Sprintf("CALL refresh_continuous_aggregate('%s', %s, %s, force => %t)", g.aggregates[i].name, g.literal(window.start), g.literal(window.end), force)
	return step{sql: []string{sql}, apply: func(m *model) bool { return m.refresh(m.aggregates[i], window, force) }}
}

func (g generator) refreshPolicy(i int) step {
	d, window := g.aggregates[i], g.window()
	if window.end-window.start < 3*d.width { // the least that a policy may have is two buckets
		window.start = beginning
	}
	arguments := g.age(window.start) + ", " + g.age(window.end) + ", interval '1 day'"
	if !g.isInteger() && g.unit == 1 && window.start != beginning {
		window.start++
	}
	return g.policy("continuous_aggregate", d.name, arguments, func(m *model) bool { return m.refresh(m.aggregates[i], window, false) })
}

func (g generator) retention(relation string, drop func(m *model, before int64)) step {
	before := min(g.anyTime(), g.anyTime())
	s := always(fmt.Sprintf("SELECT drop_chunks('%s', %s)", relation, g.literal(before)), func(m *model) { drop(m, before) })
	if g.oneIn(3) {
		s = g.policy("retention", relation, g.age(before), s.apply)
	}
	s.chunks = relation
	return s
}

// policy adds a policy that never starts by itself, runs it, and removes it.
func (g generator) policy(kind, relation, arguments string, apply func(*model) bool) step {
	return step{apply: apply, cleanup: fmt.Sprintf("SELECT remove_%s_policy('%s')", kind, relation), sql: []string{
		fmt.Sprintf("SELECT set_config('history.job', add_%s_policy('%s', %s, initial_start => '2200-01-01')::text, false)", kind, relation, arguments),
		"CALL run_job(current_setting('history.job')::int)"}}
}
