package guc

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
)

// Revert gives a setting the value that it had before a change, as ALTER SYSTEM would, and reloads that setting alone. It returns
// the setting's name.
func (g *Values) Revert(id int64) (string, error) {
	changes := g.node.changes()
	at := slices.IndexFunc(changes, func(entry change) bool { return entry.ID == id })
	if at < 0 {
		return "", pgerr.Newf(pgerr.UndefinedObject, "change %d is not in this node's datapunk.settings_history", id)
	}
	name := changes[at].Name
	if err := g.mayAlterSystem("datapunk.settings_revert", name); err != nil {
		return "", err
	}
	value, err := g.node.revertedValue(changes[at])
	if err == nil {
		err = g.alterSystem(name, value, fmt.Sprint("revert of ", id))
	}
	if err == nil {
		err = g.node.reloadSetting(name)
	}
	if err == nil && g.node.current().pendingRestart[name] {
		g.env.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.Warning, Message: fmt.Sprintf("parameter \"%s\" changes at the next restart", name)})
	}
	return name, err
}

// revertedValue returns what ALTER SYSTEM has to write to undo a change, or nil if it has to remove its entry.
func (c *Configuration) revertedValue(entry change) (*string, error) {
	refuse := func(reason, hint string) (*string, error) {
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot revert parameter \"%s\": %s", entry.Name, reason).WithHint("%s", hint)
	}
	main, err := fileValues(c.main)
	list, also := c.readFiles(c.current())
	switch d := setting.Find(entry.Name); {
	case cmp.Or(err, also) != nil || blocksReload(list):
		return refuse("the configuration files have errors", "See pg_file_settings.")
	case valueIn(c.flags, entry.Name) != nil:
		return refuse("it is set on the command line", "Restart the node with other flags.")
	case hidden(entry.Old):
		return refuse("its old value is hidden and was not stored", "Use ALTER SYSTEM.")
	case sameValue(entry.Old, valueIn(main, entry.Name)):
		return nil, nil
	case entry.Old != nil:
		return entry.Old, nil
	case d == nil || computedDefault(entry.Name):
		return refuse("it has no fixed default", "Remove it from the configuration file.")
	default:
		return &d.Default, nil
	}
}

// computedDefault reports whether the node, and not the table of settings, determines a setting that is not set.
func computedDefault(key string) bool {
	return strings.HasSuffix(key, "timezone") || strings.HasSuffix(key, "_file") || strings.HasPrefix(key, "unix_socket") || key == "ssl"
}

// reloadSetting is Reload for one setting. Other changes of the files stay pending.
func (c *Configuration) reloadSetting(key string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.now.Load().local()
	list, err := c.readFiles(before)
	if err != nil {
		return err
	}
	all := c.merge(list, before)
	if i := slices.Index(c.cluster.written, key); i >= 0 {
		c.cluster.written, c.cluster.reloaded = slices.Delete(c.cluster.written, i, i+1), append(c.cluster.reloaded, key)
	}
	c.now.Store(c.cluster.over(&generation{at: all.at, values: withEntry(before.values, all.values, key),
		lines: withEntry(before.lines, all.lines, key), pendingRestart: withEntry(before.pendingRestart, all.pendingRestart, key)}))
	return nil
}

// withEntry returns a copy of base that agrees with from on one key.
func withEntry[V any](base, from map[string]V, key string) map[string]V {
	result := maps.Clone(base)
	delete(result, key)
	if value, set := from[key]; set {
		result[key] = value
	}
	return result
}
