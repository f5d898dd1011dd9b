package datapunk

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/internal/sliceutil"
)

// workloadCheck is a row of datapunk.health that warns if it finds any problem.
type workloadCheck struct {
	name, fine, remedy string
	problems           func(ext.Session) ([]string, error)
}

// The ages at which open and prepared transactions are reported. Tests shorten them.
var maxTransactionAge, maxPreparedAge = time.Hour, 5 * time.Minute

var workloadChecks = []workloadCheck{
	{"slots", "no replication slot is lost or far behind",
		"Start the slot's consumer, or remove the slot with pg_drop_replication_slot(). The consumer of a lost slot needs a new snapshot.",
		func(s ext.Session) ([]string, error) {
			return texts(s, `SELECT slot_name || CASE WHEN wal_status = 'lost' THEN ' is lost' ELSE ' retains ' || pg_size_pretty(retained) END
				FROM pg_replication_slots, LATERAL (SELECT
					CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - restart_lsn) l (retained)
				WHERE wal_status = 'lost' OR retained > least(pg_size_bytes('1GB'), safe_wal_size) ORDER BY retained DESC`)
		}},
	{"connections", "under 80% of max_connections",
		"End idle sessions, use a connection pool, or raise max_connections.",
		func(s ext.Session) ([]string, error) {
			return texts(s, `SELECT format('%s of %s are in use', used, most)
				FROM (SELECT count(*), current_setting('max_connections')::int FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid IN (SELECT pg_stat_get_backend_idset())) c (used, most)
				WHERE used >= least(0.8 * most, most - current_setting('superuser_reserved_connections')::int)`)
		}},
	{"transactions", "none has been open for an hour",
		"An old transaction holds locks and delays garbage collection. End it with pg_terminate_backend(), or set transaction_timeout.",
		func(s ext.Session) ([]string, error) {
			return texts(s, `SELECT format('session %s has been in a transaction for %s', pid, date_trunc('second', clock_timestamp() - xact_start))
				FROM pg_stat_activity WHERE xact_start < clock_timestamp() - $1 AND pid <> pg_backend_pid() ORDER BY xact_start`, maxTransactionAge)
		}},
	{"prepared transactions", "none has waited for 5 minutes",
		"Check the transaction manager, then run COMMIT PREPARED or ROLLBACK PREPARED in that database.",
		func(s ext.Session) ([]string, error) {
			return texts(s, `SELECT format('%L in database %I has waited for %s', gid, database, date_trunc('second', clock_timestamp() - prepared))
				FROM pg_prepared_xacts WHERE prepared < clock_timestamp() - $1 ORDER BY prepared`, maxPreparedAge)
		}},
	{"subscriptions", "none is failing on this node",
		"The server log has the error. Fix the connection or the conflicting row, and enable the subscription if it is disabled.",
		func(s ext.Session) ([]string, error) {
			return texts(s, `SELECT s.subname || CASE WHEN subenabled THEN ' is not replicating' ELSE ' is disabled after an error' END
				FROM pg_subscription s LEFT JOIN pg_stat_subscription_stats e ON e.subid = s.oid
				WHERE NOT pg_is_in_recovery() AND (subenabled OR subdisableonerr AND apply_error_count + sync_error_count > 0)
					AND NOT EXISTS (SELECT FROM pg_stat_subscription w WHERE w.subid = s.oid AND pid IS NOT NULL)
				UNION ALL SELECT subname || ' is starved by locks' FROM pg_stat_subscription JOIN pg_locks USING (pid)
				WHERE waitstart < clock_timestamp() - $1 ORDER BY 1`, maxBlocked)
		}},
}

func healthRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	rows, err := admin(s).Health()
	if len(rows) <= 1 { // an offline tool, or a broken disk for which other checks could wait
		return rows, err
	}
	for _, check := range workloadChecks {
		if !slices.ContainsFunc(rows, func(r ext.Row) bool { return r[0] == check.name }) {
			rows = append(rows, check.run(s))
		}
	}
	objects, err := objectRows(s)
	if err != nil {
		return nil, err
	}
	rows = append(slices.DeleteFunc(rows, func(check ext.Row) bool {
		return check[1] == "ok" && slices.ContainsFunc(objects, func(r ext.Row) bool { return r[0] == check[0] })
	}), objects...)
	for _, row := range rows {
		if row[3] == "" {
			row[3] = "None needed."
		}
	}
	return rows, context.Cause(s.Context())
}

func (c workloadCheck) run(s ext.Session) ext.Row {
	const maxListed = 5
	var problems []string
	err := s.Try(func() (err error) {
		problems, err = c.problems(s)
		return err
	})
	switch {
	case err != nil:
		return ext.Row{c.name, "warning", "could not be checked: " + err.Error(), "Resolve the other problems, and check again."}
	case problems == nil:
		return ext.Row{c.name, "ok", c.fine, ""}
	case len(problems) > maxListed:
		problems = append(problems[:maxListed], fmt.Sprintf("and %d more", len(problems)-maxListed))
	}
	return ext.Row{c.name, "warning", strings.Join(problems, "; "), c.remedy}
}

// texts returns the first column of a query.
func texts(s ext.Session, sql string, args ...any) (list []string, err error) {
	rows, err := s.System(sql, args...)
	return sliceutil.Map(rows, func(r ext.Row) string { return r.Text(0) }), err
}

var scrubberMetrics = ext.MetricSet{
	Name: "datapunk_scrubber", Rows: func(s ext.Session) ([]ext.Row, error) { return admin(s).ScrubberMetrics() },
	Metrics: []ext.Metric{
		ext.Counter.Named("verified_total", "Copies that were found to equal their rows."),
		ext.Counter.Named("differed_total", "Copies that differed from their rows."),
		ext.Counter.Named("rebuilt_total", "Copies that were rebuilt for that reason."),
		ext.Gauge.Named("pending", "Copies that this node has not compared yet.")},
}
