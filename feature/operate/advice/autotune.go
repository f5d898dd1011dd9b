package advice

import (
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/types"
)

var autotune = ext.BuiltinFunction{OID: 15824, Name: "autotune", Grantee: ext.Superusers, Impl: ext.SetFunction(settingRows),
	Comment: "Advises settings from this node's counters and the caller's current values. It changes nothing.",
	Columns: []ext.Column{
		{Name: "setting", Type: types.Text, Comment: "The setting's name."},
		{Name: "now", Type: types.Text, Comment: "Its value."},
		{Name: "advised", Type: types.Text, Comment: "A better one."},
		{Name: "evidence", Type: types.Text, Comment: "What was observed."},
		{Name: "statement", Type: types.Text, Comment: "The ALTER SYSTEM that applies it after pg_reload_conf()."},
	}}

// rules are queries that return a setting, its advised value and the evidence. They may read node, with sizes in bytes.
var rules = []string{
	`SELECT 'datapunk.memory', (machine >> 21) || 'MB', format('the machine or its control group has only %s', pg_size_pretty(machine))
	FROM node WHERE machine >= 512 << 20 AND memory > 0.9 * machine`,

	`SELECT 'datapunk.memory', (least(2 * memory, machine / 2) >> 20) || 'MB',
		format('statements wrote %s of temporary files, and the machine has %s', pg_size_pretty(spilled), pg_size_pretty(machine))
	FROM node, (SELECT sum(temp_bytes) FROM pg_stat_database) t (spilled)
	WHERE spilled > memory AND memory < machine / 3 AND (SELECT source = 'default' FROM pg_settings WHERE name = 'work_mem')`,

	`SELECT 'work_mem', 'DEFAULT', format('statements wrote %s temporary files of %s in all; by default, an operator may use free memory',
		sum(temp_files), pg_size_pretty(sum(temp_bytes)))
	FROM pg_stat_database HAVING sum(temp_bytes) > 10 * pg_size_bytes(current_setting('work_mem'))
		AND (SELECT source <> 'default' AND setting::int8 << 10 < memory / 16 FROM pg_settings, node WHERE name = 'work_mem')`,

	`WITH curve AS (SELECT c.* FROM pg_datapunk.miss_ratio_curve() c, node WHERE capacity_bytes <= memory / 3),
		present AS (SELECT max(hit_ratio) AS ratio FROM curve
			WHERE capacity_bytes <= 1.1 * (SELECT capacity_bytes FROM pg_datapunk.cache_stats WHERE cache = 'row'))
	SELECT 'datapunk.row_cache_size', (capacity_bytes >> 10) || 'kB',
		format('the last %s lookups would have hit in %s %% instead of %s %%', lookups, round(100 * hit_ratio), round(100 * ratio))
	FROM curve, present WHERE hit_ratio >= greatest(ratio + 0.05, (SELECT max(hit_ratio) - 0.02 FROM curve)) AND ratio IS NOT NULL
	ORDER BY capacity_bytes LIMIT 1`,

	`SELECT 'max_connections', least(2 * count(*) + 10, 262143), format('%s connections are open', count(*))
	FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid IN (SELECT pg_stat_get_backend_idset()) HAVING count(*) >= 0.8 * current_setting('max_connections')::int`,

	`SELECT name, wanted, format('%s processors are available', cores)
	FROM node, LATERAL (VALUES ('max_parallel_workers', cores), ('max_parallel_workers_per_gather', greatest(cores / 2, 2))) w (name, wanted)
	WHERE cores > 1 AND current_setting(name)::int < wanted`,

	`SELECT 'autovacuum', 'on', format('%s tables of this database have outdated statistics', count(*))
	FROM pg_stat_user_tables WHERE current_setting('autovacuum') = 'off' AND n_mod_since_analyze > 50 + 0.1 * n_live_tup HAVING count(*) > 0`,

	`SELECT 'idle_in_transaction_session_timeout', '5min', format('%s idle transactions hold their locks, the oldest since %s', count(*), min(state_change))
	FROM pg_stat_activity WHERE state = 'idle in transaction' AND state_change < now() - interval '5min'
	HAVING count(*) > 0 AND current_setting('idle_in_transaction_session_timeout') = '0'`,

	`SELECT name, 'on', 'the configuration file disables this kind of plan for all statements'
	FROM pg_settings WHERE name ~ '^enable_|^datapunk.columnar$' AND setting = 'off' AND boot_val = 'on' AND source = 'configuration file'`,
}

func settingRows(s ext.Session, _ ext.Row) (all []ext.Row, _ error) {
	cores, bytes := engine.MonitorOf(s.Host()).Machine()
	for _, rule := range rules {
		rows, err := s.System(`WITH node (cores, machine, memory) AS (SELECT $1, $2, pg_size_bytes(current_setting('datapunk.memory')))
			SELECT name, current_setting(name), advised::text, evidence,
				format(CASE advised::text WHEN 'DEFAULT' THEN 'ALTER SYSTEM RESET %s' ELSE 'ALTER SYSTEM SET %s = %L' END, name, advised)
			FROM (`+rule+`) rule (name, advised, evidence)`, cores, bytes)
		if err != nil {
			return nil, err
		}
		all = append(all, rows...)
	}
	return all, nil
}
