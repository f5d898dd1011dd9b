import { useMemo, useState } from "preact/hooks";
import { ServerError } from "../api";
import { type Identity, queryAs } from "../application/identity";
import { openDialog } from "../components/dialog";
import { Chip } from "../components/field";
import { Grid, type Order, showRow } from "../components/grid";
import { Pager, Search } from "../components/input";
import { Await, Empty, Notice } from "../components/layout";
import { number } from "../format";
import { type Loaded, useLatest, useResult, useRows } from "../hooks";
import { Omitted } from "../query/results";
import { type Result, types, type Value } from "../result";
import { identifier } from "../sql";
import { zone } from "../state";
import { condition, type Filter } from "../table/filter";
import { FilterButton } from "../table/filter-form";
import { type Attribute, type Reference, referencesQuery, type TableProps } from "../table/model";
import { CellEditor, RelatedRows, RowForm, referenceLink } from "../table/row";
import { ViewAsButton } from "../table/viewer";
import { inZone } from "../zone";

const pageSize = 1000;

/** Somebody else's session has a time zone of its own, so instants are converted on their way from and to it. */
const zoned = (attribute: Attribute | undefined, text: string) =>
  Number(attribute?.base) === types.timestamptz ? inZone(text, zone.value) : text;

/** Reads columns as the user, or as somebody else. rest begins with FROM. */
function usePage(columns: Attribute[], rest: string, identity?: Identity): Loaded<Result> {
  const names = columns.map((a) => identifier(a.name));
  const asText = ({ name, base }: Attribute) =>
    Number(base) === types.timestamptz
      ? `pg_catalog.to_json(${identifier(name)}) #>> '{}'` // in any DateStyle
      : `CASE pg_catalog.num_nulls(${identifier(name)}) WHEN 0 THEN pg_catalog.concat(${identifier(name)}) END`;
  const { data, error } = useResult(
    identity
      ? queryAs(identity, `SELECT ${columns.map(asText).join(", ")} ${rest}`)
      : { sql: `SELECT ${names.join(", ")} ${rest}`, mode: "read" },
  );
  const unpack = (packed: Result): Result => ({
    ...packed,
    columns: columns.map((a) => ({ name: a.name, type: Number(a.base) })),
    rows: packed.rows.map(([json]) => JSON.parse(json ?? "[]").map((value: Value, i: number) => value && zoned(columns[i], value))),
  });
  return { error, data: useMemo(() => (data && identity ? unpack(data) : data), [data]) };
}

export interface View {
  filters: Filter[];
  /** In SQL, and never from a link. */
  where: string;
  order?: Order;
  page: number;
}

interface RowsProps extends TableProps {
  identity?: Identity;
  view: View;
  onView: (view: View) => void;
}

export function TableRows({ table, attributes, identity, view, onView }: RowsProps) {
  const change = (part: Partial<View>) => onView({ ...view, page: 0, ...part });
  const [editing, setEditing] = useState<{ row: Value[]; attribute: Attribute; cell: DOMRect }>();
  const found = useRows<"reference">({ sql: referencesQuery, params: [table.oid] }).data;
  const references = useMemo(() => found?.map((row): Reference => JSON.parse(row.reference)) ?? [], [found]);
  const readable = attributes.filter((a) => a.readable === "t");
  const names = readable.map((a) => a.name);
  const key = attributes
    .filter((a) => a.key)
    .sort((a, b) => Number(a.key) - Number(b.key))
    .map((a) => a.name);
  // With inheritance children, a table's primary key does not identify a row.
  const editable = !identity && table.inherited !== "t" && key.length > 0 && key.every((name) => names.includes(name));
  const order = [view.order?.column ?? "", ...key]
    .filter((name) => names.includes(name))
    .map((name) => `${table.name}.${identifier(name)}${view.order?.descending ? " DESC" : ""}`);
  const filters = view.filters.map(
    ([column, operator, value]): Filter => [
      column,
      operator,
      identity && operator.length === 1
        ? zoned(
            attributes.find((a) => a.name === column),
            value,
          )
        : value,
    ],
  );
  const conditions = [...filters.map(condition), ...(view.where.trim() ? [`(${view.where}\n)`] : [])];
  const loaded = usePage(
    readable,
    `FROM ${table.name} WHERE ${conditions.join(" AND ") || "true"}
    ${order.length ? `ORDER BY ${order.join(", ")}` : ""} LIMIT ${pageSize} OFFSET ${view.page * pageSize}`,
    identity,
  );
  // The grid keeps its scroll position while it is sorted again.
  const shown = useLatest(loaded.data && { result: loaded.data, offset: view.page * pageSize });
  const valuesOf = (row: Value[]) => new Map(shown?.result.columns.map((c, i) => [c.name, row[i] ?? null]));
  const form = { table: table.name, references };
  const open = (result: Result, row: Value[]) =>
    editable
      ? openDialog("Edit row", <RowForm {...form} attributes={readable} row={{ key, values: valuesOf(row) }} />)
      : showRow(result, row, <RelatedRows references={references} values={valuesOf(row)} />);
  const edit = (row: Value[], column: string, cell: DOMRect) => {
    const attribute = readable.find((a) => a.name === column && a.generated !== "t");
    if (attribute && editable) setEditing({ row, attribute, cell });
    return !!attribute && editable;
  };
  const link = (row: Value[], column: string) => {
    const reference = references.find((r) => r.outgoing && r.own.includes(column));
    return reference && referenceLink(reference, valuesOf(row));
  };
  const refusal = identity && loaded.error instanceof ServerError && loaded.error.fields.code === "42501" && loaded.error.fields;
  const count = loaded.data?.rows.length;
  return (
    <section class="card grow" aria-busy={!loaded.data && !loaded.error}>
      <div class="card-head">
        <div class="row">
          <FilterButton attributes={readable} references={references} onAdd={(f) => change({ filters: [...view.filters, f] })} />
          {view.filters.map((filter, i) => (
            <Chip key={i} text={filter.join(" ").trim()} onRemove={() => change({ filters: view.filters.toSpliced(i, 1) })} />
          ))}
          {view.where && <Chip text={view.where} onRemove={() => change({ where: "" })} />}
          {view.order && (
            <Chip text={`by ${view.order.column} ${view.order.descending ? "↓" : "↑"}`} onRemove={() => change({ order: undefined })} />
          )}
          {!view.where && <Search lazy label="Condition" placeholder="Or a condition in SQL" onChange={(where) => change({ where })} />}
        </div>
        <div class="row">
          <ViewAsButton prepared={table.prepared === "t"} />
          {!identity && (
            <button type="button" class="primary" onClick={() => openDialog("Add row", <RowForm {...form} attributes={attributes} />)}>
              Add row
            </button>
          )}
        </div>
      </div>
      {loaded.data && <Omitted result={loaded.data} />}
      {refusal ? (
        <Notice failed message={{ ...refusal, hint: refusal.hint ?? "Structure shows the grants on this table." }} />
      ) : (
        <Await value={{ data: shown, error: loaded.error }}>
          {({ result, offset }) =>
            result.rows.length ? (
              <Grid
                result={result}
                offset={offset}
                order={view.order}
                onOrder={(next) => change({ order: next })}
                onOpen={(row) => open(result, row)}
                onEdit={edit}
                link={link}
              />
            ) : (
              <Empty>{conditions.length ? "No row matches." : identity ? "They see no rows." : "There are no rows."}</Empty>
            )
          }
        </Await>
      )}
      {editing && (
        <CellEditor
          key={editing}
          {...form}
          attributes={[editing.attribute]}
          row={{ key, values: valuesOf(editing.row) }}
          cell={editing.cell}
          onClose={() => setEditing((current) => (current === editing ? undefined : current))}
        />
      )}
      <div class="foot">
        <span>
          {count ? `Rows ${number(view.page * pageSize + 1)} to ${number(view.page * pageSize + count)}. ` : ""}
          {editable ? "Double-click a value, or press Enter, to edit it. " : !identity && "Editing needs a primary key. "}A row's number or
          Shift+Enter opens the row, and S sorts.
        </span>
        <Pager page={view.page} more={count === pageSize} onChange={(page) => change({ page })} />
      </div>
    </section>
  );
}
