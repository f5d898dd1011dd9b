package ext

import (
	"io/fs"
	"maps"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/system"
)

// StoredQuote encloses the text of a file in the body of the function that stores it.
const StoredQuote = "$_pgtle_i_$"

// stored is the directory of the extensions that pg_tle has stored in a database: texts by file name.
type stored map[string]string

func (d stored) list() []string { return slices.Sorted(maps.Keys(d)) }

func (d stored) read(name string) ([]byte, error) {
	if text, ok := d[name]; ok {
		return []byte(text), nil
	}
	return nil, fs.ErrNotExist
}

// Bundled reports whether the server has an extension of a name.
func Bundled(name string) bool {
	return registered[name] != nil || system.AvailableExtension(name) != nil || name == "plpgsql" || name == catalog.BuiltinName
}

// StoredPath returns the path of a database's stored extensions. It reads their functions without running them, and leaves out
// the names of bundled extensions, which the server trusts.
func StoredPath(s catalog.Snapshot) Path {
	d := stored{}
	for name, files := range system.StoredFiles(s) {
		for _, f := range files {
			if parts := strings.Split(f.Source, StoredQuote); len(parts) == 3 && !Bundled(name) {
				d[f.Name] = parts[1]
			}
		}
	}
	return Path{d}
}

// confine makes the scripts of a stored extension run with the caller's rights, whatever its control file says.
func (c *Control) confine() {
	if _, ok := c.directory.(stored); ok {
		c.Superuser, c.Trusted, c.Module = false, false, ""
	}
}
