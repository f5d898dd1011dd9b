package compliance

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/ext"
)

// frameworks are in the order of control.references.
var frameworks = [...]string{"cis", "gdpr", "hipaa", "pci", "soc2"}

// references are the parts of each framework that a control bears on, or "".
type references [len(frameworks)]string

// control is one line of the report.
type control struct {
	name, requirement string
	references        references
	check
}

// check is how a control is tested and repaired.
type check struct {
	// evidence returns one text. passes judges it; without passes a person has to.
	evidence string
	passes   func(value string) bool
	remedy   string
	// remedySQL is a query that returns the statements of the remedy.
	remedySQL string
	// needs is the extension whose objects evidence uses. Without it, any role could have created objects of those names.
	needs string
}

func oneOf(values ...string) func(string) bool {
	return func(value string) bool { return slices.Contains(values, value) }
}

func between(low, high int) func(string) bool {
	return func(value string) bool {
		n, err := strconv.Atoi(value)
		return err == nil && low <= n && n <= high
	}
}

func hasAll(parts ...string) func(string) bool {
	return func(value string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(strings.ToLower(value), part) })
	}
}

// auditsClasses judges pgaudit.log, in which later items override earlier ones.
func auditsClasses(classes ...string) func(string) bool {
	return func(value string) bool {
		return !slices.ContainsFunc(classes, func(class string) bool {
			on := false
			for item := range strings.SplitSeq(strings.ToLower(value), ",") {
				if name, minus := strings.CutPrefix(strings.Trim(item, " \t\n\""), "-"); name == class || name == "all" {
					on = !minus
				}
			}
			return !on
		})
	}
}

// setting checks the value with which a session starts, so SET cannot improve a report. Without passes only good will do.
func setting(name, good string, passes func(string) bool) check {
	if passes == nil {
		passes = oneOf(good)
	}
	return check{evidence: fmt.Sprintf("SELECT coalesce((SELECT reset_val FROM pg_settings WHERE name = '%s'), current_setting('%[1]s'))", name),
		passes: passes, remedy: "Set " + name + ", reload, and reconnect.",
		remedySQL: "SELECT " + ext.QuoteLiteral(fmt.Sprintf("ALTER SYSTEM SET %s = '%s';\nSELECT pg_reload_conf();", name, good))}
}

// auditing checks pgaudit.log. Its remedy keeps the classes that are audited already.
func auditing(classes ...string) check {
	c := setting("pgaudit.log", "", auditsClasses(classes...))
	c.remedySQL = `SELECT format(E'ALTER SYSTEM SET pgaudit.log = %L;\nSELECT pg_reload_conf();', concat_ws(', ', nullif(nullif(reset_val, 'none'), ''), '` +
		strings.Join(classes, ", ") + `')) FROM pg_settings WHERE name = 'pgaudit.log'`
	return c
}

// review lists things for a person to judge.
func review(item, from, remedy string) check {
	return check{evidence: "SELECT coalesce(string_agg(item, ', ' ORDER BY item), '') FROM (SELECT DISTINCT (" + item + ")::text AS item FROM " + from + ") q", remedy: remedy}
}

// none passes if nothing is listed. fix, if not empty, is the expression for the statement that repairs an item.
func none(item, from, remedy, fix string) check {
	c := review(item, from, remedy)
	if c.passes = oneOf(""); fix != "" {
		c.remedySQL = "SELECT string_agg(DISTINCT " + fix + " || ';', E'\\n') FROM " + from
	}
	return c
}

func controls() []control {
	return slices.Concat(loginControls(), privilegeControls(), loggingControls(), dataControls())
}

func loginControls() []control {
	// Without rules the built-in ones apply, which do not require TLS and may trust local clients.
	const rule = "CASE WHEN line_number IS NULL THEN 'pg_hba.conf has no rules' ELSE concat_ws(' ', 'line', line_number, type, address, auth_method) END"
	const rules = "(SELECT) one LEFT JOIN pg_hba_file_rules ON true WHERE auth_method IS NULL OR "
	identity := func(pci string) references {
		return references{"connection and login", "32(1)(b)", "164.312(d)", pci, "CC6.1"}
	}
	transit := references{"settings", "32(1)(a)", "164.312(e)(1)", "4.2.1", "CC6.7"}
	return []control{
		{"authentication", "No rule admits a client without proof, or by a weak method.", identity("8.3.1"),
			none(rule, rules+"auth_method IN ('trust', 'password', 'md5', 'ident')",
				"Use scram-sha-256, cert, gss, ldap, oauth or peer in pg_hba.conf, and reload.", "")},
		{"password_hashing", "New passwords are stored as SCRAM verifiers.", identity("8.3.2"), setting("password_encryption", "scram-sha-256", nil)},
		{"md5_passwords", "No role has an MD5 password.", identity("8.3.2"),
			none("rolname", "pg_authid WHERE rolpassword LIKE 'md5%'", "Give these roles new passwords.", "")},
		{"password_length", "New passwords have at least 12 characters.", identity("8.3.6"), setting("credcheck.password_min_length", "12", between(12, 1<<31))},
		{"login_throttle", "Failed logins are slowed down.", identity("8.3.4"), setting("auth_delay.milliseconds", "500", func(delay string) bool { return delay != "0" })},
		{"idle_sessions", "Idle sessions end within 15 minutes.", references{2: "164.312(a)(2)(iii)", 3: "8.2.8"},
			setting("idle_session_timeout", "15min", between(1, 900_000))},
		{"tls_required", "Connections from other machines have to use TLS.", transit,
			none(rule, rules+"type NOT IN ('local', 'hostssl') AND auth_method <> 'reject' AND (address, coalesce(netmask, '')) NOT IN "+
				"(('127.0.0.1', '255.255.255.255'), ('127.0.0.0', '255.0.0.0'), ('::1', 'ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff'))", "Change these rules of pg_hba.conf to hostssl, and reload.", "")},
		{"tls_version", "TLS before 1.2 is refused.", transit, setting("ssl_min_protocol_version", "TLSv1.2", oneOf("TLSv1.2", "TLSv1.3"))},
	}
}

func privilegeControls() []control {
	access := references{"user access", "32(1)(b)", "164.312(a)(1)", "7.2.2", "CC6.3"}
	return []control{
		{"superusers", "Only the first role is a superuser.", access,
			none("rolname", "pg_roles WHERE rolsuper AND oid <> 10", "Grant these roles only what they need.", "format('ALTER ROLE %I NOSUPERUSER', rolname)")},
		{"powerful_roles", "Roles that can create roles, replicate, bypass row security or use predefined roles need to.", access,
			review("rolname", "pg_roles WHERE NOT rolsuper AND oid >= 16384 AND (rolcreaterole OR rolreplication OR rolbypassrls OR "+
				"oid IN (SELECT member FROM pg_auth_members WHERE roleid < 16384))", "Confirm each role, or revoke the right.")},
		{"public_schemas", "PUBLIC cannot create objects.", access,
			none("nspname", "pg_namespace, aclexplode(nspacl) WHERE grantee = 0 AND privilege_type = 'CREATE'", "Revoke CREATE on these schemas.",
				"format('REVOKE CREATE ON SCHEMA %I FROM PUBLIC', nspname)")},
		{"public_tables", "No table or view is open to PUBLIC.", access,
			none("format('%s.%I', relnamespace::regnamespace, relname)", "pg_class c WHERE oid >= 16384 AND relkind IN ('r', 'p', 'v', 'm', 'f') AND "+
				"(has_any_column_privilege('public', oid, 'SELECT, INSERT, UPDATE') OR has_table_privilege('public', oid, 'DELETE, TRUNCATE')) AND "+
				"NOT coalesce(reloptions && '{security_invoker=true,security_invoker=on}', false) AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = c.oid AND deptype = 'e')",
				"Grant these to named roles instead.", "format('REVOKE ALL ON %s.%I FROM PUBLIC', relnamespace::regnamespace, relname)")},
		{"definer_routines", "SECURITY DEFINER routines fix their search path.", access,
			none("format('%s.%I', pronamespace::regnamespace, proname)",
				"pg_proc WHERE prosecdef AND oid >= 16384 AND NOT EXISTS (SELECT FROM unnest(proconfig) c WHERE c LIKE 'search_path=%')",
				"Give each a path of schemas that only trusted roles can write to.",
				"format('ALTER ROUTINE %s SET search_path = %s, pg_temp', oid::regprocedure, pronamespace::regnamespace)")},
		{"row_security", "Tables that have policies enforce them.", access,
			none("format('%s.%I', relnamespace::regnamespace, relname)", "pg_class WHERE NOT relrowsecurity AND oid IN (SELECT polrelid FROM pg_policy)",
				"Enable row security on these tables.", "format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', oid::regclass)")},
	}
}

func loggingControls() []control {
	audit := func(pci string) references { return references{"logging", "5(2)", "164.312(b)", pci, "CC7.2"} }
	return []control{
		{"log_connections", "Logins are logged.", audit("10.2.1"), setting("log_connections", "on", nil)},
		{"log_disconnections", "The ends of sessions are logged.", audit("10.2.1"), setting("log_disconnections", "on", nil)},
		{"log_identity", "Log lines name the time, role, database and client.", audit("10.2.2"),
			setting("log_line_prefix", "%m [%p] %u@%d %h %a ", hasAll("%m", "%u", "%d", "%h"))},
		{"log_errors", "Warnings and errors are logged.", references{0: "logging"},
			setting("log_min_messages", "warning", func(level string) bool { return !oneOf("error", "log", "fatal", "panic")(level) })},
		{"log_file_mode", "Log files are not open to all users.", references{0: "logging", 3: "10.3.1"},
			setting("log_file_mode", "0600", oneOf("0600", "0640", "384", "416"))},
		{"debug_output", "Query trees are not written to the log.", references{0: "logging"},
			none("name", "pg_settings WHERE name LIKE 'debug_print%' AND reset_val = 'on'", "Turn these settings off.",
				`format(E'ALTER SYSTEM SET %s = off;\nSELECT pg_reload_conf()', name)`)},
		{"audit_changes", "Changes of definitions, roles and privileges are audited.", references{"logging", "5(2)", "164.312(b)", "10.2.1", "CC8.1"}, auditing("ddl", "role")},
		{"audit_access", "Reads and writes are audited too.", references{2: "164.312(b)", 3: "10.2.1"}, auditing("ddl", "role", "read", "write")},
		{"audit_chain", "Audit records go to the hash chain.", audit("10.3.2"), setting("pgaudit.log_destination", "log, table", hasAll("table"))},
		{"audit_integrity", "This node's audit chain verifies.", audit("10.3.4"), check{needs: "pgaudit", passes: oneOf("true"),
			evidence: "SELECT coalesce(problem, valid::text) FROM pgaudit.verify_chain()", remedy: "Compare the chain with its exported heads."}},
		{"audit_retention", "Audit records are kept for a year.", references{3: "10.5.1"}, setting("pgaudit.log_retention", "366d", between(365*24*60, 1<<31))},
		{"setting_overrides", "No role or database has its own logging or password settings.", audit("10.2.1"),
			none("concat_ws(' ', nullif(setrole, 0)::regrole, datname, c)", "pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) c "+
				"WHERE c ~* '^(pgaudit|credcheck|log_(dis)?connections|log_min_messages|password_encryption|idle_session_timeout)'",
				"Reset them with ALTER ROLE or ALTER DATABASE: the other lines show only what applies to the reporting session.", "")},
	}
}

func dataControls() []control {
	atRest := references{"settings", "32(1)(a)", "164.312(a)(2)(iv)", "3.5.1", "CC6.1"}
	recovery := references{"backup and replication", "32(1)(c)", "164.308(a)(7)", "12.10.1", "A1.2"}
	return []control{
		{"encryption_at_rest", "This node's data files are encrypted.", atRest, check{passes: oneOf("true"),
			evidence: "SELECT (enabled AND plaintext_files = 0)::text FROM pg_datapunk.encryption_status", remedy: "Start the node with an encryption key, and let it convert its files."}},
		{"encrypted_columns", "Columns that are labelled for encryption have their trigger.", atRest,
			none("(pg_identify_object(classoid, objoid, objsubid)).identity", "pg_seclabel WHERE provider = 'pgsodium' AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = objoid AND "+
				"tgenabled IN ('A', 'O') AND tgfoid = to_regproc('vault.seal_row'))", "Repeat the label, and update the rows that were written meanwhile.", "")},
		{"personal_data", "Columns that are tagged pii are masked or encrypted.", references{1: "25(1)", 2: "164.312(a)(1)", 3: "3.4.1", 4: "C1.1"},
			none("(pg_identify_object(classoid, objoid, objsubid)).identity", "pg_seclabel l WHERE provider = 'datapunk' AND objsubid > 0 AND label ~ '[=,] *pii *(,|$)' AND NOT EXISTS "+
				"(SELECT FROM pg_seclabel WHERE objoid = l.objoid AND objsubid = l.objsubid AND provider IN ('anon', 'pgsodium') AND label !~* '^ *NOT')",
				"Label them for anon or pgsodium. datapunk.classify finds columns that lack the tag.", "")},
		{"stored_credentials", "User mappings take their credentials from the vault.", references{1: "32(1)(a)", 2: "164.312(d)", 3: "8.6.2", 4: "CC6.1"},
			none("format('%s on %s', usename, srvname)", "pg_user_mappings, unnest(umoptions) o WHERE o ~ '^[a-z_]*(password|secret_access_key|client_secret|token|ssl_key|seed)=' AND o !~ '^[a-z_]*=vault:'",
				"Store each with vault.create_secret, and set the option to vault:NAME.", "")},
		{"archiving", "Commits are archived.", recovery, check{evidence: "SELECT state FROM pg_datapunk.archive_status", passes: oneOf("archiving"),
			remedy: "Set datapunk.archive to a directory or bucket."}},
		{"recent_backup", "The archive has a backup of the last seven days.", recovery, check{passes: oneOf("true"),
			evidence: "SELECT coalesce(last_backup > now() - interval '7 days', false)::text FROM pg_datapunk.archive_status", remedy: "Schedule CALL datapunk.backup()."}},
		{"durable_commits", "Commits wait for the disk.", references{1: "32(1)(b)", 2: "164.312(c)(1)", 4: "A1.2"},
			setting("synchronous_commit", "on", func(value string) bool { return value != "off" })},
		{"retention", "Personal data is kept no longer than it is needed.", references{1: "5(1)(e)", 3: "3.2.1", 4: "C1.2"},
			review("format('%s: %s', (pg_identify_object('pg_class'::regclass, relation, 0)).identity, drop_after)", "pg_datapunk.retention_policies",
				"Compare these policies with your schedule, and call datapunk.add_retention_policy for the other tables.")},
		{"extensions", "Only the extensions that are needed are installed.", references{0: "installation", 3: "2.2.4", 4: "CC6.8"},
			review("extname", "pg_extension", "Drop those that nothing uses.")},
		{"version", "The server has the latest security fixes.", references{0: "installation", 3: "6.3.3", 4: "CC7.1"},
			check{evidence: "SELECT version()", remedy: "Compare it with the latest release."}},
	}
}
