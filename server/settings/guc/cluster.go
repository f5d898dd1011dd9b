package guc

import (
	"cmp"
	"maps"
	"slices"

	"datapunk/server/settings/clusterconf"
)

// clusterLayer is the part of a Configuration that concerns cluster-wide settings. Configuration.mu guards it.
type clusterLayer struct {
	values   map[string]string // they override the node's own
	written  []string          // by ALTER SYSTEM since the last reload
	reloaded []string          // written before the last reload, and not yet handed to LocalReport
}

func (l *clusterLayer) noteAltered(name string) {
	if slices.Contains(clusterconf.Names, name) && !slices.Contains(l.written, name) {
		l.written = append(l.written, name)
	}
}

func (l *clusterLayer) noteReload() {
	l.reloaded, l.written = slices.Compact(slices.Sorted(slices.Values(append(l.reloaded, l.written...)))), nil
}

// over returns the node's own settings with the cluster's on top.
func (l *clusterLayer) over(local *generation) *generation {
	if len(l.values) == 0 {
		return local
	}
	merged := *local
	merged.values, merged.lines, merged.below = maps.Clone(local.values), maps.Clone(local.lines), local
	for name, value := range l.values {
		if local.value(name) != value {
			merged.values[name] = value
			delete(merged.lines, name)
		}
	}
	return &merged
}

// local returns the settings without the cluster's.
func (c *generation) local() *generation {
	return cmp.Or(c.below, c)
}

// LocalReport returns what this node's own configuration says about the cluster-wide settings. Each ALTER SYSTEM is
// reported once.
func (c *Configuration) LocalReport() clusterconf.Report {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := clusterconf.Report{Values: map[string]string{}, Altered: c.cluster.reloaded}
	c.cluster.reloaded = nil
	for _, name := range clusterconf.Names {
		if value, given := c.now.Load().local().values[name]; given {
			r.Values[name] = value
		}
	}
	return r
}

// ApplyCluster brings the cluster's values into effect, and logs those that change.
func (c *Configuration) ApplyCluster(values map[string]string, say func(format string, args ...any)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if maps.Equal(values, c.cluster.values) {
		return
	}
	c.record(clusterSource, values, origin{Source: clusterSource})
	before := c.now.Load()
	c.cluster.values = values
	c.now.Store(c.cluster.over(before.local()))
	for _, name := range clusterconf.Names {
		if value := c.Setting(name); value != before.value(name) {
			say("parameter \"%s\" is \"%s\" for the whole cluster", name, value)
		}
	}
}
