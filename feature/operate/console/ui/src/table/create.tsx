import { useState } from "preact/hooks";
import { type Row, run } from "../api";
import { Await, Card, Empty } from "../components/layout";
import { useRows } from "../hooks";
import { ownSchema } from "../internal";
import { identifier } from "../sql";
import { ColumnInputs, defaultHint } from "./columns";
import { autoIncrement, blankColumn, type ColumnSpec, commentOn, createTable } from "./ddl";
import { SQLForm, script } from "./form";
import { type Bound, binder, Flag, Input } from "./inputs";

const schemasQuery = `SELECT nspname AS name, nspname IN (SELECT name FROM pg_datapunk.api_schemas WHERE exposed) AS exposed
  FROM pg_namespace n WHERE ${ownSchema} AND has_schema_privilege(n.oid, 'CREATE') ORDER BY nspname <> 'public', 1`;

function ColumnList({ value: columns, onChange }: Bound<ColumnSpec[]>) {
  return (
    <>
      {columns.map((column, i) => {
        const bind = binder(column, (changed) => onChange(columns.with(i, changed)));
        return (
          <fieldset key={i} class="column" aria-label={`Column ${i + 1}`}>
            <div>
              <ColumnInputs bind={bind} />
            </div>
            <div class="row">
              <Flag label="Primary key" {...bind.key} />
              <Flag label="Not null" {...bind.required} />
              <Flag label="Unique" {...bind.unique} />
              <button type="button" aria-label={`Remove column ${i + 1}`} onClick={() => onChange(columns.toSpliced(i, 1))}>
                ×
              </button>
            </div>
          </fieldset>
        );
      })}
      <div class="row">
        <button type="button" onClick={() => onChange([...columns, blankColumn])}>
          Add column
        </button>
        <small class="muted">{defaultHint}</small>
      </div>
    </>
  );
}

function TableForm({ schemas, preferred }: { schemas: Row<"name" | "exposed">[]; preferred: string }) {
  const names = schemas.map((s) => s.name);
  const [values, setValues] = useState({
    name: "",
    schema: names.includes(preferred) ? preferred : (names[0] ?? ""),
    comment: "",
    checks: "",
    columns: [{ ...blankColumn, name: "id", type: "bigint", initial: autoIncrement, key: true }],
  });
  const [chosenSecurity, setSecurity] = useState<boolean>();
  const bind = binder(values, setValues);
  const exposed = schemas.some((s) => s.name === values.schema && s.exposed === "t");
  const secured = chosenSecurity ?? exposed;
  const table = `${identifier(values.schema)}.${identifier(values.name)}`;
  const checks = values.checks.split("\n").filter((line) => line.trim());
  const sql = script([
    createTable(
      table,
      values.columns.filter((c) => c.name),
      checks,
    ),
    secured && `ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY`,
    values.comment && commentOn(`TABLE ${table}`, values.comment),
  ]);
  const open = async () => {
    const { rows } = await run({ sql: "SELECT $1::regclass::oid", params: [table] });
    location.hash = `/tables/${rows[0]?.[0]}`;
  };
  return (
    <div class="padded">
      <SQLForm label="Create table" sql={values.name && sql} onDone={open} onCancel={() => location.assign("#/tables")}>
        <div class="pairs">
          <Input label="Table name" required {...bind.name} />
          <Input label="Schema" options={names} {...bind.schema} />
          <Input label="Comment" {...bind.comment} />
        </div>
        <ColumnList {...bind.columns} />
        <Input label="Checks" type="lines" placeholder="One condition on each line, such as price > 0" {...bind.checks} />
        <Flag label="Row security: other roles see only the rows that a policy allows" value={secured} onChange={setSecurity} />
        {exposed && !secured && <p class="notice warn">The API exposes this schema. Clients with privileges will reach every row.</p>}
      </SQLForm>
    </div>
  );
}

export function NewTable({ schema }: { schema: string }) {
  return (
    <Card title="New table">
      <Await value={useRows<"name" | "exposed">({ sql: schemasQuery })}>
        {(schemas) =>
          schemas.length ? <TableForm schemas={schemas} preferred={schema} /> : <Empty>Your role has CREATE on no schema here.</Empty>
        }
      </Await>
    </Card>
  );
}
