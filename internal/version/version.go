// Package version numbers Datapunk's releases.
package version

// Number is the release that this source is, or will become. CHANGELOG.md lists all releases.
const Number = "0.6"

// Previous is the last release, the only one from which a cluster can be upgraded one node at a time.
const Previous = "0.5"
