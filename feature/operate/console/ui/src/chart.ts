// Turns a result into the series of a chart.
import { number, parseTime } from "./format";
import { isNumeric, isTemporal, type Result } from "./result";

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
  const sample = rows.slice(0, 1000);
  const labels = columns
    .map((column, i) => ({ ...column, variety: isNumeric(column) ? 0 : new Set(sample.map((row) => row[i])).size }))
    .filter((c) => c.variety > 1)
    .sort((a, b) => a.variety - b.variety);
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
  const groups = new Map<string | number, number>();
  const groupOfRow = rows.map((row) => {
    const key = position ? position(row[x] ?? "null") : (row[x] ?? "NULL");
    if (position && !Number.isFinite(key)) return -1;
    return groups.get(key) ?? groups.set(key, groups.size).size - 1;
  });
  let note = groupOfRow.includes(-1) ? `Rows without a finite ${spec.x} are not shown.` : undefined;
  const labels = spec.aggregate === "count" ? ["rows"] : spec.y;
  const totals = labels.map((label) => aggregate(rows, groupOfRow, place(label), spec.aggregate));
  const keys = [...groups.keys()];
  const order = keys.map((_, group) => group);
  if (position) order.sort((a, b) => Number(keys[a]) - Number(keys[b]));
  else if (keys.length > maxCategories) {
    note = `The ${maxCategories} largest of ${number(keys.length)} categories are shown.`;
    const sizes = order.map((group) => Math.abs(totals[0]?.(group) ?? 0));
    order.sort((a, b) => (sizes[b] ?? 0) - (sizes[a] ?? 0)).length = maxCategories;
  }
  const series = totals.map((total, i) => ({ label: labels[i] ?? "", values: order.map(total) }));
  if (position) return { x: order.map((group) => Number(keys[group])), temporal, series, note };
  return { x: [...order.keys()], categories: order.map((group) => String(keys[group])), series, note };
}

/** Aggregates a column in one pass, and returns a function that looks up a group's value. */
function aggregate(rows: Result["rows"], groupOfRow: number[], column: number, how: ChartSpec["aggregate"]) {
  const [sums, counts] = [new Float64Array(rows.length), new Uint32Array(rows.length)];
  groupOfRow.forEach((group, i) => {
    const value = how === "count" ? 1 : Number(rows[i]?.[column] ?? Number.NaN);
    if (group < 0 || !Number.isFinite(value)) return;
    sums[group] = (sums[group] ?? 0) + value;
    counts[group] = (counts[group] ?? 0) + 1;
  });
  return (group: number) => (counts[group] ? (sums[group] ?? 0) / (how === "average" ? counts[group] : 1) : null);
}
