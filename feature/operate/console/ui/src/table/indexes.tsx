import { badge, bytes, code, number } from "../components/cells";
import { Flag, Input, Several } from "../components/field";
import { Action } from "../components/form";
import { Report } from "../components/report";
import { identifier } from "../sql";
import { nameList } from "./ddl";
import type { TableProps } from "./model";

const indexes = `SELECT relname AS name, indexrelid::regclass AS quoted, pg_get_indexdef(indexrelid) AS definition,
    CASE WHEN NOT indisvalid THEN 'invalid' END AS state, pg_relation_size(indexrelid) AS size, pg_stat_get_numscans(indexrelid) AS scans,
    EXISTS (SELECT FROM pg_constraint WHERE conrelid = $1 AND conindid = indexrelid AND contype <> 'f') AS constrains
  FROM pg_index JOIN pg_class c ON c.oid = indexrelid WHERE indrelid = $1 ORDER BY 1`;

function CreateIndex({ table, attributes }: TableProps) {
  return (
    <Action
      ddl
      label="Create index"
      initial={{ columns: [] as string[], name: "", method: "btree", where: "", unique: false, concurrently: false }}
      inputs={(bind) => (
        <>
          <Several label="Columns" options={attributes.map((a) => a.name)} {...bind.columns} />
          <div class="pairs">
            <Input label="Method" options={["btree", "hash", "gin", "gist", "brin"]} {...bind.method} />
            <Input label="Name" placeholder="automatic" {...bind.name} />
          </div>
          <Input label="Only rows where" placeholder="all rows" {...bind.where} />
          <Flag label="Unique" {...bind.unique} />
          <Flag label="Concurrently: writes continue, but a stopped build leaves an invalid index" {...bind.concurrently} />
        </>
      )}
      sql={(v) => [
        v.columns.length > 0 &&
          [
            v.unique ? "CREATE UNIQUE INDEX" : "CREATE INDEX",
            v.concurrently && "CONCURRENTLY",
            v.name && identifier(v.name),
            `ON ${table.name} USING ${v.method} (${nameList(v.columns)})`,
            v.where && `WHERE ${v.where}`,
          ]
            .filter(Boolean)
            .join(" "),
      ]}
    />
  );
}

export function TableIndexes(props: TableProps) {
  return (
    <Report
      title="Indexes"
      sql={indexes}
      params={[props.table.oid]}
      empty="It has no indexes."
      tools={<CreateIndex {...props} />}
      columns={{
        name: [
          "Name",
          (name, { state }) => (
            <>
              {name} {badge(state)}
            </>
          ),
        ],
        quoted: null,
        state: null,
        constrains: null,
        definition: ["Definition", code],
        size: ["Size", bytes],
        scans: ["Scans", number],
      }}
      actions={({ name, quoted, constrains }) =>
        constrains !== "t" && <Action ddl label="Drop" kind="danger" title={`Drop index ${name}`} sql={() => [`DROP INDEX ${quoted}`]} />
      }
    />
  );
}
