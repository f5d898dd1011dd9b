import { useState } from "preact/hooks";
import { code, milliseconds, number, progress, sparkline } from "../components/cells";
import { FollowerNotice } from "../components/follower";
import { periods, Tabs } from "../components/input";
import { Report } from "../components/report";

const statements = `SELECT query, concat(rolname, ' in ', datname) AS who, calls, total_ms, total_ms / nullif(calls, 0) AS mean_ms, rows,
    total_ms / nullif(sum(total_ms) OVER (), 0) AS share, to_json(trend) AS trend
  FROM pg_datapunk.top_statements($1) ORDER BY total_ms DESC LIMIT 500`;

export function StatementsPage() {
  const [period, setPeriod] = useState("1 hour");
  return (
    <>
      <FollowerNotice />
      <Report
        title="Top statements"
        about="By their total time on this node. Constants are replaced by parameters."
        sql={statements}
        params={[period]}
        mode="node"
        every={10}
        tools={<Tabs label="Period" value={period} options={periods} onChange={setPeriod} />}
        empty="No statement was recorded in this period."
        columns={{
          query: ["Statement", code],
          who: "Role",
          calls: ["Calls", number],
          mean_ms: ["Mean", milliseconds],
          total_ms: ["Total", milliseconds],
          rows: ["Rows", number],
          share: ["Share", progress],
          trend: ["Trend", sparkline],
        }}
      />
    </>
  );
}
