package guc

import (
	"maps"
	"slices"
	"strings"

	"datapunk/server/config"
	"datapunk/server/settings/clusterconf"
)

// ShareFunc stores a change of ALTER SYSTEM in the node's cluster, if it has one, and then calls write to store it locally.
type ShareFunc func(change clusterconf.Change, write func() error) error

// ShareWith sets the function through which ALTER SYSTEM goes. Call it only during startup.
func (c *Configuration) ShareWith(share ShareFunc) { c.share = share }

// alter changes what ALTER SYSTEM has stored. A nil value removes the setting, and an empty name removes all.
func (c *Configuration) alter(name string, value *string, by origin) error {
	write := func() error { return c.writeAuto(name, value, by) }
	key := strings.ToLower(name)
	if c.share == nil || !clusterconf.InSystemCell(key) {
		return write()
	}
	change := clusterconf.Change{Cell: clusterconf.SystemCell, Clear: name == "", Remove: []string{key}}
	if value != nil {
		change.Set = map[string]string{key: *value}
	}
	return c.share(change, write)
}

// SharedSystem returns the entries of this node's file of ALTER SYSTEM that belong to the whole cluster.
func (c *Configuration) SharedSystem() (map[string]string, error) {
	list, err := config.ReadFile(c.path)
	values := map[string]string{}
	for _, e := range list {
		if key := strings.ToLower(e.Name); clusterconf.InSystemCell(key) {
			values[key] = e.Value
		}
	}
	return values, err
}

// AdoptSystem replaces those entries with the cluster's, and reloads the settings that have changed. It returns their names.
func (c *Configuration) AdoptSystem(values map[string]string) (changed []string, err error) {
	own, err := c.SharedSystem()
	if err != nil {
		return nil, err
	}
	all := maps.Clone(own)
	maps.Copy(all, values)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		value := valueIn(values, name)
		if sameValue(value, valueIn(own, name)) {
			continue
		}
		if value != nil {
			if _, err := validateGlobal(name, *value); err != nil { // this binary would not start with it
				continue
			}
		}
		if err := c.writeAuto(name, value, origin{Source: clusterSource}); err != nil {
			return changed, err
		}
		if err := c.reloadSetting(name); err != nil {
			return changed, err
		}
		changed = append(changed, name)
	}
	return changed, nil
}
