package wasm

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
)

const (
	pluginSchema = "datapunk_plugins"
	maxModule    = 32 << 20
	pageSize     = 64 << 10
	maxMemory    = 2 << 30
)

// plugin is a module with its limits and grants (docs/format/plugins.md).
type plugin struct {
	Digest      string        `json:"sha256"`
	Size        int64         `json:"size"`
	Memory      int64         `json:"memory"`
	Time        time.Duration `json:"time"`
	Directories []string      `json:"directories,omitempty"`
	Hosts       []string      `json:"hosts,omitempty"`

	name     string
	manifest string // the fields above as stored
	packed   string // the module in gzip and base64
}

func digest(module []byte) string { return fmt.Sprintf("%x", sha256.Sum256(module)) }

// storesPlugin reports whether a function's body is a plugin, rather than the name of an export.
func storesPlugin(body string) bool { return strings.HasPrefix(body, "{") }

// pack returns the body of the function that stores a module with the options of p.
func (p plugin) pack(module []byte) (string, error) {
	p.Digest, p.Size = digest(module), int64(len(module))
	manifest, err := json.Marshal(p)
	if err != nil {
		return "", err
	}
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err = w.Write(module)
	err = errors.Join(err, w.Close())
	return string(manifest) + "\n" + base64.StdEncoding.EncodeToString(b.Bytes()), err
}

func (p *plugin) unpack() ([]byte, error) {
	r, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(p.packed)))
	if err != nil {
		return nil, err
	}
	module, err := io.ReadAll(io.LimitReader(r, p.Size))
	if err == nil && digest(module) != p.Digest {
		err = errors.New("its digest does not match")
	}
	return module, err
}

func invalid(format string, args ...any) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}

func parsePlugin(name, body string) (*plugin, error) {
	p := &plugin{name: name}
	p.manifest, p.packed, _ = strings.Cut(body, "\n")
	switch err := json.Unmarshal([]byte(p.manifest), p); {
	case err != nil:
		return nil, invalid("invalid manifest of plugin %q: %v", name, err)
	case p.Size < 0 || p.Size > maxModule:
		return nil, invalid("a module must not be larger than %d MB", maxModule>>20)
	case p.Memory < pageSize || p.Memory > maxMemory:
		return nil, invalid("memory_limit must be between 64kB and 2GB")
	case p.Time <= 0:
		return nil, invalid("time_limit must be positive")
	}
	for _, directory := range p.Directories {
		if !filepath.IsAbs(directory) {
			return nil, invalid("directory %q is not an absolute path", directory)
		}
	}
	for _, host := range p.Hosts {
		if host == "" || strings.ContainsAny(host, "/*@ ") {
			return nil, invalid("host %q is not of the form HOST or HOST:PORT", host)
		}
	}
	return p, nil
}

// inventory is what one version of a catalog has in LANGUAGE wasm.
type inventory struct {
	plugins map[string]*plugin
	damaged map[string]error
	users   map[string][]*desc.Function // by plugin
}

type inventoryKey struct{}

func inventoryOf(s catalog.Snapshot) *inventory {
	return s.Memo(inventoryKey{}, func() any {
		all := &inventory{map[string]*plugin{}, map[string]error{}, map[string][]*desc.Function{}}
		wasm := system.FindLanguage(s, extension)
		for o := range s.All(desc.ClassProc) {
			switch f := o.(*desc.Function); {
			case f.Language != wasm:
			case !storesPlugin(f.Source):
				name, _ := target(f.Source, f.Name)
				all.users[name] = append(all.users[name], f)
			case s.Schema(f.Schema).Name == pluginSchema:
				if p, err := parsePlugin(f.Name, f.Source); err != nil {
					all.damaged[f.Name] = err
				} else {
					all.plugins[f.Name] = p
				}
			}
		}
		return all
	}).(*inventory)
}

func (all *inventory) find(name string) (*plugin, error) {
	if p := all.plugins[name]; p != nil {
		return p, nil
	}
	if err := all.damaged[name]; err != nil {
		return nil, invalid("%s", pgerr.Of(err).Message) // a copy, since callers add context
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "plugin %q does not exist", name)
}

// target parses the body of a function: PLUGIN.EXPORT, or PLUGIN for the export that has the function's name.
func target(body, function string) (plugin, export string) {
	plugin, export, found := strings.Cut(strings.TrimSpace(body), ".")
	if !found {
		export = function
	}
	return plugin, export
}
