import { useState } from "preact/hooks";
import { type ChartSpec, savedChart, suggestChart } from "../chart";
import { DialogButtons } from "../components/dialog";
import { Input } from "../components/field";
import { Form } from "../components/form";
import { Tabs } from "../components/input";
import { Await } from "../components/layout";
import { ChartControls } from "../query/chart";
import { replacesQuery } from "../query/replace";
import { builtin } from "../sql";
import { type Panel, PanelRowsView, savedForm, usePanel } from "./panel";
import type { Settings } from "./settings";

interface EditorProps {
  dashboard: string;
  settings: Settings;
  panel?: Panel;
}

function Preview({ dashboard, settings, panel, query, changed }: EditorProps & { query: string; changed: boolean }) {
  const loaded = usePanel({ name: "", query, chart: panel?.chart ?? null }, settings);
  const [view, setView] = useState(panel && !panel.chart ? "Table" : "Chart");
  const [chosen, choose] = useState<ChartSpec>();
  const result = loaded.data?.result;
  const spec =
    result && view === "Chart" ? (savedChart(JSON.stringify(chosen ?? panel?.chart ?? null), result) ?? suggestChart(result)) : undefined;
  const save = ({ name }: { name: string }) => {
    const saved = builtin("save_query", { name, query, chart: spec ? JSON.stringify(spec) : "", dashboard });
    return `SELECT ${saved}${panel && name !== panel.name ? `, ${builtin("drop_saved_query", { name: panel.name })}` : ""}`;
  };
  return (
    <>
      <section class="card panel-preview" aria-label="Preview" aria-busy={loaded.stale}>
        <div class="card-head">
          <Tabs label="View" value={view} options={["Table", "Chart"]} onChange={setView} />
        </div>
        {result && spec && <ChartControls result={result} spec={spec} onChange={choose} />}
        <Await value={loaded}>{(rows) => <PanelRowsView rows={rows} chart={spec ?? null} />}</Await>
      </section>
      {result && !changed && !loaded.stale ? (
        <Form
          label="Save panel"
          fields={{ name: { label: "Name", required: true, value: panel?.name } }}
          check={({ name }) =>
            async (signal) => {
              const old = panel && savedForm(panel);
              return (await replacesQuery(name, old)(signal)) || (old && replacesQuery(old.name, old)(signal));
            }}
          sql={save}
        />
      ) : (
        <DialogButtons />
      )}
    </>
  );
}

/** Unlike the query editor, this one binds the dashboard's range and parameters. */
export function PanelEditor(props: EditorProps) {
  const [text, setText] = useState(props.panel?.query ?? "");
  const [query, setQuery] = useState(text);
  const hint = "Write :from and :to for the time range, and :name for a parameter, where filtering the result's columns is not enough.";
  return (
    <div class="stack panel-editor">
      <Input {...{ label: "Query", type: "lines", placeholder: "SELECT * FROM sales", hint }} value={text} onChange={setText} />
      {text !== query && (
        <div class="row">
          <button type="button" class="primary" onClick={() => setQuery(text)}>
            Preview
          </button>
        </div>
      )}
      {query.trim() ? <Preview {...props} query={query} changed={text !== query} /> : <DialogButtons />}
    </div>
  );
}
