import { useState } from "preact/hooks";
import type { Row } from "../api";
import { DialogButtons, openDialog } from "../components/dialog";
import { Card } from "../components/layout";
import { List } from "../components/report";
import { useRows } from "../hooks";
import { ObjectActions } from "../object/actions";
import { startCreating } from "../object/create";
import { groups, kinds } from "../object/kinds";
import { labelOf } from "../object/routine";
import { stateBadge } from "../object/warnings";
import { pipelineLink } from "../pipeline/detail";

const objects = `SELECT kind, name, owner, state, array_to_string(depends_on, E'\\n') AS depends_on, array_to_string(privileges, ', ') AS privileges,
  definition, (kind, name) IN (SELECT k, w.name FROM unnest('{pipeline,sink}'::text[]) k, pg_datapunk.object_warnings(k) w) AS warned
  FROM pg_datapunk.objects`;

type Listed = Row<"kind" | "name" | "owner" | "state" | "depends_on" | "privileges" | "definition" | "warned">;

function Details({ kind, state, owner, depends_on, privileges, definition }: Listed) {
  return (
    <div class="stack">
      <p>
        {kinds.get(kind)?.about} {!state && kinds.get(kind)?.pause}
      </p>
      <dl class="properties">
        {Object.entries({ Owner: owner, Privileges: privileges, "Depends on": depends_on }).map(([label, value]) => (
          <div key={label}>
            <dt>{label}</dt>
            <dd>{value || "–"}</dd>
          </div>
        ))}
      </dl>
      {definition ? (
        <pre>{definition}</pre>
      ) : (
        <p class="muted">It has no definition to show: only its own function creates it, or you lack SELECT on it.</p>
      )}
      <DialogButtons />
    </div>
  );
}

function showState(state: string, { kind, warned }: Listed) {
  const reason = state ? "It has no work scheduled." : kinds.get(kind)?.pause;
  return state && state !== "idle" ? (
    stateBadge(state, warned === "t")
  ) : (
    <small class="muted nowrap" title={reason}>
      Nothing to pause
    </small>
  );
}

/** Leaves out a table when some of its columns are listed. */
function showDependencies(text: string) {
  const all = text.split("\n");
  const shown = all.filter((name) => !all.some((other) => other.endsWith(` of ${name}`)));
  return shown.slice(0, 2).join(", ") + (shown.length > 2 ? ` and ${shown.length - 2} more` : "");
}

function Kinds() {
  return (
    <Card title="Create" about="Each form shows its SQL, and installs the extension that it needs.">
      {Object.entries(groups).map(([title, group]) => (
        <div key={title} class="kinds">
          <h3>{title}</h3>
          {Object.entries(group).map(([kind, { about }]) => (
            <button key={kind} type="button" data-kind={kind} onClick={() => startCreating(kind)}>
              <b>{labelOf(kind).replace("Timescaledb", "TimescaleDB").replace("Mlflow", "MLflow")}</b>
              <span class="muted">{about}</span>
            </button>
          ))}
        </div>
      ))}
    </Card>
  );
}

export function ObjectsPage() {
  const { data, error } = useRows<keyof Listed>({ sql: objects, every: 5 });
  const [only, setOnly] = useState("");
  const present = [...new Set(data?.map(({ kind }) => kind))];
  const chosen = present.includes(only) ? only : "";
  const showKinds = () => document.querySelector<HTMLElement>(".kinds button")?.focus();
  return (
    <>
      <List<keyof Listed>
        title="Objects"
        about="Those that you own or have a privilege on."
        empty="You have no objects in this database. Choose a kind below."
        value={{ data: data?.filter(({ kind }) => !chosen || kind === chosen), error }}
        tools={
          <>
            {present.length > 1 && (
              <select aria-label="Kind" value={chosen} onChange={(event) => setOnly(event.currentTarget.value)}>
                {["", ...present].map((kind) => (
                  <option key={kind} value={kind}>
                    {kind || "All kinds"}
                  </option>
                ))}
              </select>
            )}
            {present.length > 0 && (
              <button type="button" class="primary" onClick={showKinds}>
                Create object
              </button>
            )}
          </>
        }
        columns={{
          kind: "Kind",
          name: ["Name", (name, { kind }) => (kind === "pipeline" ? <a href={pipelineLink(name)}>{name}</a> : name)],
          owner: "Owner",
          state: ["State", showState],
          depends_on: ["Depends on", showDependencies],
          privileges: null,
          warned: null,
          definition: null,
        }}
        actions={(row) => (
          <>
            <button type="button" onClick={() => openDialog(`${labelOf(row.kind)} ${row.name}`, <Details {...row} />)}>
              Definition
            </button>
            <ObjectActions kind={row.kind} name={row.name} state={row.state} />
          </>
        )}
      />
      <Kinds />
    </>
  );
}
