package guc

import (
	"hash/maphash"
	"maps"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/types/format"
)

// undoable reports whether a change of a setting belongs to a transaction.
func (g *Values) undoable() bool { return g.env.Txn != nil || g.implicit }

// setExplicit records whether a setting has a value of the session's own, which a reload leaves alone.
func (g *Values) setExplicit(key string, own bool) {
	if g.explicit[key] == own {
		return
	}
	if g.explicit == nil {
		g.explicit = map[string]bool{}
	}
	if g.explicit[key] = own; g.undoable() {
		g.toggled = append(g.toggled, key)
	}
}

// saveUndo keeps the value to restore: at the end of the transaction after SET
// LOCAL, at its rollback after SET.
func (g *Values) saveUndo(key string, local bool) {
	g.sessionChanged = g.sessionChanged || !local
	if !local && g.overrides > 0 {
		g.assigned = append(g.assigned, key)
	}
	if !g.undoable() {
		return
	}
	var old *string
	if v, ok := g.values[key]; ok {
		old = &v
	}
	if local {
		if g.locals == nil {
			g.locals = map[string]*string{}
		}
		if _, ok := g.locals[key]; !ok {
			g.locals[key] = old
		}
		return
	}
	if v, ok := g.locals[key]; ok { // SET LOCAL before it is over
		old = v
		delete(g.locals, key)
	}
	if g.before == nil {
		g.before = map[string]*string{}
	}
	if _, ok := g.before[key]; !ok {
		g.before[key] = old
	}
}

func (g *Values) restore(key string, old *string) {
	if now, ok := g.values[key]; ok == (old != nil) && (!ok || now == *old) {
		return
	}
	switch {
	case old != nil:
		g.mutable()[key] = *old
	case setting.Find(key) == nil:
		g.mutable()[key] = "" // a custom one that was set stays known
	default:
		delete(g.mutable(), key)
	}
	g.changed(key)
	if d := setting.Find(key); d != nil {
		g.env.ApplySetting(d)
		if g.reports(d) && g.env.Results() != nil {
			g.env.Results().Parameter(d.Name, g.show(d))
		}
	}
}

// restoreAll restores the values of a Mark.
func (g *Values) restoreAll(then map[string]string) {
	for key, value := range g.values {
		if old, ok := then[key]; !ok {
			g.restore(key, nil)
		} else if old != value {
			g.restore(key, &old)
		}
	}
	for key, old := range then {
		if _, ok := g.values[key]; !ok { // it was reset
			g.restore(key, &old)
		}
	}
}

// Rollback restores the values from before the transaction.
func (g *Values) Rollback() {
	for name, old := range g.locals {
		g.restore(name, old)
	}
	for name, old := range g.before {
		g.restore(name, old)
	}
	g.locals, g.before = nil, nil
	g.undoToggles(0)
	for _, key := range g.pendingReload {
		if !g.explicit[key] {
			g.catchUp(key)
		}
	}
	g.pendingReload = nil
}

// Commit makes the transaction's SET commands permanent.
func (g *Values) Commit() { g.before, g.toggled = nil, nil }

// undoToggles undoes all but the first n changes to explicit.
func (g *Values) undoToggles(n int) {
	for _, key := range g.toggled[n:] {
		g.explicit[key] = !g.explicit[key]
	}
	g.toggled = g.toggled[:n]
}

// Override sets name=value until restore is called. A SET without LOCAL or a RESET in between survives.
func (g *Values) Override(config string) (restore func(), err error) {
	name, value, _ := strings.Cut(config, "=")
	key := strings.ToLower(name)
	old, role := g.saved(key), (*string)(nil)
	if key == "session_authorization" { // which resets the role
		role = g.saved("role")
	}
	if err := g.set(name, value, true, false); err != nil {
		return nil, err
	}
	from := len(g.assigned)
	g.overrides++
	return func() {
		if assigned := g.assigned[min(from, len(g.assigned)):]; !slices.Contains(assigned, key) {
			if g.restore(key, old); role != nil && !slices.Contains(assigned, "role") {
				g.restore("role", role)
			}
		}
		if g.overrides = max(g.overrides-1, 0); g.overrides == 0 {
			g.assigned = nil
		}
	}, nil
}

// saved returns a setting's value for restore, or nil if it is not set.
func (g *Values) saved(key string) *string {
	if v, ok := g.values[key]; ok {
		return &v
	}
	return nil
}

// OverrideAll applies a function's SET clauses until leave is called, which also runs undo.
func (g *Values) OverrideAll(config []string, undo []func()) (leave func(), err error) {
	for _, c := range config {
		restore, err := g.Override(c)
		if err != nil {
			backward(undo)
			return nil, err
		}
		undo = append(undo, restore)
	}
	return func() { backward(undo) }, nil
}

func backward(steps []func()) {
	for _, step := range slices.Backward(steps) {
		step()
	}
}

// OverrideForPlanner sets a value until end is called, without changing Epoch.
func (g *Values) OverrideForPlanner(name, value string) (end func(), err error) {
	d := setting.Find(name)
	switch {
	case d == nil && !setting.Custom(name):
		return nil, setting.Unknown(name)
	case d == nil:
		if err := g.checkCustom(name, &value); err != nil {
			return nil, err
		}
	case d.Name == "role" || d.Name == "session_authorization" || strings.HasPrefix(d.Name, "transaction_"):
		return nil, pgerr.Unsupported("a Set hint for parameter \"%s\"", d.Name)
	default:
		if err = g.settable(d); err != nil {
			return nil, err
		}
		if value, err = g.validate(d, value); err != nil {
			return nil, err
		}
	}
	old, was := g.values[name]
	g.mutable()[name] = value
	g.version++
	return func() {
		if g.mutable()[name] = old; !was {
			delete(g.mutable(), name)
		}
		g.version++
	}, nil
}

// Mark is the state of the settings at a savepoint.
type Mark struct {
	values            map[string]string
	locals            map[string]*string
	toggled, assigned int
}

// Mark returns the current state.
func (g *Values) Mark() Mark {
	if g.marked == nil {
		g.marked = maps.Clone(g.values)
	}
	return Mark{g.marked, maps.Clone(g.locals), len(g.toggled), len(g.assigned)}
}

// mutable returns the values for a change.
func (g *Values) mutable() map[string]string {
	g.marked = nil
	return g.values
}

// RestoreValues restores the values at m, but not the undo state. RollbackTo or Rollback has to follow.
func (g *Values) RestoreValues(m Mark) { g.restoreAll(m.values) }

// Restore undoes the changes of a security-restricted operation. It consumes m.
func (g *Values) Restore(m Mark) {
	g.restoreAll(m.values)
	g.locals, g.assigned = m.locals, g.assigned[:min(m.assigned, len(g.assigned))]
}

// RollbackTo restores the state of a savepoint. m stays valid.
func (g *Values) RollbackTo(m Mark) {
	g.restoreAll(m.values)
	g.undoToggles(m.toggled)
	g.locals, g.assigned = maps.Clone(m.locals), g.assigned[:min(m.assigned, len(g.assigned))]
}

// BeginImplicit makes the following changes transactional even if no kv.Txn is open.
func (g *Values) BeginImplicit() { g.implicit = g.env.Txn == nil }

// Implicit reports whether BeginImplicit has started the transaction.
func (g *Values) Implicit() bool { return g.implicit }

// AtBegin returns the built-in settings as they were when the transaction began.
func (g *Values) AtBegin() setting.Source { return atBegin{g} }

type atBegin struct{ g *Values }

func (a atBegin) Setting(name string) string {
	d := setting.Find(name)
	old, changed := a.g.before[d.Key]
	if !changed {
		old, changed = a.g.locals[d.Key]
	}
	switch {
	case !changed:
		return a.g.Setting(name)
	case old == nil:
		return d.Default
	}
	return *old
}

// EndTxn undoes SET LOCAL, and SET unless Commit was called.
func (g *Values) EndTxn() {
	g.Rollback()
	g.implicit = false
}

// PrependSchema puts a schema first on search_path until restore is called.
func (g *Values) PrependSchema(name string) (restore func()) {
	const key = "search_path"
	var old *string
	if v, ok := g.values[key]; ok {
		old = &v
	}
	g.mutable()[key] = format.QuoteIdent(name) + ", " + setting.SearchPath.In(g)
	g.changed(key)
	return func() { g.restore(key, old) }
}

// TakeSessionChanged reports whether a SET without LOCAL or a RESET has run since the last call.
func (g *Values) TakeSessionChanged() (changed bool) {
	changed, g.sessionChanged = g.sessionChanged, false
	return changed
}

// SystemPath sets the search path of the server's own queries until restore is called. It also changes Epoch, so that they share
// no cached plan with a user who has set the same path.
func (g *Values) SystemPath() (restore func()) {
	const key = " system"                                     // no setting has this name
	reset, _ := g.Override("search_path=pg_catalog, pg_temp") // which every role may set
	if g.hashes[key] != 0 {
		return reset
	}
	if g.hashes == nil {
		g.hashes = map[string]int{}
	}
	mark := int(maphash.String(markSeed, key)) | 1
	g.epoch, g.hashes[key] = g.epoch^mark, mark
	return func() {
		g.epoch, g.hashes[key] = g.epoch^mark, 0
		reset()
	}
}
