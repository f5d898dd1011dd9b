// The statements that edit one row. Values are always parameters.
import type { Value } from "./result";
import { identifier } from "./sql";

/** Values by column name. In a change, undefined stands for the column's default. */
export type Values = Map<string, Value | undefined>;

/** A row as it was read, and the columns of its primary key. */
export interface Original {
  values: Values;
  key: string[];
}

function statement(write: (parameter: (value?: Value) => string) => string) {
  const params: Value[] = [];
  return { sql: write((value) => `$${params.push(value ?? null)}`), params };
}

/** Finds the row only if the given columns still have the text that was read (optimistic concurrency control). */
function where({ values, key }: Original, checked: Iterable<string>, parameter: (value?: Value) => string): string {
  const same = (name: string) =>
    values.get(name) === null ? `${identifier(name)} IS NULL` : `pg_catalog.concat(${identifier(name)}) = ${parameter(values.get(name))}`;
  // The planner folds the CASE, which gives the parameter the column's type. The operator's type, such as record, may not accept the text.
  const typed = (name: string) => `CASE WHEN false THEN ${identifier(name)} ELSE ${parameter(values.get(name))} END`;
  return [...key.map((name) => `${identifier(name)} = ${typed(name)}`), ...[...checked].map(same)].join(" AND ");
}

export function insertRow(table: string, values: Values) {
  const names = [...values.keys()].map(identifier).join(", ");
  return statement(
    (p) => `INSERT INTO ${table} ${names ? `(${names}) VALUES (${[...values.values()].map(p).join(", ")})` : "DEFAULT VALUES"}`,
  );
}

export function updateRow(table: string, row: Original, changes: Values) {
  return statement((p) => {
    const assignments = [...changes].map(([name, value]) => `${identifier(name)} = ${value === undefined ? "DEFAULT" : p(value)}`);
    return `UPDATE ${table} SET ${assignments.join(", ")} WHERE ${where(row, changes.keys(), p)}`;
  });
}

export const deleteRow = (table: string, row: Original) =>
  statement((p) => `DELETE FROM ${table} WHERE ${where(row, row.values.keys(), p)}`);

/** A textarea converts all line ends to LF. This converts them back to the first one of the original text. */
export const keepLineEnds = (original: string, edited: string) => edited.replaceAll("\n", original.match(/\r\n?|\n/)?.[0] ?? "\n");
