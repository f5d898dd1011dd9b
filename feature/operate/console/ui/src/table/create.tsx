import { type Row, run } from "../api";
import { type Bind, type Bound, binder, Flag, Input } from "../components/field";
import { Form } from "../components/form";
import { Await, Card, Empty } from "../components/layout";
import { useRows } from "../hooks";
import { ownSchema } from "../internal";
import { identifier } from "../sql";
import { ColumnInputs, defaultHint } from "./columns";
import { autoIncrement, blankColumn, type ColumnSpec, commentOn, createTable } from "./ddl";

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
  const initial = {
    name: "",
    schema: names.includes(preferred) ? preferred : (names[0] ?? ""),
    comment: "",
    checks: "",
    columns: [{ ...blankColumn, name: "id", type: "bigint", initial: autoIncrement, key: true }],
    security: undefined as boolean | undefined,
  };
  type Values = typeof initial;
  const exposed = (values: Values) => schemas.some((s) => s.name === values.schema && s.exposed === "t");
  const secured = (values: Values) => values.security ?? exposed(values);
  const table = (values: Values) => `${identifier(values.schema)}.${identifier(values.name)}`;
  const sql = (values: Values) =>
    values.name && [
      createTable(
        table(values),
        values.columns.filter((c) => c.name),
        values.checks.split("\n").filter((line) => line.trim()),
      ),
      secured(values) && `ALTER TABLE ${table(values)} ENABLE ROW LEVEL SECURITY`,
      values.comment && commentOn(`TABLE ${table(values)}`, values.comment),
    ];
  const open = async (values: Values) => {
    const { rows } = await run({ sql: "SELECT $1::regclass::oid", params: [table(values)] });
    location.hash = `/tables/${rows[0]?.[0]}`;
  };
  const inputs = (bind: Bind<Values>, values: Values) => (
    <>
      <div class="pairs">
        <Input label="Table name" required {...bind.name} />
        <Input label="Schema" options={names} {...bind.schema} />
        <Input label="Comment" {...bind.comment} />
      </div>
      <ColumnList {...bind.columns} />
      <Input label="Checks" type="lines" placeholder="One condition on each line, such as price > 0" {...bind.checks} />
      <Flag label="Row security: other roles see only the rows that a policy allows" {...bind.security} value={secured(values)} />
      {exposed(values) && !secured(values) && (
        <p class="notice warn">The API exposes this schema. Clients with privileges will reach every row.</p>
      )}
    </>
  );
  return (
    <div class="padded">
      <Form ddl label="Create table" {...{ initial, inputs, sql }} onDone={open} onCancel={() => location.assign("#/tables")} />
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
