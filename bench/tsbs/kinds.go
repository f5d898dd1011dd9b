package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// A kind makes random statements about a period.
type kind struct {
	name      string
	statement func(p picker) string
}

// The upserts come last, so that the queries read wholly compressed chunks.
var kinds = []kind{
	{"single-groupby-1-1-1", maxima("1 minute", 1, 1, 1)},
	{"single-groupby-1-1-12", maxima("1 minute", 1, 1, 12)},
	{"single-groupby-1-8-1", maxima("1 minute", 1, 8, 1)},
	{"single-groupby-5-1-1", maxima("1 minute", 5, 1, 1)},
	{"single-groupby-5-1-12", maxima("1 minute", 5, 1, 12)},
	{"single-groupby-5-8-1", maxima("1 minute", 5, 8, 1)},
	{"cpu-max-all-1", maxima("1 hour", 10, 1, 8)},
	{"cpu-max-all-8", maxima("1 hour", 10, 8, 8)},
	{"double-groupby-1", means(1)},
	{"double-groupby-5", means(5)},
	{"double-groupby-all", means(10)},
	{"high-cpu-1", func(p picker) string {
		return "SELECT * FROM cpu WHERE usage_user > 90 AND " + p.window(12) + " AND " + p.hosts(1)
	}},
	{"high-cpu-all", func(p picker) string { return "SELECT * FROM cpu WHERE usage_user > 90 AND " + p.window(12) }},
	{"lastpoint", func(p picker) string {
		return "SELECT t.hostname, c.* FROM tags t, LATERAL (SELECT * FROM cpu WHERE tags_id = t.id AND " + p.notLater() +
			" ORDER BY time DESC LIMIT 1) c ORDER BY t.hostname"
	}},
	{"lastpoint-distinct", func(p picker) string {
		return "SELECT DISTINCT ON (tags_id) * FROM cpu WHERE " + p.notLater() + " ORDER BY tags_id, time DESC"
	}},
	{"groupby-orderby-limit", func(p picker) string {
		return "SELECT time_bucket('1 minute', time) AS minute, max(usage_user) FROM cpu WHERE time < " + literal(p.start(1).Add(time.Hour)) +
			" GROUP BY minute ORDER BY minute DESC LIMIT 5"
	}},
	{"device-range", func(p picker) string {
		return fmt.Sprintf("SELECT * FROM cpu WHERE tags_id = %d AND %s ORDER BY time", 1+p.IntN(*hosts), p.window(1))
	}},
	{"upsert-1", upsert(1)},
	{"upsert-100", upsert(100)},
}

func maxima(width string, metricCount, hostCount, hours int) func(picker) string {
	return func(p picker) string {
		return fmt.Sprintf("SELECT time_bucket('%s', time) AS bucket, %s FROM cpu WHERE %s AND %s GROUP BY bucket ORDER BY bucket",
			width, list(metricCount, func(m int) string { return "max(" + metrics[m] + ")" }), p.hosts(hostCount), p.window(hours))
	}
}

func means(metricCount int) func(picker) string {
	return func(p picker) string {
		return fmt.Sprintf(`SELECT t.hostname, m.* FROM (SELECT time_bucket('1 hour', time) AS hour, tags_id, %s FROM cpu WHERE %s GROUP BY 1, 2) m
			JOIN tags t ON t.id = m.tags_id ORDER BY hour, hostname`,
			list(metricCount, func(m int) string { return "avg(" + metrics[m] + ") AS " + metrics[m] }), p.window(12))
	}
}

// upsert corrects the readings of some hosts at one time.
func upsert(rows int) func(picker) string {
	return func(p picker) string {
		at, ids := literal(p.start(1)), p.Perm(*hosts)
		return "INSERT INTO cpu (time, tags_id, usage_user) VALUES " +
			list(min(rows, *hosts), func(i int) string { return fmt.Sprintf("(%s, %d, %d)", at, ids[i]+1, p.IntN(100)) }) +
			" ON CONFLICT (tags_id, time) DO UPDATE SET usage_user = excluded.usage_user"
	}
}

// A picker chooses hosts, and times in the period that begins at from.
type picker struct {
	*rand.Rand
	from time.Time
}

// start returns the time of a reading that the period outlasts by the given hours.
func (p picker) start(hours int) time.Time {
	return p.from.Add(step * time.Duration(p.Int64N(int64((period()-time.Duration(hours)*time.Hour)/step)+1)))
}

func (p picker) window(hours int) string {
	start := p.start(hours)
	return "time >= " + literal(start) + " AND time < " + literal(start.Add(time.Duration(hours)*time.Hour))
}

// notLater excludes the rows after the period.
func (p picker) notLater() string {
	if p.from.Equal(recentFrom()) {
		return "true"
	}
	return "time < " + literal(p.from.Add(period()))
}

func (p picker) hosts(n int) string {
	ids := p.Perm(*hosts)
	return "tags_id IN (SELECT id FROM tags WHERE hostname IN (" +
		list(min(n, *hosts), func(i int) string { return fmt.Sprintf("'host_%d'", ids[i]+1) }) + "))"
}

func literal(t time.Time) string { return t.Format("'2006-01-02 15:04:05+00'") }

func list(n int, item func(int) string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = item(i)
	}
	return strings.Join(items, ", ")
}
