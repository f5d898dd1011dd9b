import { useState } from "preact/hooks";
import type { Row } from "../api";
import { badge, code, time } from "../components/cells";
import { Action, replaces } from "../components/form";
import { Tabs } from "../components/input";
import { Report } from "../components/report";
import { builtin, identifier, literal } from "../sql";

/** ALTER SYSTEM takes each element of these as a literal of its own. */
const quotedLists = /^(search_path|temp_tablespaces|unix_socket_directories|\w+_preload_libraries)$/;

/** Returns the statements that set a setting, or reset it if there is no value. */
export function alterSystem(name: string, value?: string): string {
  const elements = quotedLists.test(name)
    ? value?.match(/"(?:[^"]|"")*"|[^,\s]+/g)?.map((e) => e.replace(/^"|"$/g, "").replaceAll('""', '"'))
    : undefined;
  const change =
    value === undefined ? `RESET ${identifier(name)}` : `SET ${identifier(name)} = ${(elements ?? [value]).map(literal).join(", ")}`;
  return `ALTER SYSTEM ${change};\nSELECT pg_reload_conf()`;
}

/** The console's own session has other values for some, which say nothing about the server. */
const settings = `SELECT name, CASE WHEN source <> 'client' THEN current_setting(name) END AS value, short_desc, context,
    CASE WHEN pending_restart THEN 'restart needed' WHEN source = 'client' THEN 'per session' ELSE nullif(source, 'default') END AS source,
    to_json(CASE vartype WHEN 'bool' THEN '{on,off}' ELSE enumvals END) AS options
  FROM pg_settings s WHERE context <> 'internal' ORDER BY NOT pending_restart, s.source IN ('default', 'override', 'client'), lower(name)`;

function actions({
  name,
  value,
  short_desc,
  context,
  options,
  source,
}: Row<"name" | "value" | "short_desc" | "context" | "options" | "source">) {
  const caveat =
    source === "command line"
      ? "The node's command line overrides what is set here."
      : context === "postmaster"
        ? "A change needs a restart."
        : "";
  return (
    <>
      {["configuration file", "restart needed"].includes(source) && <Action label="Reset" sql={() => alterSystem(name)} />}
      <Action
        label="Change"
        title={name}
        about={`${short_desc} ${caveat}`}
        fields={{ value: { label: "Value", value, options: options ? JSON.parse(options) : undefined } }}
        check={() =>
          replaces(
            "the value that another session has set meanwhile",
            `SELECT FROM pg_settings WHERE name = $1 AND source <> 'client' AND $2 NOT IN ('', current_setting(name))`,
            name,
            value,
          )
        }
        sql={(v) => alterSystem(name, v.value)}
      />
    </>
  );
}

export function SettingsPage() {
  const [tab, setTab] = useState("Current");
  const tools = <Tabs label="View" value={tab} options={["Current", "History"]} onChange={setTab} />;
  return tab === "Current" ? (
    <Report
      key={tab}
      title="Server settings"
      about="Changed ones come first. In a cluster, these are the leader's."
      sql={settings}
      timeZone=""
      every={5}
      tools={tools}
      actions={actions}
      empty="No setting is visible."
      columns={{
        name: [
          "Name",
          (name, row) => (
            <>
              <b>{name}</b>
              <p class="muted">{row.short_desc}</p>
            </>
          ),
        ],
        value: ["Value", code],
        source: ["Source", badge],
        short_desc: null,
        context: null,
        options: null,
      }}
    />
  ) : (
    <Report
      key={tab}
      title="Changes of settings"
      sql="TABLE pg_datapunk.settings_history ORDER BY id DESC"
      tools={tools}
      empty="No setting has been changed."
      columns={{
        id: null,
        changed_at: ["Time", time],
        changed_by: "Role",
        name: "Setting",
        old_value: ["From", code],
        new_value: ["To", code],
        source: "Source",
      }}
      actions={({ id, name }) => (
        <Action label="Revert" title={`Revert ${name}`} sql={() => `SELECT ${builtin("settings_revert", { id })}`} />
      )}
    />
  );
}
