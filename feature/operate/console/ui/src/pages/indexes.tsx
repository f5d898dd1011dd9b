import { badge, bytes, number, tableLink } from "../components/cells";
import { Report } from "../components/report";
import { InternalSwitch, useShown } from "../internal";

const indexes = (shown: string) => `SELECT relid AS oid, indexrelname AS name, schemaname || '.' || c.relname AS "table",
    idx_scan, idx_tup_read, pg_relation_size(indexrelid) AS size,
    CASE WHEN NOT indisvalid THEN 'invalid' WHEN indisprimary THEN 'primary key' WHEN indisunique THEN 'unique'
      WHEN indisexclusion THEN 'exclusion' WHEN idx_scan = 0 THEN 'unused' END AS state
  FROM pg_stat_user_indexes JOIN pg_index USING (indexrelid) JOIN pg_class c ON c.oid = relid JOIN pg_namespace n ON n.oid = relnamespace
  WHERE ${shown} ORDER BY size DESC, name`;

export function IndexesPage() {
  return (
    <Report
      title="Index use"
      about="Since the statistics were last reset. An unused index still slows down writes."
      sql={indexes(useShown().partition)}
      tools={<InternalSwitch />}
      empty="There are no indexes."
      columns={{
        oid: null,
        name: "Index",
        table: ["Table", tableLink],
        state: ["Note", badge],
        size: ["Size", bytes],
        idx_scan: ["Scans", number],
        idx_tup_read: ["Entries read", number],
      }}
    />
  );
}
