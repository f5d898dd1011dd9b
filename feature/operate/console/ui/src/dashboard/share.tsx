import { useState } from "preact/hooks";
import { Form } from "../components/form";
import { Tabs } from "../components/input";
import { useRows } from "../hooks";
import { builtin, literal } from "../sql";
import { database } from "../state";

export const dashboardLink = ({ owner, name }: { owner: string; name: string }) =>
  `#/dashboards/${[owner, name, database.value].map(encodeURIComponent).join("/")}`;

const roles = "SELECT rolname FROM pg_roles WHERE rolname !~ '^pg_' AND rolname <> current_user ORDER BY 1 LIMIT 200";

export function Sharing({ owner, name, sharedWith }: { owner: string; name: string; sharedWith: string[] }) {
  const [tab, setTab] = useState("Share");
  const suggestions = ["public", ...(useRows<"rolname">({ sql: roles }).data?.map((row) => row.rolname) ?? [])];
  const call = (routine: string, role: string) => `SELECT pg_datapunk.${routine}('dashboard', object_name, 'SELECT', ${literal(role)})
FROM pg_datapunk.dashboards WHERE name = ${literal(name)} AND owner = current_user`;
  return (
    <div class="stack">
      <label class="field">
        Link
        <input
          readOnly
          value={new URL(dashboardLink({ owner, name }), location.href).href}
          onFocus={(event) => event.currentTarget.select()}
        />
      </label>
      <div class="row apart">
        <p>{sharedWith.length ? `Shared with ${sharedWith.join(", ")}.` : "It is not shared."}</p>
        {sharedWith.length > 0 && <Tabs label="Change" value={tab} options={["Share", "Unshare"]} onChange={setTab} />}
      </div>
      {tab === "Share" ? (
        <Form
          key={tab}
          label="Share"
          about="The role's members see its queries, and run them with their own privileges and row policies. Give them SELECT on its tables under Roles."
          fields={{ role: { label: "Role", required: true, suggestions } }}
          sql={({ role }) => `SELECT ${builtin("save_dashboard", { name })};\n${call("grant_object", role)}`}
        />
      ) : (
        <Form
          key={tab}
          label="Unshare"
          kind="danger"
          fields={{ role: { label: "Role", options: sharedWith } }}
          sql={({ role }) => call("revoke_object", role)}
        />
      )}
    </div>
  );
}
