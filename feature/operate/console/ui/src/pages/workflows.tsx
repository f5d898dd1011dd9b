import { graphlib, layout } from "@dagrejs/dagre";
import { useMemo } from "preact/hooks";
import type { Row } from "../api";
import { badge, code, milliseconds, number, time } from "../components/cells";
import { Action } from "../components/form";
import { Await, Card, Scroll } from "../components/layout";
import { List, Report } from "../components/report";
import { useRows } from "../hooks";
import { ObjectActions } from "../object/actions";
import { CreateButton } from "../object/create";
import { builtin } from "../sql";

const [boxWidth, boxHeight] = [180, 70];
const duration = "1000 * extract(epoch FROM coalesce(ended, now()) - started) AS duration";
const steps = `SELECT step, state, to_json(after) AS after, CASE WHEN items > 1 THEN done || ' of ' || items END AS items, failures, ${duration}, error,
  left(pg_datapunk.workflow_output(run, step)::text, 10000) AS output FROM pg_datapunk.workflow_steps WHERE run = $1`;

type Step = Row<"step" | "state" | "after" | "items" | "failures" | "duration" | "error" | "output">;

function arrange(rows: Step[]) {
  const graph = new graphlib.Graph().setGraph({ rankdir: "LR", nodesep: 24, ranksep: 50, marginx: 20, marginy: 20 });
  const boxes = rows.map((row) => ({ row, x: 0, y: 0, width: boxWidth, height: boxHeight }));
  const edges: { points: { x: number; y: number }[] }[] = [];
  for (const box of boxes) {
    graph.setNode(`step ${box.row.step}`, box);
    for (const before of JSON.parse(box.row.after) as string[]) {
      edges.push({ points: [] });
      graph.setEdge(`step ${before}`, `step ${box.row.step}`, edges.at(-1));
    }
  }
  layout(graph);
  const { width = 0, height = 0 } = graph.graph();
  return { width, height, boxes, paths: edges.map(({ points }) => `M${points.map(({ x, y }) => `${x},${y}`).join(" ")}`) };
}

function Drawing({ rows }: { rows: Step[] }) {
  const { width, height, boxes, paths } = useMemo(() => arrange(rows), [rows]);
  return (
    <Scroll label="Graph of the run">
      <div class="diagram">
        <svg width={width} height={height} aria-hidden="true">
          <marker id="arrow" markerWidth="7" markerHeight="7" refX="6" refY="3.5" orient="auto">
            <path d="M1,0.5 6,3.5 1,6.5" />
          </marker>
          {paths.map((path) => (
            <path key={path} d={path} stroke-width="1.5" marker-end="url(#arrow)" />
          ))}
        </svg>
        {boxes.map(({ row, x, y }) => (
          <div
            key={row.step}
            class="entity step"
            title={row.error || row.step}
            style={{ left: `${x - boxWidth / 2}px`, top: `${y - boxHeight / 2}px`, width: `${boxWidth}px`, height: `${boxHeight}px` }}
          >
            <div>
              <strong>{row.step}</strong>
            </div>
            <div>
              {badge(row.state)}
              <span class="muted">{row.items || milliseconds(row.duration)}</span>
            </div>
          </div>
        ))}
      </div>
    </Scroll>
  );
}

/** Lists the latest runs, or only the one with an ID. */
function Runs({ only }: { only: string }) {
  return (
    <Report
      title={only ? `Run ${only}` : "Runs"}
      empty="No run is recorded."
      every={3}
      sql={`SELECT run, workflow, state, started, ${duration}, error FROM pg_datapunk.workflow_runs WHERE $1 IN ('', run::text) ORDER BY run DESC LIMIT 2000`}
      params={[only]}
      columns={{
        run: ["Run", (run) => <a href={`#/workflows/${run}`}>Run {run}</a>],
        workflow: "Workflow",
        state: ["State", badge],
        started: ["Started", time],
        duration: ["Duration", milliseconds],
        error: "Error",
      }}
      actions={({ run, state }) =>
        state === "running" ? (
          <Action label="Stop" kind="danger" sql={() => `SELECT ${builtin("cancel_workflow_run", { run })}`} />
        ) : (
          state !== "succeeded" && <Action label="Retry" sql={() => `SELECT ${builtin("retry_workflow_run", { run })}`} />
        )
      }
    />
  );
}

function Run({ run }: { run: string }) {
  const loaded = useRows<keyof Step>({ sql: steps, params: [run], mode: "catalog", every: 2 });
  return (
    <>
      <Runs only={run} />
      <Card title="Graph">
        <Await value={loaded}>{(rows) => rows.length > 0 && <Drawing rows={rows} />}</Await>
      </Card>
      <List
        title="Steps"
        empty="No step is recorded."
        value={loaded}
        columns={{
          step: "Step",
          state: ["State", badge],
          after: null,
          items: "Items",
          duration: ["Duration", milliseconds],
          failures: ["Failed attempts", number],
          output: ["Output", code],
          error: "Last error",
        }}
      />
    </>
  );
}

export function WorkflowsPage({ argument }: { argument: string }) {
  if (argument) return <Run key={argument} run={argument} />;
  return (
    <>
      <Report
        title="Definitions"
        empty="You have no workflows in this database. Create one, and then add its steps."
        tools={<CreateButton kind="workflow" />}
        sql={`SELECT name, state, owner, next_run, (SELECT string_agg(step->>'name', ', ') FROM jsonb_array_elements(steps) step) AS steps
          FROM pg_datapunk.workflows ORDER BY name`}
        columns={{ name: "Name", state: ["State", badge], owner: "Owner", next_run: ["Next run", time], steps: "Steps" }}
        actions={({ name, state }) => (
          <>
            <Action
              label="Start"
              fields={{ input: { label: "Input", type: "lines", placeholder: "JSON" } }}
              sql={({ input }) => `SELECT ${builtin("start_workflow", { name, input })}`}
            />
            <ObjectActions kind="workflow" name={name} state={state} />
          </>
        )}
      />
      <Runs only="" />
    </>
  );
}
