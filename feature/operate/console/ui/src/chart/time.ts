// Times on a chart's axis. They are instants in a zone; clock times have the zone UTC.

import { literal } from "../sql";
import { clockAt, instantOf, instantsOf, monthNames, offsetAt, parseTime, utc, type Zone } from "../zone";

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000];
const lengths = { minute, hour, day, week: 7 * day, month: 30.4 * day, year: 365 * day };
export type Period = keyof typeof lengths;
export const periods = Object.keys(lengths) as Period[];

const months = monthNames.map((name) => name.toLowerCase());
const clock = String.raw`(?:[ T](?<h>\d\d?):(?<min>\d\d)(?::(?<s>\d\d(?:\.\d+)?))?)?`;
const formats = [
  String.raw`(?<y>\d{4})[-/](?<m>\d\d?)[-/](?<d>\d\d?)`,
  String.raw`(?<m>[a-z]{3,9}) (?<d>\d\d?),? (?<y>\d{4})`,
  String.raw`(?<d>\d\d?)[ -](?<m>[a-z]{3,9})[ -](?<y>\d{4})`,
].map((date) => new RegExp(`^${date}${clock}$`, "i"));

const withOffset = String.raw`T[\d:.]+(Z|[+-]\d\d:\d\d)$`;
const zoned = new RegExp(withOffset);

/** Reads a date whose year comes first or whose month is a word, as a clock time in a zone. Anything else, such as 01/02/2000, is NaN. */
export function parseTextTime(text: string, zone = utc): number {
  if (zoned.test(text)) return clockAt(parseTime(text), zone);
  for (const format of formats) {
    const { y, m, d, h = 0, min = 0, s = 0 } = format.exec(text)?.groups ?? {};
    if (!m) continue;
    const month = Number(m) ? Number(m) - 1 : months.findIndex((name) => [name, name.slice(0, 3)].includes(m.toLowerCase()));
    const at = new Date(Date.UTC(Number(y), month, Number(d), Number(h), Number(min)));
    return at.getUTCMonth() === month && at.getUTCDate() === Number(d) ? at.getTime() + 1000 * Number(s) : Number.NaN;
  }
  return Number.NaN;
}

/** parseTextTime in SQL, for the session's zone. */
export const textTimeSQL = (column: string) =>
  `CASE WHEN ${column}::pg_catalog.text ~ ${literal(withOffset)} THEN ${column}::pg_catalog.timestamptz::pg_catalog.timestamp ELSE ${column}::pg_catalog.timestamp END`;

/** Returns the start of a time's period, as date_trunc does. */
export function truncate(time: number, period: Period, zone: Zone): number {
  const clock = clockAt(time, zone);
  if (period === "minute" || period === "hour") return time - clock + Math.floor(clock / lengths[period]) * lengths[period];
  const at = new Date(clock);
  if (period === "week") at.setUTCDate(at.getUTCDate() - ((at.getUTCDay() + 6) % 7));
  if (period === "month") at.setUTCDate(1);
  if (period === "year") at.setUTCMonth(0, 1);
  return instantOf(at.setUTCHours(0, 0, 0, 0), zone);
}

/** Returns the starts of all periods between two such starts, or nothing if they are thousands. */
export function periodsBetween(first: number, last: number, period: Period, zone: Zone): number[] {
  const starts = new Set<number>();
  if ((last - first) / lengths[period] > 5000) return [];
  for (let at = first; at < last; at += lengths[period] / 2) starts.add(truncate(at, period, zone)); // a change of offset shortens one
  return [...starts.add(last)];
}

/** Returns the ticks of an axis at round clock times. step is one of uPlot's, whose months have 30 days. */
export function timeTicks(min: number, max: number, step: number, zone: Zone): number[] {
  const ticks = [];
  const first = clockAt(min, zone);
  if (step >= 30 * day) {
    const count = step >= lengths.year ? 12 * Math.round(step / lengths.year) : Math.round(step / (30 * day));
    const start = (month: number) => instantOf(new Date(0).setUTCFullYear(0, month), zone);
    for (let n = count * Math.floor((12 * new Date(first).getUTCFullYear()) / count); start(n) <= max; n += count) ticks.push(start(n));
  } else if (step >= day) {
    for (let clock = day * Math.floor(first / day); clock <= clockAt(max, zone); clock += day) {
      const passed = day * (new Date(clock).getUTCDate() - 1); // each month begins anew, and its last step is no short one
      if (passed % step === 0 && (step === day || passed + 0.7 * step <= 29 * day)) ticks.push(instantOf(clock, zone));
    }
  } else if (step >= hour) {
    for (let clock = step * Math.floor(first / step); clock <= clockAt(max, zone) + hour; clock += step)
      ticks.push(...instantsOf(clock, zone).slice(0, step === hour ? 2 : 1));
  } else for (let at = step * Math.ceil(first / step) - offsetAt(min, zone); at <= max; at += step) ticks.push(at);
  return ticks.filter((at) => at >= min && at <= max).sort((a, b) => a - b);
}

/** Labels ticks. A second line has the year or the date where that changes. */
export function timeLabels(ticks: number[], step: number, zone: Zone): string[] {
  let previous = "";
  return ticks.map((at) => {
    const clock = new Date(clockAt(at, zone));
    const [date = "", time = ""] = clock.toJSON().slice(0, -1).split("T");
    const [year, month] = [String(clock.getUTCFullYear()), monthNames[clock.getUTCMonth()]?.slice(0, 3)];
    if (step >= lengths.year) return year;
    const label =
      step >= 30 * day ? month : step >= day ? `${month} ${clock.getUTCDate()}` : time.slice(0, step >= minute ? 5 : step >= 1000 ? 8 : 12);
    const context = step >= day ? year : date;
    const changed = context !== previous;
    previous = context;
    return changed ? `${label}\n${context}` : `${label}`;
  });
}

/** Leaves a regular series as it is, unless it is very long, and chooses a period for irregular events. */
export function choosePeriod(times: number[]): Period | undefined {
  const sorted = Float64Array.from(new Set(times.filter(Number.isFinite))).sort();
  if (sorted.length <= 30) return undefined;
  const span = (sorted.at(-1) ?? 0) - (sorted[0] ?? 0);
  const gaps = sorted.slice(1).map((at, i) => at - (sorted[i] ?? 0));
  const regular = sorted.length > (0.65 * span) / (gaps.sort()[gaps.length >> 2] ?? 1);
  if (sorted.length <= 2000 && (regular || span < 10 * minute)) return undefined;
  return periods.find((period) => span / lengths[period] <= 260) ?? "year";
}
