// Applies a dashboard's time range and parameters to a panel's query. Their values are always bound, and never become SQL.
import type { ChartSpec } from "../chart";
import { subquery, tokens } from "../chart/subquery";
import { textTimeSQL } from "../chart/time";
import { type Column, isNumeric, isTemporal, types, type Value } from "../result";
import { identifier } from "../sql";
import { clockText, instantText, parseTime, type Zone } from "../zone";
import { type Parameter, parameterTypes, ranges, type Settings } from "./settings";

export interface Filters {
  /** Clock times of the session's zone, perhaps with their offset, so that they also suit columns without a time zone. The end is excluded. */
  from?: string;
  to?: string;
  parameters: Parameter[];
}

export interface Bound {
  sql: string;
  params: Value[];
  /** The parameters that it follows, and "from" and "to". */
  applied: string[];
}

export function filtersOf({ range, from, to, parameters }: Settings, now: number, zone: Zone): Filters {
  const hours = ranges[range];
  if (hours) return { from: instantText(now - hours * 3_600_000, zone), to: instantText(now, zone), parameters };
  const midnight = (day: string, later: number) => clockText(parseTime(day) + later * 86_400_000).replace(/^\+0*/, "") || undefined;
  return range === "Custom" ? { from: midnight(from, 0), to: midnight(to, 1), parameters } : { parameters };
}

/** Replaces :from, :to and the names of parameters, outside of strings and comments. */
export function bindPlaceholders(query: string, { from, to, parameters }: Filters): Bound {
  const known = new Map<string, [type: string, value: Value]>([
    ...parameters.map(({ name, type, value }): [string, [string, Value]] => [name, [parameterTypes[type], value || null]]),
    ["from", ["timestamptz", from ?? "-infinity"]],
    ["to", ["timestamptz", to ?? "infinity"]],
  ]);
  const bound: Bound = { sql: "", params: [], applied: [] };
  for (const token of tokens(query)) {
    const name = token.startsWith(':"') ? token.slice(2, -1).replaceAll('""', '"') : token.slice(1);
    const [type, value = null] = (token.startsWith(":") && known.get(name)) || [];
    if (type && !bound.applied.includes(name)) {
      bound.applied.push(name);
      bound.params.push(value);
    }
    bound.sql += type ? `($${bound.applied.indexOf(name) + 1}::pg_catalog.${type})` : token;
  }
  return bound;
}

/** Returns the names of the filters that are set, but that a query does not follow. */
export function unapplied({ applied }: Bound, { from, to, parameters }: Filters): string[] {
  const ranged = (from || to) && !applied.includes("from") && !applied.includes("to");
  return [...(ranged ? ["the time range"] : []), ...parameters.filter((p) => p.value && !applied.includes(p.name)).map((p) => p.name)];
}

/** The types whose cast to text differs from what a result shows, such as "true" from "t". */
const castDiffers = [types.bool, types.bpchar, types.inet];

/** Filters a query's rows: by the chart's time or else the first one, and by the columns that are named like parameters. */
export function filterColumns(query: Bound, columns: Column[], filters: Filters, spec?: ChartSpec): Bound {
  const [params, applied] = [[...query.params], [...query.applied]];
  const conditions: string[] = [];
  const value = (name: string, text: string, type: string) => {
    applied.push(name);
    return `$${params.push(text)}::pg_catalog.${type}`;
  };
  const time = columns.find((c) => c.name === spec?.x && (isTemporal(c) || spec.time)) ?? columns.find(isTemporal);
  if (time && !applied.includes("from") && !applied.includes("to")) {
    const [name, type] = [identifier(time.name), time.type === types.timestamptz ? "timestamptz" : "timestamp"];
    const years = isNumeric(time) && `pg_catalog.make_date(${name}::int, 1, 1)`;
    const at = isTemporal(time) ? name : years || textTimeSQL(name);
    if (filters.from) conditions.push(`${at} >= ${value("from", filters.from, type)}`);
    if (filters.to) conditions.push(`${at} < ${value("to", filters.to, type)}`);
  }
  for (const { name, type, value: text } of filters.parameters) {
    const column = columns.find((c) => c.name === name);
    if (!text || applied.includes(name) || !column) continue;
    const [cast, given] = [`${identifier(name)}::pg_catalog.${parameterTypes[type]}`, value(name, text, parameterTypes[type])];
    const shownOtherwise = type === "text" && castDiffers.includes(column.type);
    conditions.push(shownOtherwise ? `${given} IN (${cast}, pg_catalog.concat(${identifier(name)}))` : `${cast} = ${given}`);
  }
  return conditions.length
    ? { sql: `SELECT * FROM ${subquery(query.sql, columns)} WHERE ${conditions.join(" AND ")}`, params, applied }
    : query;
}
