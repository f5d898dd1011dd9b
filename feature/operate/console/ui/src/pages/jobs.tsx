import type { Row } from "../api";
import { Action } from "../components/action";
import { badge, bytes, code, number, progress, time } from "../components/cells";
import { Report } from "../components/report";
import { builtin } from "../sql";

const commands = `SELECT pid, command, relid::regclass AS relation, phase, coalesce(done::float8 / nullif(total, 0), -1) AS done FROM (
    SELECT pid, datname, relid, command, tuples_processed || ' rows', bytes_processed, bytes_total FROM pg_stat_progress_copy
    UNION ALL SELECT pid, datname, relid, command, phase, tuples_done, tuples_total FROM pg_stat_progress_create_index
    UNION ALL SELECT pid, datname, relid, 'VACUUM', phase, heap_blks_scanned, heap_blks_total FROM pg_stat_progress_vacuum
    UNION ALL SELECT pid, datname, relid, 'ANALYZE', phase, sample_blks_scanned, sample_blks_total FROM pg_stat_progress_analyze
  ) p (pid, datname, relid, command, phase, done, total) WHERE datname = current_database() ORDER BY pid`;

const pipelines = `SELECT name, concat(source, ' → ', target) AS route, state, records_read, records_loaded, rows_rejected, records_filtered,
    round(rows_per_second) AS rate, lag || ' ' || lag_unit AS lag, CASE state WHEN 'failing' THEN last_error END AS error,
    CASE WHEN state <> 'running' THEN NULL WHEN lag = 0 THEN 1 WHEN lag_unit = 'records' THEN rows_loaded::float8 / (rows_loaded + lag)
      WHEN lag > 0 THEN -1 END AS done
  FROM pg_datapunk.pipelines ORDER BY name`;

const tables = `SELECT pipeline, concat(source, ' → ', target) AS route, state, records_read, records_rejected
  FROM pg_datapunk.pipeline_tables ORDER BY 1, 2`;

const sinks = `SELECT name, concat(source, ' → ', url) AS route, state, rows_sent, lag_bytes, CASE state WHEN 'failing' THEN last_error END AS error
  FROM pg_datapunk.sinks WHERE name IS NOT NULL ORDER BY name`;

const jobs = `SELECT job_id, coalesce(name, job_id::text) AS name, extension, schedule, state, next_run, last_outcome,
    coalesce(paused_because, last_message) AS message,
    CASE state WHEN 'running' THEN coalesce(progress_done::float8 / nullif(progress_total, 0), -1) END AS done
  FROM pg_datapunk.jobs WHERE datname = current_database() AND schedule IS DISTINCT FROM 'continuous' ORDER BY extension, name`;

export const pauseOrResume =
  (kind: string) =>
  ({ name, state }: Row<"name" | "state">) => {
    const verb = state === "paused" ? "Resume" : "Pause";
    return <Action label={verb} sql={() => `SELECT ${builtin(`${verb.toLowerCase()}_${kind}`, { name })}`} />;
  };

function runOrCancel({ job_id, extension, state }: Row<"job_id" | "extension" | "state">) {
  const [label, procedure] = state === "running" ? ["Stop", "cancel_job"] : ["Run now", "run_job"];
  return <Action label={label} sql={() => `CALL ${builtin(procedure, { job_id, extension })}`} />;
}

const stateWithError = (state: string, { error }: Row<"error">) => (
  <>
    {badge(state)} {code(error)}
  </>
);

export function JobsPage() {
  return (
    <>
      <Report
        title="Pipelines"
        sql={pipelines}
        every={2}
        actions={pauseOrResume("pipeline")}
        empty="No pipelines. datapunk.create_pipeline loads files or a stream continuously."
        columns={{
          name: "Name",
          route: "Source and target",
          state: ["State", stateWithError],
          error: null,
          done: ["Progress", progress],
          lag: "Lag",
          records_read: ["Read", number],
          records_loaded: ["Loaded", number],
          rows_rejected: ["Rejected", number],
          records_filtered: ["Filtered", number],
          rate: ["Rows/s", number],
        }}
      />
      <Report
        title="Followed tables"
        sql={tables}
        every={5}
        empty="None. datapunk.create_schema_pipeline follows the tables of another database."
        columns={{
          pipeline: "Pipeline",
          route: "Source and target",
          state: "State",
          records_read: ["Read", number],
          records_rejected: ["Rejected", number],
        }}
      />
      <Report
        title="Scheduled jobs"
        sql={jobs}
        every={2}
        actions={runOrCancel}
        empty="No jobs. The extension pg_cron runs SQL on a schedule."
        columns={{
          job_id: null,
          name: "Name",
          extension: "Kind",
          schedule: ["Schedule", code],
          state: ["State", badge],
          done: ["Progress", progress],
          next_run: ["Next run", time],
          last_outcome: ["Last run", badge],
          message: "Message",
        }}
      />
      <Report
        title="Sinks"
        sql={sinks}
        every={2}
        actions={pauseOrResume("sink")}
        empty="No sinks. datapunk.create_sink sends a table's changes to Kafka, a webhook or S3."
        columns={{
          name: "Name",
          route: "Source and destination",
          state: ["State", stateWithError],
          error: null,
          rows_sent: ["Sent", number],
          lag_bytes: ["Lag", bytes],
        }}
      />
      <Report
        title="Running commands"
        sql={commands}
        every={2}
        empty="No COPY, index build, VACUUM or ANALYZE is running."
        columns={{ pid: "Session", command: "Command", relation: "Table", phase: "Phase", done: ["Progress", progress] }}
      />
    </>
  );
}
