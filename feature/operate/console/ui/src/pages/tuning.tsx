import type { Row } from "../api";
import { badge, bytes, code, milliseconds, time } from "../components/cells";
import { Action } from "../components/form";
import { Report } from "../components/report";
import { builtin } from "../sql";

/** The server has quoted the statement. */
function apply({ ddl }: Row<"ddl">) {
  return ddl.startsWith("DROP") ? (
    <Action label="Drop index" kind="danger" sql={() => ddl} />
  ) : (
    <Action label="Create index" sql={() => ddl} />
  );
}

export function TuningPage() {
  return (
    <>
      <Report
        title="Recommended indexes"
        about="Estimated for the recorded workload. With datapunk.auto_index set to create, they are built and verified automatically."
        sql={`SELECT ddl, benefit_ms, write_cost_ms, size_bytes, array_to_string(statements, E';\\n') AS statements
          FROM pg_datapunk.index_recommendations ORDER BY score DESC`}
        empty="No index would speed up the recorded statements."
        actions={apply}
        columns={{
          ddl: ["Index", code],
          statements: ["Helps", code],
          benefit_ms: ["Saves", milliseconds],
          write_cost_ms: ["Write cost", milliseconds],
          size_bytes: ["Size", bytes],
        }}
      />
      <Report
        title="Redundant and missing indexes"
        sql="SELECT replace(kind, '_', ' ') AS kind, relation, name, reason, size_bytes, ddl FROM pg_datapunk.index_advice"
        empty="No index is redundant, and every foreign key has one."
        actions={apply}
        columns={{ name: "Name", relation: "Table", kind: ["Finding", badge], reason: "Reason", size_bytes: ["Size", bytes], ddl: null }}
      />
      <Report
        title="Automatic indexing"
        sql="SELECT * FROM pg_datapunk.auto_index_log ORDER BY logged_at DESC"
        every={30}
        empty="No index has been built automatically."
        columns={{ logged_at: ["Time", time], action: ["Action", badge], ddl: ["Statement", code], reason: "Reason" }}
      />
      <Report
        title="Reverted plans"
        sql="SELECT * FROM pg_datapunk.plan_baselines WHERE state = 'reverted' ORDER BY first_seen DESC"
        every={30}
        empty="No plan has regressed. Plans are watched while datapunk.plan_baselines is on."
        actions={({ queryid }) => <Action label="Forget" sql={() => `SELECT ${builtin("reset_plan_baselines", { queryid })}`} />}
        columns={{
          queryid: null,
          query: ["Statement", code],
          plan: ["Slow plan", code],
          median_ms: ["Took", milliseconds],
          replacement: ["Earlier plan", code],
          replacement_median_ms: ["Takes", milliseconds],
        }}
      />
      <Report
        title="Advised settings"
        sql="SELECT * FROM pg_datapunk.autotune()"
        empty="Nothing suggests another setting."
        actions={({ statement }) => <Action label="Apply" sql={() => `${statement};\nSELECT pg_reload_conf()`} />}
        columns={{ setting: "Setting", now: ["Now", code], advised: ["Advised", code], evidence: "Evidence", statement: null }}
      />
    </>
  );
}
