import type { Row } from "../api";
import { Action } from "../components/action";
import { badge, bytes, number, progress, time } from "../components/cells";
import { Report } from "../components/report";
import { ObjectActions, stateWithError } from "../object/actions";
import { CreateButton } from "../object/create";
import { builtin } from "../sql";

const commands = `SELECT pid, command, relid::regclass AS relation, phase, coalesce(done::float8 / nullif(total, 0), -1) AS done FROM (
    SELECT pid, datname, relid, command, tuples_processed || ' rows', bytes_processed, bytes_total FROM pg_stat_progress_copy
    UNION ALL SELECT pid, datname, relid, command, phase, tuples_done, tuples_total FROM pg_stat_progress_create_index
    UNION ALL SELECT pid, datname, relid, 'VACUUM', phase, heap_blks_scanned, heap_blks_total FROM pg_stat_progress_vacuum
    UNION ALL SELECT pid, datname, relid, 'ANALYZE', phase, sample_blks_scanned, sample_blks_total FROM pg_stat_progress_analyze
  ) p (pid, datname, relid, command, phase, done, total) WHERE datname = current_database() ORDER BY pid`;

const sinks = `SELECT name, concat(source, ' → ', url) AS route, state, rows_sent, lag_bytes, CASE state WHEN 'failing' THEN last_error END AS error
  FROM pg_datapunk.sinks WHERE name IS NOT NULL ORDER BY name`;

const jobs = `SELECT job_id, coalesce(j.name, job_id::text) AS name, extension, coalesce(kind, extension) AS kind, schedule, j.state, next_run,
    last_outcome, coalesce(paused_because, last_message) AS message, o.name AS object, o.state AS object_state,
    CASE j.state WHEN 'running' THEN coalesce(progress_done::float8 / nullif(progress_total, 0), -1) END AS done
  FROM pg_datapunk.jobs j LEFT JOIN (SELECT * FROM pg_datapunk.objects JOIN pg_datapunk.object_kinds USING (kind)) o USING (extension, job_id)
  WHERE datname = current_database() AND schedule IS DISTINCT FROM 'continuous' ORDER BY 4, 2`;

function runOrCancel({ job_id, extension, state }: Row<"job_id" | "extension" | "state">) {
  const [label, procedure] = state === "running" ? ["Stop", "cancel_job"] : ["Run now", "run_job"];
  return <Action label={label} sql={() => `CALL ${builtin(procedure, { job_id, extension })}`} />;
}

export function JobsPage() {
  return (
    <>
      <Report
        title="Scheduled jobs"
        sql={jobs}
        every={2}
        tools={<CreateButton kind="cron job" />}
        actions={(job) => (
          <>
            {job.state !== "paused" && runOrCancel(job)}
            {job.object && <ObjectActions kind={job.kind} name={job.object} state={job.object_state} />}
          </>
        )}
        empty="No jobs. A cron job runs SQL on a schedule."
        columns={{
          job_id: null,
          name: "Name",
          kind: "Kind",
          extension: null,
          object: null,
          object_state: null,
          schedule: "Schedule",
          state: [
            "State",
            (state, { done }) => (
              <>
                {badge(state)} {progress(done)}
              </>
            ),
          ],
          done: null,
          next_run: ["Next run", time],
          last_outcome: [
            "Last run",
            (outcome, { message }) =>
              (outcome || message) && (
                <>
                  {badge(outcome)} {message}
                </>
              ),
          ],
          message: null,
        }}
      />
      <Report
        title="Sinks"
        sql={sinks}
        every={2}
        tools={<CreateButton kind="sink" />}
        actions={({ name, state }) => <ObjectActions kind="sink" name={name} state={state} />}
        empty="No sinks. A sink sends a table's changes to Kafka, a webhook or S3."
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
