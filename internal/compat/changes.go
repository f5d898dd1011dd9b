package compat

// Names and printed definitions.
var (
	NewKeywords            = change(16, "`system_user` is reserved, and the words of SQL/JSON are keywords.")
	ViewColumnsUnqualified = change(16, "A printed query over a single relation does not qualify its columns.")
	NewSyntaxPrinted       = change(16, "Printed definitions use the newer syntax, such as `SYSTEM_USER` and `JSON_ARRAYAGG`.")
)

// Types and functions.
var (
	StrictDatetimeInput   = change(16, "Date and time input rejects `epoch` and `infinity` beside other fields, and the form `Y2001M02D04`.")
	StrictIntervalInput   = change(17, "Interval input accepts `ago` only at the end, and rejects a unit without a number.")
	StrictArrayInput      = change(17, "Array input rejects uneven nesting and malformed or overflowing bounds.")
	StrictXIDInput        = change(16, "Input of `xid`, `xid8` and `cid` rejects malformed numbers.")
	OctalOIDInput         = change(16, "An `oid` with a leading zero is octal.")
	NumericPowerScale     = change(16, "`power` of a `numeric` with an integer exponent chooses its scale as with other exponents.")
	CanonicalICULocales   = change(16, "ICU locales are stored as language tags, and checked according to `icu_validation_level`.")
	NewCollations         = change(16, "`unicode` and `pg_c_utf8` are collations of their own, and precede a user's of the same name.")
	BuiltinProvider       = change(17, "Catalogs show the locale provider `builtin` instead of the equivalent `libc` locale.")
	InfiniteAge           = change(17, "`age` of an infinite timestamp is an infinite interval.")
	IntervalOverflow      = change(17, "Timestamp subtraction, `make_interval` and the rounding of intervals report overflow.")
	ImmutableDateTrunc    = change(16, "`date_trunc` with a time zone argument is immutable.")
	SoftRegInput          = change(16, "`to_regclass` and related functions accept OIDs, and return null for malformed names.")
	MinimalHeadlineCovers = change(16, "`ts_headline` starts from the shortest passages that satisfy the query.")
	StrictRomanTemplates  = change(18, "`to_char` allows only `FM` beside `RN`, and prints any number that is too large for it as `#` signs.")
	JSONErrorDetails      = change(16, "A null key of a `json` object raises 22004, and errors of `.double()` name the value.")
	JSONPathZoneNames     = change(17, "The path method `.datetime()` reads zone abbreviations such as `Z`.")
)

// Roles and administration.
var (
	RestrictedCreateRole  = change(16, "`CREATEROLE` manages only the roles that it administers, and is granted ADMIN on those that it creates.")
	MembershipOptions     = change(16, "A membership keeps the `INHERIT` option of the moment when it was granted.")
	MembershipGrantors    = change(16, "Memberships are recorded for each grantor, and depend on the grantor's ADMIN option.")
	NewPredefinedRoles    = change(16, "`pg_roles` lists `pg_maintain`, `pg_create_subscription` and `pg_use_reserved_connections`.")
	MaintainPrivilege     = change(17, "`ALL` on a table includes `MAINTAIN`, and access control lists show it as `m`.")
	MaintenanceSearchPath = change(17, "Maintenance commands run functions with the search path `pg_catalog, pg_temp`.")
	SubscriptionOwners    = change(16, "New subscriptions apply changes as each table's owner, and need a password unless a superuser owns them.")
	ReindexUserTables     = change(16, "`REINDEX DATABASE` leaves out the system catalogs.")
	WALFileBoundary       = change(17, "`pg_walfile_name` returns the following segment for a location at a segment boundary.")
	ReindexEvents         = change(17, "`REINDEX` fires event triggers that have no tag filter.")
	NewExtensionVersions  = change(17, "Bundled extensions default to the versions of PostgreSQL 17.")
)

// Statements.
var (
	PartitionIdentity        = change(17, "Partitions share the identity columns of their parent.")
	GeneratedInheritance     = change(16, "A child's column must be generated exactly if its parent's is.")
	DomainNotNullConstraints = change(17, "A domain's `NOT NULL` is a named constraint in `pg_constraint`.")
	VirtualColumnKind        = change(18, "`attgenerated` is `v` for a virtual generated column, instead of `s`.")
	TemporalKeyKind          = change(18, "`contype` is `p` or `u` for a key `WITHOUT OVERLAPS`, instead of `x`.")
	PublishedGenerated       = change(18, "Publications can send stored generated columns, and must send those of a replica identity.")
	UnnamedBoundCursors      = change(16, "A bound cursor of PL/pgSQL gets a generated portal name.")
	DistinctPrimaryKeys      = change(16, "A primary key cannot use a `NULLS NOT DISTINCT` index.")
	ExclusiveOperatorLinks   = change(17, "`CREATE OPERATOR` rejects a commutator or negator that is already that of another operator.")
	NoFreezeInCopyTo         = change(17, "`COPY TO` rejects `FREEZE`.")
	TypeReferenceErrors      = change(17, "`%TYPE` in PL/pgSQL names the missing variable, relation or column instead of raising a syntax error.")
	NoViewsByRule            = change(16, "An `ON SELECT` rule cannot turn a table into a view.")
)

// Catalogs and settings.
var (
	NoResetOfTxnModes         = change(16, "`RESET` rejects `transaction_isolation`, `transaction_read_only`, `transaction_deferrable` and `seed`.")
	_                         = change(16, "`pg_settings` lists the settings of the level's version.")
	CheckpointerStats         = change(17, "Checkpoints are counted in `pg_stat_checkpointer`, and reset separately from `pg_stat_bgwriter`.")
	ResetAllOnNull            = change(17, "`pg_stat_reset_shared(NULL)` resets all targets.")
	MonitorCurrentLogfile     = change(17, "`pg_monitor` may execute `pg_current_logfile`.")
	SequenceKindError         = change(17, "Using another kind of relation as a sequence reports that kind.")
	PartitionedParameterError = change(16, "A storage parameter on a partitioned table raises 42809.")
	NoViewSelfDepends         = change(16, "`pg_depend` has no normal dependency of a view's rule on the view itself.")
	WaitEventNames            = change(17, "Wait events have their newer spelling, such as `WalSync` for `WALSync`.")
	AutoExplainParameters     = change(16, "`auto_explain` logs the values of parameters by default.")
)

// Changes of PostgreSQL 18.
var (
	TableNotNullConstraints  = change(18, "A column's `NOT NULL` is a named constraint in `pg_constraint`, which a child table cannot drop.")
	SessionZoneAbbreviations = change(18, "In date and time input, the abbreviations of the session's time zone precede the standard ones.")
	VacuumInheritance        = change(18, "`VACUUM` and `ANALYZE` of a table include its inheritance children.")
	CopyEndMarker            = change(18, "`COPY FROM` reads `\\.` in CSV as data, and rejects it within a line of text.")
	NoUnloggedPartitioned    = change(18, "A partitioned table cannot be unlogged.")
	TriggerQueuingRole       = change(18, "An `AFTER` trigger runs as the role that was current when its event was queued.")
	RestrictViolation        = change(18, "A foreign key's `RESTRICT` action raises 23001 instead of 23503.")
	DerivedForeignKeys       = change(18, "A foreign key's parts for partitions are named after it, and adopt a partition's equal `NOT VALID` key.")
	NoRulePrivilege          = change(18, "`has_table_privilege` rejects `RULE`.")
	MD5PasswordWarning       = change(18, "Setting an MD5 password warns, unless `md5_password_warnings` is off.")
	ExplainDefaults          = change(18, "`EXPLAIN ANALYZE` implies `BUFFERS`, and shows row counts with two decimals.")
	ParallelStreaming        = change(18, "New subscriptions default to `streaming = parallel`.")
	SearchPathReported       = change(18, "Clients are told the value of `search_path`, and its changes.")
	ByteaCasts               = change(18, "`pg_cast` lists the casts between integers and `bytea`.")
	AutovacuumSignalRole     = change(18, "`pg_roles` lists `pg_signal_autovacuum_worker`.")
	NewDictionaries          = change(18, "The stemmers of eight languages and `unaccent` have newer rules: `added` becomes `add`, not `ad`.")
	ExtensionVersions18      = change(18, "Bundled extensions default to the versions of PostgreSQL 18.")
)
