// Package setting defines the run-time settings: their names, types, units, bounds and defaults, and who may change them.
// Code reads one through its typed name (list.go), from a session or from the node:
//
//	if setting.EnableSort.In(env) { … }
//
// The package holds no values. server/settings/guc does, and implements SET and SHOW.
package setting

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/compat"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/version"
)

// Kind is a setting's type.
type Kind uint8

// The kinds.
const (
	Bool Kind = iota
	Int
	Real
	String
	Enum
)

// Context says who may change a setting, as pg_settings.context.
type Context string

// The contexts.
const (
	Internal  Context = "internal"
	Startup   Context = "postmaster"
	Reload    Context = "sighup"
	Superuser Context = "superuser"
	Backend   Context = "backend"
	User      Context = "user"

	SuperuserBackend Context = "superuser-backend"
)

// Setting is one row of the table.
type Setting struct {
	Key      string // the name in lower case
	Name     string
	Kind     Kind
	Default  string
	Context  Context
	Unit     string // kB, ms, s, min, 8kB, or ""
	Min, Max float64
	Options  []string // of an Enum
	Report   bool     // sent to the client as ParameterStatus
	// Harmless: known to PostgreSQL users and accepted, without effect here. docs/reference/ignored-settings.md says why.
	Harmless bool
	// Extension is whose setting it is, "" for PostgreSQL's and our own.
	Extension string
	// Fixed: known too, but another value than the default would have to act, and is refused.
	Fixed bool
	// Check, if not nil, validates the value of a String.
	Check func(value string) error
}

// table is every setting that acts here, or is often set. It is small data, read by people: keep it
// sorted. The others of PostgreSQL come from its facts.
var table = []Setting{
	{Name: "allow_alter_system", Kind: Bool, Default: "on", Context: Reload},
	{Name: "application_name", Kind: String, Context: User, Report: true},
	{Name: "backslash_quote", Kind: Enum, Default: "safe_encoding", Context: User, Options: []string{"safe_encoding", "on", "off"}},
	{Name: "bytea_output", Kind: Enum, Default: "hex", Context: User, Options: []string{"escape", "hex"}},
	{Name: "check_function_bodies", Kind: Bool, Default: "on", Context: User},
	{Name: "client_encoding", Kind: String, Default: "UTF8", Context: User, Report: true},
	{Name: "client_min_messages", Kind: Enum, Default: "notice", Context: User, Options: []string{"debug5", "debug4", "debug3", "debug2", "debug1", "log", "notice", "warning", "error"}},
	{Name: "constraint_exclusion", Kind: Enum, Default: "partition", Context: User, Options: []string{"partition", "on", "off"}},
	{Name: "cpu_index_tuple_cost", Kind: Real, Default: "0.005", Context: User, Max: math.MaxFloat64},
	{Name: "cpu_operator_cost", Kind: Real, Default: "0.0025", Context: User, Max: math.MaxFloat64},
	{Name: "cpu_tuple_cost", Kind: Real, Default: "0.01", Context: User, Max: math.MaxFloat64},
	{Name: "createrole_self_grant", Kind: String, Context: User},
	{Name: "cursor_tuple_fraction", Kind: Real, Default: "0.1", Context: User, Max: 1},
	{Name: "datapunk.acme_ca_file", Kind: String, Context: Reload},
	{Name: "datapunk.acme_directory", Kind: String, Context: Reload},
	{Name: "datapunk.acme_domains", Kind: String, Context: Reload},
	{Name: "datapunk.acme_email", Kind: String, Context: Reload},
	{Name: "datapunk.advertise", Kind: String, Context: Startup},
	{Name: "datapunk.archive", Kind: String, Context: Reload},
	{Name: "datapunk.as_of", Kind: String, Context: Superuser},
	{Name: "datapunk.busy_poll", Kind: Bool, Default: "on", Context: Reload},
	{Name: "datapunk.cache_peers", Kind: Bool, Default: "off", Context: Reload},
	{Name: "datapunk.cache_policy", Kind: Enum, Default: "s3fifo", Context: Reload, Options: []string{"s3fifo", "tinylfu", "lfu", "lru", "ttl"}},
	{Name: "datapunk.columnar", Kind: Bool, Default: "on", Context: User},
	{Name: "datapunk.conceal_secrets", Kind: Bool, Default: "off", Context: Backend},
	{Name: "datapunk.coordinator", Kind: Enum, Options: []string{"leader", "local"}, Default: "leader", Context: SuperuserBackend},
	{Name: "datapunk.list_internal_schemas", Kind: Bool, Default: "off", Context: User},
	{Name: "datapunk.balance_reads", Kind: Bool, Default: "off", Context: User},
	{Name: "datapunk.compatibility", Kind: Enum, Default: compat.PG15.String(), Context: SuperuserBackend, Options: compat.Names()},
	{Name: "datapunk.default_organization", Kind: Enum, Default: "key", Context: User, Options: []string{"key", "insertion"}},
	{Name: optimization.DisabledSetting, Kind: String, Context: User, Check: optimization.All.Check},
	{Name: "datapunk.distribute", Kind: Enum, Default: "auto", Context: User, Options: []string{"auto", "always", "off"}},
	{Name: "datapunk.election_timeout", Kind: Int, Default: "1000", Context: Startup, Unit: "ms", Min: 100, Max: 60000},
	{Name: optimization.ForcedSetting, Kind: String, Context: Superuser, Check: optimization.WithFallback.Check},
	{Name: "datapunk.history", Kind: Int, Default: "0", Context: Reload, Unit: "s", Max: math.MaxInt32},
	{Name: "datapunk.http", Kind: String, Context: Startup},
	{Name: "datapunk.http_hosts", Kind: String, Context: Reload},
	{Name: "datapunk.http_max_body", Kind: Int, Default: "16384", Context: Reload, Unit: "kB", Min: 1, Max: 1 << 20},
	{Name: "datapunk.http_rate_limit", Kind: Int, Default: "100", Context: Reload, Min: 1, Max: math.MaxInt32},
	{Name: "datapunk.http_timeout", Kind: Int, Default: "60000", Context: Reload, Unit: "ms", Min: 1, Max: math.MaxInt32},
	{Name: "datapunk.leader_region", Kind: String, Context: Reload},
	{Name: "datapunk.log_keep_size", Kind: Int, Default: "1024", Context: Reload, Unit: "MB", Max: math.MaxInt32},
	{Name: "datapunk.max_staleness", Kind: Int, Default: "1000", Context: User, Unit: "ms", Min: -1, Max: math.MaxInt32},
	{Name: "datapunk.memory", Kind: Int, Default: "0", Context: Reload, Unit: "MB", Max: math.MaxInt32},
	{Name: "datapunk.outbound_allow", Kind: String, Context: Reload},
	{Name: "datapunk.outbound_timeout", Kind: Int, Default: "30000", Context: Reload, Unit: "ms", Min: 1, Max: math.MaxInt32},
	{Name: "datapunk.public_listen", Kind: String, Context: Startup},
	{Name: "datapunk.public_site", Kind: String, Context: Reload},
	{Name: "datapunk.raft_groups", Kind: Int, Default: "0", Context: Reload, Max: 256},
	{Name: "datapunk.read_only", Kind: Bool, Default: "off", Context: Backend},
	{Name: "datapunk.region", Kind: String, Context: Startup},
	{Name: "datapunk.replace_after", Kind: Int, Default: "60", Context: Reload, Unit: "s", Max: math.MaxInt32},
	{Name: "datapunk.online_rewrite", Kind: Bool, Default: "off", Context: User},
	{Name: "datapunk.rebuild_dependents", Kind: Bool, Default: "off", Context: User},
	{Name: "datapunk.result_cache", Kind: Bool, Default: "off", Context: User},
	{Name: "datapunk.result_cache_size", Kind: Int, Default: "65536", Context: Reload, Unit: "kB", Max: math.MaxInt32},
	{Name: "datapunk.show_organization", Kind: Enum, Default: "dump", Context: User, Options: []string{"dump", "always", "never"}},
	{Name: "datapunk.result_cache_ttl", Kind: Int, Default: "0", Context: Reload, Unit: "ms", Max: math.MaxInt32},
	{Name: "datapunk.scrub_share", Kind: Int, Default: "5", Context: Reload, Max: 100},
	{Name: "datapunk.trusted_proxies", Kind: String, Context: Reload},
	{Name: "datapunk.voters", Kind: Int, Default: "3", Context: Reload, Min: 1, Max: 9},
	{Name: "datapunk.zone", Kind: String, Context: Startup},
	{Name: "DateStyle", Kind: String, Default: "ISO, MDY", Context: User, Report: true},
	{Name: "default_statistics_target", Kind: Int, Default: "100", Context: User, Min: 1, Max: 10000},
	{Name: "default_table_access_method", Kind: String, Default: "heap", Context: User},
	{Name: "default_tablespace", Kind: String, Context: User},
	{Name: "default_text_search_config", Kind: String, Default: "pg_catalog.english", Context: User},
	{Name: "default_transaction_deferrable", Kind: Bool, Default: "off", Context: User},
	{Name: "default_transaction_isolation", Kind: Enum, Default: "read committed", Context: User, Options: []string{"serializable", "repeatable read", "read committed", "read uncommitted"}},
	{Name: "default_transaction_read_only", Kind: Bool, Default: "off", Context: User, Report: true},
	{Name: "default_with_oids", Kind: Bool, Default: "off", Context: User, Fixed: true},
	{Name: "effective_cache_size", Kind: Int, Default: "524288", Context: User, Unit: "8kB", Min: 1, Max: math.MaxInt32},
	{Name: "effective_io_concurrency", Kind: Int, Default: "1", Context: User, Max: 1000, Harmless: true},
	{Name: "enable_async_append", Kind: Bool, Default: "on", Context: User, Harmless: true},
	{Name: "enable_bitmapscan", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_gathermerge", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_hashagg", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_hashjoin", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_incremental_sort", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_indexonlyscan", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_indexscan", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_material", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_memoize", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_mergejoin", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_nestloop", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_parallel_append", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_parallel_hash", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_partition_pruning", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_partitionwise_aggregate", Kind: Bool, Default: "off", Context: User},
	{Name: "enable_partitionwise_join", Kind: Bool, Default: "off", Context: User},
	{Name: "enable_seqscan", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_sort", Kind: Bool, Default: "on", Context: User},
	{Name: "enable_tidscan", Kind: Bool, Default: "on", Context: User},
	{Name: "escape_string_warning", Kind: Bool, Default: "on", Context: User},
	{Name: "extension_control_path", Kind: String, Default: "$system", Context: Superuser},
	{Name: "event_triggers", Kind: Bool, Default: "on", Context: Superuser},
	{Name: "extra_float_digits", Kind: Int, Default: "1", Context: User, Min: -15, Max: 3},
	{Name: "force_parallel_mode", Kind: Enum, Default: "off", Context: User, Options: []string{"off", "on", "regress"}, Harmless: true},
	{Name: "from_collapse_limit", Kind: Int, Default: "8", Context: User, Min: 1, Max: math.MaxInt32},
	{Name: "geqo", Kind: Bool, Default: "on", Context: User},
	{Name: "geqo_effort", Kind: Int, Default: "5", Context: User, Min: 1, Max: 10, Harmless: true},
	{Name: "geqo_generations", Kind: Int, Default: "0", Context: User, Max: math.MaxInt32, Harmless: true},
	{Name: "geqo_pool_size", Kind: Int, Default: "0", Context: User, Max: math.MaxInt32, Harmless: true},
	{Name: "geqo_seed", Kind: Real, Default: "0", Context: User, Max: 1, Harmless: true},
	{Name: "geqo_selection_bias", Kind: Real, Default: "2", Context: User, Min: 1.5, Max: 2, Harmless: true},
	{Name: "geqo_threshold", Kind: Int, Default: "12", Context: User, Min: 2, Max: math.MaxInt32},
	{Name: "gin_fuzzy_search_limit", Kind: Int, Default: "0", Context: User, Max: math.MaxInt32, Harmless: true},
	{Name: "hash_mem_multiplier", Kind: Real, Default: "2", Context: User, Min: 1, Max: 1000},
	{Name: "transaction_timeout", Kind: Int, Default: "0", Context: User, Unit: "ms", Max: math.MaxInt32},
	{Name: "idle_in_transaction_session_timeout", Kind: Int, Default: "0", Context: User, Unit: "ms", Max: math.MaxInt32},
	{Name: "idle_session_timeout", Kind: Int, Default: "0", Context: User, Unit: "ms", Max: math.MaxInt32},
	{Name: "in_hot_standby", Kind: Bool, Default: "off", Context: Internal, Report: true},
	{Name: "integer_datetimes", Kind: Bool, Default: "on", Context: Internal, Report: true},
	{Name: "IntervalStyle", Kind: Enum, Default: "postgres", Context: User, Options: []string{"postgres", "postgres_verbose", "sql_standard", "iso_8601"}, Report: true},
	{Name: "is_superuser", Kind: Bool, Default: "on", Context: Internal, Report: true},
	{Name: "jit", Kind: Bool, Default: "on", Context: User, Harmless: true},
	{Name: "jit_above_cost", Kind: Real, Default: "100000", Context: User, Min: -1, Max: math.MaxFloat64, Harmless: true},
	{Name: "jit_inline_above_cost", Kind: Real, Default: "500000", Context: User, Min: -1, Max: math.MaxFloat64, Harmless: true},
	{Name: "jit_optimize_above_cost", Kind: Real, Default: "500000", Context: User, Min: -1, Max: math.MaxFloat64, Harmless: true},
	{Name: "join_collapse_limit", Kind: Int, Default: "8", Context: User, Min: 1, Max: math.MaxInt32},
	{Name: "lc_collate", Kind: String, Default: "C", Context: Internal},
	{Name: "lc_ctype", Kind: String, Default: "C.UTF-8", Context: Internal},
	{Name: "lc_messages", Kind: String, Default: "C", Context: Superuser, Harmless: true},
	{Name: "lc_monetary", Kind: String, Default: "C", Context: User},
	{Name: "lc_numeric", Kind: String, Default: "C", Context: User},
	{Name: "lc_time", Kind: String, Default: "C", Context: User},
	{Name: "deadlock_timeout", Kind: Int, Default: "1000", Context: Superuser, Unit: "ms", Min: 1, Max: math.MaxInt32},
	{Name: "lock_timeout", Kind: Int, Default: "0", Context: User, Unit: "ms", Max: math.MaxInt32},
	{Name: "maintenance_io_concurrency", Kind: Int, Default: "10", Context: User, Max: 1000, Harmless: true},
	{Name: "maintenance_work_mem", Kind: Int, Default: "65536", Context: User, Unit: "kB", Min: 1024, Max: math.MaxInt32, Harmless: true},
	{Name: "max_connections", Kind: Int, Default: "1000", Context: Reload, Min: 1, Max: 262143},
	{Name: "max_prepared_transactions", Kind: Int, Default: "0", Context: Startup, Min: 0, Max: 262143},
	{Name: "max_identifier_length", Kind: Int, Default: "63", Context: Internal, Min: 63, Max: 63},
	{Name: "max_index_keys", Kind: Int, Default: "32", Context: Internal, Min: 32, Max: 32},
	{Name: "max_parallel_maintenance_workers", Kind: Int, Default: "2", Context: User, Max: 1024},
	{Name: "max_parallel_workers", Kind: Int, Default: "8", Context: User, Max: 1024},
	{Name: "max_parallel_workers_per_gather", Kind: Int, Default: "2", Context: User, Max: 1024},
	{Name: "min_parallel_index_scan_size", Kind: Int, Default: "64", Context: User, Unit: "8kB", Max: 715827882, Harmless: true},
	{Name: "min_parallel_table_scan_size", Kind: Int, Default: "1024", Context: User, Unit: "8kB", Max: 715827882, Harmless: true},
	{Name: "parallel_leader_participation", Kind: Bool, Default: "on", Context: User, Harmless: true},
	{Name: "parallel_setup_cost", Kind: Real, Default: "1000", Context: User, Max: math.MaxFloat64},
	{Name: "parallel_tuple_cost", Kind: Real, Default: "0.1", Context: User, Max: math.MaxFloat64},
	{Name: "plan_cache_mode", Kind: Enum, Default: "auto", Context: User, Options: []string{"auto", "force_generic_plan", "force_custom_plan"}},
	{Name: "auth_delay.milliseconds", Kind: Int, Default: "0", Context: Reload, Unit: "ms", Max: math.MaxInt32 / 1000},
	{Name: "plpgsql.check_asserts", Kind: Bool, Default: "on", Context: User},
	{Name: "plpgsql.extra_errors", Kind: String, Default: "none", Context: User},
	{Name: "plpgsql.extra_warnings", Kind: String, Default: "none", Context: User},
	{Name: "plpgsql.print_strict_params", Kind: Bool, Default: "off", Context: User},
	{Name: "plpgsql.variable_conflict", Kind: Enum, Default: "error", Context: Superuser, Options: []string{"error", "use_variable", "use_column"}},
	{Name: "random_page_cost", Kind: Real, Default: "4", Context: User, Max: math.MaxFloat64},
	{Name: "recursive_worktable_factor", Kind: Real, Default: "10", Context: User, Min: 0.001, Max: 1e+06},
	{Name: "role", Kind: String, Default: "none", Context: User},
	{Name: "reserved_connections", Kind: Int, Default: "0", Context: Reload, Max: 262143},
	{Name: "row_security", Kind: Bool, Default: "on", Context: User},
	{Name: "scram_iterations", Kind: Int, Default: "4096", Context: User, Min: 1, Max: math.MaxInt32, Report: true},
	{Name: "search_path", Kind: String, Default: `"$user", public`, Context: User},
	{Name: "seq_page_cost", Kind: Real, Default: "1", Context: User, Max: math.MaxFloat64},
	{Name: "server_encoding", Kind: String, Default: "UTF8", Context: Internal, Report: true},
	{Name: "server_version", Kind: String, Default: ServerVersion, Context: Internal, Report: true},
	{Name: "server_version_num", Kind: Int, Default: ServerVersionNum, Context: Internal, Max: math.MaxInt32},
	{Name: "session_authorization", Kind: String, Context: User, Report: true},
	{Name: "standard_conforming_strings", Kind: Bool, Default: "on", Context: User, Report: true},
	{Name: "session_replication_role", Kind: Enum, Default: "origin", Context: Superuser, Options: []string{"origin", "replica", "local"}},
	{Name: "statement_timeout", Kind: Int, Default: "0", Context: User, Unit: "ms", Max: math.MaxInt32},
	{Name: "superuser_reserved_connections", Kind: Int, Default: "3", Context: Reload, Max: 262143},
	{Name: "synchronize_seqscans", Kind: Bool, Default: "on", Context: User},
	{Name: "synchronous_commit", Kind: Enum, Default: "on", Context: User, Options: []string{"local", "remote_write", "remote_apply", "on", "off"}},
	{Name: "temp_buffers", Kind: Int, Default: "1024", Context: User, Unit: "8kB", Min: 100, Max: 1073741823, Harmless: true},
	{Name: "temp_file_limit", Kind: Int, Default: "-1", Context: Superuser, Unit: "kB", Min: -1, Max: math.MaxInt32},
	{Name: "TimeZone", Kind: String, Default: "UTC", Context: User, Report: true},
	{Name: "transaction_deferrable", Kind: Bool, Default: "off", Context: User},
	{Name: "transaction_isolation", Kind: Enum, Default: "read committed", Context: User, Options: []string{"serializable", "repeatable read", "read committed", "read uncommitted"}},
	{Name: "transaction_read_only", Kind: Bool, Default: "off", Context: User},
	{Name: "unix_socket_permissions", Kind: Int, Default: "0700", Context: Startup, Max: 511},
	{Name: "vacuum_cost_delay", Kind: Real, Default: "0", Context: User, Unit: "ms", Max: 100, Harmless: true},
	{Name: "vacuum_cost_limit", Kind: Int, Default: "200", Context: User, Min: 1, Max: 10000, Harmless: true},
	{Name: "vacuum_cost_page_dirty", Kind: Int, Default: "20", Context: User, Max: 10000, Harmless: true},
	{Name: "vacuum_cost_page_hit", Kind: Int, Default: "1", Context: User, Max: 10000, Harmless: true},
	{Name: "vacuum_cost_page_miss", Kind: Int, Default: "2", Context: User, Max: 10000, Harmless: true},
	{Name: "vacuum_failsafe_age", Kind: Int, Default: "1600000000", Context: User, Max: 2.1e9, Harmless: true},
	{Name: "vacuum_freeze_min_age", Kind: Int, Default: "50000000", Context: User, Max: 1e9, Harmless: true},
	{Name: "vacuum_freeze_table_age", Kind: Int, Default: "150000000", Context: User, Max: 2e9, Harmless: true},
	{Name: "vacuum_multixact_failsafe_age", Kind: Int, Default: "1600000000", Context: User, Max: 2.1e9, Harmless: true},
	{Name: "vacuum_multixact_freeze_min_age", Kind: Int, Default: "5000000", Context: User, Max: 1e9, Harmless: true},
	{Name: "vacuum_multixact_freeze_table_age", Kind: Int, Default: "150000000", Context: User, Max: 2e9, Harmless: true},
	{Name: "wal_level", Kind: Enum, Default: "logical", Context: Startup, Options: []string{"minimal", "replica", "logical"}},
	{Name: "work_mem", Kind: Int, Default: "4096", Context: User, Unit: "kB", Min: 64, Max: math.MaxInt32},
	{Name: "xmlbinary", Kind: Enum, Default: "base64", Context: User, Options: []string{"base64", "hex"}},
	{Name: "xmloption", Kind: Enum, Default: "content", Context: User, Options: []string{"content", "document"}},
}

// The version that clients are told; see docs/decision/002-version.md.
const (
	ServerVersion    = "15.20"
	ServerVersionNum = "150020"
	Product          = version.Number
)

var all, index = load()

func load() ([]Setting, map[string]*Setting) {
	known := map[string]bool{}
	for i := range table {
		known[table[i].Name] = true
	}
	all := slices.Clone(table)
	for name, f := range descriptions() {
		if !known[name] {
			all = append(all, f.setting(name))
		}
	}
	slices.SortFunc(all, func(a, b Setting) int { return strings.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)) })
	m := map[string]*Setting{}
	for i := range all {
		m[strings.ToLower(all[i].Name)] = &all[i]
	}
	return all, m
}

// Define makes settings of extensions known. It has to be called before any session begins.
func Define(list []Setting, about map[string]Description) {
	for name, d := range about {
		descriptions()[name] = d
	}
	all = append(slices.Clone(all), list...)
	slices.SortFunc(all, func(a, b Setting) int { return strings.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)) })
	for i := range all {
		all[i].Key = strings.ToLower(all[i].Name)
		index[all[i].Key] = &all[i]
	}
}

// Find returns a setting by name, without regard to case, or nil.
func Find(name string) *Setting {
	if s := index[name]; s != nil {
		return s
	}
	return index[strings.ToLower(name)]
}

// All lists the settings by name. It must not be changed.
func All() []Setting { return all }

// Custom tells a name of the form a.b, which anybody may make up: identifiers with dots between them.
func Custom(name string) bool {
	parts := strings.Split(name, ".")
	return len(parts) > 1 && !slices.ContainsFunc(parts, func(part string) bool { return !identifier(part) })
}

func identifier(s string) bool {
	for i := range len(s) {
		c := s[i]
		letter := c == '_' || c|0x20 >= 'a' && c|0x20 <= 'z' || c >= 0x80
		if !letter && (i == 0 || c != '$' && (c < '0' || c > '9')) {
			return false
		}
	}
	return s != ""
}

// Unknown is the error for a name that no setting has, and that is not Custom.
func Unknown(name string) *pgerr.Error {
	if !strings.Contains(name, ".") {
		return pgerr.Newf(pgerr.UndefinedObject, "unrecognized configuration parameter \"%s\"", name)
	}
	return pgerr.Newf(pgerr.InvalidName, "invalid configuration parameter name \"%s\"", name).
		WithDetail("Custom parameter names must be two or more simple identifiers separated by dots.")
}

// Normalize checks a value and brings it to the form in which SHOW prints it
// (numbers without unit are in the setting's unit).
func (s *Setting) Normalize(value string) (string, error) {
	switch s.Kind {
	case String:
		if s.Check != nil {
			return value, s.Check(value)
		}
	case Bool:
		b, ok := ParseBool(value)
		if !ok {
			return "", pgerr.Newf(pgerr.InvalidParameterValue, "parameter \"%s\" requires a Boolean value", s.Name)
		}
		if b {
			return "on", nil
		}
		return "off", nil
	case Enum:
		for _, option := range s.Options {
			if strings.EqualFold(option, value) {
				return option, nil
			}
		}
		if word, ok := unlisted[strings.ToLower(value)]; ok && slices.Contains(s.Options, word.beside) {
			return word.means, nil
		}
		if b, ok := ParseBool(value); ok {
			word := "off"
			if b {
				word = "on"
			}
			if slices.Contains(s.Options, word) {
				return word, nil
			}
		}
		return "", pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"%s\": \"%s\"", s.Name, value).
			WithHint("Available values: %s.", strings.Join(s.Options, ", "))
	case Int:
		n, err := s.number(value)
		if err != nil {
			return "", err
		}
		n = math.RoundToEven(n)
		if math.Abs(n) > math.MaxInt32 {
			return "", pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"%s\": \"%s\"", s.Name, value).WithHint("Value exceeds integer range.")
		}
		if n < s.Min || n > s.Max {
			return "", pgerr.Newf(pgerr.InvalidParameterValue, "%d%s is outside the valid range for parameter \"%s\" (%d .. %d)", int64(n), s.suffix(), s.Name, int64(s.Min), int64(s.Max))
		}
		return strconv.FormatInt(int64(n), 10), nil
	case Real:
		n, err := s.number(value)
		if err != nil {
			return "", err
		}
		if n < s.Min || n > s.Max {
			return "", pgerr.Newf(pgerr.InvalidParameterValue, "%s%s is outside the valid range for parameter \"%s\" (%s .. %s)", realText(n), s.suffix(), s.Name, realText(s.Min), realText(s.Max))
		}
		return strconv.FormatFloat(n, 'g', -1, 64), nil
	}
	return value, nil
}

// unit is one in which settings are kept or given.
type unit struct {
	name  string
	time  bool
	size  float64 // ms or bytes
	typed bool    // by users, not only in pg_settings
}

var units = []unit{{"d", true, 86400000, true}, {"h", true, 3600000, true}, {"min", true, 60000, true}, {"s", true, 1000, true}, {"ms", true, 1, true}, {"us", true, 0.001, true},
	{"TB", false, 1 << 40, true}, {"GB", false, 1 << 30, true}, {"MB", false, 1 << 20, true}, {"8kB", false, 8 << 10, false}, {"kB", false, 1 << 10, true}, {"B", false, 1, true}}

// unitNamed finds a unit; one without size is none.
func unitNamed(name string) unit {
	return sliceutil.First(units, func(u unit) bool { return u.name == name })
}

// suffix is the unit as messages have it after a number.
func (s *Setting) suffix() string {
	if s.Unit == "" {
		return ""
	}
	return " " + s.Unit
}

// number reads a number, perhaps with a unit, in the setting's own.
func (s *Setting) number(value string) (float64, error) {
	own := unitNamed(s.Unit)
	bad := func() *pgerr.Error {
		return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"%s\": \"%s\"", s.Name, value)
	}
	n, rest := leadingNumber(value, s.Kind == Int)
	if rest == value || n != n {
		return 0, bad()
	}
	if unit := strings.TrimSpace(rest); unit != "" {
		given := unitNamed(unit)
		if !given.typed || own.size == 0 || given.time != own.time {
			if own.time {
				return 0, bad().WithHint("Valid units for this parameter are \"us\", \"ms\", \"s\", \"min\", \"h\", and \"d\".")
			} else if own.size > 0 {
				return 0, bad().WithHint("Valid units for this parameter are \"B\", \"kB\", \"MB\", \"GB\", and \"TB\".")
			}
			return 0, bad()
		}
		n *= given.size / own.size
	}
	return n, nil
}

// Bytes reads a size as settings have it: a number of bytes, or one with a unit.
func Bytes(value string) (float64, error) {
	return (&Setting{Name: "size", Kind: Int, Unit: "B"}).number(value)
}

// wholeStart and realStart are what C's strtol and strtod read at the start of a text.
var (
	wholeStart = regexp.MustCompile(`^\s*[+-]?(0[xX][0-9a-fA-F]+|[0-9]+)`)
	realStart  = regexp.MustCompile(`^\s*[+-]?(0[xX][0-9a-fA-F]+(\.[0-9a-fA-F]*)?([pP][+-]?[0-9]+)?|([0-9]+(\.[0-9]*)?|\.[0-9]+)([eE][+-]?[0-9]+)?|(?i:inf(inity)?|nan))`)
)

// leadingNumber reads the number at the start of a text, 0x1F and, if it is whole, 017 as C does. It gives what follows: the
// whole text if there is no number.
func leadingNumber(text string, whole bool) (float64, string) {
	if digits := wholeStart.FindString(text); whole && digits != "" {
		octal := strings.TrimLeft(strings.TrimSpace(digits), "+-")
		if len(octal) > 1 && octal[0] == '0' && octal[1] != 'x' && octal[1] != 'X' { // to its first 8 or 9
			digits = digits[:len(digits)-len(strings.TrimLeft(octal, "01234567"))]
		}
		rest := text[len(digits):]
		n, err := strconv.ParseInt(strings.TrimSpace(digits), 0, 64)
		if err == nil && (rest == "" || !strings.Contains(".eE", rest[:1])) {
			return float64(n), rest
		}
	}
	digits := realStart.FindString(text)
	number := strings.ToLower(strings.TrimSpace(digits))
	if strings.Contains(number, "0x") && !strings.Contains(number, "p") {
		number += "p0"
	}
	n, err := strconv.ParseFloat(number, 64)
	if err != nil {
		return 0, text
	}
	return n, text[len(digits):]
}

// realText is a number as PostgreSQL's %g prints it.
func realText(n float64) string {
	if math.IsInf(n, 0) {
		return strings.TrimPrefix(strconv.FormatFloat(n, 'g', -1, 64), "+") + "inity"
	}
	return strconv.FormatFloat(n, 'g', 6, 64)
}

// Show prints a normalized value with the largest unit that divides it.
func (s *Setting) Show(value string) string {
	own := unitNamed(s.Unit)
	n, err := strconv.ParseFloat(value, 64)
	if s.Kind != Real && strings.HasPrefix(s.Default, "0") && len(s.Default) == 4 && !strings.HasPrefix(value, "0") { // the mode of a file
		return fmt.Sprintf("%04o", int64(n))
	}
	if own.size == 0 || err != nil || n <= 0 {
		return value
	}
	n *= own.size
	for _, u := range units {
		if in := n / u.size; u.time == own.time && u.typed && math.Abs(in/math.Round(in)-1) < 1e-12 {
			return strconv.FormatFloat(math.Round(in), 'f', -1, 64) + u.name
		}
	}
	return value
}

// ParseBool reads a Boolean as PostgreSQL's parse_bool does: unique prefixes of
// true, false, yes, no; on, off; 1, 0.
func ParseBool(s string) (value, ok bool) {
	s = strings.ToLower(s)
	switch {
	case s == "":
		return false, false
	case s == "1", s == "on", strings.HasPrefix("true", s), strings.HasPrefix("yes", s):
		return true, true
	case s == "0", s == "off", s == "of", strings.HasPrefix("false", s), strings.HasPrefix("no", s):
		return false, true
	}
	return false, false
}

// aside are settings that are looked at while statements run, or never by them.
var aside = map[string]bool{"application_name": true, "statement_timeout": true, "lock_timeout": true, "idle_in_transaction_session_timeout": true,
	"transaction_timeout": true, "idle_session_timeout": true, "deadlock_timeout": true, "client_min_messages": true, "default_transaction_isolation": true,
	"default_transaction_read_only": true, "default_transaction_deferrable": true, "synchronous_commit": true, "commit_delay": true, "commit_siblings": true,
	"vacuum_cost_delay": true, "vacuum_cost_limit": true, "maintenance_work_mem": true, "client_connection_check_interval": true,
	"tcp_keepalives_idle": true, "tcp_keepalives_interval": true, "tcp_keepalives_count": true, "tcp_user_timeout": true}

// Aside tells a setting on which no plan of a statement depends, so that plans outlive its change.
func (s *Setting) Aside() bool {
	return aside[s.Name] || s.Extension == "tracing" || s.Extension == "auto_explain" ||
		strings.HasPrefix(s.Name, "log_") || strings.HasPrefix(s.Name, "track_")
}

// unlisted are values that PostgreSQL takes and does not list, for the settings that list another one.
var unlisted = map[string]struct{ beside, means string }{
	"debug":       {"debug2", "debug2"},
	"info":        {"debug2", "info"},
	"archive":     {"minimal", "replica"},
	"hot_standby": {"minimal", "replica"},
}
