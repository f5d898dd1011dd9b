package setting

import (
	_ "embed"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
)

//go:embed facts/settings.tsv
var facts string

// Description is what pg_settings says about a setting.
type Description struct {
	Category, Short, Extra string
	// kind, context, unit, min, max, options and value, for a setting that the table does not have
	rest []string
}

var unescape = strings.NewReplacer(`\N`, "", `\\`, `\`)

// ownListed are the settings of the table that pg_settings has, although PostgreSQL does not.
var ownListed = strings.Fields(`datapunk.acme_ca_file datapunk.acme_directory datapunk.acme_domains datapunk.acme_email
	datapunk.conceal_secrets datapunk.public_listen datapunk.public_site datapunk.read_only datapunk.trusted_proxies`)

var descriptions = sync.OnceValue(func() map[string]Description {
	m := parseFacts(facts)
	for _, level := range byLevel() {
		maps.Copy(m, level.added)
	}
	for _, name := range ownListed {
		m[name] = Description{Category: "Customized Options", Short: summaries[name]}
	}
	return m
})

func parseFacts(facts string) map[string]Description {
	m := map[string]Description{}
	for _, line := range strings.Split(facts, "\n") {
		if f := strings.Split(unescape.Replace(line), "\t"); len(f) == 11 && line[0] != '#' {
			m[f[0]] = Description{f[1], f[2], f[3], f[4:]}
		}
	}
	return m
}

// Describe is what pg_settings says about a setting of PostgreSQL's.
func Describe(name string) Description { return descriptions()[name] }

// KindNamed is a type by the name that pg_settings has for it.
func KindNamed(name string) Kind { return kinds[name] }

var kinds = map[string]Kind{"bool": Bool, "integer": Int, "real": Real, "string": String, "enum": Enum}

// acting are those of the other settings that do what they do in PostgreSQL.
var acting = strings.Fields(`allow_in_place_tablespaces array_nulls authentication_timeout autovacuum autovacuum_analyze_scale_factor autovacuum_analyze_threshold autovacuum_naptime compute_query_id
	cluster_name config_file data_directory external_pid_file hba_file icu_validation_level ident_file listen_addresses lo_compat_privileges session_preload_libraries shared_preload_libraries
	log_autovacuum_min_duration log_checkpoints log_connections log_destination log_directory log_disconnections log_duration log_error_verbosity log_file_mode
	log_filename log_hostname log_line_prefix log_lock_waits log_min_duration_sample log_min_duration_statement log_min_error_statement log_min_messages
	log_parameter_max_length log_parameter_max_length_on_error log_rotation_age log_rotation_size log_statement log_statement_sample_rate log_temp_files
	log_timezone log_transaction_sample_rate log_truncate_on_rotation logging_collector syslog_facility syslog_ident syslog_sequence_numbers syslog_split_messages
	debug_print_parse debug_print_plan debug_print_rewritten port restrict_nonsystem_relation_kind ssl ssl_cert_file ssl_key_file ssl_max_protocol_version ssl_min_protocol_version tcp_keepalives_count tcp_keepalives_idle
	tcp_keepalives_interval tcp_user_timeout temp_tablespaces track_activities track_activity_query_size track_counts track_functions unix_socket_directories
	log_replication_commands max_logical_replication_workers max_replication_slots max_slot_wal_keep_size max_wal_senders output_plugin_libraries wal_receiver_status_interval wal_receiver_timeout
	wal_retrieve_retry_interval wal_sender_timeout password_encryption quote_all_identifiers stats_fetch_consistency transform_null_equals
	gin_pending_list_limit krb_caseins_users krb_server_keyfile md5_password_warnings recovery_min_apply_delay ssl_ca_file ssl_crl_dir ssl_crl_file`)

// fixed are those that would have to act, since somebody relies on it: on what statements give or the log says, on copies
// and restores of the log, on who may connect.
var fixed = strings.Fields(`exit_on_error timezone_abbreviations
	log_executor_stats log_parser_stats log_planner_stats log_statement_stats
	archive_cleanup_command archive_command archive_library archive_mode primary_conninfo primary_slot_name promote_trigger_file recovery_end_command
	recovery_target recovery_target_lsn recovery_target_name recovery_target_time recovery_target_xid restore_command
	synchronous_standby_names track_commit_timestamp summarize_wal sync_replication_slots synchronized_standby_slots gss_accept_delegation
	bonjour db_user_namespace ssl_ciphers ssl_dh_params_file ssl_ecdh_curve ssl_passphrase_command unix_socket_group
	idle_replication_slot_timeout log_lock_failures oauth_validator_libraries ssl_groups ssl_tls13_ciphers`)

// setting makes a setting that is known to PostgreSQL's facts alone.
func (d Description) setting(name string) Setting {
	s := Setting{Name: name, Kind: kinds[d.rest[0]], Context: Context(d.rest[1]), Unit: d.rest[2], Default: d.rest[6], Fixed: slices.Contains(fixed, name)}
	s.Harmless = !s.Fixed && s.Context != Internal && !slices.Contains(acting, name)
	s.Min, _ = strconv.ParseFloat(d.rest[3], 64)
	s.Max, _ = strconv.ParseFloat(d.rest[4], 64)
	if d.rest[5] != "" {
		s.Options = strings.Split(d.rest[5], ",")
	}
	return s
}
