import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { asError, run, ServerError } from "../api";
import { savedChart } from "../chart";
import { subquery } from "../chart/subquery";
import { Grid } from "../components/grid";
import { Await } from "../components/layout";
import type { Loaded } from "../hooks";
import { Chart } from "../query/chart";
import { Omitted } from "../query/results";
import type { Result, Value } from "../result";
import { zone } from "../state";
import { useStore } from "../store";
import { bindPlaceholders, filterColumns, filtersOf, unapplied } from "./bind";
import type { Settings } from "./settings";

/** An element of the column panels of datapunk.dashboards. */
export interface Panel {
  name: string;
  query: string;
  chart: unknown;
  inherited?: boolean;
}

export const savedForm = ({ name, query, chart }: Panel) => ({ name, query, chart: chart ? JSON.stringify(chart) : "" });

export interface PanelRows {
  result: Result;
  params: Value[];
  unapplied: string[];
}

const syntaxError = "42601";

const underWay = new Map<string, { result: Promise<Result>; controller: AbortController; readers: number }>();

/** Several charts of one table share a statement. It is cancelled when none needs it. */
function readShared(sql: string, params: Value[], signal: AbortSignal): Promise<Result> {
  signal.throwIfAborted();
  const key = JSON.stringify([sql, params]);
  const controller = new AbortController();
  const forget = () => underWay.get(key) === read && underWay.delete(key);
  const read = underWay.get(key) ?? { result: run({ sql, params, mode: "read" }, controller.signal), controller, readers: 0 };
  underWay.set(key, read);
  read.readers++;
  signal.addEventListener("abort", () => !--read.readers && forget() && read.controller.abort());
  return read.result.finally(forget);
}

async function load({ query, chart }: Panel, settings: Settings, signal: AbortSignal): Promise<PanelRows> {
  const read = (sql: string, params: Value[]) => readShared(sql, params, signal);
  const filters = filtersOf(settings, 1000 * Math.ceil(Date.now() / 1000), zone.value); // rounded, so that panels agree
  let bound = bindPlaceholders(query, filters);
  if (unapplied(bound, filters).length) {
    const shape = await read(`SELECT * FROM ${subquery(bound.sql)} LIMIT 0`, bound.params).catch((error) => {
      if (!(error instanceof ServerError && error.fields.code === syntaxError)) throw error; // SHOW cannot be a subquery
    });
    if (shape) bound = filterColumns(bound, shape.columns, filters, savedChart(JSON.stringify(chart), shape));
  }
  return { result: await read(bound.sql, bound.params), params: bound.params, unapplied: unapplied(bound, filters) };
}

/** Runs a panel's query, and again when tick changes, unless it is still running. The earlier rows stay until new ones arrive. */
export function usePanel(panel: Panel, settings: Settings, tick?: unknown): Loaded<PanelRows> & { stale: boolean } {
  const { range, from, to, parameters } = settings;
  const key = JSON.stringify([panel.query, panel.chart, range, from, to, parameters, useStore(zone).name]);
  const [state, setState] = useState<Loaded<PanelRows> & { key?: string }>({});
  const running = useRef<AbortController | undefined>(undefined);
  useLayoutEffect(
    () => () => {
      running.current?.abort();
      running.current = undefined;
    },
    [key],
  );
  useEffect(() => {
    if (running.current) return;
    const controller = new AbortController();
    running.current = controller;
    const show = (loaded: Loaded<PanelRows>) => {
      if (controller.signal.aborted) return;
      running.current = undefined;
      setState({ ...loaded, key });
    };
    load(panel, settings, controller.signal).then(
      (data) => show({ data }),
      (error) => show({ error: asError(error) }),
    );
  }, [key, tick]);
  return { ...state, stale: state.key !== key };
}

export function PanelRowsView({ rows: { result, params, unapplied }, chart }: { rows: PanelRows; chart: unknown }) {
  const json = JSON.stringify(chart);
  const spec = useMemo(() => savedChart(json, result), [json, result]);
  const single = result.rows.length === 1 && result.columns.length === 1;
  return (
    <>
      {spec ? (
        <Chart result={result} spec={spec} params={params} />
      ) : single ? (
        <p class="figure">{result.rows[0]?.[0] ?? "NULL"}</p>
      ) : (
        <>
          <Omitted result={result} />
          <Grid result={result} />
        </>
      )}
      {!spec && !!chart && <div class="foot">The saved chart does not fit these columns.</div>}
      {unapplied.length > 0 && <div class="foot">Not filtered by {unapplied.join(" or ")}.</div>}
    </>
  );
}

interface ContentProps {
  panel: Panel;
  settings: Settings;
  tick: unknown;
  onResult: (result: Result) => void;
}

export function PanelContent({ panel, settings, tick, onResult }: ContentProps) {
  const loaded = usePanel(panel, settings, tick);
  useEffect(() => loaded.data && onResult(loaded.data.result), [loaded.data]);
  return (
    <div class="panel-content" aria-busy={loaded.stale}>
      <Await value={loaded}>{(rows) => <PanelRowsView rows={rows} chart={panel.chart} />}</Await>
    </div>
  );
}
