import { security, useSecurity } from "../application/exposure";
import { bytes, number, tableLink } from "../components/cells";
import { Select } from "../components/input";
import { Await } from "../components/layout";
import { Report } from "../components/report";
import { useRows } from "../hooks";
import { InternalSwitch, useShown } from "../internal";
import { persisted, useStore } from "../store";
import { NewTable } from "../table/create";
import { relationKind } from "../table/model";
import { linkKey } from "../table/row";
import { TablePage } from "./table";

const allSchemas = "All schemas";
const chosenSchema = persisted("schema", allSchemas, "sessionStorage");

const tables = (shown: string, state: string) => `SELECT c.oid, c.relname AS name, nspname AS schema, lower(${relationKind}) AS kind,
    ${state} AS security, pg_get_userbyid(relowner) AS owner,
    n_live_tup AS rows, pg_total_relation_size(relid) AS size, seq_scan, idx_scan
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN pg_stat_user_tables ON relid = c.oid
  WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND ${shown} AND ($1 = '' OR nspname = $1) ORDER BY schema, name`;

function TableList() {
  const shown = useShown();
  const state = useSecurity();
  const schemas = useRows<"nspname">({ sql: `SELECT nspname FROM pg_namespace n WHERE ${shown.schema} ORDER BY 1` });
  const names = schemas.data?.map((row) => row.nspname) ?? [];
  const chosen = useStore(chosenSchema);
  const schema = names.includes(chosen) ? chosen : "";
  return (
    <Await value={{ data: schemas.data && state, error: schemas.error }}>
      {(expression) => (
        <Report
          title="Tables and views"
          about="Row counts are estimates, and sizes include indexes."
          sql={tables(shown.relation, expression)}
          params={[schema]}
          tools={
            <>
              <Select label="Schema" value={schema || allSchemas} options={[allSchemas, ...names]} onChange={(s) => chosenSchema.set(s)} />
              <InternalSwitch />
              <a class="button" href="#/import">
                Import a file
              </a>
              <a class="button primary" href="#/tables/new">
                New table
              </a>
            </>
          }
          empty={`This ${schema ? "schema" : "database"} has no tables yet. Choose New table, or drop a file on this page.`}
          columns={{
            oid: null,
            name: ["Name", tableLink],
            schema: "Schema",
            kind: "Kind",
            security: ["Row security", security],
            owner: "Owner",
            rows: ["Rows", number],
            size: ["Size", bytes],
            seq_scan: ["Full scans", number],
            idx_scan: ["Index scans", number],
          }}
        />
      )}
    </Await>
  );
}

/** The argument is "new", or an OID that filters and linkKey may follow. */
export function TablesPage({ argument }: { argument: string }) {
  const [oid = "", filters = "", key] = argument.split("/");
  if (oid === "new") return <NewTable schema={chosenSchema.value} />;
  return oid ? <TablePage oid={oid} filters={filters} foreign={!!filters && key !== linkKey} /> : <TableList />;
}
