import { useState } from "preact/hooks";
import { Action } from "../components/action";
import { code } from "../components/cells";
import { closeDialog, DialogButtons } from "../components/dialog";
import { List } from "../components/report";
import { time } from "../format";
import { builtin } from "../sql";
import { useStore } from "../store";
import { clearHistory, ownHistory } from "./history";
import { openInEditor, origin } from "./session";

export function SaveButton({ query, chart, pin }: { query: string; chart?: string; pin?: boolean }) {
  const { name = "", dashboard = "", chart: kept = "" } = useStore(origin) ?? {};
  return (
    <Action
      label={pin ? "Pin to dashboard" : "Save"}
      about="Only your role sees it, under Dashboards. It replaces a saved query of the same name."
      fields={{
        name: { label: "Name", required: true, value: name },
        dashboard: { label: "Dashboard", required: pin, placeholder: "none", value: dashboard || (pin ? "Main" : "") },
      }}
      sql={(values) => `SELECT ${builtin("save_query", { ...values, query, chart: chart ?? kept })}`}
      onDone={(values) => origin.set({ ...values, chart: chart ?? kept })}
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
