import { useState } from "preact/hooks";
import { type Query, type Row, run } from "../api";
import { deleteRow, insertRow, keepLineEnds, type Original, updateRow, type Values } from "../change";
import { closeDialog, DialogButtons, openDialog } from "../components/dialog";
import { Grid } from "../components/grid";
import { Checkbox, Pager, Search, Select } from "../components/input";
import { Await, Empty, Problem } from "../components/layout";
import { useResult, useTask } from "../hooks";
import { Omitted } from "../query/results";
import type { Value } from "../result";
import { identifier } from "../sql";
import { refresh } from "../state";

export type Attribute = Row<"name" | "type" | "required" | "comment" | "key" | "initial" | "generated" | "readable" | "textual">;

interface TableProps {
  table: string;
  attributes: Attribute[];
}

/** An undefined value stands for the column's default. Clearing the field reports it, unless the type has an empty string. */
function ValueInput({ attribute, value, onChange }: { attribute: Attribute; value?: Value; onChange: (value?: Value) => void }) {
  const { name, type, required, generated, textual } = attribute;
  const cleared = textual === "t" ? "" : undefined;
  return (
    <div class="field">
      <div class="row apart">
        <span>
          {name} <code class="muted">{type}</code>
        </span>
        {required !== "t" && generated !== "t" && (
          <Checkbox label="NULL" checked={value === null} onChange={(on) => onChange(on ? null : cleared)} />
        )}
      </div>
      <textarea
        aria-label={name}
        rows={1}
        autofocus={generated !== "t"} // otherwise the NULL checkbox has the focus, and a typed space erases the value
        readOnly={generated === "t"}
        value={value?.replace(/\r\n?/g, "\n") ?? ""}
        placeholder={value === undefined ? "DEFAULT" : (value ?? "NULL")}
        onInput={(event) => onChange(event.currentTarget.value || cleared)}
      />
    </div>
  );
}

function RowForm({ table, attributes, row }: TableProps & { row?: Original }) {
  const [changes, setChanges] = useState<Values>(new Map());
  const task = useTask();
  const apply = (query: Query) =>
    task.start(async (signal) => {
      const { tag } = await run({ ...query, mode: "" }, signal);
      refresh();
      if (tag?.endsWith(" 0"))
        throw new Error("No row was affected. Someone has changed it since it was read, or a policy or trigger protects it.");
      closeDialog();
    });
  const change = (name: string, value?: Value) => {
    const next = new Map(changes);
    if (value === undefined && !row) next.delete(name);
    else next.set(name, value === null ? null : keepLineEnds(row?.values.get(name) ?? "", value ?? ""));
    setChanges(next);
  };
  const save = (event: Event) => {
    event.preventDefault();
    apply(row ? updateRow(table, row, changes) : insertRow(table, changes));
  };
  return (
    <form class="stack" onSubmit={save}>
      {attributes.map((a) => (
        <ValueInput
          key={a.name}
          attribute={a}
          value={(changes.has(a.name) ? changes : row?.values)?.get(a.name)}
          onChange={(value) => change(a.name, value)}
        />
      ))}
      <Problem error={task.error} />
      <DialogButtons>
        {row && (
          <button
            type="button"
            class="danger"
            disabled={task.busy}
            onClick={() => confirm("Delete this row?") && apply(deleteRow(table, row))}
          >
            Delete
          </button>
        )}
        <button type="submit" class="primary" disabled={task.busy || (row && !changes.size)}>
          Save
        </button>
      </DialogButtons>
    </form>
  );
}

const pageSize = 1000;

/** With inheritance children, a table's primary key does not identify a row. */
export function TableRows({ table, attributes, inherited }: TableProps & { inherited: boolean }) {
  const [view, setView] = useState({ condition: "", order: "", descending: false, page: 0 });
  const change = (part: Partial<typeof view>) => setView({ ...view, page: 0, ...part });
  const readable = attributes.filter((a) => a.readable === "t");
  const names = readable.map((a) => a.name);
  const key = attributes
    .filter((a) => a.key)
    .sort((a, b) => Number(a.key) - Number(b.key))
    .map((a) => a.name);
  const editable = !inherited && key.length > 0 && key.every((name) => names.includes(name));
  const order = [view.order, ...key]
    .filter((name) => names.includes(name))
    .map((name) => identifier(name) + (view.descending ? " DESC" : ""));
  const sql = `SELECT ${names.map(identifier).join(", ")} FROM ${table} WHERE ${view.condition.trim() || "true"}
    ${order.length ? `ORDER BY ${order.join(", ")}` : ""} LIMIT ${pageSize} OFFSET ${view.page * pageSize}`;
  const loaded = useResult({ sql, mode: "read" });
  const edit = (row: Value[]) => {
    const values = new Map(names.map((name, i) => [name, row[i] ?? null]));
    openDialog("Edit row", <RowForm table={table} attributes={readable} row={{ key, values }} />);
  };
  return (
    <section class="card grow">
      <div class="card-head">
        <div class="row">
          <Search lazy label="Condition" placeholder="Condition, such as id > 100" onChange={(condition) => change({ condition })} />
          <Select label="Order" value={view.order} options={["", ...names]} onChange={(order) => change({ order })} />
          {order.length > 0 && <Checkbox label="descending" checked={view.descending} onChange={(descending) => change({ descending })} />}
        </div>
        <button type="button" class="primary" onClick={() => openDialog("Add row", <RowForm table={table} attributes={attributes} />)}>
          Add row
        </button>
      </div>
      {loaded.data && <Omitted result={loaded.data} />}
      <Await value={loaded}>
        {(result) =>
          result.rows.length ? (
            <Grid result={result} offset={view.page * pageSize} onOpen={editable ? edit : undefined} />
          ) : (
            <Empty>There are no rows.</Empty>
          )
        }
      </Await>
      <div class="foot">
        {editable ? "Double-click a row, or press Enter, to edit it." : "Rows can be edited here only if a primary key identifies them."}
        <Pager page={view.page} more={loaded.data?.rows.length === pageSize} onChange={(page) => change({ page })} />
      </div>
    </section>
  );
}
