package session

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/mask"
	"datapunk/catalog/visible"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/auth/login"
	"datapunk/server/command/explaincmd"
	"datapunk/server/extension/hooks"
	"datapunk/server/monitor/profile"
	"datapunk/server/monitor/tracer"
	"datapunk/server/resource/governor"
	"datapunk/server/session/message"
	"datapunk/server/session/resultcache"
	"datapunk/server/session/txnmode"
	"datapunk/sql/conceal"
)

// current caches the parsed values of the settings that every statement needs. It is rebuilt when any setting changes.
type current struct {
	sets              int
	statementTimeout  int64 // ms
	columnar          bool
	lockTimeout       int64
	idle              int64
	idleInTransaction int64
	txnTimeout        int64
	application       string
	conforming        bool          // standard_conforming_strings
	nullEquals        bool          // transform_null_equals
	options           kv.TxnOptions // for new transactions
	durability        kv.Durability // for commits
	workMem, hashMem  int64         // bytes
	limited           bool          // work_mem was set explicitly
	tempFiles         int64         // bytes; negative means no limit
	workers, gather   int64         // max_parallel_workers and max_parallel_workers_per_gather
	replica           bool          // session_replication_role
	unsecured         bool          // row_security is off
	unmasked          bool          // dynamic masking is off
	maskByDefault     bool
	conceals          bool // secrets may be concealed; see concealsSecrets
	ownCatalog        bool // datapunk.catalog_visibility is own
	custom            bool // plan_cache_mode forces custom plans
	logging           message.Logging
	activities        bool // track_activities
	querySize         int  // track_activity_query_size
	counts            bool // track_counts
	functions         int  // track_functions: 0 none, 1 those in procedural languages, 2 all
	noViews           bool // restrict_nonsystem_relation_kind has views
	stages            explaincmd.Stages
	hintTable         bool // hints are looked for in hint_plan.hints
	hooks             hooks.Set
	loadControl       int64 // the sessions above which it applies, or 0
	priority          string
	trace             tracer.Hook
	autoExplain       *explaincmd.Auto // nil if disabled
	resultCache       bool
	digest            *resultcache.Digest // of all settings; nil until it is needed
}

func (s *Session) current() *current {
	c := &s.settingsNow
	if c.sets == s.vars.Version()+1 {
		return c
	}
	*c = current{sets: s.vars.Version() + 1, statementTimeout: setting.StatementTimeout.In(s), columnar: setting.Columnar.In(s), lockTimeout: setting.LockTimeout.In(s),
		idle: setting.IdleSessionTimeout.In(s), idleInTransaction: setting.IdleInTransactionSessionTimeout.In(s), application: setting.ApplicationName.In(s),
		replica:    setting.SessionReplicationRole.In(s) == "replica",
		unsecured:  !setting.RowSecurity.In(s),
		custom:     setting.PlanCacheMode.In(s) == "force_custom_plan",
		conforming: setting.StandardConformingStrings.In(s),
		workMem:    setting.WorkMem.In(s) << 10, tempFiles: setting.TempFileLimit.In(s) << 10,
		workers: setting.MaxParallelWorkers.In(s), gather: setting.MaxParallelWorkersPerGather.In(s)}
	c.logging, c.stages = message.ReadLogging(s), explaincmd.ReadStages(s)
	c.activities, c.querySize, c.counts = setting.TrackActivities.In(s), int(setting.TrackActivityQuerySize.In(s))-1, setting.TrackCounts.In(s)
	c.txnTimeout = setting.TransactionTimeout.In(s)
	c.nullEquals = setting.TransformNullEquals.In(s)
	c.hintTable = setting.HintPlanEnableHintTable.In(s)
	c.resultCache = setting.ResultCache.In(s)
	c.unmasked, c.maskByDefault = s.Setting(mask.EnabledSetting) == "off", s.Setting(mask.ByDefaultSetting) == "on"
	c.ownCatalog = s.Setting(visible.Setting) == "own"
	conceals, _ := s.vars.Lookup(conceal.Setting)
	c.conceals = conceals == "on"
	c.priority = s.Setting(governor.Priority)
	c.loadControl, _ = strconv.ParseInt(s.Setting(governor.LoadControl), 10, 64)
	c.hooks = hooks.Wanted(&s.envs.hooks)
	if s.engine.Host != nil && (s.kind == login.ClientBackend || s.kind == login.BackgroundWorker) {
		c.trace = tracer.WantedHook(s)
	}
	if s.kind == login.ClientBackend {
		c.autoExplain = profile.AutoExplain(&s.envs.profile)
	}
	c.functions = slices.Index([]string{"none", "pl", "all"}, setting.TrackFunctions.In(s))
	c.noViews = strings.Contains(setting.RestrictNonsystemRelationKind.In(s), "view")
	c.hashMem = int64(float64(c.workMem) * max(setting.HashMemMultiplier.In(s), 1))
	_, c.limited = s.vars.Lookup(setting.WorkMem.Name())
	c.options, c.durability = txnmode.Defaults(s), txnmode.Durability(s)
	c.options.Past = s.past.Wanted(s)
	return c
}
