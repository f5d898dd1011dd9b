package extscript

import (
	"datapunk/ext"
	"datapunk/internal/compat"
)

// newerDefaults lists, for each change, the bundled extensions with their default versions before and after it.
var newerDefaults = []struct {
	change   compat.Change
	versions map[[2]string]string
}{
	{compat.NewExtensionVersions, map[[2]string]string{
		{"amcheck", "1.3"}:             "1.4",
		{"earthdistance", "1.1"}:       "1.2",
		{"fuzzystrmatch", "1.1"}:       "1.2",
		{"ltree", "1.2"}:               "1.3",
		{"pg_stat_statements", "1.10"}: "1.11",
	}},
	{compat.ExtensionVersions18, map[[2]string]string{
		{"amcheck", "1.4"}:             "1.5",
		{"btree_gist", "1.7"}:          "1.8",
		{"citext", "1.6"}:              "1.8",
		{"isn", "1.2"}:                 "1.3",
		{"lo", "1.1"}:                  "1.2",
		{"pg_stat_statements", "1.11"}: "1.12",
		{"pgcrypto", "1.3"}:            "1.4",
		{"postgres_fdw", "1.1"}:        "1.2",
	}},
}

// defaultVersion returns the version that is installed at the session's compatibility level.
func (in *Installer) defaultVersion(c *ext.Control) string {
	version := c.Default
	for _, step := range newerDefaults {
		if newer := step.versions[[2]string{c.Name, version}]; newer != "" && c.Installable(newer) {
			if snapshot, err := in.env.Catalog(); err == nil && step.change.In(snapshot.Level()) {
				version = newer
			}
		}
	}
	return version
}
