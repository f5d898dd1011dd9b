package wasm

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/readonly"
)

// Files and hosts need both a grant to the plugin and the privileges of the current role.

func (p *plugin) denied(kind, name string) error {
	return pgerr.Newf(pgerr.InsufficientPrivilege, "plugin %q has no grant for %s %q", p.name, kind, printable(name))
}

func contains(directory, path string) bool {
	relative, err := filepath.Rel(directory, path)
	return err == nil && filepath.IsLocal(relative)
}

// mayRead reports whether a clean path is in a granted directory, and no symbolic link leads out of that.
func (p *plugin) mayRead(path string) bool {
	return slices.ContainsFunc(p.Directories, func(directory string) bool {
		if !contains(directory, path) {
			return false
		}
		resolved, err := filepath.EvalSymlinks(path)
		if err != nil {
			return errors.Is(err, fs.ErrNotExist) // opening it reports that
		}
		root, err := filepath.EvalSymlinks(directory)
		return err == nil && contains(root, resolved)
	})
}

func readFile(in *instance, name []byte) ([]byte, error) {
	path := filepath.Clean(string(name))
	if !in.plugin.mayRead(path) {
		return nil, in.plugin.denied("file", path)
	}
	store, err := in.call.session.Files(in.call.ctx)
	if err != nil {
		return nil, err
	}
	f, err := store.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return in.plugin.readAll(io.NewSectionReader(f, 0, f.Size))
}

// readAll reads what has to fit in the plugin's memory.
func (p *plugin) readAll(r io.Reader) (data []byte, err error) {
	for int64(len(data)) <= p.Memory {
		if data, err = budget.Grow(data, pageSize); err != nil {
			return nil, err
		}
		n, err := r.Read(data[len(data):cap(data)])
		if data = data[:len(data)+n]; err == io.EOF {
			return data, nil
		} else if err != nil {
			return nil, err
		}
	}
	return nil, errors.New("the content exceeds the plugin's memory limit")
}

func callHTTP(in *instance, text []byte) ([]byte, error) {
	var asked struct {
		Method, URL string
		Headers     http.Header
		Body        []byte
	}
	if err := json.Unmarshal(text, &asked); err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(in.call.ctx, asked.Method, asked.URL, bytes.NewReader(asked.Body))
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(in.plugin.Hosts, func(host string) bool { return strings.EqualFold(host, r.URL.Host) }) {
		return nil, in.plugin.denied("host", r.URL.Host)
	}
	for name, values := range asked.Headers {
		r.Header[http.CanonicalHeaderKey(name)] = values
	}
	if in.call.session.Setting(readonly.Setting) == "on" {
		return nil, readonly.Refusal("call another server")
	}
	shared, err := in.engine.host.HTTPClient(in.role)
	if err != nil {
		return nil, err
	}
	client := *shared
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // it may leave the grant
	response, err := client.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := in.plugin.readAll(response.Body)
	if err != nil {
		return nil, err
	}
	return json.Marshal(map[string]any{"status": response.StatusCode, "headers": response.Header, "body": body})
}
