// Chooses the first chart of a result, and the columns for another type of chart.
import type { Result } from "../result";
import { isMeasure, type Profile, profiles, words } from "./profile";
import type { Aggregate, ChartSpec } from "./spec";

export const naturalAggregate = (measure?: Profile): Aggregate => (!measure ? "count" : measure.role === "amount" ? "sum" : "average");

const best = <T>(list: T[], score: (item: T) => number): T[] => list.toSorted((a, b) => score(b) - score(a));
const share = ({ sample }: Profile, test: (value: string | null) => boolean) => sample.filter(test).length / (sample.length || 1);
const isSparse = (p: Profile) => share(p, (value) => Number(value) === 0) > 0.8;

/** Names that usually are a table's subject come first, and columns that are mostly null or zero last. */
function interest(p: Profile): number {
  const name = words(p.name);
  const subject = /\b(revenue|sales|total|amount)\b/.test(name) ? 3 : /^(close|value|price|rate)$/.test(name) ? 2 : 0;
  return subject + (p.role === "amount" ? 1 : 0) + (p.distinct > 12 ? 0.5 : 0) - (p.filled < 0.5 || isSparse(p) || p.distinct < 2 ? 9 : 0);
}

/** Reports whether columns identify nearly every row. */
function identify(...columns: Profile[]): boolean {
  const keys = columns[0]?.sample.map((_, row) => columns.map((c) => c.sample[row]).join("\0")) ?? [];
  return new Set(keys).size >= 0.99 * keys.length;
}

/** The entropy of a column, relative to that of equally frequent values. */
function evenness({ sample }: Profile): number {
  const counts = new Map<unknown, number>();
  for (const value of sample) counts.set(value, (counts.get(value) ?? 0) + 1 / sample.length);
  return [...counts.values()].reduce((sum, p) => sum - p * Math.log(p), 0) / Math.log(counts.size);
}

function survey(result: Result) {
  const all = profiles(result);
  const labels = all.filter((p) => p.role === "category");
  const groups = [...labels, ...all.filter((p) => p.role === "code")].filter((p) => p.distinct > 1 && p.distinct <= p.sample.length / 2);
  const times = all.filter((p) => (p.role === "time" || p.role === "year") && p.distinct > 2);
  const find = (role: Profile["role"]) => all.find((p) => p.role === role);
  return {
    all,
    labels,
    groups,
    measures: best(all.filter(isMeasure), interest),
    time: best(times, (p) => (p.role === "time" ? 1 : 0) + 2 * Math.round(p.filled))[0],
    geometry: find("geometry"),
    longitude: find("longitude"),
    latitude: find("latitude"),
    /** A column with few values, none of which is nearly all. */
    color: (most: number) => groups.find((p) => p.role === "category" && p.distinct <= most && p.filled > 0.9 && evenness(p) > 0.5),
  };
}
type Survey = ReturnType<typeof survey>;

/** The fields that make a column the x axis. */
export const axis = (p?: Profile): Pick<ChartSpec, "x" | "time" | "period"> => ({
  x: p?.name ?? "",
  time: p?.time,
  period: p?.role === "time" ? "auto" : undefined,
});
const measuring = (p?: Profile) => ({ y: p ? [p.name] : [], aggregate: naturalAggregate(p) });

function line({ all, time, measures, groups, color }: Survey): ChartSpec {
  const x = time ?? all.find((p) => p.numeric) ?? all[0];
  const [first] = measures.filter((p) => p !== x);
  const spec: ChartSpec = { kind: "line", ...axis(x), ...measuring(first) };
  if (!x || (first && identify(x))) return spec;
  // Several series share their times. Otherwise the rows are events, of which few may have a value.
  const shared = groups.filter((p) => x.distinct <= x.sample.length / 1.5 && x.sample.length > 0.3 * x.distinct * p.distinct);
  const series = best(shared, (p) => -p.distinct).find((p) => identify(x, p));
  if (first && series) return { ...spec, color: series.name };
  return { ...spec, ...measuring(first && interest(first) >= 0 && first.filled > 0.8 ? first : undefined), color: color(5)?.name };
}

function bar({ all, labels, groups, measures: [measure] }: Survey): ChartSpec {
  const varied = labels.filter((p) => p.distinct > 1);
  const grouping = groups.filter((p) => p.filled > 0.5 && evenness(p) > 0.3);
  const listed = measure && varied.find((p) => p.sample.length <= 40 && identify(p));
  const fitness = (p: Profile) => (p.role === "category" ? 2 : 0) + (p.distinct > 2 && p.distinct <= 40 ? 1 : 0);
  const x = listed ?? best(grouping, fitness)[0] ?? varied[0] ?? all.find((p) => p !== measure) ?? all[0];
  return { kind: "bar", ...axis(x), ...measuring(x === measure ? undefined : measure), sorted: !listed };
}

function points({ all, measures, color }: Survey): ChartSpec {
  const chosen = [...measures, ...all.filter((p) => p.numeric && !isMeasure(p))].slice(0, 2);
  const [x, y = x] = all.filter((p) => chosen.includes(p));
  return { kind: "points", ...axis(x ?? all[0]), y: y ? [y.name] : [], aggregate: y ? "none" : "count", color: color(10)?.name };
}

function map({ all, geometry, longitude, latitude, color }: Survey): ChartSpec {
  const numbers = all.filter((p) => p.numeric);
  const [x, y] = geometry ? [geometry] : [longitude ?? numbers[0], latitude ?? numbers[1]];
  return { kind: "map", x: x?.name ?? "", y: y ? [y.name] : [], aggregate: "none", color: color(10)?.name };
}

const histogram = ({ all, measures }: Survey): ChartSpec => ({
  kind: "histogram",
  x: (measures[0] ?? all.find((p) => p.numeric))?.name ?? "",
  y: [],
  aggregate: "count",
});

function figure({ all, measures: [measure] }: Survey): ChartSpec {
  const only = measure ?? all[0];
  return { kind: "figure", x: "", ...(only?.sample.length === 1 ? { y: [only.name], aggregate: "none" } : measuring(measure)) };
}

function chooseKind({ all, time, measures, labels, groups, geometry, longitude, latitude }: Survey): ChartSpec["kind"] {
  const [first] = all;
  const rows = first?.sample.length ?? 0;
  const [measure, second] = measures.filter((p) => interest(p) >= 0);
  if (geometry || (longitude && latitude && (!time || latitude.distinct > 10))) return "map";
  if (rows === 1) return "figure";
  if (time) return "line";
  if (!measure || labels.some((p) => rows <= 40 && identify(p))) return "bar";
  const ascending = first?.numeric && first.sample.every((value, i) => !i || Number(value) > Number(first.sample[i - 1]));
  if (ascending && !labels.length && (second || first !== measure) && !/\bid$/.test(words(first.name))) return "line";
  if (second && !(measure.role === "amount" && groups.length)) return "points";
  return groups.length || (measure.role === "amount" && labels.length) ? "bar" : "histogram";
}

export function suggestChart(result: Result, kind?: ChartSpec["kind"]): ChartSpec {
  const found = survey(result);
  return { line, bar, points, map, histogram, figure }[kind ?? chooseKind(found)](found);
}
