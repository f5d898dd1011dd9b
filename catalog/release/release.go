// Package release tells which release of Datapunk the programs of a database were written for (decision 084).
package release

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/setting"
)

// Setting chooses the meaning of what releases 0.3 and 0.4 disagree on.
const Setting = "datapunk.compatible_release"

// Release is a value of Setting.
type Release string

// The values.
const (
	V03 Release = "0.3"
	V04 Release = "0.4"
	// Unknown is for a database that both releases have served. It acts as V04, except where rights are at stake.
	Unknown Release = "unknown"
)

// In returns the value of a session or node.
func In(s setting.Source) Release { return Release(s.Setting(Setting)) }

// Stored returns the value that ALTER DATABASE or an upgrade has set, or "".
func Stored(d *desc.Database) Release {
	for _, entry := range d.Config {
		if name, value, _ := strings.Cut(entry, "="); strings.EqualFold(name, Setting) {
			return Release(strings.ToLower(value))
		}
	}
	return ""
}

// Pending reports whether a database is older than release 0.4, which introduced ASCIICase, and has no value yet.
func Pending(d *desc.Database) bool {
	return !d.ASCIICase && d.OID != desc.EmptyDatabase && Stored(d) == ""
}

// Of returns the value that a database has, or that the upgrade will give it. It returns "" if the node's value
// applies. c is the database's catalog.
func Of(d *desc.Database, c catalog.Snapshot) Release {
	if !Pending(d) {
		return Stored(d)
	}
	for o := range c.All(desc.ClassExtension) {
		if migrated(o.(*desc.Extension)) {
			return Unknown
		}
	}
	return V03
}

// migrated reports whether release 0.4 or a later one has installed or migrated an extension that stores objects.
func migrated(e *desc.Extension) bool {
	return e.Migrations > 0 || slices.ContainsFunc(e.Tables, func(t desc.DumpedTable) bool {
		return strings.Contains(t.Condition, ".dump_objects(")
	})
}

// With returns a copy of a descriptor that has no value yet, with the value r unless that is "".
func With(d desc.Database, r Release) desc.Database {
	if r != "" {
		d.Config = append(slices.Clip(d.Config), Setting+"="+string(r))
	}
	return d
}
