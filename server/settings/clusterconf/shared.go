package clusterconf

import (
	"maps"
	"slices"
	"strings"

	"datapunk/server/node/identity"
)

// The cells of which each member keeps a copy in files, so that they apply before its store opens.
const (
	// SystemCell has the values of ALTER SYSTEM, by lower-case name.
	SystemCell identity.Cell[Shared] = "alter system"
	// AccessCell has the files of the access rules (hba.Rules.Export), by name.
	AccessCell identity.Cell[Shared] = "access rules"
)

// Shared is the content of such a cell.
type Shared struct {
	// Of is the history to which the values belong. A restored copy or a promoted standby starts again from its own files.
	Of      identity.ID       `json:"of"`
	Version uint64            `json:"version"` // 0 if nothing was stored
	Values  map[string]string `json:"values"`
}

// Change is a request to change a Shared.
type Change struct {
	Cell identity.Cell[Shared]
	// Base has, for AccessCell, the files that were edited to give Set. New files replace everything.
	Base map[string]string
	// Offer has values for the names that have none. It applies first.
	Offer  map[string]string
	Clear  bool // all values are removed next
	Remove []string
	Set    map[string]string
}

// Apply makes a change, unless it would undo one that its author has not seen.
func (s *Shared) Apply(c Change) {
	if len(c.Base) > 0 && s.Version > 0 && s.undoneBy(c) {
		return
	}
	values := map[string]string{}
	if !c.Clear {
		maps.Copy(values, c.Offer)
		maps.Copy(values, s.Values)
	}
	s.Version, s.Values = s.Version+1, values
	for _, name := range c.Remove {
		delete(s.Values, name)
	}
	maps.Copy(s.Values, c.Set)
}

// undoneBy reports whether a change would add or remove a line that its edit has not touched.
func (s *Shared) undoneBy(c Change) bool {
	stored, before, after := linesOf(s.Values), linesOf(c.Base), linesOf(c.Set)
	for line := range stored {
		if !before[line] && !after[line] {
			return true
		}
	}
	for line := range after {
		if before[line] && !stored[line] {
			return true
		}
	}
	return false
}

func linesOf(files map[string]string) map[string]bool {
	lines := map[string]bool{}
	for _, text := range files {
		for line := range strings.Lines(text) {
			lines[line] = true
		}
	}
	return lines
}

// The settings that describe a machine: its addresses, its place, its capacity, its files and the destination of its log.
var (
	machineNames = []string{"cluster_name", "datapunk.advertise", "datapunk.busy_poll", "datapunk.memory", "datapunk.public_listen", "datapunk.region",
		"datapunk.zone", "dynamic_library_path", "extension_control_path", "krb_server_keyfile", "listen_addresses", "log_destination", "log_filename",
		"logging_collector", "max_files_per_process", "max_parallel_workers", "max_worker_processes", "port", "shared_buffers"}
	machinePrefixes = []string{"huge_page", "primary_", "recovery_", "syslog_", "unix_socket_"}
	machineSuffixes = []string{"_cache_size", "_command", "_dir", "_directory", "_file"}
)

// InSystemCell reports whether ALTER SYSTEM stores a setting, given in lower case, in SystemCell. Those of Names are in State.
func InSystemCell(name string) bool {
	if name == "datapunk.acme_directory" { // a URL
		return true
	}
	return !slices.Contains(Names, name) && !slices.Contains(machineNames, name) &&
		!slices.ContainsFunc(machinePrefixes, func(p string) bool { return strings.HasPrefix(name, p) }) &&
		!slices.ContainsFunc(machineSuffixes, func(s string) bool { return strings.HasSuffix(name, s) })
}
