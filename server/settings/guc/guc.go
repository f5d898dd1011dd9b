// Package guc holds the values of run-time settings: the node's Configuration, and each session's transactional Values. It
// implements SET, RESET, SHOW and ALTER SYSTEM. internal/setting defines which settings exist.
package guc

import (
	"context"
	"hash/maphash"
	"iter"
	"maps"
	"slices"
	"strings"

	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/pgwire/client"
	"datapunk/sql/conceal"
	"datapunk/sql/readonly"
	"datapunk/sql/stmtenv"
	"datapunk/types/datetime"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Results func() client.Results
	// ApplySetting is called after a setting has changed.
	ApplySetting func(d *setting.Setting)
	// EffectiveValue returns a value, including those that the transaction or the node determines.
	EffectiveValue func(d *setting.Setting) string
	// SetTxnMode sets transaction_isolation, transaction_read_only or transaction_deferrable.
	SetTxnMode func(name, value string) error
	// CheckRoleFixed rejects a change of the role while code runs on behalf of another role.
	CheckRoleFixed func(name string) error
	// CheckRole validates SET ROLE and SET SESSION AUTHORIZATION.
	CheckRole func(setting, name string) error
	// CheckLevel rejects a compatibility level that some node of the cluster lacks.
	CheckLevel func(compat.Level) error
	// CheckAsOf validates and normalizes datapunk.as_of.
	CheckAsOf func(d *setting.Setting, value string) (string, error)
	// CheckCustom lets an extension refuse a value for a name that no setting has.
	CheckCustom func(name, value string) error
	// ImportSnapshot implements SET TRANSACTION SNAPSHOT.
	ImportSnapshot func(ctx context.Context, name string) error
}

// Values are the settings of one session, keyed by lower-case name. They implement function.Settings.
type Values struct {
	env        *Env // nil while the node's own configuration is validated
	node       *Configuration
	generation *generation    // of node, when it was last read
	zone       *datetime.Zone // the default of TimeZone, or nil

	values         map[string]string // the explicitly set values
	marked         map[string]string // a copy of values that Marks share, or nil
	initial        map[string]string // values at the start of the session
	sources        map[string]string // pg_settings.source of the initial values that are not the node's
	explicit       map[string]bool   // changed by SET, and so unaffected by a reload
	overrides      int               // calls of Override that are not restored yet
	assigned       []string          // by SET without LOCAL or by RESET, during overrides
	version, epoch int
	sessionChanged bool           // see TakeSessionChanged
	hashes         map[string]int // each setting's contribution to epoch

	// The undo state of the transaction. A nil value means "not set".
	locals        map[string]*string // values before SET LOCAL
	before        map[string]*string // values before SET
	toggled       []string           // changes to explicit, in order
	pendingReload []string           // reloaded while the transaction had values of its own
	implicit      bool               // SET has started an implicit transaction, which has no kv.Txn yet

}

// Init starts a session's settings from the node's. SetInitial may follow, then Start.
func (g *Values) Init(env *Env, node *Configuration, zone *datetime.Zone, user string) {
	g.env, g.node, g.zone = env, node, zone
	g.values, g.marked, g.sources = map[string]string{"session_authorization": user}, nil, map[string]string{}
	if zone != nil {
		g.mutable()["timezone"] = zone.Name()
	}
	g.configure()
}

// FromClient is the source of the settings in the startup message.
const FromClient = "client"

// SetInitial sets a value that RESET returns to and that a reload leaves alone. Only values FromClient need privileges.
func (g *Values) SetInitial(name, value, source string) error {
	key := strings.ToLower(name)
	g.sources[key] = source
	if source == FromClient {
		if err := g.checkCustom(name, &value); err != nil {
			return err
		}
		return g.set(name, value, false, true)
	}
	err := g.assign(name, value, false, true)
	if err == nil && g.initial != nil {
		g.initial[key] = g.values[key]
	}
	return err
}

// Start records the current values as those that RESET returns to.
func (g *Values) Start() { g.initial = maps.Clone(g.values) }

// SetSuperuser sets is_superuser, which follows the current role instead of the transaction.
func (g *Values) SetSuperuser(value string) { g.mutable()["is_superuser"] = value }

// Lookup returns a value if somebody has set it.
func (g *Values) Lookup(key string) (value string, set bool) {
	value, set = g.values[key]
	return value, set
}

// All iterates over the explicitly set values.
func (g *Values) All() iter.Seq2[string, string] { return maps.All(g.values) }

// FollowsNode reports whether a reload changes the setting for this session.
func (g *Values) FollowsNode(key string) bool { return !g.explicit[key] && g.sources[key] == "" }

// LoadTime implements pg_conf_load_time.
func (g *Values) LoadTime() datetime.Timestamp { return g.generation.at }

// Version increases whenever a built-in setting other than search_path changes.
func (g *Values) Version() int { return g.version }

// Epoch is a hash of the settings that a cached plan may depend on.
func (g *Values) Epoch() int { return g.epoch }

// Fingerprint is like Epoch, but comparable between sessions. It also covers custom settings, which a function that is wrongly
// declared IMMUTABLE may read.
func (g *Values) Fingerprint() (hash uint64) {
	for key, value := range g.values {
		if d := setting.Find(key); d == nil || !d.Aside() {
			hash ^= maphash.Comparable(markSeed, hashedValue{key, value, true})
		}
	}
	return hash
}

// Invalidate changes Version and Epoch, and so invalidates everything derived from the settings.
func (g *Values) Invalidate() { g.version, g.epoch = g.version+1, g.epoch+1 }

// Setting returns a setting's value, normalized.
func (g *Values) Setting(name string) string {
	d := setting.Find(name)
	if d == nil {
		return g.values[strings.ToLower(name)]
	}
	if v, ok := g.values[d.Key]; ok {
		return v
	}
	return d.Default
}

// Get implements current_setting.
func (g *Values) Get(name string, missing bool) (string, bool, error) {
	if d := setting.Find(name); d != nil {
		return g.show(d), true, g.mayShow(d)
	}
	if v, ok := g.values[name]; ok && setting.Custom(name) {
		return v, true, g.checkConcealed(name)
	}
	if missing {
		return "", false, nil
	}
	return "", false, pgerr.Newf(pgerr.UndefinedObject, "unrecognized configuration parameter \"%s\"", name)
}

// Set runs SET or SET LOCAL.
func (g *Values) Set(name, value string, local bool) error {
	if d := setting.Find(name); d != nil {
		if err := checkLocale(d, value); err != nil && value != g.Setting(d.Key) {
			return err
		}
	} else if err := g.checkCustom(name, &value); err != nil {
		return err
	}
	return g.set(name, value, local, false)
}

// checkCustom passes a built-in setting, and a nil value.
func (g *Values) checkCustom(name string, value *string) error {
	if value == nil || setting.Find(name) != nil {
		return nil
	}
	return g.env.CheckCustom(strings.ToLower(name), *value)
}

// set changes a setting. A local value lasts until the transaction ends. start marks the startup message, which may set
// parameters that clients cannot change later.
func (g *Values) set(name, value string, local, start bool) error {
	if err := g.env.CheckRoleFixed(name); err != nil {
		return err
	}
	if d := setting.Find(name); d != nil && !(start && (choosesLeader(d, value) || d.Name == readonly.Setting || d.Name == conceal.Setting)) {
		check := g.settable
		if start {
			check = g.settableAtStart
		}
		if err := check(d); err != nil {
			return err
		}
	}
	return g.assign(name, value, local, start)
}

// assign is set without the privilege checks.
func (g *Values) assign(name, value string, local, start bool) error {
	key := strings.ToLower(name)
	d := setting.Find(key)
	if d == nil {
		if !setting.Custom(name) {
			return setting.Unknown(name)
		}
		g.saveUndo(key, local)
		g.mutable()[key] = value
		return nil
	}
	normal, err := g.validate(d, value)
	if err != nil {
		return err
	}
	if g.implicit && strings.HasPrefix(d.Name, "transaction_") { // it is for the statements that follow
		g.env.Begin()
	}
	switch d.Name {
	case "transaction_isolation", "transaction_read_only", "transaction_deferrable":
		return g.env.SetTxnMode(d.Name, normal)
	case "session_authorization":
		g.leaveRole(local)
	}
	if !local && !start {
		g.setExplicit(key, true)
	}
	old := g.Setting(key)
	_, set := g.values[key] // explicitly choosing the default counts too: see current.limited
	if _, passing := g.locals[key]; set && old == normal && !local && !passing {
		return nil
	}
	g.saveUndo(key, local)
	if g.mutable()[key] = normal; !set || old != normal {
		g.changed(key)
	}
	if old == normal {
		return nil
	}
	g.env.ApplySetting(d)
	if g.reports(d) && g.env.Results() != nil && !start {
		g.env.Results().Parameter(d.Name, g.show(d))
	}
	return nil
}

// changed updates Version and Epoch. The epoch is a hash of the values, so cached plans become valid again when the values return:
// after SET LOCAL, or after a function with its own search_path.
func (g *Values) changed(key string) {
	d := setting.Find(key)
	if d == nil {
		return
	}
	if key != "search_path" { // functions set it on every call
		g.version++
	}
	if d.Aside() {
		return
	}
	value, set := g.values[key]
	mark := int(maphash.Comparable(markSeed, hashedValue{key, value, set}))
	if g.hashes == nil {
		g.hashes = map[string]int{}
	}
	g.epoch, g.hashes[key] = g.epoch^g.hashes[key]^mark, mark
}

// hashedValue is a setting with its value.
type hashedValue struct {
	key, value string
	set        bool
}

var markSeed = maphash.MakeSeed()

// Reset returns a setting to its value at the start of the session.
func (g *Values) Reset(name string) error { return g.SetDefault(name, false) }

// SetDefault runs SET or SET LOCAL with the value DEFAULT.
func (g *Values) SetDefault(name string, local bool) error {
	if err := g.env.CheckRoleFixed(name); err != nil {
		return err
	}
	d := setting.Find(name)
	if d == nil && !setting.Custom(name) {
		return setting.Unknown(name)
	}
	if d != nil {
		if err := g.settable(d); err != nil {
			return err
		}
		if err := g.resettable(d); err != nil {
			return err
		}
	}
	g.resetToInitial(d, strings.ToLower(name), local)
	return nil
}

// resetToInitial restores the value from the start of the session.
func (g *Values) resetToInitial(d *setting.Setting, key string, local bool) {
	if key == "session_authorization" {
		g.leaveRole(local)
	}
	if !local {
		g.setExplicit(key, false)
	}
	g.saveUndo(key, local)
	switch v, ok := g.initial[key]; {
	case ok:
		g.mutable()[key] = v
	case d == nil:
		g.mutable()[key] = "" // see restore
	default:
		delete(g.mutable(), key)
	}
	g.changed(key)
	if d != nil {
		g.env.ApplySetting(d)
		if g.reports(d) && g.env.Results() != nil {
			g.env.Results().Parameter(d.Name, g.show(d))
		}
	}
}

// ResetAll runs RESET ALL. With user it includes role and session_authorization.
func (g *Values) ResetAll(user bool) error {
	for _, name := range slices.Sorted(maps.Keys(g.values)) {
		if name == "is_superuser" || !user && (name == "session_authorization" || name == "role") {
			continue
		}
		if err := g.env.CheckRoleFixed(name); err != nil {
			return err
		}
		g.resetToInitial(setting.Find(name), name, false)
	}
	return nil
}

// leaveRole resets SET ROLE as part of SET SESSION AUTHORIZATION.
func (g *Values) leaveRole(local bool) {
	g.saveUndo("role", local)
	g.restore("role", nil)
}
