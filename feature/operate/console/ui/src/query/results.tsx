import { useMemo, useState } from "preact/hooks";
import { type ChartSpec, savedChart, suggestChart } from "../chart";
import { Grid } from "../components/grid";
import { Select, Tabs } from "../components/input";
import { Empty, Notice, Problem, Scroll } from "../components/layout";
import { download, toCSV, toJSON } from "../export";
import { counted, milliseconds, number } from "../format";
import { geometryColumns } from "../geometry";
import { useTask } from "../hooks";
import type { Result } from "../result";
import { zone } from "../state";
import { useStore } from "../store";
import { Chart, ChartControls } from "./chart";
import { errorOffset } from "./editor";
import { GeometryMap } from "./map";
import { Plan } from "./plan";
import { Profiles } from "./profile";
import { SaveButton } from "./saved";
import { active } from "./session";
import type { Execution } from "./tab";

function exporters(result: Result): Record<string, () => Blob | Promise<Blob>> {
  const rerun = (format: string) => () => active.value.exportFile(result.statement, format);
  return {
    ...(!result.omitted && { CSV: () => new Blob(toCSV(result)), JSON: () => new Blob(toJSON(result)) }),
    ...(result.tag?.startsWith("SELECT") && { XLSX: rerun("xlsx"), Parquet: rerun("parquet") }),
  };
}

function Rows({ result, chart }: { result: Result; chart?: string }) {
  const [tab, setTab] = useState(chart === "" || savedChart(chart ?? "", result) ? "Chart" : "Table");
  const [chosen, setSpec] = useState<ChartSpec>();
  const drawn = tab === "Chart" && !!result.tag;
  const spec = useMemo(
    () => (drawn ? (chosen ?? savedChart(chart ?? "", result) ?? suggestChart(result)) : undefined),
    [drawn, chosen, chart, result],
  );
  const geometries = useMemo(() => (result.tag ? geometryColumns(result) : []), [result, result.tag]);
  const profiled = tab === "Profile" && !!result.tag;
  const task = useTask();
  return (
    <>
      <div class="card-head">
        <Tabs label="View" value={tab} options={["Table", "Profile", "Chart", ...(geometries.length ? ["Map"] : [])]} onChange={setTab} />
        {result.tag && (
          <div class="row">
            <span class="muted">Export</span>
            {Object.entries(exporters(result)).map(([format, make]) => (
              <button
                key={format}
                type="button"
                disabled={task.busy}
                onClick={() => task.start(async () => download(`result.${format.toLowerCase()}`, await make()))}
              >
                {format}
              </button>
            ))}
            <SaveButton pin query={result.statement} chart={spec ? JSON.stringify(spec) : ""} />
          </div>
        )}
      </div>
      <Problem error={task.error} />
      <Omitted result={result} />
      {spec && <ChartControls result={result} spec={spec} onChange={setSpec} />}
      {spec && <Chart result={result} spec={spec} local={active.value.peculiar} />}
      {profiled && <Profiles result={result} />}
      {!spec &&
        !profiled &&
        (tab === "Map" && geometries.length ? <GeometryMap result={result} columns={geometries} /> : <Grid result={result} />)}
    </>
  );
}

export function Omitted({ result: { omitted } }: { result: Result }) {
  const message = `The result is too large for the browser: its last ${number(omitted ?? 0)} rows are left out.`;
  return omitted ? <Notice message={{ severity: "WARNING", message, hint: "Aggregate it in SQL, or use datapunk export." }} /> : null;
}

function summary(execution: Execution, result?: Result): string {
  const rows = result?.columns.length ? counted(result.rows.length, "row") : undefined;
  if (execution.duration === undefined) return `Running… ${rows ?? ""}`;
  if (!execution.error) return `${rows ?? "Done"} in ${milliseconds(execution.duration)}`;
  const offset = errorOffset(execution);
  const succeeded = execution.results.filter((r) => r.tag).length;
  const line = offset === undefined ? "" : ` at line ${active.value.draft.value.slice(0, offset).split("\n").length}`;
  return `Failed${line}${succeeded ? `, after ${counted(succeeded, "successful statement")}` : ""}`;
}

export function Results({ execution }: { execution: Execution }) {
  const { command, notices, error } = execution;
  const results = execution.results.filter((r) => r.tag || !error);
  const labels = results.map((r, i) => `${i + 1}: ${r.tag ?? "running"}`);
  const [chosen, choose] = useState<number>();
  const index = chosen ?? results.findLastIndex((r) => r.columns.length);
  const result = results.at(index);
  const current = useStore(zone);
  const plan = command.explain && result?.rows[0]?.[0];
  if (plan) return <Plan json={plan} />;
  return (
    <>
      <Problem error={error} />
      {notices.length > 0 && (
        <div class="notices">
          <Scroll label="Notices">
            {notices.map((n, i) => (
              <Notice key={i} message={n} />
            ))}
          </Scroll>
        </div>
      )}
      {result?.columns.length ? <Rows key={index} result={result} chart={command.chart} /> : <Empty>{result?.tag}</Empty>}
      <div class="foot">
        <output aria-busy={execution.duration === undefined}>{summary(execution, result)}</output>
        {result?.zone && result.zone.name !== current.name && result.columns.length > 0 && (
          <span class="badge warn">This result is in {result.zone.name}</span>
        )}
        {results.length > 1 && (
          <Select label="Statement" value={labels.at(index) ?? ""} options={labels} onChange={(label) => choose(labels.indexOf(label))} />
        )}
      </div>
    </>
  );
}
