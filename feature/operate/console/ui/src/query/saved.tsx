import { useState } from "preact/hooks";
import { describe } from "../chart/spec";
import { Action } from "../components/action";
import { code } from "../components/cells";
import { closeDialog, DialogButtons } from "../components/dialog";
import { List } from "../components/report";
import { time } from "../format";
import { useRows } from "../hooks";
import { builtin } from "../sql";
import { useStore } from "../store";
import { clearHistory, ownHistory } from "./history";
import { openInEditor, origin } from "./session";

export function SaveButton({ query, chart, pin }: { query: string; chart?: string; pin?: boolean }) {
  const { name = "", dashboard = "", chart: kept = "" } = useStore(origin) ?? {};
  const own = useRows<"dashboard">({ sql: "SELECT name AS dashboard FROM pg_datapunk.dashboards WHERE owner = current_user ORDER BY 1" });
  // A second chart of the same result gets a name of its own, so that it does not replace the first.
  const [pinned, setPinned] = useState(false);
  const described = chart && (!name || (pinned && chart !== kept)) ? describe(JSON.parse(chart)) : name;
  const suggestions = own.data?.map((row) => row.dashboard);
  return (
    <Action
      label={pin ? "Pin to dashboard" : "Save"}
      about="It appears under Dashboards, and replaces your saved query of the same name. Those with whom its dashboard is shared see it too."
      fields={{
        name: { label: "Name", required: true, value: described },
        dashboard: { label: "Dashboard", required: pin, placeholder: "none", suggestions, value: dashboard || (pin ? "Main" : "") },
      }}
      sql={(values) => `SELECT ${builtin("save_query", { ...values, query, chart: chart ?? kept })}`}
      onDone={(values) => {
        setPinned(true);
        origin.set({ ...values, chart: chart ?? kept });
      }}
    />
  );
}

export function History() {
  const [data, setData] = useState(() => ownHistory().map(({ sql, at }) => ({ sql, at: time(at) })));
  return (
    <div class="stack">
      <List
        title="Statements"
        value={{ data }}
        empty="What you run is kept here, in this browser."
        columns={{ at: "Time", sql: ["SQL", code] }}
        tools={
          <button
            type="button"
            onClick={() => {
              clearHistory();
              setData([]);
            }}
          >
            Clear
          </button>
        }
        actions={({ sql }) => (
          <button
            type="button"
            onClick={() => {
              closeDialog();
              openInEditor(sql);
            }}
          >
            Open
          </button>
        )}
      />
      <DialogButtons />
    </div>
  );
}
