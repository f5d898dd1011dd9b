import type { Row } from "../api";
import { bytes, milliseconds, number } from "../components/cells";
import { Action } from "../components/form";
import { Report } from "../components/report";
import { builtin, identifier, literal } from "../sql";

const limits = {
  cpu_share: { label: "CPU share in percent", placeholder: "20" },
  memory: { label: "Memory", placeholder: "2GB" },
  max_concurrency: { label: "Statements at once", placeholder: "4" },
  runaway: { label: "Longest statement", placeholder: "60s" },
};

const limitsText = `concat_ws(', ', cpu_share || ' % CPU', pg_size_pretty(max_memory) || ' of memory', max_concurrency || ' at once',
  max_qps || ' a second', pg_size_pretty(max_ingest_bytes) || '/s written', pg_size_pretty(max_storage) || ' stored',
  runaway_action || ' after ' || runaway) AS limits`;

const groupActions = ({ name }: Row<"name">) => (
  <>
    <Action
      label="Add role"
      fields={{ role: { label: "Role", required: true } }}
      sql={({ role }) => `ALTER ROLE ${identifier(role)} SET datapunk.resource_group = ${literal(name)}`}
    />
    <Action
      label="Change"
      about="An empty field keeps its limit, and 0 lifts it."
      fields={limits}
      sql={(values) => `SELECT ${builtin("alter_resource_group", { name, ...values })}`}
    />
    <Action label="Drop" kind="danger" sql={() => `SELECT ${builtin("drop_resource_group", { name })}`} />
  </>
);

export function ResourcesPage() {
  return (
    <>
      <Report
        title="Resource groups"
        sql={`SELECT name, members, ${limitsText} FROM pg_datapunk.resource_groups ORDER BY name`}
        empty="No groups. A group keeps reports and batch jobs from slowing other work down."
        tools={
          <Action
            label="Create group"
            kind="primary"
            fields={{ name: { label: "Name", required: true }, ...limits }}
            sql={(values) => `SELECT ${builtin("create_resource_group", values)}`}
          />
        }
        actions={groupActions}
        columns={{ name: "Name", members: "Members", limits: "Limits" }}
      />
      <Report
        title="Limits on this node"
        mode="node"
        every={2}
        sql={`SELECT *, ${limitsText} FROM pg_datapunk.quota_usage`}
        empty="No limit is in force."
        columns={{
          name: "Name",
          scope: "Scope",
          limits: "Limits",
          active: ["Running", number],
          queued: ["Queued", number],
          memory_bytes: ["Memory", bytes],
          storage_bytes: ["Storage", bytes],
          refused: ["Refused", number],
        }}
      />
      <Report
        title="Usage on this node"
        about="Since its start."
        mode="node"
        every={5}
        sql={`SELECT *, 1000 * cpu_seconds AS cpu, 1000 * (queued_seconds + throttled_seconds) AS delayed
          FROM pg_datapunk.resource_usage ORDER BY cpu DESC`}
        empty="Usage is counted while a limit exists, or datapunk.resource_control is on."
        columns={{
          rolname: "Role",
          datname: "Database",
          resource_group: "Group",
          priority: "Priority",
          statements: ["Statements", number],
          cpu: ["CPU", milliseconds],
          delayed: ["Delayed", milliseconds],
          written_bytes: ["Written", bytes],
        }}
      />
    </>
  );
}
