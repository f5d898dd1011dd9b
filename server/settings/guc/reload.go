package guc

import (
	"maps"
	"slices"

	"datapunk/internal/setting"
)

// configure initializes a session's settings from the node's.
func (g *Values) configure() {
	g.generation = g.node.current()
	for key, value := range g.generation.values {
		g.mutable()[key] = value
		if d := setting.Find(key); d != nil {
			g.env.ApplySetting(d)
		}
	}
}

// Reload adopts changes of the node's configuration, except for settings that the session has set. It updates the open savepoints
// too.
func (g *Values) Reload(savepoints func() []Mark) {
	before, now := g.generation, g.node.current()
	if before == now {
		return
	}
	g.generation = now
	keys := maps.Clone(before.values)
	maps.Copy(keys, now.values)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		d := setting.Find(key)
		if before.value(key) == now.value(key) || g.sources[key] != "" || d != nil && (d.Context == setting.Backend || d.Context == setting.SuperuserBackend) {
			continue
		}
		value, ok := now.values[key]
		if key == "timezone" && !ok && g.zone != nil {
			value, ok = g.zone.Name(), true
		}
		put := func(settings map[string]string) {
			if settings[key] = value; !ok {
				delete(settings, key)
			}
		}
		put(g.initial)
		_, local := g.locals[key]
		_, plain := g.before[key]
		switch {
		case local || plain || slices.Contains(g.toggled, key):
			g.pendingReload = append(g.pendingReload, key)
		case !g.explicit[key]:
			for _, p := range savepoints() {
				put(p.values)
				g.marked = nil // it may be that map
			}
			g.catchUp(key)
		}
	}
}

// catchUp applies the node's current value.
func (g *Values) catchUp(key string) {
	if value, ok := g.initial[key]; ok {
		g.restore(key, &value)
	} else {
		g.restore(key, nil)
	}
}
