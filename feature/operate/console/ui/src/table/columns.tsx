import { code, flag } from "../components/cells";
import { type Bind, Flag, Input, searching } from "../components/field";
import { Action, sameEdits } from "../components/form";
import { List } from "../components/report";
import { ownRelation, ownSchema } from "../internal";
import { identifier, literal } from "../sql";
import { alterColumn, autoIncrement, blankColumn, type ColumnSpec, columnDefinition, commentOn, editableDefault } from "./ddl";
import { type Attribute, attributesQuery, type TableProps } from "./model";

const commonTypes = "text,bigint,integer,numeric,double precision,boolean,timestamptz,date,time,interval,uuid,jsonb,text[],bytea";

const typesQuery = {
  sql: `SELECT name FROM (SELECT * FROM unnest(string_to_array(${literal(commonTypes)}, ',')) WITH ORDINALITY
    UNION ALL SELECT format_type(t.oid, NULL), 100 FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace
      WHERE (typtype IN ('e', 'd') OR typname IN ('vector', 'geometry', 'geography', 'citext')) AND ${ownSchema}) t (name, place)
    ORDER BY strpos(lower(name), lower($1)) = 0, place, name LIMIT 40`,
};

const keysQuery = {
  sql: `SELECT c.oid::regclass || ' (' || (SELECT string_agg(quote_ident(attname), ', ' ORDER BY array_position(conkey, attnum))
      FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY (conkey)) || ')'
    FROM (SELECT c.oid, conkey FROM pg_constraint JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = relnamespace
      WHERE contype IN ('p', 'u') AND strpos(lower(nspname || '.' || relname COLLATE "default"), lower(replace($1, '"', ''))) > 0
        AND (${ownRelation} OR nspname = 'auth' AND relname = 'users' AND contype = 'p') ORDER BY relname, contype LIMIT 30) c`,
};

const defaults = ["now()", "current_date", "gen_random_uuid()", "auth.uid()", "current_user", "true", "false"];
export const defaultHint = "A default is a value, or an expression that begins with a function call or a parenthesis.";

export function ReferenceInputs({ bind, required }: { bind: Bind<Pick<ColumnSpec, "references" | "onDelete">>; required?: boolean }) {
  return (
    <>
      <Input label="References" required={required} placeholder="Search tables" lookup={searching(keysQuery)} {...bind.references} />
      {bind.references.value && <Input label="On delete" options={["NO ACTION", "CASCADE", "SET NULL"]} {...bind.onDelete} />}
    </>
  );
}

/** The inputs of a new column. */
export function ColumnInputs({ bind }: { bind: Bind<ColumnSpec> }) {
  return (
    <>
      <Input label="Name" required {...bind.name} />
      <Input label="Type" placeholder="text" lookup={searching(typesQuery)} {...bind.type} />
      <Input label="Default" suggestions={[autoIncrement, ...defaults]} {...bind.initial} />
      <ReferenceInputs bind={bind} />
    </>
  );
}

function AddColumn({ table: { kind, name } }: Pick<TableProps, "table">) {
  return (
    <Action
      ddl
      label="Add column"
      about={defaultHint}
      initial={blankColumn}
      inputs={(bind) => (
        <>
          <div class="pairs">
            <ColumnInputs bind={bind} />
            <Input label="Comment" {...bind.comment} />
          </div>
          <div class="row">
            <Flag label="Not null" {...bind.required} />
            <Flag label="Unique" {...bind.unique} />
          </div>
        </>
      )}
      sql={(c) =>
        c.name
          ? [`ALTER ${kind} ${name} ADD ${columnDefinition(c)}`, c.comment && commentOn(`COLUMN ${name}.${identifier(c.name)}`, c.comment)]
          : []
      }
    />
  );
}

function EditColumn({ table, column }: Pick<TableProps, "table"> & { column: Attribute }) {
  const { name, type, collation, initial, comment, derived } = column;
  const old = {
    ...blankColumn,
    name,
    type,
    collation,
    comment,
    initial: derived ? "" : editableDefault(initial),
    required: column.required === "t",
  };
  const stored = table.kind.endsWith("TABLE");
  return (
    <Action
      ddl
      label="Edit"
      verb="Save"
      title={`Edit column ${name}`}
      initial={{ ...old, convert: false }}
      inputs={(bind, values) => (
        <>
          <div class="pairs">
            <Input label="Name" required {...bind.name} />
            {stored && <Input label="Type" required lookup={searching(typesQuery)} {...bind.type} />}
            {stored && collation && <Input label="Collation" placeholder="that of the type" {...bind.collation} />}
            {stored && !derived && <Input label="Default" suggestions={defaults} hint={defaultHint} {...bind.initial} />}
            <Input label="Comment" {...bind.comment} />
          </div>
          {stored && <Flag label="Not null" {...bind.required} />}
          {values.type !== type && <p class="muted">Numbers and times are rounded to the precision of the new type.</p>}
          {values.type !== type && <Flag label="Cast explicitly, as from text to a number. This can cut values short." {...bind.convert} />}
        </>
      )}
      check={(values) => sameEdits(attributesQuery(table.oid), column, "name", old, values)}
      sql={(values) => alterColumn(table.kind, table.name, old, values, values.convert)}
    />
  );
}

export function Columns({ table, attributes }: TableProps) {
  const stored = table.kind.endsWith("TABLE");
  const find = (name: string) => attributes.find((a) => a.name === name);
  return (
    <List
      title="Columns"
      value={{
        data: attributes.map(({ collation, ...a }) => ({
          ...a,
          type: collation ? `${a.type} COLLATE ${collation}` : a.type,
          initial: [a.derived, a.initial].filter(Boolean).join(": "),
        })),
      }}
      empty="It has no columns."
      tools={stored && <AddColumn table={table} />}
      columns={{ name: "Name", type: ["Type", code], required: ["Not null", flag], initial: ["Default", code], comment: "Comment" }}
      actions={({ name }) => {
        const column = find(name);
        return (
          <>
            {column && <EditColumn table={table} column={column} />}
            {stored && (
              <Action
                ddl
                label="Drop"
                kind="danger"
                title={`Drop column ${name}`}
                sql={() => [`ALTER ${table.kind} ${table.name} DROP COLUMN ${identifier(name)}`]}
              />
            )}
          </>
        );
      }}
    />
  );
}
