import { useState } from "preact/hooks";
import type { Row } from "../api";
import { badge, code, number, time } from "../components/cells";
import { Action } from "../components/form";
import { Select } from "../components/input";
import { Report } from "../components/report";
import { CreateButton } from "../object/create";
import { builtin } from "../sql";

const finding = (value: string, row: Row<"status" | "evidence_query" | "remedy">) => (
  <>
    {code(value || "(none)")}
    {row.status !== "pass" && <p class="muted">{row.remedy}</p>}
    <details>
      <summary>Evidence query</summary>
      <pre>{row.evidence_query}</pre>
    </details>
  </>
);

function Controls() {
  const [framework, setFramework] = useState("CIS");
  return (
    <Report
      title="Technical controls"
      about="Checks of this node and database that bear on the framework. Passing them is no certification."
      sql="SELECT * FROM pg_datapunk.compliance_report($1) ORDER BY status = 'pass', status, control"
      params={[framework]}
      empty="There are no controls."
      tools={<Select label="Framework" value={framework} options={["CIS", "GDPR", "HIPAA", "PCI DSS", "SOC 2"]} onChange={setFramework} />}
      columns={{
        status: ["Status", badge],
        requirement: "Control",
        reference: "Reference",
        value: ["Finding", finding],
        evidence_query: null,
        remedy: null,
        remedy_sql: null,
      }}
      actions={({ remedy, remedy_sql }) => remedy_sql && <Action label="Repair" about={remedy} sql={() => remedy_sql} />}
    />
  );
}

function Holds() {
  return (
    <Report
      title="Legal holds"
      sql="SELECT * FROM pg_datapunk.legal_holds WHERE released_at IS NULL"
      empty="No rows are held."
      tools={
        <Action
          label="Place hold"
          mode=""
          sql={(values) => `SELECT ${builtin("legal_hold", values)}`}
          fields={{
            name: { label: "Name", required: true },
            subject_table: { label: "Table", required: true },
            key: { label: "Key", placeholder: "the subject's primary key; by default the whole table" },
            reason: { label: "Reason" },
          }}
        />
      }
      columns={{ name: "Name", subject_table: "Table", subject_key: "Key", reason: "Reason", placed_at: ["Since", time] }}
      actions={({ name }) => (
        <Action
          label="Release"
          kind="danger"
          about="This ends all holds of this name."
          sql={() => `SELECT ${builtin("release_legal_hold", { name })}`}
        />
      )}
    />
  );
}

const receipts = `SELECT erased_at, erased_by, subject_table, subject_key, deleted,
    (SELECT string_agg(format('%s (%s): %s Until: %s', r->>'place', r->>'state', r->>'detail', concat_ws(', ', r->>'until', r->>'expires_at')), chr(10))
      FROM jsonb_array_elements(remains) r WHERE r->>'state' <> 'none') AS remains
  FROM (TABLE pg_datapunk.erasure_receipts ORDER BY id DESC LIMIT 200) e ORDER BY id DESC`;

export function CompliancePage() {
  return (
    <>
      <Controls />
      <Holds />
      <Report
        title="Retention policies"
        sql="TABLE pg_datapunk.retention_policies"
        tools={<CreateButton kind="retention policy" />}
        empty="No policies. A retention policy deletes a table's old rows."
        columns={{
          relation: "Table",
          time_column: "Column",
          drop_after: "Kept for",
          last_run: ["Last run", time],
          deleted_rows: ["Deleted", number],
        }}
      />
      <Report
        title="Erasures"
        about="The latest 200 receipts of datapunk.erase_subject."
        sql={receipts}
        empty="No subject was erased."
        columns={{
          erased_at: ["Time", time],
          erased_by: "Role",
          subject_table: "Table",
          subject_key: "Key",
          deleted: ["Deleted", code],
          remains: ["What remained", code],
        }}
      />
    </>
  );
}
