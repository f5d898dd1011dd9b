// Which tables the data API leaves open. The rule is that of the health check "exposed table", which only pg_monitor can read.
import { useRows } from "../hooks";
import { literal } from "../sql";

const configured = `SELECT string_agg(quote_literal(name), ', ') AS names FROM (SELECT role_name FROM pg_datapunk.api_keys
  UNION SELECT jsonb_array_elements_text(value) FROM pg_datapunk.api_options WHERE name = 'jwt_roles'
  UNION SELECT value #>> '{}' FROM pg_datapunk.api_options WHERE name = 'anon_role') r (name)`;

const usual = ["anon", "authenticated"].map(literal).join(", ");

/** A condition on pg_namespace n. */
export const exposedSchema = "n.nspname IN (SELECT name FROM pg_datapunk.api_schemas WHERE exposed)";

/**
 * Returns an expression on pg_class c and pg_namespace n: "on" with row security, "open" if the API's clients reach the table without it,
 * and "owner" if they reach a view that reads with its owner's rights.
 * It is undefined while it loads. A role that may not read the API's options gets the answer for the usual roles.
 */
export function useSecurity(): string | undefined {
  const { data, error } = useRows<"names">({ sql: configured });
  const roles = error ? usual : data && (data[0]?.names || "NULL");
  return (
    roles &&
    `CASE WHEN relrowsecurity THEN 'on' WHEN relkind IN ('r', 'p', 'v', 'm') AND NOT relispartition AND ${exposedSchema}
      AND coalesce(reloptions::text, '') !~* 'security_invoker=(t|y|on|1)' AND EXISTS (
      SELECT FROM unnest(ARRAY(SELECT oid FROM pg_roles WHERE rolname IN (${roles}) AND NOT rolbypassrls)) role
      WHERE has_schema_privilege(role, n.oid, 'USAGE')
        AND (has_table_privilege(role, c.oid, 'DELETE') OR has_any_column_privilege(role, c.oid, 'SELECT, INSERT, UPDATE')))
      THEN CASE WHEN relkind IN ('v', 'm') THEN 'owner' ELSE 'open' END END`
  );
}

const badges: Record<string, [tone: string, text: string]> = {
  on: ["good", "on"],
  open: ["bad", "off, and exposed"],
  owner: ["warn", "exposed with its owner's rights"],
};

export const security = (state: string) => badges[state] && <span class={`badge ${badges[state][0]}`}>{badges[state][1]}</span>;
