import { useState } from "preact/hooks";
import type { Row } from "../api";
import { badge, code, time } from "../components/cells";
import { Tabs } from "../components/input";
import { Report } from "../components/report";

const entries = `SELECT log_time, error_severity, nullif(sqlstate, '00000') AS sqlstate, user_name, database_name, message, detail, query
  FROM pg_datapunk.log WHERE $1 = 'All' OR error_severity IN ('WARNING', 'ERROR', 'FATAL', 'PANIC') ORDER BY log_time DESC LIMIT 1000`;

const entry = (message: string, { detail, query }: Row<"detail" | "query">) => (
  <>
    {message.includes("\n") ? code(message) : message}
    <p class="muted">{detail}</p>
    {code(query)}
  </>
);

export function LogPage() {
  const [level, setLevel] = useState("All");
  return (
    <Report
      title="Server log"
      about="The latest 1,000 entries of this node."
      sql={entries}
      params={[level]}
      mode="node"
      every={10}
      empty="Nothing was logged."
      tools={<Tabs label="Severity" value={level} options={["All", "Problems"]} onChange={setLevel} />}
      columns={{
        log_time: ["Time", time],
        error_severity: ["Severity", badge],
        sqlstate: "Code",
        user_name: "Role",
        database_name: "Database",
        message: ["Message", entry],
        detail: null,
        query: null,
      }}
    />
  );
}
