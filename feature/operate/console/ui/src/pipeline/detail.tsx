import type { Row } from "../api";
import { badge, flag, number, time } from "../components/cells";
import { openDialog } from "../components/dialog";
import { Await, Card, Empty, Notice, Tiles } from "../components/layout";
import { Report } from "../components/report";
import { useRows } from "../hooks";
import { ObjectActions } from "../object/actions";
import { RoutineForm } from "../object/form";
import { stateBadge, Warnings, warningsOf } from "../object/warnings";
import { Rejected } from "./rejected";

export const pipelineLink = (name: string) => `#/pipelines/${new URLSearchParams({ name })}`;
/** The inverse of pipelineLink, for the page's argument. */
export const pipelineOf = (argument: string) => new URLSearchParams(argument).get("name") ?? "";

// Reading a table can run its owner's code, such as a row policy.
const pipeline = `SELECT p.owner, source, target, target::oid AS oid, state, records_read, records_loaded, rows_rejected, records_filtered,
    lag || ' ' || CASE lag WHEN 1 THEN rtrim(lag_unit, 's') ELSE lag_unit END AS lag, round(rows_per_second) AS rate, last_commit, last_error, last_error_at, error_table,
    definition->>'transform' AS transform, rolsuper OR rolname = current_user AS trusted,
    (SELECT paused_because FROM pg_datapunk.jobs j WHERE extension = 'datapunk_pipeline' AND datname = current_database() AND j.name = p.name) AS reason, warnings
  FROM pg_datapunk.pipelines p ${warningsOf("pipeline")}
    LEFT JOIN pg_class c ON c.oid = error_table LEFT JOIN pg_roles r ON r.oid = relowner WHERE name = $1`;

type Found = Row<
  | "owner"
  | "source"
  | "target"
  | "oid"
  | "state"
  | `records_${"read" | "loaded" | "filtered"}`
  | "rows_rejected"
  | "lag"
  | "rate"
  | `last_${"commit" | "error" | "error_at"}`
  | "error_table"
  | "transform"
  | "trusted"
  | "reason"
  | "warnings"
>;

const counts = {
  records_read: ["Read", number],
  records_loaded: ["Loaded", number],
  records_rejected: ["Rejected", number],
  records_filtered: ["Filtered", number],
} satisfies Record<string, [string, typeof number]>;

function Sources({ name, source }: Row<"name" | "source">) {
  const files = source.replace(/"[^"]*"/g, "").includes("/");
  const columns = Object.keys(counts).join(", ");
  return files ? (
    <Report
      title="Files"
      about="The 1,000 that were loaded last."
      sql={`SELECT path, loaded_at, done, ${columns} FROM pg_datapunk.pipeline_files WHERE pipeline = $1 ORDER BY loaded_at DESC LIMIT 1000`}
      params={[name]}
      every={5}
      empty="No file has been read yet."
      columns={{ path: "File", loaded_at: ["Loaded at", time], done: ["Complete", flag], ...counts }}
    />
  ) : (
    <Report
      title="Followed tables"
      sql={`SELECT concat(source, ' → ', target) AS route, state, diverged, ${columns} FROM pg_datapunk.pipeline_tables WHERE pipeline = $1 ORDER BY 1`}
      params={[name]}
      every={5}
      empty="It follows no table of a broker or another database."
      columns={{
        route: "Source and target",
        state: [
          "State",
          (state, { diverged }) =>
            diverged
              ? [
                  <span key="" class="badge warn">
                    diverged
                  </span>,
                  ` ${state}; ${diverged}`,
                ]
              : badge(state),
        ],
        diverged: null,
        ...counts,
      }}
    />
  );
}

function Summary({ name, found }: { name: string; found: Found }) {
  const { state, last_error } = found;
  const alter = <RoutineForm routine={{ name: "alter_pipeline" }} given={{ name }} label="Change" about="Empty fields stay as they are." />;
  return (
    <Card
      title={name}
      about={
        <>
          {found.source} → <a href={`#/tables/${found.oid}`}>{found.target}</a>, as {found.owner}
          {found.last_commit && <>. Last load: {time(found.last_commit)}</>}
        </>
      }
      tools={
        <>
          {stateBadge(state, !!found.warnings)}
          <button type="button" onClick={() => openDialog(`Change pipeline ${name}`, alter)}>
            Change
          </button>
          <ObjectActions kind="pipeline" name={name} state={state} onDrop={() => location.assign("#/pipelines")} />
        </>
      }
    >
      {state === "failing" && <Notice failed message={{ message: last_error, hint: "It is retried at least every 30 seconds." }} />}
      <Warnings warnings={found.warnings} />
      {state === "paused" && found.reason && <Notice message={{ message: `It does not run: ${found.reason}.` }} />}
      {state !== "failing" && last_error && (
        <p class="padded muted">
          Last error, {time(found.last_error_at)}: {last_error}
        </p>
      )}
      {found.transform && <pre class="transform">{found.transform}</pre>}
    </Card>
  );
}

export function Pipeline({ name }: { name: string }) {
  return (
    <Await value={useRows<keyof Found>({ sql: pipeline, params: [name], every: 2 })}>
      {([found]) =>
        found ? (
          <>
            <Summary name={name} found={found} />
            <div class="ledger">
              <Tiles
                values={{
                  "Records read": number(found.records_read),
                  Loaded: number(found.records_loaded),
                  Rejected: number(found.rows_rejected),
                  Filtered: number(found.records_filtered),
                  Lag: found.lag,
                  "Rows a second": number(found.rate),
                }}
              />
            </div>
            {found.error_table && <Rejected pipeline={name} table={found.error_table} trusted={found.trusted === "t"} />}
            <Sources name={name} source={found.source} />
          </>
        ) : (
          <Empty>
            You have no such pipeline in this database. <a href="#/pipelines">All pipelines</a>
          </Empty>
        )
      }
    </Await>
  );
}
