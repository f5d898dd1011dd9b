import { useState } from "preact/hooks";
import { describe } from "../chart/spec";
import { code } from "../components/cells";
import { closeDialog, DialogButtons } from "../components/dialog";
import { Action } from "../components/form";
import { List } from "../components/report";
import { useRows } from "../hooks";
import { builtin } from "../sql";
import { zone } from "../state";
import { useStore } from "../store";
import { showTime } from "../zone";
import { clearHistory, ownHistory } from "./history";
import { replacesQuery } from "./replace";
import { openInEditor, origin } from "./session";

const taken = `SELECT 'dashboard' AS kind, name FROM pg_datapunk.dashboards WHERE owner = current_user
  UNION ALL SELECT 'query', name FROM pg_datapunk.saved_queries ORDER BY 2`;

function unusedName(wanted: string, names: string[]) {
  let name = wanted;
  for (let n = 2; names.includes(name); n++) name = `${wanted} ${n}`;
  return name;
}

export function SaveButton({ query, chart, pin }: { query: string; chart?: string; pin?: boolean }) {
  const from = useStore(origin);
  const rows = useRows<"kind" | "name">({ sql: taken }).data ?? [];
  const names = (kind: string) => rows.flatMap((row) => (row.kind === kind ? [row.name] : []));
  const saved = { query, chart: chart ?? from?.chart ?? "" };
  const same = from?.query === query && (from.chart === saved.chart || (!from.chart && !from.dashboard));
  // Another query or chart that is pinned from the same tab is another panel.
  const proposed =
    from && (!pin || same || from.editing) ? from.name : chart ? unusedName(describe(JSON.parse(chart)), names("query")) : "";
  return (
    <Action
      label={pin ? "Pin to dashboard" : "Save"}
      about="It appears under Dashboards. Those with whom its dashboard is shared see it too."
      fields={{
        name: { label: "Name", required: true, value: proposed },
        dashboard: {
          label: "Dashboard",
          required: pin,
          placeholder: "none",
          suggestions: names("dashboard"),
          value: from?.dashboard || (pin ? "Main" : ""),
        },
      }}
      check={({ name, dashboard }) => replacesQuery(name, same && ["", dashboard].includes(from.dashboard) ? from : undefined)}
      sql={(values) => `SELECT ${builtin("save_query", { ...values, ...saved })}`}
      onDone={(values) => origin.set({ ...values, ...saved })}
    />
  );
}

export function History() {
  const [data, setData] = useState(() => ownHistory().map(({ sql, at }) => ({ sql, at: showTime(at, zone.value) })));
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
