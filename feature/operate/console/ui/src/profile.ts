// Summarizes the values of a result's column.
import { isNumeric, isTemporal, type Result } from "./result";
import { timesOf } from "./zone";

export interface Profile {
  nulls: number;
  distinct: number;
  least?: string;
  greatest?: string;
  /** These two are of the finite numbers. */
  mean?: number;
  median?: number;
  /** The counts of equal ranges, for numbers and times with many values. */
  histogram?: number[];
  /** The most common values that repeat, with their counts. */
  common: [string, number][];
}

const [bins, maxCommon] = [20, 3];

/** Orders two values that a float cannot tell apart, such as large integers or microseconds. */
function compareClose(a: string, b: string): number {
  const whole = (text: string) => text.replace(/\..*/, "").length;
  return (a.startsWith("-") ? -1 : 1) * (whole(a) - whole(b) || (a < b ? -1 : 1));
}

export function profile(source: Result, index: number): Profile {
  const { columns, rows } = source;
  const counts = new Map<string, number>();
  let nulls = 0;
  for (const row of rows) {
    const value = row[index] ?? null;
    if (value === null) nulls++;
    else counts.set(value, (counts.get(value) ?? 0) + 1);
  }
  const common = [...counts].filter(([, count]) => count > 1).sort((a, b) => b[1] - a[1]);
  const result: Profile = { nulls, distinct: counts.size, common: common.slice(0, maxCommon) };
  const column = columns[index];
  if (!column || !(isNumeric(column) || isTemporal(column))) return result;

  const { parse } = timesOf(source, column);
  const toTime = (text: string) => ({ infinity: Infinity, "-infinity": -Infinity })[text] ?? parse(text);
  const toNumber = isNumeric(column) ? Number : toTime;
  const sorted = Array.from(counts, ([text, count]) => ({ text, count, at: toNumber(text) }))
    .filter(({ at }) => !Number.isNaN(at))
    .sort((a, b) => a.at - b.at || compareClose(a.text, b.text));
  if (isNumeric(column) || sorted.length === counts.size) [result.least, result.greatest] = [sorted[0]?.text, sorted.at(-1)?.text];
  const finite = sorted.filter(({ at }) => Number.isFinite(at));
  const [low, high] = [finite[0]?.at ?? 0, finite.at(-1)?.at ?? 0];
  if (finite.length > maxCommon && high > low) {
    const histogram = Array<number>(Math.min(bins, finite.length)).fill(0);
    for (const { at, count } of finite) {
      const bin = Math.min(histogram.length - 1, Math.floor(((at - low) / (high - low)) * histogram.length));
      histogram[bin] = (histogram[bin] ?? 0) + count;
    }
    result.histogram = histogram;
  }
  const total = finite.reduce((sum, { count }) => sum + count, 0);
  if (!isNumeric(column) || !total) return result;
  const nth = (n: number) => {
    let seen = 0;
    for (const { at, count } of finite) {
      seen += count;
      if (seen > n) return at;
    }
    return high;
  };
  result.mean = finite.reduce((sum, { at, count }) => sum + at * (count / total), 0);
  result.median = (nth(Math.floor((total - 1) / 2)) + nth(Math.floor(total / 2))) / 2;
  return result;
}
