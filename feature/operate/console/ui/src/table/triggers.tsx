import type { Row } from "../api";
import { badge, code } from "../components/cells";
import { Input, Several, searching } from "../components/field";
import { Action, unchanged } from "../components/form";
import { Report } from "../components/report";
import { identifier, literal, userSchema } from "../sql";
import type { TableProps } from "./model";

const triggers = `SELECT tgname AS name, CASE tgenabled WHEN 'D' THEN 'paused' WHEN 'R' THEN 'replica only' WHEN 'A' THEN 'always' ELSE 'active' END AS state,
    pg_get_triggerdef(oid) AS definition, tgfoid::regprocedure AS function, pg_get_functiondef(tgfoid) AS source
  FROM pg_trigger WHERE tgrelid = $1 AND NOT tgisinternal ORDER BY 1`;

const functions = {
  sql: `SELECT p.oid::regprocedure FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace
    WHERE prorettype = 'trigger'::regtype AND ${userSchema} AND strpos(lower(p.oid::regprocedure::text), lower($1)) > 0 ORDER BY proname LIMIT 30`,
};

const [stamp, existing, written] = ["Set a column to the time of each update", "Call an existing function", "Call a new function"];

function AddTrigger({ table, attributes }: TableProps) {
  const times = attributes.filter((a) => /^(timestamp|date)/.test(a.type)).map((a) => a.name);
  const isView = table.kind === "VIEW";
  const actions = [...(times.length && !isView ? [stamp] : []), existing, written];
  const timings = isView ? ["INSTEAD OF", "BEFORE", "AFTER"] : ["BEFORE", "AFTER"];
  const initial = {
    name: "",
    action: actions[0] ?? "",
    column: times.find((name) => /updat|modif|chang/i.test(name)) ?? times[0] ?? "",
    timing: timings[0] ?? "",
    events: ["INSERT"],
    level: "ROW",
    call: "",
    body: "BEGIN\n  RETURN coalesce(NEW, OLD);\nEND",
  };
  const sql = (given: typeof initial) => {
    const body = `BEGIN NEW.${identifier(given.column)} := pg_catalog.now(); RETURN NEW; END`;
    const v = given.action === stamp ? { ...given, timing: "BEFORE", events: ["UPDATE"], level: "ROW", body } : given;
    const call = v.action === existing ? v.call : `${table.schema}.${identifier(`${table.bare}_${v.name}`)}()`;
    if (!v.name || !call || !v.events.length) return [];
    return [
      v.action !== existing && `CREATE FUNCTION ${call} RETURNS trigger LANGUAGE plpgsql\n  AS ${literal(v.body)}`,
      `CREATE TRIGGER ${identifier(v.name)} ${v.timing} ${v.events.join(" OR ")} ON ${table.name}\n  FOR EACH ${v.level} EXECUTE FUNCTION ${call}`,
    ];
  };
  return (
    <Action
      ddl
      label="Add trigger"
      initial={initial}
      sql={sql}
      inputs={(bind, { action }) => (
        <>
          <Input label="Name" required {...bind.name} />
          <Input label="Action" options={actions} {...bind.action} />
          {action === stamp ? (
            <Input label="Column" options={times} {...bind.column} />
          ) : (
            <>
              <div class="pairs">
                <Input label="Timing" options={timings} {...bind.timing} />
                <Input label="For each" options={["ROW", "STATEMENT"]} {...bind.level} />
              </div>
              <Several label="Events" options={["INSERT", "UPDATE", "DELETE", "TRUNCATE"]} {...bind.events} />
            </>
          )}
          {action === existing && <Input label="Function" required lookup={searching(functions)} {...bind.call} />}
          {action === written && <Input label="PL/pgSQL" type="lines" required {...bind.body} />}
        </>
      )}
    />
  );
}

const modes: Record<string, string> = { normally: "ENABLE", always: "ENABLE ALWAYS", "replica only": "ENABLE REPLICA" };

function Switch({ table, name, state }: Row<"table" | "name" | "state">) {
  const alter = (action?: string) => [`ALTER TABLE ${table} ${action} TRIGGER ${identifier(name)}`];
  if (state !== "paused") {
    const about = state in modes ? `A pause forgets how it fires. Choose “${state}” again when you resume it.` : undefined;
    return <Action ddl label="Pause" about={about} sql={() => alter("DISABLE")} />;
  }
  const hint = "Normally, it does not fire for changes that replication applies.";
  return (
    <Action
      ddl
      label="Resume"
      initial={{ mode: "normally" }}
      inputs={(bind) => <Input label="Fires" options={Object.keys(modes)} hint={hint} {...bind.mode} />}
      sql={({ mode }) => alter(modes[mode])}
    />
  );
}

export function Triggers(props: TableProps) {
  const { table } = props;
  return (
    <Report
      title="Triggers"
      sql={triggers}
      params={[table.oid]}
      empty="It has no triggers."
      tools={<AddTrigger {...props} />}
      columns={{
        name: "Name",
        state: ["State", badge],
        definition: ["Definition", code],
        source: null,
        function: [
          "Function",
          (name, { source }) => (
            <details>
              <summary>
                <code>{name}</code>
              </summary>
              <pre>{source}</pre>
            </details>
          ),
        ],
      }}
      actions={({ name, state, source }) => (
        <>
          <Action
            ddl
            label="Edit function"
            verb="Save"
            about="The change applies to all triggers that call the function."
            initial={{ source }}
            inputs={(bind) => <Input label="Definition" type="lines" required {...bind.source} />}
            check={() => unchanged({ sql: `SELECT source FROM (${triggers}) t WHERE name = $2`, params: [table.oid, name] }, { source })}
            sql={(v) => [v.source !== source && v.source]}
          />
          {table.kind !== "VIEW" && <Switch table={table.name} name={name} state={state} />}
          <Action
            ddl
            label="Drop"
            kind="danger"
            title={`Drop trigger ${name}`}
            sql={() => [`DROP TRIGGER ${identifier(name)} ON ${table.name}`]}
          />
        </>
      )}
    />
  );
}
