package session

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"datapunk/internal/pgerr"
	"datapunk/server/config"
	"datapunk/server/serverfile"
	"datapunk/server/setting"
	"datapunk/types/datetime"
)

// Configuration is what all sessions begin with, and what the node itself goes by: the settings of its start, and behind
// them those of the files: the one that ALTER SYSTEM writes, and behind it the one that people write.
type Configuration struct {
	main  string            // the file that people write
	path  string            // the one that ALTER SYSTEM writes
	start map[string]string // by lower-case name
	mu    sync.Mutex        // of who reads or writes the file
	now   atomic.Pointer[configured]
	clock func() datetime.Timestamp

	cluster clusterLayer
}

// configured is the settings between two readings of the file. It does not change.
type configured struct {
	values map[string]string
	lines  map[string]config.Entry // of the files, where values come from them
	// waiting are settings to which the file gives another value that only a start brings into effect.
	waiting map[string]bool
	at      datetime.Timestamp
	below   *configured // the node's own settings, if these include the cluster's
}

// Configure checks the settings that a node is started with, and reads the file main, "" for that in its data directory, and what
// ALTER SYSTEM wrote there.
func Configure(given map[string]string, main, data string, clock func() datetime.Timestamp) (*Configuration, error) {
	c := &Configuration{clock: clock, main: cmp.Or(main, filepath.Join(data, config.MainFile)), path: filepath.Join(data, config.AutoFile), start: map[string]string{}}
	for _, path := range []*string{&c.main, &c.path} {
		if absolute, err := filepath.Abs(*path); err == nil {
			*path = absolute
		}
	}
	for name, value := range given {
		normal, err := configurable(name, value)
		if err != nil {
			return nil, err
		}
		c.start[strings.ToLower(name)] = normal
	}
	list, err := c.examine(nil)
	if err != nil {
		return nil, err
	}
	for _, e := range list {
		if e.problem != "" {
			return nil, fmt.Errorf("%s in file \"%s\" line %d", e.problem, e.File, e.Line)
		}
	}
	c.now.Store(c.with(list, nil))
	return c, nil
}

// configurable checks a value of a setting for all sessions, and gives its usual form.
func configurable(name, value string) (string, error) {
	d := setting.Find(strings.ToLower(name))
	if d == nil {
		if !setting.Custom(name) {
			return "", pgerr.Newf(pgerr.UndefinedObject, "unrecognized configuration parameter \"%s\"", name)
		}
		return value, nil
	}
	switch d.Name {
	case "role", "session_authorization": // there is nobody yet
		return "", pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"%s\": \"%s\"", d.Name, value)
	case "transaction_isolation", "transaction_read_only", "transaction_deferrable":
		return "", pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed", d.Name).
			WithHint("Set \"default_%s\" instead.", d.Name)
	}
	if d.Context == setting.Internal {
		return "", pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed", d.Name)
	}
	return (&Session{settings: map[string]string{}}).value(d, value)
}

// filed is an entry of the file, and what became of it.
type filed struct {
	config.Entry
	key, normal string
	applied     bool
	problem     string
}

// notApplied is what is said of an entry that is right as it is written, but has no effect.
const notApplied = "setting could not be applied"

// examine reads the files. An entry that comes again counts for nothing before. before is what holds, and nil at a start.
func (c *Configuration) examine(before *configured) ([]filed, error) {
	entries, err := config.ReadFile(c.main)
	if err != nil {
		return nil, err
	}
	written, err := config.ReadFile(c.path)
	if err != nil {
		return nil, err
	}
	entries = append(entries, written...)
	list := make([]filed, len(entries))
	last, unknown := map[string]int{}, false
	for i, e := range entries {
		list[i] = filed{Entry: e, key: strings.ToLower(e.Name)}
		last[list[i].key] = i
	}
	for i := range list {
		e := &list[i]
		if last[e.key] != i {
			continue
		}
		var err error
		switch e.normal, err = configurable(e.Name, e.Value); {
		case pgerr.Is(err, pgerr.UndefinedObject):
			e.problem, unknown = pgerr.Of(err).Message, true
		case err != nil && before == nil:
			e.problem = pgerr.Of(err).Message
		case err != nil, before != nil && untilRestart(e.key) && before.value(e.key) != e.normal:
			e.problem = notApplied
		default:
			e.applied = true
		}
	}
	for i := range list { // one unknown name, and nothing is believed
		list[i].applied = list[i].applied && !unknown
	}
	return list, nil
}

// untilRestart tells a setting that holds as long as the node runs.
func untilRestart(key string) bool {
	d := setting.Find(key)
	return d != nil && d.Context == setting.Startup
}

// value is a setting as it is shown, whoever gave it.
func (c *configured) value(key string) string {
	if v, ok := c.values[key]; ok {
		return v
	}
	if d := setting.Find(key); d != nil {
		return d.Default
	}
	return ""
}

// with is the settings of the start and of the file together; those that hold as long as the node runs stay as before.
func (c *Configuration) with(list []filed, before *configured) *configured {
	now := &configured{values: map[string]string{}, lines: map[string]config.Entry{}, waiting: map[string]bool{}, at: c.clock()}
	for _, e := range list {
		if e.applied {
			now.values[e.key], now.lines[e.key] = e.normal, e.Entry
		}
	}
	if before != nil {
		for _, e := range list {
			now.waiting[e.key] = e.problem != "" && untilRestart(e.key) && c.start[e.key] == ""
		}
		for key, value := range before.values {
			if _, stays := now.values[key]; !stays && untilRestart(key) {
				now.values[key] = value
				now.waiting[key] = now.waiting[key] || c.start[key] == ""
			}
		}
	}
	for key, value := range c.start {
		now.values[key] = value
		delete(now.lines, key)
	}
	return now
}

// Fix gives a setting the value that it has as long as the node runs, whatever the files say. It is for the node's start.
func (c *Configuration) Fix(name, value string) {
	if now := c.now.Load(); now.lines[name].Line > 0 && now.values[name] == value {
		return // it is the file's
	}
	c.start[name] = value
	now := *c.now.Load()
	now.values = maps.Clone(now.values)
	now.values[name] = value
	c.now.Store(&now)
}

// File is the file of settings that people write.
func (c *Configuration) File() string { return c.main }

// Settings are all that have another value than their default.
func (c *Configuration) Settings() map[string]string { return maps.Clone(c.now.Load().values) }

// Given tells whether a setting has another value than its default.
func (c *Configuration) Given(name string) bool {
	if c == nil {
		return false
	}
	_, ok := c.now.Load().values[name]
	return ok
}

// Setting is one of the node's own settings, which no session changes, by its lower-case name.
func (c *Configuration) Setting(name string) string {
	if c == nil {
		return setting.Find(name).Default
	}
	return c.now.Load().value(name)
}

// Reload reads the file again, and tells what has changed. After an error, or where say tells of one, what cannot be
// applied stays as it was.
func (c *Configuration) Reload(say func(format string, args ...any)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.now.Load().local()
	list, err := c.examine(before)
	if err != nil {
		say("%v", err)
		say("configuration file \"%s\" contains errors; no changes were applied", c.path)
		return
	}
	wrong, applied := false, false
	for _, e := range list {
		applied = applied || e.applied
		if e.problem == "" {
			continue
		}
		wrong = true
		if untilRestart(e.key) {
			say("parameter \"%s\" cannot be changed without restarting the server", e.Name)
		} else if _, err := configurable(e.Name, e.Value); err != nil {
			say("%s", pgerr.Of(err).Message)
		}
	}
	switch {
	case wrong && !applied:
		say("configuration file \"%s\" contains errors; no changes were applied", c.path)
	case wrong:
		say("configuration file \"%s\" contains errors; unaffected changes were applied", c.path)
	}
	if slices.ContainsFunc(list, func(e filed) bool { return e.problem != "" && e.problem != notApplied }) {
		return
	}
	now := c.with(list, before)
	for _, key := range slices.Sorted(maps.Keys(before.values)) {
		if _, stays := now.values[key]; !stays {
			say("parameter \"%s\" removed from configuration file, reset to default", key)
		}
	}
	for _, e := range list {
		if old, was := before.values[e.key]; e.applied && (!was || old != now.values[e.key]) {
			say("parameter \"%s\" changed to \"%s\"", e.Name, e.Value)
		}
	}
	c.cluster.noteReload()
	c.now.Store(c.cluster.over(now))
}

// change writes the file anew, with a setting at its end, or without it (nil), or without any (no name).
func (c *Configuration) change(name string, value *string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var list []config.Entry
	if name != "" {
		var err error
		if list, err = config.ReadFile(c.path); errors.As(err, new(*config.SyntaxError)) {
			return pgerr.Newf(pgerr.ConfigFileError, "could not parse contents of file \"%s\"", c.path)
		} else if err != nil {
			return serverfile.Error(err, "could not open file \"%s\"", c.path)
		}
		list = slices.DeleteFunc(list, func(e config.Entry) bool { return strings.EqualFold(e.Name, name) })
		if value != nil {
			list = append(list, config.Entry{Name: name, Value: *value})
		}
	}
	if err := config.WriteFile(c.path, list); err != nil {
		return serverfile.Error(err, "could not write file \"%s\"", c.path)
	}
	c.cluster.noteAltered(strings.ToLower(name))
	return nil
}

// rows are those of pg_file_settings.
func (c *Configuration) rows() [][]any {
	c.mu.Lock()
	defer c.mu.Unlock()
	list, err := c.examine(c.now.Load())
	if bad := (*config.SyntaxError)(nil); errors.As(err, &bad) {
		return [][]any{{bad.File, int32(bad.Line), int32(1), nil, nil, false, "syntax error"}}
	}
	var out [][]any
	for i, e := range list {
		problem := any(nil)
		if e.problem != "" {
			if problem = e.problem; e.problem != notApplied {
				problem = "unrecognized configuration parameter"
			}
		}
		out = append(out, []any{e.File, int32(e.Line), int32(i + 1), e.Name, e.Value, e.applied, problem})
	}
	return out
}

// configure begins a session's settings with those of the node.
func (s *Session) configure() {
	s.configured = s.engine.configured()
	for key, value := range s.configured.values {
		s.settings[key] = value
		if d := setting.Find(key); d != nil {
			s.apply(d)
		}
	}
}

var unconfigured = &configured{}

func (e *Engine) configured() *configured {
	if e.Configuration == nil {
		return unconfigured
	}
	return e.Configuration.now.Load()
}

// reconfigure takes over what has changed for all sessions since the last statement, unless somebody set it for this one.
func (s *Session) reconfigure() {
	before, now := s.configured, s.engine.configured()
	if before == now {
		return
	}
	s.configured = now
	keys := maps.Clone(before.values)
	maps.Copy(keys, now.values)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		d := setting.Find(key)
		if before.value(key) == now.value(key) || s.given[key] != "" || d != nil && (d.Context == setting.Backend || d.Context == setting.SuperuserBackend) {
			continue
		}
		value, ok := now.values[key]
		if key == "timezone" && !ok && s.engine.Zone != nil {
			value, ok = s.engine.Zone.Name(), true
		}
		put := func(settings map[string]string) {
			if settings[key] = value; !ok {
				delete(settings, key)
			}
		}
		put(s.initial)
		_, local := s.locals[key]
		_, plain := s.before[key]
		switch {
		case local || plain || slices.Contains(s.claims, key):
			s.overdue = append(s.overdue, key)
		case !s.own[key]:
			for _, p := range s.savepoints {
				put(p.settings)
			}
			s.catchUp(key)
		}
	}
}

// catchUp gives a setting the value that the node has for it now.
func (s *Session) catchUp(key string) {
	if value, ok := s.initial[key]; ok {
		s.restore(key, &value)
	} else {
		s.restore(key, nil)
	}
}

// fromFile is the source of what the file gives.
const fromFile = "configuration file"

// source is where a setting's value comes from, as pg_settings has it.
func (s *Session) source(d *setting.Setting, value string) string {
	key := strings.ToLower(d.Name)
	given, ok := s.configured.values[key]
	_, set := s.settings[key]
	initial, began := s.initial[key]
	switch {
	case set && (s.own[key] || !began || value != initial):
		return "session"
	case s.given[key] != "" && value == initial:
		return s.given[key]
	case ok && value == given && s.configured.lines[key].Line > 0:
		return fromFile
	case ok && value == given && value != s.configured.local().value(key):
		return "cluster"
	case ok && value == given:
		return "command line"
	case value == d.Default:
		return "default"
	}
	return "session"
}

// atStart is the value to which RESET returns a setting.
func (s *Session) atStart(d *setting.Setting) string {
	if v, ok := s.initial[strings.ToLower(d.Name)]; ok {
		return v
	}
	return d.Default
}
