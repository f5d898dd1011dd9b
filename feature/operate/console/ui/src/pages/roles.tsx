import type { Row } from "../api";
import { flag, time } from "../components/cells";
import { Action } from "../components/form";
import { List, Report } from "../components/report";
import { useRows } from "../hooks";
import { InternalSwitch, useShown } from "../internal";
import { identifier, literal } from "../sql";

const roles = `SELECT rolname AS name, rolcanlogin AS login, rolvaliduntil AS until,
    concat_ws(', ', CASE WHEN rolsuper THEN 'superuser' END, CASE WHEN rolcreatedb THEN 'create databases' END,
      CASE WHEN rolcreaterole THEN 'create roles' END, CASE WHEN rolreplication THEN 'replication' END,
      CASE WHEN rolbypassrls THEN 'bypass row security' END) AS attributes,
    (SELECT string_agg(DISTINCT roleid::regrole::text, ', ') FROM pg_auth_members WHERE member = r.oid) AS groups
  FROM pg_roles r ORDER BY 1`;

/** All texts are quoted for REVOKE. */
const grants = (
  shown: ReturnType<typeof useShown>,
) => `SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END AS role, object,
    string_agg(DISTINCT privilege_type, ', ') AS privileges
  FROM (SELECT CASE relkind WHEN 'S' THEN 'SEQUENCE ' ELSE 'TABLE ' END || c.oid::regclass, relacl, relowner
      FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relacl IS NOT NULL AND ${shown.partition}
    UNION ALL SELECT 'ROUTINE ' || p.oid::regprocedure, proacl, proowner
      FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace WHERE proacl IS NOT NULL AND ${shown.schema}
    UNION ALL SELECT 'SCHEMA ' || quote_ident(nspname), nspacl, nspowner FROM pg_namespace n WHERE ${shown.schema}
    UNION ALL SELECT 'DATABASE ' || quote_ident(datname), coalesce(datacl, acldefault('d', datdba)), datdba
      FROM pg_database WHERE datname = current_database()
  ) o (object, acl, owner), aclexplode(acl) WHERE grantee <> owner GROUP BY 1, 2 ORDER BY 1, 2`;

const password = { label: "Password", type: "password" } as const;

function CreateButton() {
  return (
    <Action
      label="Create role"
      kind="primary"
      about="Without a password, the role is a group that cannot log in."
      fields={{ name: { label: "Name", required: true }, password }}
      sql={(v) => `CREATE ROLE ${identifier(v.name)}${v.password && ` LOGIN PASSWORD ${literal(v.password)}`}`}
    />
  );
}

function RoleActions({ name, all }: { name: string; all: string[] }) {
  const role = identifier(name);
  const grant = (v: Row<"privileges" | "schema" | "table">) => {
    const schema = identifier(v.schema);
    const object = v.table ? `${schema}.${identifier(v.table)}` : `ALL TABLES IN SCHEMA ${schema}`;
    return `BEGIN;\nGRANT USAGE ON SCHEMA ${schema} TO ${role};\nGRANT ${v.privileges} ON ${object} TO ${role};\nCOMMIT`;
  };
  return (
    <>
      <Action
        label="Grant"
        sql={grant}
        fields={{
          privileges: { label: "Privileges", options: ["SELECT", "SELECT, INSERT, UPDATE, DELETE", "ALL"] },
          schema: { label: "Schema", value: "public", required: true },
          table: { label: "Table", placeholder: "all that exist now" },
        }}
      />
      <Action
        label="Set membership"
        fields={{
          verb: { label: "Change", options: ["GRANT", "REVOKE"] },
          group: { label: "Group", required: true, options: ["", ...all.filter((other) => other !== name)] },
        }}
        sql={({ verb, group }) => `${verb} ${identifier(group)} ${verb === "GRANT" ? "TO" : "FROM"} ${role}`}
      />
      <Action
        label="Set password"
        fields={{ password: { ...password, required: true } }}
        sql={(v) => `ALTER ROLE ${role} PASSWORD ${literal(v.password)}`}
      />
      <Action label="Drop" kind="danger" sql={() => `DROP ROLE ${role}`} />
    </>
  );
}

export function RolesPage() {
  const { data, error } = useRows<"name" | "login" | "attributes" | "groups" | "until">({ sql: roles });
  const names = data?.map((role) => role.name) ?? [];
  return (
    <>
      <List
        title="All roles"
        value={{ error, data: data?.filter((role) => !role.name.startsWith("pg_")) }}
        tools={<CreateButton />}
        empty="There are no roles."
        columns={{ name: "Name", login: ["Login", flag], attributes: "Attributes", groups: "Member of", until: ["Password expires", time] }}
        actions={({ name }) => <RoleActions name={name} all={names} />}
      />
      <Report
        title="Grants in this database"
        about="Owners' own privileges, and those on single columns, are not listed."
        sql={grants(useShown())}
        tools={<InternalSwitch />}
        empty="Nothing is granted."
        columns={{ role: "Role", object: "Object", privileges: "Privileges" }}
        actions={(g) => <Action label="Revoke" kind="danger" sql={() => `REVOKE ${g.privileges} ON ${g.object} FROM ${g.role}`} />}
      />
    </>
  );
}
