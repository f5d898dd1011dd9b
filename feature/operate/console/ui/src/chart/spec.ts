// What a chart shows. Saved queries store this as JSON, so a field that is missing must keep its meaning.
import type { Result } from "../result";
import { type Period, periods } from "./time";

export const chartKinds = ["bar", "line", "points", "histogram", "figure", "map"] as const;
export const aggregates = ["none", "sum", "average", "minimum", "maximum", "count"] as const;
export type Aggregate = (typeof aggregates)[number];

export interface ChartSpec {
  kind: (typeof chartKinds)[number];
  /** A map has a geometry here, or the longitude with the latitude in y. A figure has nothing. */
  x: string;
  y: string[];
  /** How the rows with the same x and colour are combined. */
  aggregate: Aggregate;
  /** Each value of this column gets a series. */
  color?: string;
  /** x is a time, although its type is not. */
  time?: "text" | "year";
  /** Times are truncated to it. */
  period?: Period | "auto";
  /** Categories are ordered by size, instead of as in the result. */
  sorted?: boolean;
}

/** Returns the specification of a saved chart, if it still fits a result. */
export function savedChart(json: string, { columns }: Pick<Result, "columns">): ChartSpec | undefined {
  const spec: ChartSpec | null = JSON.parse(json || "null");
  if (!spec || !chartKinds.includes(spec.kind) || !aggregates.includes(spec.aggregate) || !Array.isArray(spec.y)) return undefined;
  if (spec.period && spec.period !== "auto" && !periods.includes(spec.period)) return undefined;
  const used = [...(spec.kind === "figure" ? [] : [spec.x]), ...spec.y, ...(spec.color ? [spec.color] : [])];
  return used.every((name) => columns.some((c) => c.name === name)) ? spec : undefined;
}

/** Names a chart and its aggregate. */
export function describe({ kind, x, y, aggregate, color }: ChartSpec, period?: Period): string {
  const values = y.join(", ");
  const each = color ? `, for each ${color}` : "";
  if (kind === "map") return `Map of ${[...y, x].join(" and ")}${color ? `, coloured by ${color}` : ""}`;
  if (kind === "histogram") return `Number of rows by ${x}`;
  const named = `${aggregate.charAt(0).toUpperCase()}${aggregate.slice(1)} of ${values}`;
  const what = aggregate === "count" ? "Number of rows" : aggregate === "none" ? values : named;
  return kind === "figure" ? what : `${what} by ${period && period !== x ? `${period} of ` : ""}${x}${each}`;
}
