import { useState } from "preact/hooks";
import type { Row } from "../api";
import { savedChart } from "../chart";
import { Action } from "../components/action";
import { code } from "../components/cells";
import { Grid } from "../components/grid";
import { Tabs } from "../components/input";
import { Await, Card } from "../components/layout";
import { List } from "../components/report";
import { useResult, useRows } from "../hooks";
import { Chart } from "../query/chart";
import { Omitted } from "../query/results";
import { openInEditor } from "../query/session";
import type { Result } from "../result";
import { builtin } from "../sql";
import { refresh } from "../state";

type Saved = Row<"name" | "query" | "chart" | "dashboard">;

const editButton = (saved: Saved) => (
  <button type="button" onClick={() => openInEditor(saved.query, saved)}>
    Edit
  </button>
);

function PanelContent({ result, chart }: { result: Result; chart: string }) {
  const spec = savedChart(chart, result);
  if (spec) return <Chart result={result} spec={spec} />;
  return result.rows.length === 1 && result.columns.length === 1 ? (
    <p class="figure">{result.rows[0]?.[0] ?? "NULL"}</p>
  ) : (
    <Grid result={result} />
  );
}

function Panel({ saved }: { saved: Saved }) {
  return (
    <Card title={saved.name} tools={editButton(saved)}>
      <Await value={useResult({ sql: saved.query, mode: "read", every: 60 })}>
        {(result) => (
          <>
            <Omitted result={result} />
            <PanelContent result={result} chart={saved.chart} />
          </>
        )}
      </Await>
    </Card>
  );
}

function actions(saved: Saved) {
  return (
    <>
      {editButton(saved)}
      <Action
        label="Move"
        fields={{ dashboard: { label: "Dashboard", value: saved.dashboard, placeholder: "none" } }}
        sql={(values) => `SELECT ${builtin("save_query", { ...saved, ...values })}`}
      />
      <Action label="Delete" kind="danger" sql={() => `SELECT ${builtin("drop_saved_query", { name: saved.name })}`} />
    </>
  );
}

export function DashboardsPage() {
  const all = useRows<keyof Saved>({ sql: "SELECT name, query, chart, dashboard FROM pg_datapunk.saved_queries ORDER BY dashboard, name" });
  const names = [...new Set(all.data?.map((saved) => saved.dashboard).filter(Boolean))];
  const [chosen, choose] = useState("");
  const shown = names.includes(chosen) ? chosen : names[0];
  return (
    <>
      {shown && (
        <>
          <div class="row apart">
            <Tabs label="Dashboard" value={shown} options={names} onChange={choose} />
            <button type="button" onClick={refresh}>
              Refresh
            </button>
          </div>
          <div class="panels">{all.data?.map((saved) => saved.dashboard === shown && <Panel key={saved.name} saved={saved} />)}</div>
        </>
      )}
      <List
        title="Saved queries"
        value={all}
        columns={{ name: "Name", dashboard: "Dashboard", query: ["SQL", code], chart: null }}
        actions={actions}
        empty={
          <p>
            Nothing is saved yet. <a href="#/query">Run a query</a> and choose “Pin to dashboard”.
          </p>
        }
      />
    </>
  );
}
