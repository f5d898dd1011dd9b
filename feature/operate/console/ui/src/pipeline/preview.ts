// Reads the first rows of a source. A query of a broker joins no consumer group and acknowledges nothing.
import { type Message, type Row, records, run } from "../api";
import { namedRelation } from "../object/lookup";
import type { Value } from "../result";
import { builtin } from "../sql";

export interface SourceColumn {
  name: string;
  type: string;
}

export interface Preview {
  /** The arguments of create_pipeline that describe the source. */
  source: Row<"source" | "format" | "options">;
  columns: SourceColumn[];
  rows: Value[][];
  problems: { path: string; line?: number; message: string; hint?: string }[];
  notices?: Message[];
  /** How many files match. It is missing for a relation. */
  files?: number;
  /** The wrapper of a foreign table. */
  wrapper?: string;
}

export const [maxRows, maxSeconds] = [20, 15];

/** The transaction ends with the request's session. */
const bounded = (sql: string, signal: AbortSignal) =>
  run({ mode: "", sql: `BEGIN READ ONLY; SET LOCAL statement_timeout = '${maxSeconds}s'; ${sql}` }, signal);

export async function previewFiles(source: Preview["source"], signal: AbortSignal): Promise<Preview> {
  if (!source.source.includes("/")) throw new Error("A path or URL has a slash in it. End the name of a folder with one.");
  const result = await bounded(`SELECT * FROM ${builtin("preview_files", source)}`, signal);
  const [found] = records<"files" | "columns" | "sample" | "problems">(result);
  if (!found) throw new Error("The server has returned no preview.");
  const columns: SourceColumn[] = JSON.parse(found.columns);
  const sample: Record<string, Value>[] = JSON.parse(found.sample);
  const rows = sample.map((row) => columns.map(({ name }) => (Object.hasOwn(row, name) ? (row[name] ?? null) : null)));
  return { source, columns, rows, problems: JSON.parse(found.problems), files: Number(found.files), notices: result.notices };
}

const describe = `SELECT c.oid::regclass AS name, (SELECT json_agg(json_build_object('name', attname, 'type', format_type(atttypid, atttypmod)) ORDER BY attnum)
    FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) AS columns,
  (SELECT fdwname FROM pg_foreign_table JOIN pg_foreign_server s ON s.oid = ftserver JOIN pg_foreign_data_wrapper w ON w.oid = srvfdw
    WHERE ftrelid = c.oid) AS wrapper FROM pg_class c WHERE c.oid = ${namedRelation}`;

export async function previewRelation(name: string, signal: AbortSignal): Promise<Preview> {
  const [found] = records<"name" | "columns" | "wrapper">(await run({ sql: describe, params: [name] }, signal));
  if (!found) throw new Error(`There is no table ${name}.`);
  const { rows } = await bounded(`SELECT * FROM ${found.name} LIMIT ${maxRows}`, signal);
  const source = { source: found.name, format: "", options: "" };
  return { source, columns: JSON.parse(found.columns || "[]"), rows, problems: [], wrapper: found.wrapper };
}

/** Returns the members of messages, if all of them are JSON objects. */
export function jsonColumns(messages: Value[]): SourceColumn[] {
  const types = new Map<string, Set<string>>();
  for (const message of messages) {
    let parsed: unknown;
    try {
      parsed = JSON.parse(message ?? "{}");
    } catch {
      return [];
    }
    if (!parsed || typeof parsed !== "object" || Array.isArray(parsed)) return [];
    for (const [name, value] of Object.entries(parsed)) {
      const seen = types.get(name) ?? new Set();
      types.set(name, value === null ? seen : seen.add(typeof value));
    }
  }
  const names: Record<string, string> = { number: "numeric", boolean: "boolean", object: "jsonb" };
  return [...types].map(([name, seen]) => ({ name, type: names[[...seen].join()] ?? "text" }));
}
