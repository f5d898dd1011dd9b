package session

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/kv"
)

// current are the settings that every statement looks at, read out of the map once for
// each time that any setting changes.
type current struct {
	sets              int
	statementTimeout  int64 // ms
	columnar          bool
	lockTimeout       int64
	idle              int64
	idleInTransaction int64
	application       string
	conforming        bool          // standard_conforming_strings
	options           kv.TxnOptions // of a transaction to begin
	workMem, hashMem  int64         // bytes
	limited           bool          // somebody has set work_mem
	tempFiles         int64         // bytes, below 0: no limit
	workers, gather   int64         // goroutines that may read for others: of all, and of one scan
	replica           bool          // session_replication_role
	unsecured         bool          // row_security is off
	custom            bool          // plan_cache_mode asks for a plan for each run
	logging           Logging
	activities        bool // track_activities
	querySize         int  // bytes of a statement that others see
	counts            bool // track_counts
	functions         int  // track_functions: 0 none, 1 those in procedural languages, 2 all
	noViews           bool // restrict_nonsystem_relation_kind has views
	stages            stages
	hintTable         bool // hints are looked for in hint_plan.hints
	metered           bool // pg_stat_statements counts statements
	meteredUtility    bool // and others than queries
}

func (s *Session) current() *current {
	c := &s.settingsNow
	if c.sets == s.sets+1 {
		return c
	}
	*c = current{sets: s.sets + 1, statementTimeout: s.integer("statement_timeout"), columnar: s.get("datapunk.columnar") == "on", lockTimeout: s.integer("lock_timeout"),
		idle: s.integer("idle_session_timeout"), idleInTransaction: s.integer("idle_in_transaction_session_timeout"), application: s.get("application_name"),
		replica:    s.get("session_replication_role") == "replica",
		unsecured:  s.get("row_security") == "off",
		custom:     s.get("plan_cache_mode") == "force_custom_plan",
		conforming: s.get("standard_conforming_strings") == "on",
		workMem:    s.integer("work_mem") << 10, tempFiles: s.integer("temp_file_limit") << 10,
		workers: s.integer("max_parallel_workers"), gather: s.integer("max_parallel_workers_per_gather")}
	c.logging, c.stages = s.loggingNow(), s.stagesNow()
	c.activities, c.querySize, c.counts = s.get("track_activities") == "on", int(s.integer("track_activity_query_size"))-1, s.get("track_counts") == "on"
	c.hintTable = s.get(hintPlan+".enable_hint_table") == "on"
	c.metered, c.meteredUtility = s.meteredNow()
	c.functions = slices.Index([]string{"none", "pl", "all"}, s.get("track_functions"))
	c.noViews = strings.Contains(s.get("restrict_nonsystem_relation_kind"), "view")
	multiplier, _ := strconv.ParseFloat(s.get("hash_mem_multiplier"), 64)
	c.hashMem = int64(float64(c.workMem) * max(multiplier, 1))
	_, c.limited = s.settings["work_mem"]
	switch s.get("default_transaction_isolation") {
	case "repeatable read":
		c.options.Isolation = kv.RepeatableRead
	case "serializable":
		c.options.Isolation = kv.Serializable
	default:
		c.options.Isolation = kv.ReadCommitted
	}
	c.options.ReadOnly, c.options.Deferrable = s.get("default_transaction_read_only") == "on", s.get("default_transaction_deferrable") == "on"
	c.options.Past = s.asOf()
	if after := s.get("deadlock_timeout"); after != "1000" { // by default it need not be so long here
		c.options.DeadlockAfter = s.integer("deadlock_timeout")
	}
	switch s.get("synchronous_commit") { // remote_write is on: a follower answers only once it has synced
	case "off":
		c.options.Durability = kv.Async
	case "local":
		c.options.Durability = kv.LocalSync
	case "remote_apply":
		c.options.Durability = kv.RemoteApply
	}
	return c
}
