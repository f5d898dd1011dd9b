import { number, progress } from "../components/cells";
import { Report } from "../components/report";
import { ObjectActions } from "../object/actions";
import { CreateButton } from "../object/create";
import { stateWithWarnings, warningsOf } from "../object/warnings";
import { Pipeline, pipelineLink, pipelineOf } from "../pipeline/detail";
import { Setup } from "../pipeline/setup";

const pipelines = `SELECT name, concat(source, ' → ', target) AS route, state, records_read, records_loaded, rows_rejected, records_filtered,
    round(rows_per_second) AS rate, lag || ' ' || CASE lag WHEN 1 THEN rtrim(lag_unit, 's') ELSE lag_unit END AS lag, CASE state WHEN 'failing' THEN last_error END AS error,
    CASE WHEN state <> 'running' THEN NULL WHEN lag = 0 THEN 1 WHEN lag_unit = 'records' THEN rows_loaded::float8 / (rows_loaded + lag)
      WHEN lag > 0 THEN -1 END AS done, warnings
  FROM pg_datapunk.pipelines ${warningsOf("pipeline")} ORDER BY name`;

export function PipelinesPage({ argument }: { argument: string }) {
  if (argument === "new") return <Setup />;
  if (argument) return <Pipeline name={pipelineOf(argument)} />;
  return (
    <Report
      title="Pipelines"
      sql={pipelines}
      every={2}
      tools={<CreateButton kind="pipeline" />}
      actions={({ name, state }) => <ObjectActions kind="pipeline" name={name} state={state} />}
      empty="No pipelines. A pipeline loads a folder, a bucket, a Kafka topic or another database continuously."
      columns={{
        name: ["Name", (name) => <a href={pipelineLink(name)}>{name}</a>],
        route: "Source and target",
        state: ["State", stateWithWarnings],
        error: null,
        warnings: null,
        done: ["Progress", progress],
        lag: ["Lag", (lag) => lag && <span class="nowrap">{lag}</span>],
        records_read: ["Read", number],
        records_loaded: ["Loaded", number],
        rows_rejected: ["Rejected", number],
        records_filtered: ["Filtered", number],
        rate: ["Rows/s", number],
      }}
    />
  );
}
