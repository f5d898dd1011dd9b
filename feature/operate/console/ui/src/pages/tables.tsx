import { bytes, number, tableLink } from "../components/cells";
import { Report } from "../components/report";
import { InternalSwitch, useShown } from "../internal";
import { relationKind, TablePage } from "./table";

const tables = (
  shown: string,
) => `SELECT c.oid, c.relname AS name, nspname AS schema, lower(${relationKind}) AS kind, pg_get_userbyid(relowner) AS owner,
    n_live_tup AS rows, pg_table_size(relid) AS size, pg_indexes_size(relid) AS indexes, seq_scan, idx_scan
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN pg_stat_user_tables ON relid = c.oid
  WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND ${shown} ORDER BY schema, name`;

export function TablesPage({ argument }: { argument: string }) {
  const { relation } = useShown();
  if (argument) return <TablePage oid={argument} />;
  return (
    <Report
      title="Tables and views"
      about="Row counts are estimates."
      sql={tables(relation)}
      tools={
        <>
          <InternalSwitch />
          <a class="button primary" href="#/import">
            Import a file
          </a>
        </>
      }
      empty="This database has no tables yet. Drop a file on this page to create one."
      columns={{
        oid: null,
        name: ["Name", tableLink],
        schema: "Schema",
        kind: "Kind",
        owner: "Owner",
        rows: ["Rows", number],
        size: ["Size", bytes],
        indexes: ["Indexes", bytes],
        seq_scan: ["Full scans", number],
        idx_scan: ["Index scans", number],
      }}
    />
  );
}
