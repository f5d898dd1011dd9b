import { number, tableLink, time } from "../components/cells";
import { Report } from "../components/report";

// This reads statistics, because pgmq.metrics_all() is in a schema that another role may own.
const queues = `SELECT c.oid, substr(c.relname, 3) AS name, sum(n_live_tup) AS messages, sum(n_tup_ins) AS sent, sum(n_tup_del) AS removed
  FROM pg_stat_user_tables s JOIN pg_class c ON c.oid = coalesce(pg_partition_root(s.relid), s.relid)
  WHERE schemaname = 'pgmq' AND c.relname ~ '^q_' GROUP BY 1, 2 ORDER BY 2`;

const topics = `SELECT topic::oid AS oid, topic, group_name, count(*) AS partitions, sum(last_offset + 1 - first_offset) AS messages,
    sum(lag) AS lag, max(last_read) AS last_read
  FROM pg_datapunk.topics LEFT JOIN pg_datapunk.topic_groups USING (topic, partition) GROUP BY 1, 2, 3 ORDER BY 2, 3`;

export function QueuesPage() {
  return (
    <>
      <Report
        title="Queues of pgmq"
        about="The numbers are estimates from table statistics."
        empty="There are no queues in this database."
        every={5}
        sql={queues}
        columns={{
          oid: null,
          name: ["Queue", tableLink],
          messages: ["Messages", number],
          sent: ["Sent", number],
          removed: ["Removed", number],
        }}
      />
      <Report
        title="Topics and consumer groups"
        empty="There are no topics in this database."
        every={5}
        sql={topics}
        columns={{
          oid: null,
          topic: ["Topic", tableLink],
          group_name: "Group",
          last_read: ["Last read", time],
          partitions: ["Partitions", number],
          messages: ["Messages", number],
          lag: ["Lag", number],
        }}
      />
    </>
  );
}
