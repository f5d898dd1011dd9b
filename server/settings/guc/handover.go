package guc

import (
	"maps"

	"datapunk/internal/setting"
	"datapunk/internal/sliceutil"
)

// Handover holds the settings of a session that moves to another node.
type Handover struct {
	Initial, Sources map[string]string
	Explicit         map[string]bool
	Before           map[string]*string
	Toggled          []string
	Implicit         bool
	Marks            []movedMark // the savepoints, and then the present
}

type movedMark struct {
	Values  map[string]string
	Locals  map[string]*string
	Toggled int
}

// Export returns the current state, with that of some savepoints.
func (g *Values) Export(savepoints []Mark) Handover {
	h := Handover{Initial: g.initial, Sources: g.sources, Explicit: g.explicit, Before: g.before, Toggled: g.toggled, Implicit: g.implicit}
	h.Marks = sliceutil.Map(append(savepoints, g.Mark()), func(m Mark) movedMark { return movedMark{m.values, m.locals, m.toggled} })
	return h
}

// Import replaces the state of a new session, and returns the savepoints. Settings that the session has left to its node take this
// node's values.
func (g *Values) Import(h Handover) []Mark {
	last := len(h.Marks) - 1
	followsNode := func(key string) bool {
		_, local := h.Marks[last].Locals[key]
		_, changed := h.Before[key]
		return !local && !changed && !h.Explicit[key] && h.Sources[key] == "" && g.FollowsNode(key) && setting.Find(key) != nil && key != "is_superuser"
	}
	merge := func(values map[string]string) map[string]string {
		maps.DeleteFunc(values, func(key, _ string) bool { return followsNode(key) })
		for key, value := range g.values {
			if followsNode(key) {
				values[key] = value
			}
		}
		return values
	}
	marks := sliceutil.Map(h.Marks, func(m movedMark) Mark { return Mark{values: merge(m.Values), locals: m.Locals, toggled: m.Toggled} })
	g.initial = merge(h.Initial)
	g.Restore(marks[last])
	g.sources, g.explicit, g.before, g.toggled, g.implicit = h.Sources, h.Explicit, h.Before, h.Toggled, h.Implicit
	return marks[:last]
}
