import type { Row } from "../api";
import { badge, bytes, flag, number, progress } from "../components/cells";
import { Action } from "../components/form";
import { Notice, Tiles } from "../components/layout";
import { Report } from "../components/report";
import { useRows } from "../hooks";
import { builtin } from "../sql";
import { type Metric, MetricCharts } from "./health";

const lag: Metric[] = [{ title: "Replication lag", series: { replication_lag_entries: "Raft log entries" } }];

const slots =
  "SELECT slot_name, database, active, wal_status, pg_current_wal_lsn() - confirmed_flush_lsn AS lag FROM pg_replication_slots ORDER BY 1";

function actions({ id, state }: Row<"id" | "state">) {
  const call = (procedure: string) => () => `CALL ${builtin(procedure, { node: id })}`;
  return (
    <>
      {state.startsWith("drain") ? (
        <Action label="Undrain" sql={call("undrain")} />
      ) : (
        <Action label="Drain" about="This takes the node out of service for maintenance." sql={call("drain")} />
      )}
      <Action label="Remove" kind="danger" about="The node can come back only with an empty directory." sql={call("remove_node")} />
    </>
  );
}

/** Only the leader has the figures of all nodes, so they come apart from the members, which need no quorum. */
const load = `SELECT id, coalesce(address, 'this node') AS address, least(cpu_share, 1) AS cpu, cores, memory_bytes, data_bytes, disk_free_bytes,
    1 - disk_free_bytes::float8 / nullif(disk_bytes, 0) AS disk, behind
  FROM pg_datapunk.node_load FULL JOIN pg_datapunk.nodes USING (id) ORDER BY id`;

export function NodesPage() {
  const quorum = useRows<"state" | "leader" | "voters" | "alive" | "may_fail" | "advice">({
    sql: "TABLE pg_datapunk.quorum_status",
    mode: "node",
    every: 3,
  }).data?.[0];
  return (
    <>
      {quorum && (
        <Tiles
          values={{
            Cluster: quorum.state,
            Leader: quorum.leader,
            "Voters alive": `${quorum.alive} of ${quorum.voters}`,
            "May fail": quorum.may_fail,
          }}
        />
      )}
      {quorum?.advice && <Notice message={{ severity: "WARNING", message: quorum.advice }} />}
      {(!quorum || quorum.leader) && (
        <Report
          title="Load"
          about="CPU is the average of the last 30 seconds. A node that does not answer has no figures."
          sql={load}
          every={5}
          empty="No node has answered."
          columns={{
            id: quorum ? "Node" : null,
            address: "Address",
            cpu: ["CPU", progress],
            cores: ["Cores", number],
            memory_bytes: ["Memory", bytes],
            disk: ["Disk in use", progress],
            disk_free_bytes: ["Free", bytes],
            data_bytes: ["Data", bytes],
            behind: quorum ? ["Lag (entries)", number] : null,
          }}
        />
      )}
      <Report
        title="Members"
        sql="TABLE pg_datapunk.nodes ORDER BY id"
        mode="node"
        every={3}
        actions={actions}
        empty={
          <p>
            This node runs alone. For automatic failover, get a token by <code>datapunk token</code> and start two more with{" "}
            <code>--join</code>.
          </p>
        }
        columns={{
          id: "Node",
          address: "Address",
          role: ["Role", badge],
          state: ["State", badge],
          behind: ["Lag (entries)", number],
          sessions: ["Sessions", number],
          region: "Region",
          zone: "Zone",
          version: "Version",
          advice: "What to do",
        }}
      />
      {quorum && <MetricCharts metrics={lag} />}
      <Report
        title="Replication slots"
        about="The node retains changes until each slot's consumer has confirmed them."
        sql={slots}
        every={5}
        empty="There are no slots."
        columns={{
          slot_name: "Slot",
          database: "Database",
          active: ["Connected", flag],
          wal_status: ["State", badge],
          lag: ["Lag", bytes],
        }}
      />
    </>
  );
}
