// Turns a result into the series of a chart.
import { counted, number } from "../format";
import { isNumeric, isTemporal, type Result, type Value } from "../result";
import { timesOf, utc, type Zone } from "../zone";
import { type Aggregate, type ChartSpec, describe } from "./spec";
import { choosePeriod, type Period, parseTextTime, periodsBetween, truncate } from "./time";

export interface Series {
  label: string;
  values: (number | null)[];
}

export interface ChartData {
  /** Ascending: numbers, milliseconds since 1970, or indexes of the categories. */
  x: number[];
  /** Set if x has times, which are shown in it. */
  zone?: Zone;
  categories?: string[];
  series: Series[];
  /** What the chart leaves out. */
  note?: string;
  /** The width of a histogram's bins, whose centres are in x. */
  bin?: number;
  /** The numbers in x are years. */
  years?: boolean;
  /** Lines continue where a series has no value. */
  joined?: boolean;
  /** The y axis need not include zero. */
  floating?: boolean;
}

export type Captioned = ChartData & { caption: string };

/** A result, or the groups that the server has made of one. Then the last column counts each group's rows. */
export type Source = Result & { grouped?: boolean };

export const maxSeries = 10;
const maxCategories = 40;
const maxPoints = 200_000;

export const columnOf = ({ columns }: Result, name?: string) => columns.findIndex((c) => c.name === name);
export const numberOf = (value?: Value) => Number(value ?? Number.NaN);
const weightOf = (source: Source, row: Value[]) => (source.grouped ? Number(row.at(-1)) : 1);

/** Aggregates as SQL does, but also ignores values that are not finite. */
class Accumulator {
  private count = 0;
  private total = 0;

  constructor(private how: Aggregate) {}

  add(value: number) {
    if (!Number.isFinite(value)) return;
    if (!this.count++) this.total = value;
    else if (this.how === "minimum") this.total = Math.min(this.total, value);
    else if (this.how === "maximum") this.total = Math.max(this.total, value);
    else this.total += value;
  }

  get value() {
    return this.count ? this.total / (this.how === "average" ? this.count : 1) : null;
  }
}

function reader(source: Source, { aggregate }: ChartSpec, name?: string): (row: Value[]) => number {
  const column = columnOf(source, name);
  return aggregate === "count" ? (row) => weightOf(source, row) : (row) => numberOf(row[column]);
}

function total(source: Source, spec: ChartSpec, rows: Value[][], name?: string) {
  const [read, accumulator] = [reader(source, spec, name), new Accumulator(spec.aggregate)];
  for (const row of rows) accumulator.add(read(row));
  return accumulator.value;
}

export const figureValue = (source: Source, spec: ChartSpec) =>
  total(source, spec, source.rows, spec.y[0]) ?? (spec.aggregate === "count" ? 0 : null);

function groupBy<K>(rows: Value[][], key: (row: Value[]) => K): Map<K, Value[][]> {
  const groups = new Map<K, Value[][]>();
  for (const row of rows) {
    const k = key(row);
    if (!groups.get(k)?.push(row)) groups.set(k, [row]);
  }
  return groups;
}

const largest = <K>(groups: Map<K, Value[][]>, size: (rows: Value[][]) => number) =>
  [...groups]
    .map(([key, rows]) => ({ key, size: size(rows) }))
    .sort((a, b) => b.size - a.size)
    .map(({ key }) => key);

const labelOf = (value?: Value) => value ?? "NULL";

/** Returns a function that gives a row's place on a continuous x axis, or nothing for categories. */
function positions(source: Source, spec: ChartSpec): { zone?: Zone; place?: (row: Value[]) => number } {
  const x = columnOf(source, spec.x);
  const column = source.columns[x];
  if (column && isNumeric(column)) return { place: (row) => numberOf(row[x]) };
  const texts = { zone: utc, parse: (text: string) => parseTextTime(text, source.zone) };
  const times = column && isTemporal(column) ? timesOf(source, column) : spec.time === "text" && texts;
  if (!times) return {};
  const parsed = new Map<string, number>();
  const place = (row: Value[]) => {
    const text = row[x] ?? "";
    return parsed.get(text) ?? parsed.set(text, times.parse(text)).get(text) ?? Number.NaN;
  };
  return { zone: times.zone, place };
}

export function periodOf(source: Source, spec: ChartSpec): Period | undefined {
  const { zone, place } = positions(source, spec);
  if (!zone || !place || spec.aggregate === "none") return undefined;
  return spec.period === "auto" ? choosePeriod(source.rows.map(place)) : spec.period;
}

/** Samples a list that is too long to draw. */
export function thinned<T>(items: T[], notes: string[]): T[] {
  if (items.length <= maxPoints) return items;
  const kept = items.filter((_, i) => ((i * 0.6180339887) % 1) * items.length < maxPoints);
  notes.push(`A sample of ${number(kept.length)} of ${counted(items.length, "row")} is shown.`);
  return kept;
}

export function chartData(source: Source, spec: ChartSpec): Captioned {
  if (spec.kind === "histogram") return histogram(source, spec);
  const notes: string[] = [];
  const [x, color] = [columnOf(source, spec.x), columnOf(source, spec.color)];
  const { zone, place } = positions(source, spec);
  const period = periodOf(source, spec);
  const raw = spec.aggregate === "none";
  const names = spec.aggregate === "count" ? ["rows"] : spec.y;
  const size = (rows: Value[][]) => (raw ? rows.length : Math.abs(total(source, spec, rows, names[0]) ?? 0));
  let { rows } = source;
  const leaveOut = (column: string, keep: (row: Value[]) => boolean) => {
    const missing = rows.reduce((sum, row) => sum + (keep(row) ? 0 : weightOf(source, row)), 0);
    if (missing) notes.push(`Left out: ${counted(missing, "row")} without ${column}.`);
    if (missing) rows = rows.filter(keep);
  };
  const readers = names.map((name) => reader(source, spec, name));
  if (place) leaveOut(spec.x, (row) => Number.isFinite(place(row)));
  if (raw && names.length) leaveOut(names.join(" or "), (row) => readers.some((read) => Number.isFinite(read(row))));

  const keepLargest = (column: number, most: number, noun: string, sorted?: boolean) => {
    const groups = groupBy(rows, (row) => row[column] ?? null);
    if (groups.size <= most) return sorted ? largest(groups, size) : [...groups.keys()];
    const kept = new Set(largest(groups, size).slice(0, most));
    notes.push(`The ${most} ${raw ? "most frequent" : "largest"} of ${number(groups.size)} ${noun} are shown.`);
    rows = rows.filter((row) => kept.has(row[column] ?? null));
    return [...kept];
  };
  const colors = color < 0 ? [null] : keepLargest(color, Math.ceil(maxSeries / (names.length || 1)), `values of ${spec.color}`);
  colors.sort((a, b) => labelOf(a).localeCompare(labelOf(b), "en", { numeric: true })); // a colour stays with its value when rows change
  const categories = place ? undefined : keepLargest(x, maxCategories, "categories", spec.sorted);
  const exact = place ?? ((row: Value[]) => categories?.indexOf(row[x] ?? null) ?? 0);
  const at = period && zone ? (row: Value[]) => truncate(exact(row), period, zone) : exact;

  const slots: [number, Value[][]][] = raw ? thinned(rows, notes).map((row) => [at(row), [row]]) : [...groupBy(rows, at)];
  slots.sort(([a], [b]) => a - b);
  // A period without rows has a count and a sum of zero.
  const additive = spec.aggregate === "count" || spec.aggregate === "sum";
  const absent = additive && period ? 0 : null;
  if (additive && period && zone && slots.length) {
    const taken = new Set(slots.map(([start]) => start));
    for (const start of periodsBetween(slots[0]?.[0] ?? 0, slots.at(-1)?.[0] ?? 0, period, zone))
      if (!taken.has(start)) slots.push([start, []]);
    slots.sort(([a], [b]) => a - b);
  }
  let combined = !!source.grouped || !!period || spec.aggregate === "count";
  const series = colors.flatMap((value) =>
    names.map((name, n) => ({
      label: color < 0 ? name : names.length > 1 ? `${labelOf(value)}: ${name}` : labelOf(value),
      values: slots.map(([, all]) => {
        const own = color < 0 ? all : all.filter((row) => (row[color] ?? null) === value);
        const accumulator = new Accumulator(spec.aggregate);
        for (const row of own) accumulator.add(readers[n]?.(row) ?? Number.NaN);
        combined ||= own.length > 1;
        return own.length ? accumulator.value : absent;
      }),
    })),
  );
  return {
    x: slots.map(([position]) => position),
    zone,
    categories: categories?.map(labelOf),
    series,
    years: spec.time === "year",
    joined: color >= 0 && !additive,
    floating: spec.kind !== "bar" && !additive,
    note: notes.join(" ") || undefined,
    caption: combined ? describe(spec, period) : `${describe({ ...spec, aggregate: "none" })} (not aggregated)`,
  };
}

/** Rounds up to 1, 2 or 5 times a power of ten. */
export function roundStep(least: number): number {
  const power = 10 ** Math.floor(Math.log10(least));
  return power * ([1, 2, 5].find((factor) => factor * power >= least) ?? 10);
}

function histogram(source: Source, spec: ChartSpec): Captioned {
  const column = columnOf(source, spec.x);
  let [low, high, whole, rows, missing] = [Infinity, -Infinity, true, 0, 0];
  for (const row of source.rows) {
    const value = numberOf(row[column]);
    if (!Number.isFinite(value)) missing += weightOf(source, row);
    else
      [low, high, whole, rows] = [
        Math.min(low, value),
        Math.max(high, value),
        whole && Number.isInteger(value),
        rows + weightOf(source, row),
      ];
  }
  if (!rows) return { x: [], series: [], caption: describe(spec) };
  const bin = Math.max(whole ? 1 : 0, roundStep((high - low) / Math.min(60, 8 + 2 * Math.sqrt(rows)) || 1));
  const binOf = (value: number) => Math.floor(value / bin + 1e-9); // 0.3 / 0.1 is just below 3
  const values = Array<number>(binOf(high) - binOf(low) + 1).fill(0);
  for (const row of source.rows) {
    const i = binOf(numberOf(row[column])) - binOf(low);
    if (Number.isFinite(i)) values[i] = (values[i] ?? 0) + weightOf(source, row);
  }
  return {
    x: values.map((_, i) => (binOf(low) + i + 0.5) * bin),
    series: [{ label: "rows", values }],
    bin,
    years: spec.time === "year",
    note: missing ? `Left out: ${counted(missing, "row")} without ${spec.x}.` : undefined,
    caption: `${describe(spec)}, in bins of ${number(bin)}`,
  };
}
