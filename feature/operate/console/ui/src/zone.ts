// Time zones, and times as SQL writes them. No calculation uses the browser's zone.
//
// An instant is in milliseconds since 1970. A clock time is the instant at which a clock in UTC shows it. Dates and timestamps without
// a zone are clock times, so they never shift.
import { type Column, type Result, types } from "./result";

/** As in zone.go: from is a Unix time, and offset in seconds east. */
interface Period {
  from: number;
  offset: number;
  abbreviation: string;
}

/** A value of the setting TimeZone, with the server's rules for it. */
export interface Zone {
  name: string;
  periods: Period[];
}

const zero = { from: 0, offset: 0, abbreviation: "UTC" };
export const utc: Zone = { name: "UTC", periods: [zero] };

const day = 86_400_000;
/** Beyond the periods that the server sends, their last 400 years repeat, as the calendar does. */
const [lastYear, cycle] = [Date.UTC(2500, 0), 146_097 * day];

function periodAt(instant: number, { periods }: Zone): Period {
  const at = (instant < lastYear ? instant : lastYear - cycle + ((instant - lastYear) % cycle)) / 1000;
  let [low, high] = [0, periods.length];
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if ((periods[middle]?.from ?? 0) <= at) low = middle;
    else high = middle;
  }
  return periods[low] ?? zero;
}

export const offsetAt = (instant: number, zone: Zone) => 1000 * periodAt(instant, zone).offset;
export const clockAt = (instant: number, zone: Zone) => instant + offsetAt(instant, zone);

/** Returns the instants of a clock time in order: none if the clocks skip it, and two if they repeat it. */
export function instantsOf(clock: number, zone: Zone): number[] {
  const offsets = new Set([offsetAt(clock - day, zone), offsetAt(clock + day, zone)]);
  return [...offsets].map((offset) => clock - offset).filter((instant) => clockAt(instant, zone) === clock);
}

/** Reads a clock time as the server does: a repeated one is the later, and a skipped one has the earlier offset. */
export const instantOf = (clock: number, zone: Zone) => instantsOf(clock, zone).at(-1) ?? clock - offsetAt(clock - day, zone);

export const clockText = (clock: number) => new Date(clock).toJSON()?.slice(0, -5).replace("T", " ") ?? "";

export function offsetText(offset: number): string {
  const digits = clockText(Math.abs(offset)).slice(11);
  return `${offset < 0 ? "-" : "+"}${digits.replace(/(:00)+$/, "")}`;
}

/** Writes an instant to the second, with its offset. */
export const instantText = (instant: number, zone: Zone) => clockText(clockAt(instant, zone)) + offsetText(offsetAt(instant, zone));

/** Shows an instant to the second. It has an offset only in a repeated hour. */
export function showTime(instant: number, zone: Zone): string {
  const clock = clockAt(instant, zone);
  return instantsOf(clock, zone).length > 1 ? instantText(instant, zone) : clockText(clock);
}

const iso = /^(\d{4,6})-(\d\d)-(\d\d)(?:[ T](\d\d):(\d\d)(?::(\d\d(?:\.\d+)?))?(?: ?(Z|[+-]\d\d(?::?\d\d){0,2}))?)?$/;

/** Splits a date or timestamp in ISO style. The clock time of any other text is NaN. */
export function splitTime(text: string): { clock: number; offset?: number } {
  const [, year, month, date, hour = 0, minute = 0, second = 0, suffix] = iso.exec(text) ?? [];
  const midnight = new Date(0).setUTCFullYear(Number(year), Number(month) - 1, Number(date));
  const clock = midnight + Math.floor(1000 * (3600 * Number(hour) + 60 * Number(minute) + Number(second)) + 1e-4);
  if (!suffix) return { clock };
  const [hours = 0, minutes = 0, seconds = 0] = suffix.match(/\d\d/g)?.map(Number) ?? [];
  return { clock, offset: (suffix[0] === "-" ? -1000 : 1000) * (3600 * hours + 60 * minutes + seconds) };
}

/** Returns the instant of a text in ISO style with an offset, the clock time of one without, or NaN. */
export function parseTime(text: string): number {
  const { clock, offset = 0 } = splitTime(text);
  return clock - offset;
}

/** Writes a time in ISO style with the zone's offset. One without an offset is taken to be in the zone, and other texts stay as they are. */
export function inZone(text: string, zone: Zone): string {
  const { clock, offset } = splitTime(text);
  if (Number.isNaN(clock)) return text;
  const instant = offset === undefined ? instantOf(clock, zone) : clock - offset;
  return clockText(clockAt(instant, zone)) + (text.match(/\.\d+/)?.[0] ?? "") + offsetText(offsetAt(instant, zone));
}

export const monthNames = "January February March April May June July August September October November December".split(" ");

/** Reads the DateStyles German, SQL and Postgres, which name an offset by its abbreviation. */
function parseStyled(text: string, style: string, zone: Zone): number {
  const number = (name: string) => String(monthNames.findIndex((month) => month.startsWith(name)) + 1).padStart(2, "0");
  const numeric = text.replace(/^[A-Z]\w\w (\w+) (\w+) (\S+) (\d+)/, (_, a, b, time, year) =>
    `${a}/${b}/${year} ${time}`.replace(/[A-Z]\w\w/, number),
  );
  const [, a, b, year, time = "", abbreviation] = /^(\d\d)[./-](\d\d)[./-](\d+)( [\d:.]+)?(?: (?!BC$)(\S*))?$/.exec(numeric) ?? [];
  const { clock } = splitTime(`${year}-${/German|DMY/.test(style) ? `${b}-${a}` : `${a}-${b}`}${time}`);
  return instantsOf(clock, zone).find((instant) => periodAt(instant, zone).abbreviation === abbreviation) ?? instantOf(clock, zone);
}

/** Returns how to read the values of a temporal column, and the zone in which to show what is read. */
export function timesOf({ zone: own = utc, dateStyle = "ISO" }: Result, { type }: Column) {
  const zone = type === types.timestamptz ? own : utc;
  return { zone, parse: dateStyle.startsWith("ISO") ? parseTime : (text: string) => parseStyled(text, dateStyle, zone) };
}
