// Times on a chart's axis, as milliseconds since 1970. Periods are in the browser's time zone.
const [minute, hour, day] = [60_000, 3_600_000, 86_400_000];
const lengths = { minute, hour, day, week: 7 * day, month: 30.4 * day, year: 365 * day };
export type Period = keyof typeof lengths;
export const periods = Object.keys(lengths) as Period[];

const months = "january february march april may june july august september october november december".split(" ");
const clock = String.raw`(?:[ T](?<h>\d\d?):(?<min>\d\d)(?::(?<s>\d\d(?:\.\d+)?))?)?`;
const formats = [
  String.raw`(?<y>\d{4})[-/](?<m>\d\d?)[-/](?<d>\d\d?)`,
  String.raw`(?<m>[a-z]{3,9}) (?<d>\d\d?),? (?<y>\d{4})`,
  String.raw`(?<d>\d\d?)[ -](?<m>[a-z]{3,9})[ -](?<y>\d{4})`,
].map((date) => new RegExp(`^${date}${clock}$`, "i"));

/** Reads a date whose year comes first or whose month is a word. Anything else, such as 01/02/2000, is NaN. */
export function parseTextTime(text: string): number {
  if (/^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(text)) return Date.parse(text);
  for (const format of formats) {
    const { y, m, d, h = 0, min = 0, s = 0 } = format.exec(text)?.groups ?? {};
    if (!m) continue;
    const month = Number(m) ? Number(m) - 1 : months.findIndex((name) => [name, name.slice(0, 3)].includes(m.toLowerCase()));
    const at = new Date(Number(y), month, Number(d), Number(h), Number(min));
    return at.getMonth() === month && at.getDate() === Number(d) ? at.getTime() + 1000 * Number(s) : Number.NaN;
  }
  return Number.NaN;
}

/** Returns the start of a time's period, as date_trunc does. */
export function truncate(time: number, period: Period): number {
  const at = new Date(time);
  if (period === "minute") return time - 1000 * at.getSeconds() - at.getMilliseconds();
  if (period === "hour") return truncate(time, "minute") - minute * at.getMinutes();
  if (period === "week") at.setDate(at.getDate() - ((at.getDay() + 6) % 7));
  if (period === "month") at.setDate(1);
  if (period === "year") at.setMonth(0, 1);
  return at.setHours(0, 0, 0, 0);
}

/** Returns the starts of all periods between two such starts, or nothing if they are thousands. */
export function periodsBetween(first: number, last: number, period: Period): number[] {
  const starts = [];
  if ((last - first) / lengths[period] > 5000) return [];
  for (let at = first; at <= last; at = truncate(at + 1.6 * lengths[period], period)) starts.push(at);
  return starts;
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
