import { Input } from "../components/field";
import { Action, unchanged } from "../components/form";
import { Await, Card } from "../components/layout";
import { useRows } from "../hooks";
import { Columns } from "./columns";
import { Constraints } from "./constraints";
import { Grants } from "./grants";
import { TableIndexes } from "./indexes";
import type { Relation, TableProps } from "./model";
import { Policies } from "./policies";
import { Triggers } from "./triggers";

const definition = "SELECT pg_get_viewdef(oid, true) AS query, array_to_string(reloptions, ', ') AS options FROM pg_class WHERE oid = $1";

function ViewDefinition({ table }: { table: Relation }) {
  const loaded = useRows<"query" | "options">({ sql: definition, params: [table.oid] });
  const { query = "", options = "" } = loaded.data?.[0] ?? {};
  const edit = (
    <Action
      ddl
      label="Edit query"
      verb="Save"
      initial={{ query }}
      inputs={(bind) => <Input label="Query" type="lines" required {...bind.query} />}
      check={() => unchanged({ sql: definition, params: [table.oid] }, { query, options })}
      // Options that are not repeated, such as security_invoker, would be reset.
      sql={(v) => [v.query !== query && `CREATE OR REPLACE VIEW ${table.name}${options && ` WITH (${options})`} AS\n${v.query}`]}
    />
  );
  const refresh = <Action ddl label="Refresh" sql={() => [`REFRESH MATERIALIZED VIEW ${table.name}`]} />;
  return (
    <Card title="Definition" about={options} tools={query && (table.kind === "VIEW" ? edit : refresh)}>
      <div class="padded">
        <Await value={loaded}>{() => <pre>{query}</pre>}</Await>
      </div>
    </Card>
  );
}

export function Structure(props: TableProps) {
  const { kind } = props.table;
  return (
    <>
      {kind.endsWith("VIEW") && <ViewDefinition table={props.table} />}
      <Columns {...props} />
      {kind.endsWith("TABLE") && <Constraints {...props} />}
      {kind === "TABLE" && <Policies {...props} />}
      <Grants {...props} />
      {kind !== "MATERIALIZED VIEW" && <Triggers {...props} />}
      {(kind === "TABLE" || kind === "MATERIALIZED VIEW") && <TableIndexes {...props} />}
    </>
  );
}
