import { useState } from "preact/hooks";
import type { Row } from "../api";
import { code, milliseconds, number, progress, sparkline } from "../components/cells";
import { FollowerNotice } from "../components/follower";
import { periods, Tabs } from "../components/input";
import { Report } from "../components/report";
import { StatementPage, statementKey } from "./statement";

const statements = `SELECT ${statementKey} AS key, query, concat(rolname, ' in ', datname) AS who, calls, total_ms, total_ms / nullif(calls, 0) AS mean_ms, rows,
    total_ms / nullif(sum(total_ms) OVER (), 0) AS share, to_json(trend) AS trend
  FROM pg_datapunk.top_statements($1) ORDER BY total_ms DESC LIMIT 500`;

const planLink = ({ key, query }: Row<"key" | "query">) =>
  /^[\s(]*(select|with|table|insert|update|delete|merge)\b/i.test(query) && (
    <a class="button" href={`#/statements/${key}`}>
      Plan
    </a>
  );

export function StatementsPage({ argument }: { argument: string }) {
  const [period, setPeriod] = useState("1 hour");
  if (argument) return <StatementPage hash={argument} />;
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
        actions={planLink}
        columns={{
          key: null,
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
