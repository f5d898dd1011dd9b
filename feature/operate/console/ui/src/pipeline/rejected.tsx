// The rows of a pipeline in its error table. datapunk.retry_errors deletes a row in the transaction that loads it.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Row } from "../api";
import { code, number } from "../components/cells";
import type { Field } from "../components/field";
import { Action, unchanged } from "../components/form";
import { Card, Empty } from "../components/layout";
import { List } from "../components/report";
import { useRows } from "../hooks";
import { builtin, literal } from "../sql";

const limit = 500;

// The server writes the values as texts, since JavaScript would round large numbers. A record can be given the columns that it lacks,
// unless a transform stands between it and the target.
const rejected = (table: string) => `SELECT id, target, concat_ws(':', source, line_no) AS origin, col, msg, detail, raw, fields,
    operation IN ('insert', 'upsert') AND sqlstate <> '01000' AS retryable, (SELECT count(*) FROM ${table} WHERE pipeline = $1) AS total,
    CASE jsonb_typeof(fields) WHEN 'object' THEN (SELECT json_agg(ARRAY[key, value]) FROM jsonb_each_text(fields)) END AS pairs,
    CASE WHEN layout->'types' IS NULL THEN (SELECT json_agg(attname ORDER BY attnum) FROM pg_attribute
      WHERE attrelid = to_regclass(target) AND attnum > 0 AND NOT attisdropped AND attgenerated = '') END AS columns
  FROM (SELECT * FROM ${table} WHERE pipeline = $1 ORDER BY id LIMIT ${limit}) e ORDER BY id`;

type Failure = Row<"id" | "target" | "origin" | "col" | "msg" | "detail" | "raw" | "fields" | "retryable" | "total" | "pairs" | "columns">;

const outcome = "pg_catalog.format('%s loaded, %s rejected again', coalesce(sum(loaded), 0), coalesce(sum(rejected), 0))";
const resultHint = "A row that is rejected again stays in the list, with its new cause.";

/** Returns the fields for a row's values, in the target's order, or for its text if it could not be split. */
function editor({ pairs, columns, raw, col, msg }: Failure): {
  fields: Record<string, Field>;
  assignment: (values: Row<string>) => string;
} {
  if (!pairs)
    return {
      fields: { raw: { label: "Record", type: "lines", value: raw, hint: msg } },
      assignment: (values) => (values.raw === raw ? "" : `raw = ${literal(values.raw ?? "")}`),
    };
  const stored = new Map<string, string | null>(JSON.parse(pairs));
  const known = new Set([...stored.keys()].map((name) => name.toLowerCase()));
  const ordered = (JSON.parse(columns || "[]") as string[]).filter((name) => stored.has(name) || !known.has(name.toLowerCase()));
  const names = [...new Set([...ordered, ...stored.keys()])];
  const fieldOf = (name: string): Field => ({
    label: name,
    value: stored.get(name) ?? "",
    placeholder: stored.get(name) === "" ? "" : stored.has(name) ? "null" : "default",
    advanced: !stored.has(name) && name !== col,
    hint: name === col ? msg : undefined,
  });
  return {
    fields: Object.fromEntries(names.map((name, i) => [`field ${i}`, fieldOf(name)])),
    assignment: (values) => {
      const changed = names
        .map((name, i) => [name, values[`field ${i}`]] as const)
        .filter(([name, value]) => value !== (stored.get(name) ?? ""));
      const patch = JSON.stringify(Object.fromEntries(changed.map(([name, value]) => [name, value || null])));
      return changed.length ? `fields = fields || ${literal(patch)}::jsonb` : "";
    },
  };
}

function Correct({ table, row }: { table: string; row: Failure }) {
  const { fields, assignment } = editor(row);
  const { id, target } = row;
  const sql = (values: Row<string>) => {
    const update = assignment(values) && `UPDATE ${table} SET ${assignment(values)} WHERE id = ${literal(id)};\n`;
    return `${update}SELECT ${outcome}\n  FROM ${builtin("retry_errors", { target, error_table: table, id })}`;
  };
  const stored = `SELECT raw, fields FROM ${table} WHERE id = $1`;
  const check = () => unchanged({ sql: stored, params: [id] }, { raw: row.raw, fields: row.fields });
  const about = `${row.col ? "" : `${row.msg}. `}${row.pairs ? "A value that you empty becomes null." : "Correct the record as the source had it."}`;
  return <Action<string> label="Correct" title="Correct and retry a row" mode="" {...{ about, fields, sql, check, resultHint }} />;
}

function Rows({ pipeline, table }: Row<"pipeline" | "table">) {
  const value = useRows<keyof Failure>({ sql: rejected(table), params: [pipeline], every: 3 });
  const total = value.data?.[0]?.total ?? "0";
  const own = `FROM ${table} WHERE pipeline = ${literal(pipeline)}`;
  const discard = (label: string, about: ComponentChildren, condition = "") => (
    <Action label={label} kind="danger" about={about} sql={() => `DELETE ${own}${condition}`} />
  );
  return (
    <List<keyof Failure>
      title="Rejected rows"
      about={`${Number(total) > limit ? `The first ${limit} of ` : ""}${number(total)} in ${table}. Retries do not change the counts above.`}
      empty="No rejected row is waiting."
      value={value}
      tools={
        total !== "0" && (
          <>
            <Action
              label="Retry all"
              about="Use this after removing the cause, such as a constraint or a missing column."
              mode=""
              resultHint={resultHint}
              sql={() => `SELECT ${outcome}\n  FROM (SELECT DISTINCT target, run_id ${own} ORDER BY run_id) e,
    pg_datapunk.retry_errors(e.target::regclass, ${literal(table)}, e.run_id)`}
            />
            {discard("Discard all", "The rows are deleted without being loaded, also those that are rejected while this dialog is open.")}
          </>
        )
      }
      columns={{
        origin: "Origin",
        col: "Column",
        msg: ["Cause", (msg, { detail }) => [msg, detail && <p class="muted">{detail}</p>]],
        raw: ["Record", (raw, { fields }) => code(fields || raw)],
        id: null,
        target: null,
        detail: null,
        fields: null,
        retryable: null,
        total: null,
        pairs: null,
        columns: null,
      }}
      actions={(row) => (
        <>
          {row.retryable === "t" ? <Correct table={table} row={row} /> : <small class="muted">Not an insertion to repeat</small>}
          {discard(
            "Discard",
            ["This row is deleted without being loaded: ", <code key="row">{row.fields || row.raw}</code>],
            ` AND id = ${literal(row.id)}`,
          )}
        </>
      )}
    />
  );
}

/** table is a quoted name. Unless it is trusted, nothing is read before the user asks. */
export function Rejected({ trusted, ...props }: Row<"pipeline" | "table"> & { trusted: boolean }) {
  const [wanted, setWanted] = useState(false);
  if (trusted || wanted) return <Rows {...props} />;
  return (
    <Card title="Rejected rows">
      <Empty>
        {props.table} belongs to another role. Reading it can run that role's functions with your privileges.
        <button type="button" onClick={() => setWanted(true)}>
          Show the rows
        </button>
      </Empty>
    </Card>
  );
}
