package guc

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/config"
	"datapunk/server/runtime/serverfile"
	"datapunk/sql/conceal"
	"datapunk/sql/readonly"
	"datapunk/types/datetime"
)

// Configuration holds the node's settings, which sessions inherit. The command line overrides ALTER SYSTEM, which overrides the main
// file.
type Configuration struct {
	main  string            // the main configuration file
	path  string            // the one that ALTER SYSTEM writes
	start map[string]string // by lower-case name
	mu    sync.Mutex        // serializes access to the files
	now   atomic.Pointer[generation]
	clock func() datetime.Timestamp

	defaultMemory  string
	cluster        clusterLayer
	share          ShareFunc
	rulesDirectory atomic.Pointer[string] // see ShowRulesOf
	flags          map[string]string      // start without what Fix adds
	mainValues     map[string]string      // of the main file, when it could last be parsed
	history        *history               // nil until OpenHistory
}

// generation is the immutable result of one load of the configuration.
type generation struct {
	values map[string]string
	lines  map[string]config.Entry // of the files, where values come from them
	// pendingRestart marks the settings whose new value needs a restart.
	pendingRestart map[string]bool
	defaultMemory  bool // nothing sets datapunk.memory
	at             datetime.Timestamp
	below          *generation // the node's own settings, if these include the cluster's
}

// Configure validates a node's startup settings, and reads its configuration file and what ALTER SYSTEM wrote. main is the
// file's path, or "" for the one in the data directory.
func Configure(given map[string]string, main, data string, clock func() datetime.Timestamp) (*Configuration, error) {
	c := &Configuration{clock: clock, main: cmp.Or(main, filepath.Join(data, config.MainFile)), path: filepath.Join(data, config.AutoFile), start: map[string]string{}}
	for _, path := range []*string{&c.main, &c.path} {
		if absolute, err := filepath.Abs(*path); err == nil {
			*path = absolute
		}
	}
	for name, value := range given {
		normal, err := validateGlobal(name, value)
		if err != nil {
			return nil, err
		}
		c.start[strings.ToLower(name)] = normal
	}
	c.flags = maps.Clone(c.start)
	list, err := c.readFiles(nil)
	if err != nil {
		return nil, err
	}
	for _, e := range list {
		if e.problem != "" {
			return nil, fmt.Errorf("%s in file \"%s\" line %d", e.problem, e.File, e.Line)
		}
	}
	c.now.Store(c.merge(list, nil))
	return c, nil
}

// validateGlobal checks a value of a setting for all sessions, and returns its canonical form.
func validateGlobal(name, value string) (string, error) {
	d := setting.Find(strings.ToLower(name))
	if d == nil {
		if !setting.Custom(name) {
			return "", pgerr.Newf(pgerr.UndefinedObject, "unrecognized configuration parameter \"%s\"", name)
		}
		return value, nil
	}
	switch d.Name {
	case "role", "session_authorization": // no session exists yet
		return "", pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"%s\": \"%s\"", d.Name, value)
	case readonly.Setting, conceal.Setting: // it would apply to the server's own work too
		return "", pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" can only be set by a client when it connects", d.Name)
	case "transaction_isolation", "transaction_read_only", "transaction_deferrable":
		return "", pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed", d.Name).
			WithHint("Set \"default_%s\" instead.", d.Name)
	}
	if d.Context == setting.Internal {
		return "", pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed", d.Name)
	}
	return new(Values).validate(d, value)
}

// fileEntry is an entry of a configuration file, with the outcome of applying it.
type fileEntry struct {
	config.Entry
	key, normal string
	applied     bool
	problem     string
}

// notApplied is the problem of a valid entry that has no effect.
const notApplied = "setting could not be applied"

// readFiles parses and validates the files. The last entry of a name wins. before is the current generation, nil at startup.
func (c *Configuration) readFiles(before *generation) ([]fileEntry, error) {
	entries, err := config.ReadFile(c.main)
	if err != nil {
		return nil, err
	}
	written, err := config.ReadFile(c.path)
	if err != nil {
		return nil, err
	}
	entries = append(entries, written...)
	list := make([]fileEntry, len(entries))
	last, unknown := map[string]int{}, false
	for i, e := range entries {
		list[i] = fileEntry{Entry: e, key: strings.ToLower(e.Name)}
		last[list[i].key] = i
	}
	for i := range list {
		e := &list[i]
		if last[e.key] != i {
			continue
		}
		var err error
		switch e.normal, err = validateGlobal(e.Name, e.Value); {
		case pgerr.Is(err, pgerr.UndefinedObject):
			e.problem, unknown = pgerr.Of(err).Message, true
		case err != nil && before == nil:
			e.problem = pgerr.Of(err).Message
		case err != nil, before != nil && needsRestart(e.key) && before.value(e.key) != e.normal:
			e.problem = notApplied
		default:
			e.applied = true
		}
	}
	for i := range list { // an unknown name invalidates all entries
		list[i].applied = list[i].applied && !unknown
	}
	return list, nil
}

// needsRestart reports whether a setting is fixed at startup.
func needsRestart(key string) bool {
	d := setting.Find(key)
	return d != nil && d.Context == setting.Startup
}

// value returns a setting as it is shown, whoever gave it.
func (c *generation) value(key string) string {
	if v, ok := c.values[key]; ok {
		return v
	}
	if d := setting.Find(key); d != nil {
		return d.Default
	}
	return ""
}

// merge combines the command line and the files. Settings that need a restart keep their values.
func (c *Configuration) merge(list []fileEntry, before *generation) *generation {
	now := &generation{values: map[string]string{}, lines: map[string]config.Entry{}, pendingRestart: map[string]bool{}, at: c.clock()}
	for _, e := range list {
		if e.applied {
			now.values[e.key], now.lines[e.key] = e.normal, e.Entry
		}
	}
	if before != nil {
		for _, e := range list {
			if line, was := before.lines[e.key]; was && e.problem != "" && !needsRestart(e.key) { // an invalid value leaves the old one
				now.values[e.key], now.lines[e.key] = before.values[e.key], line
			}
			now.pendingRestart[e.key] = e.problem != "" && needsRestart(e.key) && valueIn(c.start, e.key) == nil
		}
		for key, value := range before.values {
			if _, stays := now.values[key]; !stays && needsRestart(key) {
				now.values[key] = value
				now.pendingRestart[key] = now.pendingRestart[key] || valueIn(c.start, key) == nil
			}
		}
	}
	for key, value := range c.start {
		now.values[key] = value
		delete(now.lines, key)
	}
	if now.defaultMemory = now.value(memoryKey) == "0"; now.defaultMemory && c.defaultMemory != "" {
		now.values[memoryKey] = c.defaultMemory
	}
	return now
}

const memoryKey = "datapunk.memory"

// SetDefaultMemory gives datapunk.memory the value that it has while nothing sets one.
func (c *Configuration) SetDefaultMemory(megabytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.defaultMemory = strconv.FormatInt(megabytes, 10)
	if now := *c.now.Load().local(); now.defaultMemory && now.values[memoryKey] != c.defaultMemory {
		now.values = maps.Clone(now.values)
		now.values[memoryKey] = c.defaultMemory
		c.now.Store(c.cluster.over(&now))
	}
}

// Fix overrides a setting for the life of the node. Call it only during startup.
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

// File returns the path of the main configuration file.
func (c *Configuration) File() string { return c.main }

// Settings returns all configured values.
func (c *Configuration) Settings() map[string]string { return maps.Clone(c.now.Load().values) }

// Given reports whether a setting has another value than its default.
func (c *Configuration) Given(name string) bool {
	if c == nil {
		return false
	}
	_, ok := c.now.Load().values[name]
	return ok
}

// Setting returns one of the node's own settings, which no session changes, by its lower-case name.
func (c *Configuration) Setting(name string) string {
	if c == nil {
		return setting.Find(name).Default
	}
	return c.now.Load().value(name)
}

// Reload rereads the files, and logs changes and errors through say. Invalid entries are not applied.
func (c *Configuration) Reload(say func(format string, args ...any)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.now.Load().local()
	list, err := c.readFiles(before)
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
		if needsRestart(e.key) {
			say("parameter \"%s\" cannot be changed without restarting the server", e.Name)
		} else if _, err := validateGlobal(e.Name, e.Value); err != nil {
			say("%s", pgerr.Of(err).Message)
		}
	}
	switch {
	case wrong && !applied:
		say("configuration file \"%s\" contains errors; no changes were applied", c.path)
	case wrong:
		say("configuration file \"%s\" contains errors; unaffected changes were applied", c.path)
	}
	if blocksReload(list) {
		return
	}
	c.recordFiles(origin{Source: fileSource})
	now := c.merge(list, before)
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

// blocksReload reports whether an entry has an error that keeps all others from being applied.
func blocksReload(list []fileEntry) bool {
	return slices.ContainsFunc(list, func(e fileEntry) bool { return e.problem != "" && e.problem != notApplied })
}

// FilesValid reports whether the node could start with its files as they are now.
func (c *Configuration) FilesValid() bool {
	list, err := c.readFiles(nil)
	return err == nil && !blocksReload(list)
}

// PendingRestart returns the names of the settings whose reloaded value needs a restart.
func (c *Configuration) PendingRestart() (names []string) {
	for name, pending := range c.current().pendingRestart {
		if pending {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// writeAuto rewrites the file of ALTER SYSTEM. A nil value removes the setting, and an empty name removes all.
func (c *Configuration) writeAuto(name string, value *string, by origin) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recordFiles(origin{Source: fileSource}) // earlier edits are not this role's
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
	c.recordFiles(by)
	c.cluster.noteAltered(strings.ToLower(name))
	return nil
}

// FileSettings returns the rows of pg_file_settings.
func (c *Configuration) FileSettings() [][]any {
	c.mu.Lock()
	defer c.mu.Unlock()
	list, err := c.readFiles(c.now.Load())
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

var unconfigured = &generation{}

func (c *Configuration) current() *generation {
	if c == nil {
		return unconfigured
	}
	return c.now.Load()
}
