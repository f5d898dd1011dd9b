package metrics

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/ext"
	"datapunk/ext/engine"
)

// minDatabases have their own series however low datapunk.metrics_top is.
const minDatabases = 10

// activeDatabases returns the databases to read, and notes the others as idle. One whose catalog is not in memory is read only if it
// has incremental views or an extension with metrics of its own, or if the node's metrics need a database.
func (x *exporter) activeDatabases() (active []string) {
	hasMetrics := func(installed *desc.Extension) bool {
		e := ext.Find(installed.Name)
		return e != nil && slices.ContainsFunc(e.Metrics, func(set ext.MetricSet) bool { return set.PerDatabase })
	}
	idle := map[string]bool{}
	engine.HostOf(x.host).Catalogs().Databases(func(d *desc.Database, m *store.Summary) bool {
		idle[d.Name] = !m.Dataflows && !m.HasExtension(hasMetrics)
		return false
	})
	all := x.host.Monitor().Databases()
	x.idle = map[string]bool{}
	for _, name := range all {
		if idle[name] {
			x.idle[validText(name)] = true
		} else {
			active = append(active, name)
		}
	}
	if active == nil {
		return all[:min(len(all), 1)]
	}
	return active
}

// rankDatabases finds the databases beyond the top, so that all sets merge the same ones. One that is named like otherLabel
// comes last, since it would duplicate that series.
func (x *exporter) rankDatabases(ctx context.Context, conn ext.Conn) error {
	const query = `SELECT datname FROM pg_stat_database WHERE datid <> 0
		ORDER BY datname = '%s', xact_commit + xact_rollback DESC, datid OFFSET %d`
	x.merged = map[string]bool{}
	return conn.Query(ctx, fmt.Sprintf(query, otherLabel, max(x.top(), minDatabases)), func(r ext.Row) error {
		x.merged[validText(r.Text(0))] = true
		return nil
	})
}

// mergeDatabases combines the rows of the merged databases that agree in their other labels.
func (c *collector) mergeDatabases(merged map[string]bool, unread func(firstLabel string) bool) {
	datname := slices.Index(c.Labels, "datname")
	if datname < 0 || len(merged) == 0 && c.groups == nil {
		return
	}
	rows, kept := map[string][]row{}, map[string]int{}
	for _, r := range c.rows {
		key := strings.Join(c.withoutDatabase(r.labels), "\x00")
		if !merged[r.labels[datname]] {
			r.rank = 1
			kept[key]++
		}
		rows[key] = append(rows[key], r)
	}
	if c.rows = nil; c.groups == nil {
		c.groups = map[string]*remainder{}
	}
	for key, group := range rows {
		if c.groups[key] == nil {
			c.groups[key] = &remainder{}
		}
		labels := c.withoutDatabase(group[0].labels)
		if group = c.groups[key].limit(c.Metrics, group, kept[key], unread); len(group) > kept[key] {
			group[kept[key]].labels = labels
		}
		c.rows = append(c.rows, group...)
	}
}

// withoutDatabase returns a row's labels with otherLabel for those that identify its database.
func (c *collector) withoutDatabase(labels []string) []string {
	labels = slices.Clone(labels)
	for i, name := range c.Labels {
		if name == "datname" || name == "datid" {
			labels[i] = otherLabel
		}
	}
	return labels
}
