// Turns a result into the series of a chart.
import { parseTime } from "./format";
import { type Column, isNumeric, isTemporal, type Result } from "./result";

export const chartKinds = ["bar", "line", "points"] as const;
export const aggregates = ["sum", "average", "count"] as const;

export interface ChartSpec {
  kind: (typeof chartKinds)[number];
  x: string;
  y: string[];
  /** How the rows with the same x are combined. */
  aggregate: (typeof aggregates)[number];
}

export interface Series {
  label: string;
  values: (number | null)[];
}

export interface ChartData {
  /** Ascending: numbers, milliseconds since 1970, or indexes of the categories. */
  x: number[];
  temporal?: boolean;
  categories?: string[];
  series: Series[];
  /** What the chart leaves out. */
  note?: string;
}

const maxCategories = 40;

/** Chooses a time, or else the text with the fewest distinct values, and a number that is no identifier. */
export function suggestChart({ columns, rows }: Result): ChartSpec {
  const variety = (column: Column) => new Set(rows.slice(0, 1000).map((row) => row[columns.indexOf(column)])).size;
  const labels = columns.filter((c) => !isNumeric(c) && variety(c) > 1).sort((a, b) => variety(a) - variety(b));
  const x = labels.find(isTemporal) ?? labels[0] ?? columns[0];
  const y = columns.findLast((c) => c !== x && isNumeric(c) && !/(^|[_ ])id$/i.test(c.name));
  return {
    kind: x && (isTemporal(x) || isNumeric(x)) ? "line" : "bar",
    x: x?.name ?? "",
    y: y ? [y.name] : [],
    aggregate: y ? "sum" : "count",
  };
}

/** Returns the specification of a saved chart, if it still fits a result. */
export function savedChart(json: string, { columns }: Result): ChartSpec | undefined {
  const spec: ChartSpec | null = JSON.parse(json || "null");
  const valid = spec && chartKinds.includes(spec.kind) && aggregates.includes(spec.aggregate) && Array.isArray(spec.y);
  return valid && [spec.x, ...spec.y].every((name) => columns.some((c) => c.name === name)) ? spec : undefined;
}

export function chartData({ columns, rows }: Result, spec: ChartSpec): ChartData {
  const place = (name: string) => columns.findIndex((c) => c.name === name);
  const x = place(spec.x);
  const temporal = !!columns[x] && isTemporal(columns[x]);
  const position = temporal ? parseTime : columns[x] && isNumeric(columns[x]) ? Number : undefined;
  const groups = new Map<string | number, Result["rows"]>();
  let note: string | undefined;
  for (const row of rows) {
    const key = position ? position(row[x] ?? "null") : (row[x] ?? "NULL");
    if (position && !Number.isFinite(key)) note = `Rows without a finite ${spec.x} are not shown.`;
    else if (!groups.get(key)?.push(row)) groups.set(key, [row]);
  }
  const combine = (key: string | number, name: string) => aggregate(groups.get(key) ?? [], place(name), spec.aggregate);
  const labels = spec.aggregate === "count" ? ["rows"] : spec.y;
  let keys = [...groups.keys()];
  if (position) keys.sort((a, b) => Number(a) - Number(b));
  else if (keys.length > maxCategories) {
    note = `The ${maxCategories} largest of ${keys.length} categories are shown.`;
    const sized = keys.map((key) => ({ key, size: Math.abs(combine(key, labels[0] ?? "") ?? 0) }));
    keys = sized
      .sort((a, b) => b.size - a.size)
      .slice(0, maxCategories)
      .map(({ key }) => key);
  }
  const series = labels.map((label) => ({ label, values: keys.map((key) => combine(key, label)) }));
  return position ? { x: keys.map(Number), temporal, series, note } : { x: [...keys.keys()], categories: keys.map(String), series, note };
}

function aggregate(rows: Result["rows"], column: number, how: ChartSpec["aggregate"]): number | null {
  if (how === "count") return rows.length;
  const values = rows.map((row) => Number(row[column] ?? Number.NaN)).filter(Number.isFinite);
  return values.length ? values.reduce((a, b) => a + b) / (how === "sum" ? 1 : values.length) : null;
}
