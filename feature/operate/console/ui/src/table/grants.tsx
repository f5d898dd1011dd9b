import { type Bound, Flag, Input, Several } from "../components/field";
import { Action } from "../components/form";
import { Report } from "../components/report";
import { useRoles, useRows } from "../hooks";
import { identifier } from "../sql";
import { nameList } from "./ddl";
import type { TableProps } from "./model";

/** The roles are quoted. The grantor is null if it is the owner. */
const grants = `SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END AS role, name AS column,
    string_agg(DISTINCT privilege_type, ', ') AS privileges, CASE WHEN grantee = relowner THEN 'owner' WHEN is_grantable THEN 'may grant' END AS note,
    nullif(grantor, relowner)::regrole AS grantor
  FROM pg_class c, LATERAL (SELECT NULL::name, coalesce(relacl, acldefault('r', relowner))
    UNION ALL SELECT attname, attacl FROM pg_attribute WHERE attrelid = $1 AND attacl IS NOT NULL AND NOT attisdropped) a (name, acl), aclexplode(acl)
  WHERE c.oid = $1 GROUP BY 1, 2, 4, 5 ORDER BY 1, 2 NULLS FIRST`;

/** Those of serial columns. An identity column needs no privilege on its sequence. */
const sequences = `SELECT objid::regclass AS name FROM pg_depend JOIN pg_class c ON c.oid = objid
  WHERE refobjid = $1 AND refclassid = 'pg_class'::regclass AND classid = refclassid AND deptype = 'a' AND relkind = 'S'`;

const onColumns = (privileges: string[], columns: string[]) =>
  privileges.map((privilege) => (columns.length ? `${privilege} (${nameList(columns)})` : privilege)).join(", ");

// No role can have the name public, even in quotes, whereas one can be named "PUBLIC".
const RoleInput = (bound: Bound<string>) => <Input label="Role" required options={["", "public", ...useRoles()]} {...bound} />;

function Grant({ table, attributes }: TableProps) {
  const serials = useRows<"name">({ sql: sequences, params: [table.oid] }).data?.map((s) => s.name) ?? [];
  return (
    <Action
      ddl
      label="Grant"
      initial={{ role: "", privileges: ["SELECT"], columns: [] as string[], usage: table.schema !== "public" }}
      inputs={(bind) => (
        <>
          <RoleInput {...bind.role} />
          <Several
            label="Privileges"
            options={["SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER"]}
            {...bind.privileges}
          />
          <Several label="Columns" placeholder="All columns" options={attributes.map((a) => a.name)} {...bind.columns} />
          <Flag label={`Also let it use the schema ${table.schema}`} {...bind.usage} />
        </>
      )}
      sql={({ role, privileges, columns, usage }) => {
        if (!role || !privileges.length) return [];
        const to = `TO ${role === "public" ? "PUBLIC" : identifier(role)}`;
        return [
          usage && `GRANT USAGE ON SCHEMA ${table.schema} ${to}`,
          `GRANT ${onColumns(privileges, columns)} ON ${table.name} ${to}`,
          privileges.includes("INSERT") && serials.length > 0 && `GRANT USAGE ON SEQUENCE ${serials.join(", ")} ${to}`,
        ];
      }}
    />
  );
}

export function Grants(props: TableProps) {
  return (
    <Report
      title="Grants"
      sql={grants}
      params={[props.table.oid]}
      empty="Nothing is granted."
      tools={<Grant {...props} />}
      columns={{
        role: "Role",
        privileges: "Privileges",
        column: ["Column", (name) => name || <i>all</i>],
        grantor: null,
        note: ["Note", (note, { grantor }) => [note, grantor && `granted by ${grantor}`].filter(Boolean).join(", ")],
      }}
      actions={({ role, privileges, column, grantor }) => (
        <Action
          ddl
          label="Revoke"
          kind="danger"
          title={`Revoke from ${role}`}
          initial={{ chosen: privileges.split(", ") }}
          inputs={(bind) => <Several label="Privileges" options={privileges.split(", ")} {...bind.chosen} />}
          sql={({ chosen }) => [
            chosen.length > 0 && grantor && `SET LOCAL ROLE ${grantor}`, // a role revokes only its own grants
            chosen.length > 0 && `REVOKE ${onColumns(chosen, column ? [column] : [])} ON ${props.table.name} FROM ${role}`,
          ]}
        />
      )}
    />
  );
}
