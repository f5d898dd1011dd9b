package desc

import "strings"

// ReleaseSetting marks a database whose programs may have been written for release 0.3, in which session_user had
// another meaning in API requests. It selects no behavior: the data API refuses such a database (decision 084).
const ReleaseSetting = "datapunk.compatible_release"

// StoredRelease returns the database's own value of ReleaseSetting, or "".
func (d *Database) StoredRelease() string {
	for _, entry := range d.Config {
		if name, value, _ := strings.Cut(entry, "="); strings.EqualFold(name, ReleaseSetting) {
			return strings.ToLower(value)
		}
	}
	return ""
}

// UnmarkedBefore04 reports whether a database is older than release 0.4, which introduced ASCIICase, and has no value
// of ReleaseSetting. Release 0.5 stored one in each such database that it served.
func (d *Database) UnmarkedBefore04() bool {
	return !d.ASCIICase && d.OID != EmptyDatabase && d.StoredRelease() == ""
}
