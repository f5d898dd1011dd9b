import { badge, bytes, number } from "../components/cells";
import { Action } from "../components/form";
import { noTables } from "../components/layout";
import { Report } from "../components/report";
import { InternalSwitch, useShown } from "../internal";
import { CreateButton } from "../object/create";
import { builtin } from "../sql";

export function StoragePage() {
  return (
    <>
      <Report
        title="Storage by table"
        about="The 200 largest tables on this node. Recent writes count once they are flushed."
        mode="node"
        every={10}
        empty={noTables}
        tools={<InternalSwitch />}
        sql={`SELECT r.* FROM pg_datapunk.storage_report r JOIN pg_class c ON c.oid = r.relation JOIN pg_namespace n ON n.oid = relnamespace
          WHERE ${useShown().partition} ORDER BY total_bytes DESC LIMIT 200`}
        columns={{
          relation: "Table",
          tablespace: "Tablespace",
          live_bytes: ["Live", bytes],
          dead_bytes: ["Dead", bytes],
          large_value_bytes: ["Large values", bytes],
          index_bytes: ["Indexes", bytes],
          segment_bytes: ["Segments", bytes],
          local_bytes: ["Local", bytes],
          cold_bytes: ["Cold", bytes],
          pending_bytes: ["To move", bytes],
        }}
      />
      <Report
        title="Tablespaces"
        mode="node"
        every={10}
        empty="All data is in the data directory. CREATE TABLESPACE adds a disk or an S3 bucket."
        sql="SELECT * FROM pg_datapunk.tablespaces ORDER BY name"
        columns={{
          state: ["State", badge],
          name: "Name",
          location: "Location",
          files: ["Files", number],
          bytes: ["Size", bytes],
          read_bytes: ["Read", bytes],
          written_bytes: ["Written", bytes],
          error: "Error",
        }}
      />
      <Report
        title="Tiering policies"
        tools={<CreateButton kind="tiering policy" />}
        empty="No policy moves old partitions in this database."
        sql="SELECT * FROM pg_datapunk.tiering_policies"
        columns={{ relation: "Table", after: "After", tablespace: "Tablespace", schedule: "Runs every", owner: "Owner" }}
        actions={({ relation }) => (
          <Action label="Drop" kind="danger" sql={() => `SELECT ${builtin("remove_tiering_policy", { relation })}`} />
        )}
      />
    </>
  );
}
