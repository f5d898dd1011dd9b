import { openDialog } from "../components/dialog";
import { Empty, Problem } from "../components/layout";
import { useTask } from "../hooks";
import { Editor, runEditor } from "../query/editor";
import { Results } from "../query/results";
import { History, SaveButton } from "../query/saved";
import { SchemaPanel } from "../query/schema";
import { active, runInEditor } from "../query/session";
import type { Tab } from "../query/tab";
import { TabBar } from "../query/tabs";
import { literal } from "../sql";
import { zone } from "../state";
import { useStore } from "../store";

const example = `SELECT current_date - n AS day, round(200 - n + 30 * sin(n / 3.0)) AS visitors
FROM generate_series(0, 89) n`;

function Transaction({ tab }: { tab: Tab }) {
  const failed = useStore(tab.status) === "E";
  if (!tab.inTransaction) return null;
  return (
    <>
      <span class={`badge ${failed ? "bad" : "warn"}`}>{failed ? "failed" : "open"} transaction</span>
      {!failed && (
        <button type="button" onClick={() => tab.execute({ sql: "COMMIT" })}>
          Commit
        </button>
      )}
      <button type="button" onClick={() => tab.execute({ sql: "ROLLBACK" })}>
        Roll back
      </button>
    </>
  );
}

function SessionZone({ tab }: { tab: Tab }) {
  const [own, { name }] = [useStore(tab.zone), useStore(zone)];
  if (!own || own === name) return null;
  return (
    <>
      <span class="badge warn">This tab's time zone is {own}</span>
      <button type="button" disabled={tab.running} onClick={() => tab.execute({ sql: `SET TIME ZONE ${literal(name)}` })}>
        Use {name}
      </button>
    </>
  );
}

function Toolbar({ tab, running }: { tab: Tab; running: boolean }) {
  const text = useStore(tab.draft);
  const disabled = running || !text.trim();
  const task = useTask();
  return (
    <div class="foot">
      <div class="row">
        <button type="button" class="primary" disabled={disabled} title="Ctrl+Enter" onClick={() => runEditor()}>
          Run
        </button>
        <button type="button" disabled={disabled} onClick={() => runEditor("estimate")}>
          Explain
        </button>
        <button type="button" disabled={disabled} title="Executes the statement and rolls it back" onClick={() => runEditor("analyze")}>
          Explain analyze
        </button>
        {running ? (
          <button type="button" class="danger" onClick={() => task.start(tab.cancel)}>
            Cancel
          </button>
        ) : (
          <Transaction tab={tab} />
        )}
        <SessionZone tab={tab} />
        {running && <Problem error={task.error} />}
      </div>
      <div class="row">
        {text.trim() && <SaveButton query={text} />}
        <button type="button" onClick={() => openDialog("History", <History />)}>
          History
        </button>
      </div>
    </div>
  );
}

function Welcome() {
  return (
    <Empty>
      <h2>Start with your data</h2>
      <p>Drop a CSV, Excel, JSON or Parquet file anywhere on this page, or write a query above.</p>
      <div class="row">
        <a class="button primary" href="#/import">
          Import a file
        </a>
        <a class="button" href="#/tables">
          Browse tables
        </a>
        <button type="button" onClick={() => runInEditor({ sql: example, chart: "" })}>
          Try an example
        </button>
      </div>
    </Empty>
  );
}

function Workspace({ tab }: { tab: Tab }) {
  const current = useStore(tab.execution);
  return (
    <>
      <section class="card" aria-label="Editor">
        <Editor tab={tab} />
        <Toolbar tab={tab} running={tab.running} />
      </section>
      <section class="card grow" aria-label="Result">
        {current ? <Results key={current.started} execution={current} /> : <Welcome />}
      </section>
    </>
  );
}

export function QueryPage() {
  const tab = useStore(active);
  return (
    <div class="query">
      <div class="stack">
        <TabBar />
        <Workspace key={tab.id} tab={tab} />
      </div>
      <SchemaPanel />
    </div>
  );
}
