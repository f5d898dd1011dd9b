import { identifier, literal } from "../sql";

export type Filter = [column: string, operator: string, value: string];

const pattern = (text: string) => text.replace(/[\\%_]/g, "\\$&");
const compare = (operator: string) => (column: string, value: string) => `${column} ${operator} ${literal(value)}`;

export const operators = new Map<string, (column: string, value: string) => string>([
  ["=", compare("=")],
  ["≠", compare("IS DISTINCT FROM")],
  ["<", compare("<")],
  ["≤", compare("<=")],
  [">", compare(">")],
  ["≥", compare(">=")],
  ["contains", (column, value) => `${column}::text ILIKE ${literal(`%${pattern(value)}%`)}`],
  ["starts with", (column, value) => `${column}::text ILIKE ${literal(`${pattern(value)}%`)}`],
  ["is null", (column) => `${column} IS NULL`],
  ["is not null", (column) => `${column} IS NOT NULL`],
]);

export const needsValue = (operator: string) => !operator.startsWith("is ");

export const condition = ([column, operator, value]: Filter) => operators.get(operator)?.(identifier(column), value) ?? "false";

export const rowsLink = (oid: string, filters: Filter[]) => `#/tables/${oid}/${encodeURIComponent(JSON.stringify(filters))}`;

/** Reads the filters of a link, which anybody may have written. Returns undefined if they are malformed. */
export function parseFilters(text: string): Filter[] | undefined {
  const valid = (f: unknown) =>
    Array.isArray(f) && f.length === 3 && f.every((part) => typeof part === "string") && operators.has(f[1] ?? "");
  try {
    const filters = JSON.parse(decodeURIComponent(text) || "[]");
    return filters.every(valid) ? filters : undefined;
  } catch {
    return undefined;
  }
}
