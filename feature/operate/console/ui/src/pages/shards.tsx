import type { Row } from "../api";
import { badge, bytes, number, progress, time } from "../components/cells";
import { Action } from "../components/form";
import { Await, Card, Empty } from "../components/layout";
import { List, Report } from "../components/report";
import { useRows } from "../hooks";
import { builtin } from "../sql";

type Field = "database" | "tables" | "colocation" | "first_bucket" | "last_bucket" | "group_id" | "bytes" | "accesses_per_second";

const colors = 6;
const nothingPlaced = "No table is distributed, and no database is placed on a group.";

const groups = `SELECT group_id, min(address) FILTER (WHERE state = 'leader') AS leader, max(bytes) AS bytes,
  string_agg(address || ' (' || state || ')', ', ' ORDER BY node) FILTER (WHERE state <> 'leader') AS others
FROM pg_datapunk.raft_groups GROUP BY 1 ORDER BY 1`;

/** One colocation's buckets from left to right, with a block for each shard. */
function Strip({ shards }: { shards: Row<Field>[] }) {
  const label = `${shards[0]?.database}: ${shards[0]?.tables}`;
  return (
    <figure class="shards">
      <figcaption>{label}</figcaption>
      <div>
        {shards.map((s) => (
          <span
            key={s.first_bucket}
            title={`Buckets ${s.first_bucket} to ${s.last_bucket} in group ${s.group_id}: ${bytes(s.bytes)}`}
            style={{
              flexGrow: Number(s.last_bucket) - Number(s.first_bucket) + 1,
              borderColor: `var(--series-${Number(s.group_id) % colors})`,
            }}
          >
            {s.group_id}
          </span>
        ))}
      </div>
    </figure>
  );
}

function ShardMap({ rows }: { rows: Row<Field>[] }) {
  if (!rows.length) return <Empty>{nothingPlaced}</Empty>;
  const ordered = rows.toSorted((a, b) => Number(a.colocation) - Number(b.colocation) || Number(a.first_bucket) - Number(b.first_bucket));
  return (
    <>
      {[...new Set(ordered.map((s) => s.colocation))].map((id) => (
        <Strip key={id} shards={ordered.filter((s) => s.colocation === id)} />
      ))}
    </>
  );
}

export function ShardsPage() {
  const shards = useRows<Field>({ sql: "TABLE pg_datapunk.hot_ranges", mode: "catalog", every: 10 });
  return (
    <>
      <Card title="Shard map" about="Each block is a shard, with the number of its Raft group.">
        <Await value={shards}>{(rows) => <ShardMap rows={rows} />}</Await>
      </Card>
      <Report
        title="Raft groups"
        sql={groups}
        mode="node"
        every={5}
        empty="This node runs alone."
        columns={{ group_id: "Group", leader: "Leader", others: "Other replicas", bytes: ["On disk", bytes] }}
      />
      <Report
        title="Rebalance plan"
        sql="SELECT * FROM pg_datapunk.rebalance_plan()"
        every={30}
        empty="There is nothing to move."
        tools={
          <Action
            label="Rebalance"
            kind="primary"
            about="The steps run online, in the background."
            sql={() => `SELECT ${builtin("rebalance_start")}`}
          />
        }
        columns={{
          action: "Action",
          group_id: "Group",
          source: "From",
          target: "To",
          database: "Database",
          buckets: "Buckets",
          bytes: ["Size", bytes],
          reason: "Reason",
        }}
      />
      <Report
        title="Latest rebalance"
        sql="SELECT *, steps_done::float8 / greatest(steps_planned, 1) AS done FROM pg_datapunk.rebalance_status"
        every={3}
        empty="The current leader has run none."
        columns={{ state: ["State", badge], started_at: ["Started", time], done: ["Progress", progress], action: "Step", error: "Error" }}
        actions={({ state }) =>
          state === "running" && <Action label="Stop" kind="danger" sql={() => `SELECT ${builtin("rebalance_stop")}`} />
        }
      />
      <List<Field>
        title="Shards by load"
        value={shards}
        empty={nothingPlaced}
        columns={{
          database: "Database",
          tables: "Tables",
          colocation: null,
          first_bucket: "First bucket",
          last_bucket: "Last bucket",
          group_id: "Group",
          bytes: ["Size", bytes],
          accesses_per_second: ["Accesses per second", number],
        }}
      />
    </>
  );
}
