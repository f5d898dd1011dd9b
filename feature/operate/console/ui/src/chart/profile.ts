// Guesses what each column of a result is, from its type, its name and a sample of its values.
import { geometryColumns } from "../geometry";
import { isNumeric, isTemporal, type Result, type Value } from "../result";
import { parseTextTime } from "./time";

/** An amount can be summed. A level, such as a price or a temperature, cannot. A code is an identifier or a numbered category. */
type Role = "time" | "year" | "latitude" | "longitude" | "geometry" | "code" | "amount" | "level" | "category";

export interface Profile {
  name: string;
  role: Role;
  numeric: boolean;
  /** How a time of another type is written. */
  time?: "text" | "year";
  /** The values of the sampled rows, which are the same for all columns. */
  sample: Value[];
  distinct: number;
  /** The fraction of the values that are not null. */
  filled: number;
}

const anyOf = (words: string) => new RegExp(`\\b(${words.trim().split(/\s+/).join("|")})s?\\b`);
const identifiers = /^id\b|\b(id|key|code|no|nr|num|number|zip|zipcode|postcode|fips|isbn|ean|sku|phone|pid|oid|port|version|rank)$/;
const numbered = /\b(month|day|weekday|dow|hour|minute|week|quarter|class|cluster|group|type|kind|category|status|sex|gender|zone|grade)$/;
const levels = anyOf(`price rate ratio temp temperature speed velocity avg average mean median min max per pct percent percentage share
  score rating age index level balance margin density pressure humidity unit(?!s)`);
const amounts = anyOf(`count total sum amount quantity qty units revenue sale profit cost spend spending expense gross volume number num
  order visit visitor view click download call request error case death birth vote passenger people population pop
  generation production consumption precipitation rainfall byte row`);

/** Returns a name as lower-case words: netSales and net_sales become "net sales". */
export const words = (name: string) =>
  name
    .replace(/([a-z])([A-Z])/g, "$1 $2")
    .toLowerCase()
    .replaceAll("%", " pct ")
    .replace(/[^\p{L}\p{N}]+/gu, " ")
    .trim();

function numericRole(name: string, values: number[], distinct: number): Role {
  const within = (low: number, high: number) => values.every((v) => v >= low && v <= high);
  const whole = values.every(Number.isInteger);
  if (/\blatitude\b/.test(name) || (/\blat\b/.test(name) && within(-90, 90))) return "latitude";
  if (/\blongitude\b/.test(name) || (/\b(lon|lng|long)\b/.test(name) && within(-180, 360))) return "longitude";
  if (whole && /\b(year|yr)\b/.test(name) && within(1000, 2200)) return "year";
  if (identifiers.test(name) || (whole && numbered.test(name) && !/\bper\b/.test(name) && within(0, 366))) return "code";
  if (levels.test(name)) return whole && name === "index" ? "code" : "level";
  if (amounts.test(name)) return "amount";
  if (whole && distinct > 5 && within(1800, 2100)) return "year";
  const serial = whole && values.length > 5 && values.every((v, i) => !i || v === (values[i - 1] ?? 0) + 1);
  return serial || (whole && distinct <= 2 && values.length > 20) ? "code" : "level";
}

const sampleSize = 30_000;
const known = new WeakMap<Result["rows"], Profile[]>();

/** The result has to be complete, since its profiles are cached. */
export function profiles(result: Result): Profile[] {
  const { columns, rows } = result;
  const cached = known.get(rows);
  if (cached) return cached;
  // The golden ratio picks the rows, since a fixed stride would miss categories that alternate.
  const sampled = rows.length <= sampleSize ? rows : rows.filter((_, i) => ((i * 0.6180339887) % 1) * rows.length < sampleSize);
  const geometries = geometryColumns(result);
  const list = columns.map((column, i): Profile => {
    const sample = sampled.map((row) => row[i] ?? null);
    const values = sample.filter((value) => value !== null);
    const distinct = new Set(values).size;
    const base = { name: column.name, numeric: isNumeric(column), sample, distinct, filled: values.length / (sample.length || 1) };
    if (isTemporal(column)) return { ...base, role: "time" };
    if (geometries.includes(column.name)) return { ...base, role: "geometry" };
    if (base.numeric) {
      const role = numericRole(words(column.name), values.map(Number), distinct);
      return { ...base, role, time: role === "year" ? "year" : undefined };
    }
    const dated = distinct > 0 && values.every((text) => Number.isFinite(parseTextTime(text)));
    return dated ? { ...base, role: "time", time: "text" } : { ...base, role: "category" };
  });
  known.set(rows, list);
  return list;
}

export const isMeasure = ({ role }: Profile) => role === "amount" || role === "level";
