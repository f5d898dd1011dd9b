package metrics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/ext"
)

// localSettings keep a session on the scraped node, whether or not that has a leader.
var localSettings = map[string]string{"default_transaction_read_only": "on", "default_transaction_isolation": "read committed",
	"datapunk.max_staleness": "-1", "application_name": "metrics", "lock_timeout": "200"}

// setTimeout is how long one MetricSet may take in one database. Prometheus waits 10 seconds by default.
const setTimeout = 4 * time.Second

// exporter reads the metric sets of all extensions.
type exporter struct {
	host    ext.Host
	turn    chan struct{} // admits one scrape at a time, and guards the rest
	sets    []*collector
	scrapes int
	merged  map[string]bool // the databases without series of their own
	idle    map[string]bool // those that the current scrape leaves out
}

// collector is a MetricSet and its state.
type collector struct {
	ext.MetricSet
	rest   remainder
	groups map[string]*remainder // of mergeDatabases
	logged string                // the last error

	// Of the current scrape:
	rows []row
	took time.Duration
	err  error
}

func newExporter(h ext.Host) *exporter {
	x := &exporter{host: h, turn: make(chan struct{}, 1)}
	for _, e := range ext.All() {
		for _, set := range e.Metrics {
			if set.PerDatabase {
				set.Labels = append([]string{"datname"}, set.Labels...)
			}
			x.sets = append(x.sets, &collector{MetricSet: set})
		}
	}
	return x
}

// scrape returns the current samples. A set that fails is reported by pg_scrape_collector_success, and does not affect the others.
// After the deadline it starts on no further database.
func (x *exporter) scrape(ctx context.Context, server string, deadline time.Time) (*samples, error) {
	select {
	case x.turn <- struct{}{}:
		defer func() { <-x.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	began, out, up, failed := x.host.Now(), newSamples(server), false, false
	for _, c := range x.sets {
		c.rows, c.took, c.err = nil, 0, nil
	}
	databases := x.activeDatabases()
	slices.SortStableFunc(databases, func(a, b string) int { return cmp.Compare(number(x.merged[a]), number(x.merged[b])) }) // the top first
	for _, database := range databases {
		if up && x.host.Now().After(deadline) {
			x.failSets(errors.New("the scrape timeout is too short for all databases"), false)
			break
		}
		err := x.readDatabase(ctx, database, !up, out)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if up = up || err == nil; err != nil && slices.Contains(x.host.Monitor().Databases(), database) {
			x.failSets(err, !up)
		}
	}
	for _, c := range x.sets {
		x.export(c, out)
		failed = failed || c.err != nil
	}
	x.scrapes++
	out.add(gauge.Named("pg_up", "Whether the node runs SQL."), number(up), nil, nil)
	out.add(counter.Named("pg_exporter_scrapes_total", "Scrapes of this node."), number(x.scrapes), nil, nil)
	out.add(gauge.Named("pg_exporter_last_scrape_error", "Whether a collector failed."), number(failed), nil, nil)
	out.add(gauge.Named("pg_exporter_last_scrape_duration_seconds", "Duration of this scrape."), number(x.host.Now().Sub(began)), nil, nil)
	return out, nil
}

// failSets gives an error to the sets that are read in each database, and with nodeWide to all.
func (x *exporter) failSets(err error, nodeWide bool) {
	for _, c := range x.sets {
		if c.PerDatabase || nodeWide {
			c.err = err
		}
	}
}

// readDatabase reads the sets of one database, and with nodeWide also all other metrics.
func (x *exporter) readDatabase(ctx context.Context, database string, nodeWide bool, out *samples) error {
	conn, err := x.host.Connect(ext.Login{Database: database, Application: "metrics", Local: true})
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Exec(ctx, "SET lock_timeout = "+localSettings["lock_timeout"]); err != nil {
		return err
	}
	if nodeWide {
		if err := x.rankDatabases(ctx, conn); err != nil {
			return err
		}
		if err := x.readSettings(ctx, conn, out); err != nil {
			return err
		}
		out.addLatency(x.host.Monitor().Activity().Latency)
	}
	for _, c := range x.sets {
		if c.PerDatabase || nodeWide {
			began := x.host.Now()
			if err := c.read(ctx, conn, database); err != nil {
				c.err = fmt.Errorf("database %q: %w", database, err)
			}
			c.took += x.host.Now().Sub(began)
		}
	}
	return nil
}

func (c *collector) read(ctx context.Context, conn ext.Conn, database string) error {
	ctx, cancel := context.WithTimeout(ctx, setTimeout)
	defer cancel()
	add := func(values ext.Row) error {
		if c.PerDatabase {
			values = append(ext.Row{database}, values...)
		}
		r, err := parseRow(&c.MetricSet, values)
		if err == nil {
			c.rows = append(c.rows, r)
		}
		return err
	}
	if c.Rows == nil {
		return conn.Query(ctx, c.Query, add)
	}
	return conn.Do(ctx, func(s ext.Session) error {
		rows, err := c.Rows(s)
		for _, values := range rows {
			err = errors.Join(err, add(values))
		}
		return err
	})
}

func (x *exporter) top() int {
	top, _ := strconv.Atoi(x.host.Setting(topSetting))
	return top
}

// export turns a collector's rows into samples.
func (x *exporter) export(c *collector, out *samples) {
	unread := func(firstLabel string) bool { return c.err != nil || c.PerDatabase && x.idle[firstLabel] }
	if c.Ranked {
		c.rows = c.rest.limit(c.Metrics, c.rows, x.top(), unread)
	} else {
		c.mergeDatabases(x.merged, unread)
	}
	out.addSet(&c.MetricSet, c.rows)
	c.rows = nil
	label, name := []string{"collector"}, []string{strings.TrimPrefix(c.Name, "pg_")}
	out.add(gauge.Named("pg_scrape_collector_success", "Whether a collector succeeded."), number(c.err == nil), label, name)
	out.add(gauge.Named("pg_scrape_collector_duration_seconds", "Duration of a collector."), number(c.took), label, name)
	message := fmt.Sprint(c.err)
	if c.err != nil && message != c.logged {
		x.host.Logf("could not collect the metrics %s: %s", c.Name, message)
	}
	c.logged = message
}
