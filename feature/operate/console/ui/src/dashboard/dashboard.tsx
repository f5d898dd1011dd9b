import type { ComponentChildren } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { type Row, records } from "../api";
import { openDialog } from "../components/dialog";
import { Action, replaces } from "../components/form";
import { Await, Empty } from "../components/layout";
import { useResult } from "../hooks";
import { replacesQuery } from "../query/replace";
import { builtin } from "../sql";
import { login, refresh } from "../state";
import { useUnsaved } from "../unsaved";
import { PanelGrid } from "./arrange";
import { PanelEditor } from "./edit";
import { collectValues, Filters } from "./filters";
import { type Panel, PanelContent, savedForm } from "./panel";
import { digest, Review, useAcceptance } from "./review";
import { type Parameter, parameterTypes, parseSettings, type Settings } from "./settings";
import { dashboardLink, Sharing } from "./share";

type Stored = Row<"name" | "owner" | "settings" | "shared_with" | "panels" | "digest" | "superuser">;

const stored = `SELECT name, owner, settings, shared_with, panels, ${digest} AS digest, current_setting('is_superuser') AS superuser
  FROM pg_datapunk.dashboards d WHERE owner = $1 AND name = $2`;

interface BoardProps {
  row: Stored;
  chooser: ComponentChildren;
  onInterval: (seconds: number) => void;
}

function Board({ row, chooser, onInterval }: BoardProps) {
  const { name, owner } = row;
  const own = owner === login.value?.user;
  const panels: Panel[] = useMemo(() => JSON.parse(row.panels), [row.panels]);
  const saved = parseSettings(row.settings, panels);
  const [changes, setChanges] = useState<Partial<Settings>>({});
  const settings = parseSettings(JSON.stringify({ ...saved, ...changes }), panels);
  const unsaved = JSON.stringify(settings) !== JSON.stringify(saved);
  const [arranging, setArranging] = useState(false);
  const [values, setValues] = useState(new Map<string, Set<string>>());
  const acceptance = useAcceptance(row);
  // The texts must not change while they are being read.
  useEffect(() => onInterval(acceptance.needed ? 0 : settings.refresh), [settings.refresh, acceptance.needed]);
  // Unsaved changes outlast a refresh. base has the settings on which they were made.
  const base = useRef(row.settings);
  if (!unsaved) base.current = row.settings;
  useEffect(() => void (unsaved || setChanges({})), [row.settings]);
  const release = useUnsaved(own && JSON.stringify(settings.layout) !== JSON.stringify(saved.layout));
  const check = () =>
    replaces(
      "the settings that another session has saved meanwhile",
      "SELECT FROM pg_datapunk.dashboards WHERE owner = $1 AND name = $2 AND settings <> $3::jsonb",
      owner,
      name,
      base.current,
    );

  const change = (more: Partial<Settings>) => setChanges((earlier) => ({ ...earlier, ...more }));
  const save = (next: Settings) => `SELECT ${builtin("save_dashboard", { name, settings: JSON.stringify(next) })}`;
  const withParameter = (p: Parameter) => ({
    ...settings,
    parameters: [...settings.parameters.filter((other) => other.name !== p.name), p],
  });
  const panelNamed = (wanted: string) => panels.find((panel) => panel.name === wanted) as Panel;
  const edit = (panel?: Panel) =>
    openDialog(panel ? "Edit panel" : "Add panel", <PanelEditor dashboard={name} settings={settings} panel={panel} />);
  const button = (label: string, onClick: () => void) => (
    <button type="button" onClick={onClick}>
      {label}
    </button>
  );
  const panelTools = (panelName: string) => {
    const old = savedForm(panelNamed(panelName));
    if (!arranging) return null;
    return (
      <>
        {button("Edit", () => edit(panelNamed(panelName)))}
        <Action
          label="Unpin"
          about="The query stays saved."
          check={() => replacesQuery(old.name, old)}
          sql={() => `SELECT ${builtin("save_query", old)}`}
        />
      </>
    );
  };
  const editTools = (
    <>
      {button("Add panel", () => edit())}
      <Action
        label="Add parameter"
        about="It filters each panel that has a column of this name. A query can also use it as :name, which is null while it is empty."
        fields={{
          name: { label: "Name", required: true, suggestions: [...values.keys()] },
          type: { label: "Type", options: Object.keys(parameterTypes) },
          value: { label: "Default", placeholder: "all" },
        }}
        check={(parameter) => async (signal) => {
          const taken = settings.parameters.some((other) => other.name === parameter.name);
          return [await check()(signal), taken && `This would replace the parameter ${parameter.name}.`].filter(Boolean).join(" ");
        }}
        sql={(parameter) => save(withParameter(parameter as Parameter))}
        onDone={(parameter) => change({ parameters: withParameter(parameter as Parameter).parameters })}
      />
      <Action
        label="Rename"
        about="Its link changes too."
        fields={{ new_name: { label: "Name", required: true, value: name } }}
        sql={(values) => `SELECT ${builtin("save_dashboard", { name, ...values })}`}
        onDone={({ new_name }) => location.assign(dashboardLink({ owner, name: new_name }))}
      />
      <Action
        label="Delete"
        kind="danger"
        about="Its queries stay saved."
        sql={() => `SELECT ${builtin("drop_dashboard", { name })}`}
        onDone={() => {
          release();
          location.assign("#/dashboards");
        }}
      />
    </>
  );
  const share = () => openDialog(`Share ${name}`, <Sharing owner={owner} name={name} sharedWith={JSON.parse(row.shared_with)} />);

  if (acceptance.needed)
    return (
      <>
        <div class="row">{chooser}</div>
        <Review {...acceptance} owner={owner} panels={panels} parameters={saved.parameters} superuser={row.superuser === "on"} />
      </>
    );
  return (
    <>
      <div class="row apart">
        <div class="row">{chooser}</div>
        <div class="row">
          {arranging ? editTools : button("Refresh", refresh)}
          {own && !arranging && button("Share", share)}
          {own && button(arranging ? "Done" : "Edit dashboard", () => setArranging(!arranging))}
          {own && unsaved && (
            <Action
              label="Save"
              kind="primary"
              about="It will open with this layout, time range, refresh interval and values."
              check={check}
              sql={() => save(settings)}
              onDone={() => {
                release();
                setArranging(false);
              }}
            />
          )}
        </div>
      </div>
      <Filters key={row.settings} settings={settings} values={values} removable={arranging} onChange={change} />
      {!panels.length && (
        <section class="card grow">
          <Empty>
            <p>It has no panels.{own && " Open a table or run a query, and choose “Chart” and then “Pin to dashboard”."}</p>
            {own && button("Add panel", () => edit())}
          </Empty>
        </section>
      )}
      <PanelGrid layout={settings.layout} onChange={arranging ? (layout) => change({ layout }) : undefined} tools={panelTools}>
        {(panelName) => (
          <PanelContent
            panel={panelNamed(panelName)}
            settings={settings}
            tick={row}
            onResult={(result) => setValues((known) => collectValues(known, result))}
          />
        )}
      </PanelGrid>
    </>
  );
}

/** A refresh reads the dashboard first, so that it notices changes and revoked grants before it runs the panels. */
export function Dashboard({ owner, name, chooser }: { owner: string; name: string; chooser: ComponentChildren }) {
  const [interval, chooseInterval] = useState(0);
  const { data, error } = useResult({ sql: stored, params: [owner, name] });
  const rows = useMemo(() => data && records<keyof Stored>(data), [data]);
  useEffect(() => {
    const timer = interval && window.setInterval(() => document.hidden || document.querySelector("dialog") || refresh(), 1000 * interval);
    return () => clearInterval(timer);
  }, [interval]);
  return <Await value={{ data: rows, error }}>{([row]) => row && <Board row={row} chooser={chooser} onInterval={chooseInterval} />}</Await>;
}
