package guc

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"datapunk/internal/durable"
	"datapunk/internal/setting"
	"datapunk/server/config"
	"datapunk/sql/redact"
)

const (
	historyFile = "settings_history.json" // see docs/format/settings-history.md
	historySize = 1000
	// hiddenPrefix starts a value that is stored only as a hash, which is enough to detect a change.
	hiddenPrefix = "\x00"
	// maxStoredValue bounds the size of the file.
	maxStoredValue = 8 << 10
)

// The sources of changes that also name the layers of the configuration.
const (
	fileSource    = "configuration file"
	flagSource    = "command line"
	clusterSource = "cluster"
)

// change is an entry of the history. A nil value means that the setting is not set.
type change struct {
	ID   int64     `json:"id"`
	At   time.Time `json:"at"`
	Name string    `json:"name"`
	Old  *string   `json:"old"`
	New  *string   `json:"new"`
	origin
}

// origin says who made a change, and how.
type origin struct {
	Role   string `json:"role,omitempty"`
	Source string `json:"source"`
}

// history is the record of a node's configuration changes. Configuration.mu guards it.
type history struct {
	Layers  map[string]map[string]string `json:"layers"` // the values that were last seen
	Changes []change                     `json:"changes"`

	path    string
	logf    func(format string, args ...any)
	unsaved bool
}

// OpenHistory starts to record changes, beginning with those since the node last ran. The node has to own its directory.
func (c *Configuration) OpenHistory(logf func(format string, args ...any)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := &history{path: filepath.Join(filepath.Dir(c.path), historyFile), logf: logf}
	text, err := os.ReadFile(h.path)
	if err == nil {
		err = json.Unmarshal(text, h)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logf("could not read \"%s\", so a new history of settings begins: %v", h.path, errors.Join(err, durable.Rename(h.path, h.path+".damaged")))
	}
	if err != nil || h.Layers == nil {
		h.Layers, h.Changes = map[string]map[string]string{}, nil
	}
	c.history = h
	c.recordFiles(origin{Source: fileSource})
	c.record(flagSource, c.flags, origin{Source: flagSource})
	if c.cluster.values != nil {
		c.record(clusterSource, c.cluster.values, origin{Source: clusterSource})
	}
}

// fileValues returns the valid settings of some files in canonical form. The last entry of a name wins.
func fileValues(paths ...string) (map[string]string, error) {
	values := map[string]string{}
	for _, path := range paths {
		entries, err := config.ReadFile(path)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if normal, err := validateGlobal(e.Name, e.Value); err == nil {
				values[strings.ToLower(e.Name)] = normal
			}
		}
	}
	return values, nil
}

// recordFiles records what has changed in the files. While the main file has a syntax error, its last valid contents stand in.
func (c *Configuration) recordFiles(by origin) {
	if main, err := fileValues(c.main); err == nil {
		c.mainValues = main
	}
	if auto, err := fileValues(c.path); err == nil {
		values := map[string]string{}
		maps.Copy(values, c.mainValues)
		maps.Copy(values, auto)
		c.record(fileSource, values, by)
	}
}

// record adds the differences between a layer's values and those that it had before.
func (c *Configuration) record(layer string, values map[string]string, by origin) {
	h := c.history
	if h == nil {
		return
	}
	before, now := h.Layers[layer], map[string]string{}
	for key, value := range values {
		now[key] = storedValue(key, value)
	}
	keys := maps.Clone(now)
	maps.Copy(keys, before)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		entry := change{At: c.clock().GoTime().UTC(), Name: key, Old: valueIn(before, key), New: valueIn(now, key), origin: by}
		if sameValue(entry.Old, entry.New) {
			continue
		}
		if shared := valueIn(h.Layers[clusterSource], key); shared != nil {
			entry.Old = shared
		}
		if h.unsaved = true; layer != clusterSource || !h.repeats(entry) {
			h.add(entry)
		}
	}
	h.Layers[layer] = now
	h.save()
}

// repeats reports whether the latest change of a setting has the same result, as when the cluster adopts this node's value.
func (h *history) repeats(entry change) bool {
	for _, earlier := range slices.Backward(h.Changes) {
		if earlier.Name == entry.Name {
			return sameValue(earlier.New, entry.New)
		}
	}
	return false
}

func (h *history) add(entry change) {
	if entry.ID = 1; len(h.Changes) > 0 {
		entry.ID += h.Changes[len(h.Changes)-1].ID
	}
	h.Changes = append(h.Changes[max(len(h.Changes)+1-historySize, 0):], entry)
}

// save writes the file. A failure must not keep a node with a full disk from being configured, so the next reload tries again.
func (h *history) save() {
	if !h.unsaved {
		return
	}
	text, err := json.Marshal(h)
	if err == nil {
		err = durable.WriteFile(h.path, text, 0o600)
	}
	if h.unsaved = err != nil; h.unsaved {
		h.logf("could not write the history of settings: %v", err)
	}
}

func valueIn(values map[string]string, key string) *string {
	if value, set := values[key]; set {
		return &value
	}
	return nil
}

func sameValue(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }

// secret matches name=value if the name suggests a secret, or if the value has a password or a URL with user information or a query.
var secret = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)^[^=]*(pass|pwd|secret|token|credential|conninfo|headers|webhook|(key|command)=)|password\s*=|://\S*[@?]`)
})

func storedValue(key, value string) string {
	if d := setting.Find(key); value == "" || d != nil && d.Kind != setting.String {
		return value
	}
	if len(value) > maxStoredValue || strings.ToValidUTF8(value, "") != value || redact.SensitiveSetting(key) || secret().MatchString(key+"="+value) {
		return fmt.Sprintf("%s%x", hiddenPrefix, sha256.Sum256([]byte(key+"="+value)))
	}
	return value
}

func hidden(value *string) bool { return value != nil && strings.HasPrefix(*value, hiddenPrefix) }

func (c *Configuration) changes() []change {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.history == nil {
		return nil
	}
	return slices.Clone(c.history.Changes)
}

// History returns the rows of datapunk.settings_history.
func (g *Values) History() (rows [][]any) {
	for _, entry := range g.node.changes() {
		var role any
		if entry.Role != "" {
			role = entry.Role
		}
		d := setting.Find(entry.Name)
		if d != nil {
			entry.Name = d.Name
		}
		rows = append(rows, []any{entry.ID, entry.At, role, entry.Name, g.showStored(d, entry.Old), g.showStored(d, entry.New), entry.Source})
	}
	return rows
}

// showStored formats a value of the history. d is nil for a custom setting.
func (g *Values) showStored(d *setting.Setting, value *string) any {
	switch {
	case value == nil:
		return nil
	case hidden(value), d == nil && !g.readsSettings(), d != nil && g.mayShow(d) != nil:
		return "<hidden>"
	case d != nil:
		return d.Show(*value)
	}
	return *value
}
