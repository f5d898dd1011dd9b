import { useMemo, useState } from "preact/hooks";
import type { Row } from "../api";
import { badge } from "../components/cells";
import { FollowerNotice } from "../components/follower";
import { periods, Tabs } from "../components/input";
import { Await, Card, Empty } from "../components/layout";
import { Plot } from "../components/plot";
import { List } from "../components/report";
import { bytes, milliseconds } from "../format";
import { useRows } from "../hooks";
import { zone } from "../state";

export interface Metric {
  title: string;
  /** Labels by the names in metric_history. */
  series: Record<string, string>;
  unit?: (value: number) => string;
}

export const workload: Metric[] = [
  { title: "Transactions per second", series: { commits_per_second: "commits", rollbacks_per_second: "rollbacks" } },
  { title: "Statement latency", series: { latency_p50_ms: "median", latency_p99_ms: "99th percentile" }, unit: milliseconds },
];

const metrics: Metric[] = [
  ...workload,
  { title: "Sessions", series: { sessions: "all", active_sessions: "active", waiting_sessions: "waiting" } },
  { title: "Rows per second", series: { rows_read_per_second: "read", rows_written_per_second: "written" } },
  { title: "CPU", series: { cpu_cores: "cores" } },
  { title: "Memory and disk", series: { memory_bytes: "memory", disk_used_bytes: "disk" }, unit: bytes },
];

type Sample = Row<"at" | "values">;

const samples = `WITH history AS (SELECT * FROM pg_datapunk.metric_history($1, 240))
  SELECT extract(epoch FROM at) * 1000 AS at, json_object_agg(name, value) AS "values"
  FROM history WHERE at >= (SELECT min(at) FROM history WHERE value IS NOT NULL) GROUP BY 1 ORDER BY 1`;

function MetricChart({ metric: { title, series, unit }, rows }: { metric: Metric; rows: Sample[] }) {
  const data = useMemo(() => {
    const points: Record<string, number | null>[] = rows.map((row) => JSON.parse(row.values));
    return {
      zone: zone.value,
      x: rows.map((row) => Number(row.at)),
      series: Object.entries(series).map(([name, label]) => ({ label, values: points.map((p) => p[name] ?? null) })),
    };
  }, [rows, series]);
  return (
    <Card title={title}>
      {rows.length ? <Plot data={data} label={title} xLabel="time" unit={unit} /> : <Empty>No sample has been taken yet.</Empty>}
    </Card>
  );
}

export function MetricCharts({ metrics }: { metrics: Metric[] }) {
  const [period, setPeriod] = useState("1 hour");
  return (
    <>
      <div class="row apart">
        <h2>This node over time</h2>
        <Tabs label="Period" value={period} options={periods} onChange={setPeriod} />
      </div>
      <Await value={useRows<keyof Sample>({ sql: samples, params: [period], mode: "node", every: 10 })}>
        {(rows) => (
          <div class="panels">
            {metrics.map((metric) => (
              <MetricChart key={metric.title} metric={metric} rows={rows} />
            ))}
          </div>
        )}
      </Await>
    </>
  );
}

/** What is no fault of the node, so that datapunk.health does not have it. $1 says whether the database has tables. */
export const findings = `SELECT 'warning' AS state, 'backups' AS name, 'There is no backup, so a lost disk loses all data.' AS detail,
    'Set an archive, or make a backup.' AS remedy FROM pg_datapunk.archive_status WHERE $1 AND last_backup IS NULL AND coalesce(target, '') = ''
  UNION ALL SELECT 'warning', 'locks', count(*) || ' of the sessions have waited for a lock for over 10 seconds.', 'End the session that blocks them.'
    FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query_start < now() - interval '10 s' HAVING count(*) > 0`;

export type Finding = "state" | "name" | "detail" | "remedy";

const checks = `SELECT name, state, detail, CASE WHEN state <> 'ok' THEN remedy END AS remedy FROM pg_datapunk.health
  WHERE state <> 'ok' OR $1 = 'All' ORDER BY state = 'ok', state, name`;

export function HealthPage() {
  const [shown, show] = useState("Problems");
  const own = useRows<Finding>({ sql: checks, params: [shown], mode: "node", every: 5 });
  // These need a leader, so the node's own checks do not wait for them.
  const more = useRows<Finding>({ sql: findings, params: ["true"], every: 5 });
  const all = [...(own.data ?? []), ...(more.data ?? [])].toSorted((a, b) => Number(a.state === "ok") - Number(b.state === "ok"));
  return (
    <>
      <FollowerNotice />
      <List<Finding>
        title="Checks"
        value={own.data?.length || (own.data && more.data) ? { data: all } : { error: own.error ?? (own.data && more.error) }}
        empty={<p>{badge("ok")} All checks pass.</p>}
        tools={<Tabs label="Checks shown" value={shown} options={["Problems", "All"]} onChange={show} />}
        columns={{ state: ["State", badge], name: "Check", detail: "Finding", remedy: "What to do" }}
      />
      <MetricCharts metrics={metrics} />
    </>
  );
}
