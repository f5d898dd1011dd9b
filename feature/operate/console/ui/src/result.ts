import type { Zone } from "./zone";

/** A value in PostgreSQL's text format. */
export type Value = string | null;

export interface Column {
  name: string;
  /** The OID of its type. */
  type: number;
}

export interface Result {
  statement: string;
  columns: Column[];
  rows: Value[][];
  /** The command tag; missing until the statement has succeeded. */
  tag?: string;
  /** The number of rows beyond the limit of a response. */
  omitted?: number;
  /** The settings of the session in which its times were written. */
  zone?: Zone;
  dateStyle?: string;
}

export const types = {
  bool: 16,
  int8: 20,
  int2: 21,
  int4: 23,
  text: 25,
  json: 114,
  float4: 700,
  float8: 701,
  inet: 869,
  bpchar: 1042,
  date: 1082,
  timestamp: 1114,
  timestamptz: 1184,
  numeric: 1700,
  jsonb: 3802,
};

const numeric = [types.int2, types.int4, types.int8, types.float4, types.float8, types.numeric];
export const isNumeric = (column: Column) => numeric.includes(column.type);
export const isTemporal = (column: Column) => [types.date, types.timestamp, types.timestamptz].includes(column.type);

/** Gives repeated names a suffix, so that a name identifies a column. */
export function uniqueNames(columns: Column[]): Column[] {
  const taken = new Set<string>();
  return columns.map((column) => {
    let { name } = column;
    for (let n = 2; taken.has(name); n++) name = `${column.name}_${n}`;
    taken.add(name);
    return { ...column, name };
  });
}
