import { useMemo } from "preact/hooks";
import { chartData, columnOf, figureValue, periodOf, type Source } from "../chart/data";
import { type ChartSpec, describe } from "../chart/spec";
import { groupNames, groupQuery } from "../chart/subquery";
import { Await, Empty } from "../components/layout";
import { Plot } from "../components/plot";
import { counted, number } from "../format";
import { useResult } from "../hooks";
import type { Result, Value } from "../result";
import { MapChart } from "./map";

export { ChartControls } from "../chart/controls";

interface ChartProps {
  result: Result;
  spec: ChartSpec;
  /** Those of the result's statement. */
  params?: Value[];
  /** The statement must not run again in a new session, so only the rows in the browser are drawn. */
  local?: boolean;
}

function Figure({ result, spec }: { result: Source; spec: ChartSpec }) {
  if (spec.aggregate !== "count" && !spec.y.length) return <Empty>Choose a column with numbers, or count the rows.</Empty>;
  const single = spec.aggregate === "none";
  const value = single ? (result.rows[0]?.[columnOf(result, spec.y[0])] ?? null) : figureValue(result, spec);
  // A text, or a number with more digits than JavaScript keeps, is shown as it is.
  const shown =
    value === null ? "–" : typeof value === "number" || /^-?(0|[1-9]\d{0,12})(\.\d+)?$/.test(value) ? number(Number(value)) : value;
  return (
    <>
      <p class="caption">
        {describe(spec)}
        {single && result.rows.length > 1 && `, in the first of ${counted(result.rows.length, "row")}`}
      </p>
      <p class="figure" title={String(value)}>
        {shown}
      </p>
    </>
  );
}

function Series({ result, spec }: { result: Source; spec: ChartSpec }) {
  const data = useMemo(() => chartData(result, spec), [result, JSON.stringify(spec)]);
  if (!data.x.length) return <Empty>There are no rows to draw. {data.note}</Empty>;
  if (!data.series.length) return <Empty>Choose a column with numbers, or count the rows.</Empty>;
  return (
    <>
      <p class="caption">{data.caption}</p>
      <Plot
        data={data}
        kind={spec.kind}
        xLabel={spec.x}
        label={`Chart of ${spec.aggregate === "count" ? "rows" : spec.y.join(", ")} by ${spec.x}`}
      />
    </>
  );
}

function Drawing({ result, spec }: { result: Source; spec: ChartSpec }) {
  const View = spec.kind === "map" ? MapChart : spec.kind === "figure" ? Figure : Series;
  return (
    <>
      <View result={result} spec={spec} />
      {!!result.omitted && (
        <div class="foot">
          Only the first {number(result.rows.length)} of {counted(result.rows.length + result.omitted, result.grouped ? "group" : "row")}{" "}
          are drawn.
        </div>
      )}
    </>
  );
}

/** Draws the groups that the server makes of a result that is too large for the browser. */
function Grouped({ spec, rows, ...query }: { sql: string; params?: Value[]; timeZone?: string; spec: ChartSpec; rows: number }) {
  const { data, error } = useResult({ ...query, mode: "read" });
  const source = useMemo((): Source | undefined => {
    const names = groupNames(spec);
    return data && { ...data, grouped: true, columns: data.columns.map((column, i) => ({ ...column, name: names[i] ?? "" })) };
  }, [data]);
  return (
    <Await value={{ data: source, error }}>
      {(result) => (
        <>
          <Drawing result={result} spec={spec} />
          <div class="foot">For this chart, the server has aggregated all {counted(rows, "row")}.</div>
        </>
      )}
    </Await>
  );
}

export function Chart({ result, spec, params, local }: ChartProps) {
  const period = useMemo(() => (result.omitted ? periodOf(result, spec) : undefined), [result, JSON.stringify(spec)]);
  const reused = spec.aggregate !== "count" && spec.y.some((name) => name === spec.x || name === spec.color);
  const sql =
    result.omitted && result.tag?.startsWith("SELECT") && !reused && !local && groupQuery(result.statement, result.columns, spec, period);
  if (!sql) return <Drawing result={result} spec={spec} />;
  return (
    <Grouped
      sql={sql}
      params={params}
      timeZone={result.zone?.name}
      spec={{ ...spec, period }}
      rows={result.rows.length + (result.omitted ?? 0)}
    />
  );
}
