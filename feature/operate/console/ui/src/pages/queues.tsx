import { badge, number, tableLink, time } from "../components/cells";
import { Report } from "../components/report";
import { ObjectActions } from "../object/actions";
import { CreateButton } from "../object/create";

// This reads statistics, because pgmq.metrics_all() is in a schema that another role may own.
const queues = `SELECT c.oid, substr(c.relname, 3) AS name, sum(n_live_tup) AS messages, sum(n_tup_ins) AS sent, sum(n_tup_del) AS removed
  FROM pg_stat_user_tables s JOIN pg_class c ON c.oid = coalesce(pg_partition_root(s.relid), s.relid)
  WHERE schemaname = 'pgmq' AND c.relname ~ '^q_' GROUP BY 1, 2 ORDER BY 2`;

const topics = `SELECT topic::oid AS oid, topic, group_name, o.name AS object, o.state, count(*) AS partitions, sum(last_offset + 1 - first_offset) AS messages,
    sum(lag) AS lag, max(last_read) AS last_read
  FROM pg_datapunk.topics LEFT JOIN pg_datapunk.topic_groups USING (topic, partition)
    LEFT JOIN pg_datapunk.objects o ON o.kind = 'topic' AND o.name = topic::text GROUP BY 1, 2, 3, 4, 5 ORDER BY 2, 3`;

export function QueuesPage() {
  return (
    <>
      <Report
        title="Queues of pgmq"
        about="The numbers are estimates from table statistics. To pause a queue, stop its workers."
        empty="There are no queues in this database."
        every={5}
        sql={queues}
        tools={<CreateButton kind="queue" />}
        actions={({ name }) => <ObjectActions kind="queue" name={name} state="" />}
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
        tools={<CreateButton kind="topic" />}
        actions={({ object, state }) => object && <ObjectActions kind="topic" name={object} state={state} />}
        columns={{
          oid: null,
          topic: ["Topic", tableLink],
          object: null,
          state: ["Retention", badge],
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
