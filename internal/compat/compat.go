// Package compat defines the compatibility levels and lists the behaviour that differs between them.
//
// A level is the major version of PostgreSQL that a session presents. Newer SQL that conflicts with nothing works at every level and
// is not listed here. Code tests a Change and never a level's number:
//
//	if compat.ViewColumnsUnqualified.In(level) { … }
//
// The other differences are tables too: the catalogs in catalog/system/facts, the settings in internal/setting/facts, and the error
// messages in server/session/sqlerror.
package compat

import (
	"strconv"

	"datapunk/internal/pgerr"
)

// Level is a compatibility level. The zero value is the default, and later levels compare greater.
type Level uint8

// The levels.
const (
	PG15 Level = iota
	PG17
	PG18

	Latest = PG18
	Count  = Latest + 1 // for range loops and array sizes
)

// releases are the versions that clients are told.
var releases = [Count]struct{ major, minor int }{PG15: {15, 20}, PG17: {17, 10}, PG18: {18, 6}}

// Parse returns the level of a major version, such as "17".
func Parse(major string) (Level, bool) {
	for l := range Count {
		if l.String() == major {
			return l, true
		}
	}
	return PG15, false
}

// Names returns the values of the setting datapunk.compatibility.
func Names() (names []string) {
	for l := range Count {
		names = append(names, l.String())
	}
	return names
}

// Major returns the major version.
func (l Level) Major() int { return releases[l].major }

func (l Level) String() string { return strconv.Itoa(l.Major()) }

// Version returns server_version.
func (l Level) Version() string { return l.String() + "." + strconv.Itoa(releases[l].minor) }

// VersionNum returns server_version_num.
func (l Level) VersionNum() string { return strconv.Itoa(l.Major()*10000 + releases[l].minor) }

// Others lists the other levels: first the later ones and then the earlier ones, each by their distance from l.
func (l Level) Others() (list []Level) {
	for later := l + 1; later < Count; later++ {
		list = append(list, later)
	}
	for earlier := l; earlier > PG15; earlier-- {
		list = append(list, earlier-1)
	}
	return list
}

// Suggest adds to the hint of e that the error does not occur at level l. It returns e.
func (l Level) Suggest(e *pgerr.Error) *pgerr.Error {
	if e.Hint != "" {
		e.Hint += "\n"
	}
	e.Hint += "This works at compatibility level " + l.String() + ". Run ALTER DATABASE ... SET datapunk.compatibility = " + l.String() +
		" and reconnect, or start the node with --postgres " + l.String() + "."
	return e
}

// Change is an incompatible change in PostgreSQL's behaviour.
type Change struct {
	Since   int    // the major version that made it
	Summary string // the new behaviour, for the manual
}

// In reports whether a level has the new behaviour.
func (c Change) In(l Level) bool { return l.Major() >= c.Since }

// Hint makes e, an error at level l, suggest the nearest level on the other side of the change. It returns e.
func (c Change) Hint(e *pgerr.Error, l Level) *pgerr.Error {
	for _, other := range l.Others() {
		if c.In(other) != c.In(l) {
			return other.Suggest(e)
		}
	}
	return e
}

var changes []Change

// Changes lists all changes in order of declaration. The result must not be modified.
func Changes() []Change { return changes }

func change(since int, summary string) Change {
	c := Change{since, summary}
	changes = append(changes, c)
	return c
}
