import { useState } from "preact/hooks";
import { badge, code, number, time } from "../components/cells";
import { Action } from "../components/form";
import { Await, Card, Empty } from "../components/layout";
import { Report } from "../components/report";
import { useRows } from "../hooks";

const state = `SELECT EXISTS (SELECT FROM pg_extension WHERE extname = 'pgaudit') AS installed,
  current_setting('pgaudit.log') AS classes, current_setting('pgaudit.log_destination') AS destination`;

const records = `SELECT l.id, log_time, user_name, database_name, coalesce(nullif(class, ''), audit_type) AS class, object_name, statement
  FROM pgaudit.chain_head() h, pgaudit.read_log(greatest(1, h.id - 999)) l WHERE audit_type <> 'CHAIN' ORDER BY 1 DESC`;

const verification = `SELECT CASE WHEN valid THEN 'ok' ELSE 'invalid' END AS state, first_id, id, hash, problem
  FROM pgaudit.chain_head(), pgaudit.verify_chain()`;

function Verification() {
  return (
    <Report
      title="Verification"
      about="Store the head elsewhere: only that shows whether a superuser has rewritten the chain."
      sql={verification}
      mode="node"
      empty="The chain is empty."
      columns={{ state: ["State", badge], first_id: ["First", number], id: ["Head", number], hash: ["Hash", code], problem: "Problem" }}
    />
  );
}

function Chain({ classes, destination }: { classes: string; destination: string }) {
  const [verifications, setVerifications] = useState(0);
  return (
    <>
      {verifications > 0 && <Verification key={verifications} />}
      <Report
        title="Audit records"
        about={`The latest 1,000 of this node. For your role, pgaudit.log is "${classes}" and pgaudit.log_destination "${destination}".`}
        sql={records}
        mode="node"
        empty={
          <p>
            There are none. In <a href="#/settings">Settings</a>, set <code>pgaudit.log</code>, and add <code>table</code> to{" "}
            <code>pgaudit.log_destination</code>.
          </p>
        }
        tools={
          <button type="button" onClick={() => setVerifications(verifications + 1)}>
            Verify chain
          </button>
        }
        columns={{
          id: ["ID", number],
          log_time: ["Time", time],
          user_name: "Role",
          database_name: "Database",
          class: "Class",
          object_name: "Object",
          statement: ["Statement", code],
        }}
      />
    </>
  );
}

export function AuditPage() {
  return (
    <Await value={useRows<"installed" | "classes" | "destination">({ sql: state, mode: "node" })}>
      {([row]) =>
        row?.installed === "t" ? (
          <Chain {...row} />
        ) : (
          <Card title="Audit records" tools={<Action label="Install pgaudit" kind="primary" sql={() => "CREATE EXTENSION pgaudit"} />}>
            <Empty>Reading the audit chain needs the extension pgaudit in this database.</Empty>
          </Card>
        )
      }
    </Await>
  );
}
