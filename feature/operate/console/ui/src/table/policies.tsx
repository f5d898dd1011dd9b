import type { Row } from "../api";
import { code } from "../components/cells";
import { type Bind, Flag, Input, Several } from "../components/field";
import { Action, sameEdits, unchanged } from "../components/form";
import { Report } from "../components/report";
import { useRoles } from "../hooks";
import { identifier } from "../sql";
import { commentOn, nameList, parenthesized } from "./ddl";
import type { Attribute, Relation, TableProps } from "./model";

const policies = `SELECT polname AS name, NOT polpermissive AS restrictive,
    CASE polcmd WHEN 'r' THEN 'SELECT' WHEN 'a' THEN 'INSERT' WHEN 'w' THEN 'UPDATE' WHEN 'd' THEN 'DELETE' ELSE 'ALL' END AS command,
    to_json(ARRAY(SELECT rolname FROM pg_roles WHERE oid = ANY (polroles) ORDER BY 1)) AS roles,
    pg_get_expr(polqual, polrelid) AS using, pg_get_expr(polwithcheck, polrelid) AS check, obj_description(oid, 'pg_policy') AS comment
  FROM pg_policy WHERE polrelid = $1 ORDER BY 1`;

/** Without roles, it applies to all. */
const blank = { name: "", command: "ALL", roles: [] as string[], using: "", check: "", restrictive: false };
type Policy = typeof blank;

interface Template {
  command: string;
  roles: string[];
  /** The condition for a column that names the row's owner. Without it, all rows are allowed. */
  owner?: (column: Attribute) => string;
}

const isUser = ({ name, type }: Attribute) =>
  type === "uuid" ? `${identifier(name)} = (SELECT auth.uid())` : `${identifier(name)}::text = (SELECT auth.uid()::text)`;

const templates: Record<string, Template> = {
  "Users see their own rows": { command: "SELECT", roles: ["authenticated"], owner: isUser },
  "Users see and change their own rows": { command: "ALL", roles: ["authenticated"], owner: isUser },
  "Signed-in users see all rows": { command: "SELECT", roles: ["authenticated"] },
  "Everyone sees all rows": { command: "SELECT", roles: [] },
  "Database roles see and change their own rows": { command: "ALL", roles: [], owner: (c) => `${identifier(c.name)}::text = current_user` },
};

const hasUsing = (command: string) => command !== "INSERT";
const hasCheck = (command: string) => command !== "SELECT" && command !== "DELETE";

const createPolicy = (table: Relation, p: Policy) =>
  [
    `CREATE POLICY ${identifier(p.name)} ON ${table.name}`,
    `${p.restrictive ? "AS RESTRICTIVE " : ""}FOR ${p.command} TO ${nameList(p.roles) || "PUBLIC"}`,
    hasUsing(p.command) && p.using && `USING ${parenthesized(p.using)}`,
    hasCheck(p.command) && p.check && `WITH CHECK ${parenthesized(p.check)}`,
  ]
    .filter(Boolean)
    .join("\n  ");

const dropPolicy = (table: Relation, name: string) => `DROP POLICY ${identifier(name)} ON ${table.name}`;

/** ALTER POLICY cannot change the kind of a policy or remove a condition. */
const needsReplacing = (old: Policy, next: Policy) =>
  next.command !== old.command || next.restrictive !== old.restrictive || (old.using && !next.using) || (old.check && !next.check);

/** Sets only what differs, if it can. */
function changePolicy(table: Relation, old: Policy, next: Policy, comment: string) {
  const policy = (p: Policy) => `POLICY ${identifier(p.name)} ON ${table.name}`;
  if (needsReplacing(old, next))
    return [dropPolicy(table, old.name), createPolicy(table, next), comment && commentOn(policy(next), comment)];
  const clauses = [
    nameList(next.roles) !== nameList(old.roles) && `TO ${nameList(next.roles) || "PUBLIC"}`,
    next.using !== old.using && hasUsing(next.command) && `USING ${parenthesized(next.using)}`,
    next.check !== old.check && hasCheck(next.command) && `WITH CHECK ${parenthesized(next.check)}`,
  ].filter(Boolean);
  return [
    clauses.length > 0 && [`ALTER ${policy(old)}`, ...clauses].join("\n  "),
    next.name !== old.name && `ALTER ${policy(old)} RENAME TO ${identifier(next.name)}`,
  ];
}

function PolicyInputs({ bind }: { bind: Bind<Policy> }) {
  const command = bind.command.value;
  return (
    <>
      <div class="pairs">
        <Input label="Name" required {...bind.name} />
        <Input label="Command" options={["ALL", "SELECT", "INSERT", "UPDATE", "DELETE"]} {...bind.command} />
      </div>
      <Several label="Roles" placeholder="All roles" options={useRoles()} {...bind.roles} />
      {hasUsing(command) && <Input label="Condition on existing rows" type="lines" {...bind.using} />}
      {hasCheck(command) && <Input label="Condition on new rows" type="lines" {...bind.check} />}
      <Flag label="Restrictive: rows must pass it in addition to another policy" {...bind.restrictive} />
    </>
  );
}

export function AddPolicy({ table, attributes }: TableProps) {
  const offered = Object.entries(templates).flatMap(([name, { roles }]) => (table.prepared === "t" || !roles.length ? [name] : []));
  const likely =
    attributes.find((a) => a.initial.includes("auth.uid()")) ??
    attributes.find((a) => /user|owner|author/i.test(a.name)) ??
    attributes.find((a) => a.type === "uuid");
  const initial = { ...blank, template: offered[0] ?? "", column: likely?.name ?? "" };
  const policy = (values: typeof initial): Policy | undefined => {
    const template = templates[values.template];
    if (!template) return values.name ? values : undefined;
    const column = attributes.find((a) => a.name === values.column);
    const using = template.owner ? column && template.owner(column) : "true";
    return using ? { ...blank, ...template, name: values.name || values.template, using } : undefined;
  };
  return (
    <Action
      ddl
      label="Add policy"
      initial={initial}
      inputs={(bind, { template }) => (
        <>
          <Input label="Template" options={[...offered, "Custom"]} {...bind.template} />
          {templates[template]?.owner && (
            <Input label="Column with the owner" required options={["", ...attributes.map((a) => a.name)]} {...bind.column} />
          )}
          {templates[template] ? <Input label="Name" placeholder={template} {...bind.name} /> : <PolicyInputs bind={bind} />}
        </>
      )}
      sql={(values) => {
        const p = policy(values);
        return p ? [table.secured !== "t" && `ALTER TABLE ${table.name} ENABLE ROW LEVEL SECURITY`, createPolicy(table, p)] : [];
      }}
    />
  );
}

export function RowSecuritySwitch({ table }: { table: Relation }) {
  const old = { secured: table.secured === "t", forced: table.forced === "t" };
  return (
    <Action
      ddl
      label={old.secured ? "Change row security" : "Enable row security"}
      verb="Save"
      about="With row security, a role reaches only the rows that a policy allows. Superusers and roles with BYPASSRLS reach all."
      initial={{ ...old, secured: true }}
      inputs={(bind) => (
        <>
          <Flag label="Enabled" {...bind.secured} />
          <Flag label="Also for the table's owner" {...bind.forced} />
        </>
      )}
      sql={({ secured, forced }) => [
        secured !== old.secured && `ALTER TABLE ${table.name} ${secured ? "ENABLE" : "DISABLE"} ROW LEVEL SECURITY`,
        forced !== old.forced && `ALTER TABLE ${table.name} ${forced ? "" : "NO "}FORCE ROW LEVEL SECURITY`,
      ]}
    />
  );
}

function PolicyActions({ table, row }: { table: Relation; row: Row<keyof Policy | "comment"> }) {
  const old: Policy = { ...row, roles: JSON.parse(row.roles), restrictive: row.restrictive === "t" };
  const query = { sql: policies, params: [table.oid] };
  return (
    <>
      <Action
        ddl
        label="Edit"
        verb="Save"
        title={`Edit policy ${row.name}`}
        initial={old}
        inputs={(bind) => <PolicyInputs bind={bind} />}
        check={(p) => (needsReplacing(old, p) ? unchanged(query, row) : sameEdits(query, row, "name", old, p))}
        sql={(p) => changePolicy(table, old, p, row.comment)}
      />
      <Action ddl label="Drop" kind="danger" title={`Drop policy ${row.name}`} sql={() => [dropPolicy(table, row.name)]} />
    </>
  );
}

export function Policies(props: TableProps) {
  const { table } = props;
  const secured = table.secured === "t";
  return (
    <Report
      title="Policies"
      about={
        secured ? `Row security is on${table.forced === "t" ? ", also for the owner" : ""}.` : "Row security is off, so no policy applies."
      }
      sql={policies}
      params={[table.oid]}
      empty={secured ? "Without a policy, other roles see no rows." : "Every role with a privilege reaches all rows."}
      tools={
        <>
          <RowSecuritySwitch table={table} />
          <AddPolicy {...props} />
        </>
      }
      columns={{
        name: "Name",
        restrictive: null,
        comment: null,
        command: ["Command", (command, { restrictive }) => (restrictive === "t" ? `${command}, restrictive` : command)],
        roles: ["Roles", (json) => JSON.parse(json).join(", ") || "PUBLIC"],
        using: ["Existing rows", code],
        check: ["New rows", code],
      }}
      actions={(row) => <PolicyActions table={table} row={row} />}
    />
  );
}
