package extscript

import (
	"datapunk/ext"
	"datapunk/internal/compat"
)

// newerDefaults maps a bundled extension and its default version to the default of PostgreSQL 17.
var newerDefaults = map[[2]string]string{
	{"amcheck", "1.3"}:             "1.4",
	{"earthdistance", "1.1"}:       "1.2",
	{"fuzzystrmatch", "1.1"}:       "1.2",
	{"ltree", "1.2"}:               "1.3",
	{"pg_stat_statements", "1.10"}: "1.11",
}

// defaultVersion returns the version that is installed at the session's compatibility level.
func (in *Installer) defaultVersion(c *ext.Control) string {
	if newer := newerDefaults[[2]string{c.Name, c.Default}]; newer != "" && c.Installable(newer) {
		if snapshot, err := in.s.Catalog(); err == nil && compat.NewExtensionVersions.In(snapshot.Level()) {
			return newer
		}
	}
	return c.Default
}
