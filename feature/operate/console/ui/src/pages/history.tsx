import { useState } from "preact/hooks";
import type { Row } from "../api";
import { badge, code, flag, number, time } from "../components/cells";
import { Action } from "../components/form";
import { Search, Tabs } from "../components/input";
import { Card, Empty } from "../components/layout";
import { Report } from "../components/report";
import { InternalSwitch, useShown } from "../internal";
import { builtin } from "../sql";

const change = (statement: string, row: Row<"object" | "definition_before" | "definition_after">) => (
  <>
    <p>
      <b>{row.object}</b>
    </p>
    {code(statement)}
    {(row.definition_before || row.definition_after) && (
      <details>
        <summary class="muted">Before and after</summary>
        <div class="pairs">
          <pre>{row.definition_before || "It did not exist."}</pre>
          <pre>{row.definition_after || "It no longer exists."}</pre>
        </div>
      </details>
    )}
  </>
);

function History() {
  return (
    <Report
      title="Latest changes"
      about="The last 500 statements that changed this database's schema. Undo restores definitions, but not lost data."
      every={10}
      empty="No schema changes are recorded."
      sql={`SELECT executed_at, role_name, object, statement, definition_before, definition_after, undo
        FROM pg_datapunk.ddl_history ORDER BY id DESC LIMIT 500`}
      columns={{
        executed_at: ["Time", time],
        role_name: "Role",
        object: null,
        statement: ["Change", change],
        definition_before: null,
        definition_after: null,
        undo: null,
      }}
      actions={({ undo }) => undo && <Action label="Undo" kind="danger" sql={() => undo} />}
    />
  );
}

function Lint() {
  return (
    <>
      <Report
        title="Findings"
        empty="No object breaks a rule."
        tools={<InternalSwitch />}
        sql={`SELECT level, rule, object, detail, remedy FROM pg_datapunk.lint WHERE level = 'error'
            OR object !~ ALL (ARRAY(SELECT '^[a-z ]+ ' || nspname || '[.]' FROM pg_namespace n WHERE nspname ~ '^[a-z_]+$' AND NOT (${useShown().schema})))
          ORDER BY level <> 'error', level <> 'warning', rule, object`}
        columns={{ level: ["Level", badge], rule: "Rule", object: "Object", detail: "Detail", remedy: "Remedy" }}
      />
      <Report
        title="Rules"
        about="A transaction that adds a violation of a required rule fails."
        empty="There are no rules."
        sql="SELECT rule, level, description, required FROM pg_datapunk.lint_rules"
        columns={{ rule: "Rule", level: ["Level", badge], description: "Description", required: ["Required", flag] }}
        actions={({ rule, required }) => (
          <Action
            label={required === "t" ? "Lift" : "Require"}
            sql={() => `SELECT ${builtin(required === "t" ? "unrequire" : "require", { rule })}`}
          />
        )}
      />
    </>
  );
}

function Diff() {
  const [target, setTarget] = useState("");
  return (
    <>
      <Card
        title="Compare"
        about="Lists the statements that give this database the schema of another."
        tools={<Search label="Database or branch" placeholder="Database or branch" onChange={setTarget} lazy />}
      >
        {!target && <Empty>Enter the name of a database or branch.</Empty>}
      </Card>
      {target && (
        <Report
          title="Statements"
          empty="The schemas are equal."
          sql="SELECT step, object, ddl, destructive FROM pg_datapunk.schema_diff(current_database(), $1) ORDER BY step"
          params={[target]}
          columns={{ step: ["Step", number], object: "Object", ddl: ["Statement", code], destructive: ["Loses data", flag] }}
        />
      )}
    </>
  );
}

const views = { History, Lint, Diff };
type View = keyof typeof views;

export function HistoryPage() {
  const [view, setView] = useState<View>("History");
  const Shown = views[view];
  return (
    <>
      <Tabs label="View" value={view} options={Object.keys(views) as View[]} onChange={setView} />
      <Shown />
    </>
  );
}
