import type { Row } from "../api";
import { badge, bytes, code, number, progress, time } from "../components/cells";
import { openDialog } from "../components/dialog";
import { Action, Form } from "../components/form";
import { Report } from "../components/report";
import { ObjectActions } from "../object/actions";
import { CreateButton } from "../object/create";
import { stateWithWarnings, warningsOf } from "../object/warnings";
import { builtin } from "../sql";

const commands = `SELECT pid, command, relid::regclass AS relation, phase, coalesce(done::float8 / nullif(total, 0), -1) AS done FROM (
    SELECT pid, datname, relid, command, tuples_processed || ' rows', bytes_processed, bytes_total FROM pg_stat_progress_copy
    UNION ALL SELECT pid, datname, relid, command, phase, tuples_done, tuples_total FROM pg_stat_progress_create_index
    UNION ALL SELECT pid, datname, relid, 'VACUUM', phase, heap_blks_scanned, heap_blks_total FROM pg_stat_progress_vacuum
    UNION ALL SELECT pid, datname, relid, 'ANALYZE', phase, sample_blks_scanned, sample_blks_total FROM pg_stat_progress_analyze
  ) p (pid, datname, relid, command, phase, done, total) WHERE datname = current_database() ORDER BY pid`;

const sinks = `SELECT name, concat(source, ' → ', url) AS route, state, rows_sent, lag_bytes, CASE state WHEN 'failing' THEN last_error END AS error,
    warnings, diverged, warnings::text ~ 'has rejected events' AS rejected
  FROM pg_datapunk.sinks ${warningsOf("sink")} WHERE name IS NOT NULL ORDER BY name`;

const jobs = `SELECT job_id, coalesce(j.name, job_id::text) AS name, extension, coalesce(kind, extension) AS kind, schedule, j.state, next_run,
    last_outcome, coalesce(paused_because, last_message) AS message, o.name AS object, o.state AS object_state,
    CASE j.state WHEN 'running' THEN coalesce(progress_done::float8 / nullif(progress_total, 0), -1) END AS done
  FROM pg_datapunk.jobs j LEFT JOIN (SELECT * FROM pg_datapunk.objects JOIN pg_datapunk.object_kinds USING (kind)) o USING (extension, job_id)
  WHERE datname = current_database() AND schedule IS DISTINCT FROM 'continuous' ORDER BY 4, 2`;

function runOrCancel({ job_id, extension, state }: Row<"job_id" | "extension" | "state">) {
  const [label, procedure] = state === "running" ? ["Stop", "cancel_job"] : ["Run now", "run_job"];
  return <Action label={label} sql={() => `CALL ${builtin(procedure, { job_id, extension })}`} />;
}

function RejectedEvents({ name }: Row<"name">) {
  return (
    <div class="stack">
      <Report
        title="Latest events"
        sql="SELECT logged_at, operation, key, col, msg FROM pg_datapunk.sink_errors WHERE sink = $1 ORDER BY lsn DESC LIMIT 500"
        params={[name]}
        empty="Only the sink's owner sees them."
        columns={{ logged_at: ["Time", time], operation: "Operation", key: ["Key", code], col: "Column", msg: "Cause" }}
      />
      <Form
        label="Clear"
        kind="danger"
        about="Clearing sends nothing. Correct a row, and that update is sent."
        sql={() => `SELECT ${builtin("clear_sink_errors", { name })}`}
      />
    </div>
  );
}

function sinkActions({ name, state, diverged, rejected }: Row<"name" | "state" | "diverged" | "rejected">) {
  const call = (routine: string) => () => `SELECT ${builtin(routine, { name })}`;
  return (
    <>
      {rejected === "t" && (
        <button type="button" onClick={() => openDialog(`Rejected events of ${name}`, <RejectedEvents name={name} />)}>
          Rejected events
        </button>
      )}
      {diverged && (
        <>
          <Action
            label="Resync"
            kind="danger"
            title={`Resync sink ${name}`}
            about={`The receiver may differ, since ${diverged}. This truncates it, and sends all rows again.`}
            sql={call("resync_sink")}
          />
          <Action
            label="Accept"
            title={`Accept the receiver of ${name}`}
            about="The receiver stays as it is, as suits an archive, and the warning ends."
            sql={call("accept_sink_divergence")}
          />
        </>
      )}
      <ObjectActions kind="sink" name={name} state={state} />
    </>
  );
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
        actions={sinkActions}
        empty="No sinks. A sink sends a table's changes to Kafka, a webhook or S3."
        columns={{
          name: "Name",
          route: "Source and destination",
          state: ["State", stateWithWarnings],
          error: null,
          warnings: null,
          diverged: null,
          rejected: null,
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
