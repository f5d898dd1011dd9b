// Turns a result into the shapes of a map.
import { counted, number } from "../format";
import { inDegrees, type Position, parseGeometry, type Shape } from "../geometry";
import type { Result, Value } from "../result";
import { columnOf, maxSeries, numberOf, roundStep, thinned } from "./data";
import type { ChartSpec } from "./spec";

export interface Place {
  row: Value[];
  shapes: Shape[];
  /** An index of the legend. */
  series: number;
}

/** Limits of lines and areas: in rows, and in characters of hexadecimal text, which are about a million points. */
const [maxShapes, maxText] = [10_000, 32_000_000];

function bounds(positions: Position[]) {
  let [left, right, bottom, top] = [Infinity, -Infinity, Infinity, -Infinity];
  for (const [x, y] of positions)
    [left, right, bottom, top] = [Math.min(left, x), Math.max(right, x), Math.min(bottom, y), Math.max(top, y)];
  return { left, right, bottom, top };
}

function read(result: Result, spec: ChartSpec, notes: string[]): Place[] {
  const [x, y] = [columnOf(result, spec.x), columnOf(result, spec.y[0])];
  const rows = thinned(result.rows, notes);
  const places: Place[] = [];
  let [seen, text, complex] = [0, 0, false];
  for (const row of rows) {
    text += row[x]?.length ?? 0;
    if (text > maxText || (complex && seen >= maxShapes)) break;
    seen++;
    const at: Position = [numberOf(row[x]), numberOf(row[y])];
    const valid = Math.abs(at[0]) <= 360 && Math.abs(at[1]) <= 90;
    const shapes: Shape[] = y < 0 ? (parseGeometry(row[x] ?? "") ?? []) : valid ? [{ kind: "point", rings: [[at]] }] : [];
    complex ||= shapes.some((shape) => shape.kind !== "point");
    if (shapes.length) places.push({ row, shapes, series: 0 });
  }
  if (seen < rows.length) notes.push(`Only the first ${counted(seen, "row")} are drawn.`);
  if (places.length < seen) notes.push(`Left out: ${counted(seen - places.length, "row")} without a valid position.`);
  return places;
}

function colour(places: Place[], column: number, notes: string[]): string[] {
  const counts = new Map<Value, number>();
  for (const { row } of places) counts.set(row[column] ?? null, (counts.get(row[column] ?? null) ?? 0) + 1);
  const values = [...counts].sort((a, b) => b[1] - a[1]).map(([value]) => value);
  const own = values.length > maxSeries ? values.slice(0, maxSeries - 1) : values;
  for (const place of places) place.series = (own.indexOf(place.row[column] ?? null) + maxSeries) % maxSeries;
  if (own !== values) notes.push(`${number(values.length - own.length)} rarer values share one colour.`);
  return [...own.map((value) => value ?? "NULL"), ...(own === values ? [] : ["others"])];
}

export function mapData(result: Result, spec: ChartSpec) {
  const notes: string[] = [];
  const places = read(result, spec, notes);
  const legend = spec.color ? colour(places, columnOf(result, spec.color), notes) : [];
  const degrees = spec.y.length > 0 || inDegrees(places[0]?.row[columnOf(result, spec.x)] ?? "");
  const onlyPoints = places.every(({ shapes }) => shapes.every((shape) => shape.kind === "point"));
  const positions = places.flatMap(({ shapes }) => shapes.flatMap(({ rings }) => rings.flat()));
  let box = bounds(positions);
  if (degrees && onlyPoints) {
    // Points on both sides of the 180th meridian belong together.
    const across = bounds(positions.map(([x, y]) => [x < 0 ? x + 360 : x, y]));
    if (across.right - across.left < 0.8 * (box.right - box.left)) {
      for (const position of positions) if (position[0] < 0) position[0] += 360;
      box = across;
    }
  }
  const centre: Position = [(box.left + box.right) / 2, (box.bottom + box.top) / 2];
  // An equirectangular projection, true at the mean latitude.
  const latitude = positions.reduce((sum, [, y]) => sum + y, 0) / positions.length;
  const aspect = degrees ? Math.max(0.1, Math.cos((latitude * Math.PI) / 180)) : 1;
  const [width, height] = [aspect * (box.right - box.left), box.top - box.bottom];
  const unit = (Math.max(width, height) || 1) / 1000;
  return {
    places,
    legend,
    degrees,
    onlyPoints,
    notes,
    /** The extent of the projected shapes, whose centre is the origin. */
    size: width || height ? [width / unit, height / unit] : [1000, 1000],
    project: ([x, y]: Position): Position => [((x - centre[0]) * aspect) / unit, (centre[1] - y) / unit],
    unproject: ([x, y]: Position): Position => [(x * unit) / aspect + centre[0], centre[1] - y * unit],
  };
}

/** Returns the values of about so many grid lines between two coordinates, with their labels. */
export function gridLines(low: number, high: number, count: number, hemispheres?: "WE" | "SN"): [number, string][] {
  const least = (high - low) / Math.max(1, count);
  if (!(least > 0 && Number.isFinite(least))) return [];
  const step = hemispheres && least > 10 ? ([15, 30, 45, 60].find((degrees) => degrees >= least) ?? 90) : roundStep(least);
  const first = Math.ceil(low / step);
  const lines = Array.from({ length: Math.max(0, Math.floor(high / step) - first + 1) }, (_, i) => (first + i) * step);
  const digits = Math.min(20, Math.max(0, -Math.floor(Math.log10(step))));
  if (!hemispheres) return lines.map((at) => [at, at.toFixed(digits)]);
  return lines
    .filter((at) => hemispheres === "WE" || Math.abs(at) <= 90)
    .map((at) => {
      const angle = at - 360 * Math.round(at / 360);
      return [at, `${Math.abs(angle).toFixed(digits)}°${angle % 180 ? hemispheres[angle < 0 ? 0 : 1] : ""}`];
    });
}
