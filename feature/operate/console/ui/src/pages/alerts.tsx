import { Action } from "../components/action";
import { badge, code, time } from "../components/cells";
import { Report } from "../components/report";
import { builtin } from "../sql";
import { pauseOrResume } from "./jobs";

function CreateButton() {
  return (
    <Action
      label="Create alert"
      kind="primary"
      mode=""
      sql={(values) => `SELECT ${builtin("create_alert", values)}`}
      fields={{
        name: { label: "Name", required: true },
        query: {
          label: "Query",
          required: true,
          type: "lines",
          value: "SELECT name, detail, remedy FROM pg_datapunk.health WHERE state = 'failing'",
        },
        for_time: { label: "Fire after", placeholder: "at once, or an interval such as 5 minutes" },
        notify: { label: "Notify", placeholder: "a webhook's URL; by default NOTIFY datapunk_alerts" },
      }}
    />
  );
}

export function AlertsPage() {
  return (
    <Report
      title="Alert rules"
      about="An alert fires while its query returns rows."
      every={5}
      tools={<CreateButton />}
      empty="No alerts are defined in this database."
      sql="SELECT name, state, since, query, notify, last_error FROM pg_datapunk.alerts ORDER BY state <> 'firing', name"
      columns={{
        state: ["State", badge],
        name: "Name",
        since: ["Since", time],
        query: ["Query", code],
        notify: "Notifies",
        last_error: "Last error",
      }}
      actions={({ name, state }) => (
        <>
          {pauseOrResume("alert")({ name, state })}
          <Action label="Delete" kind="danger" sql={() => `SELECT ${builtin("drop_alert", { name })}`} />
        </>
      )}
    />
  );
}
