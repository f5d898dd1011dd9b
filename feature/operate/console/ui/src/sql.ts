export const identifier = (name: string) => `"${name.replaceAll('"', '""')}"`;

/** Quotes a string, whatever standard_conforming_strings is. */
export function literal(text: string): string {
  const quoted = `'${text.replaceAll("'", "''")}'`;
  return text.includes("\\") ? `E${quoted.replaceAll("\\", "\\\\")}` : quoted;
}

/** Writes a call of a built-in routine, without its empty arguments. No user's schema can have the name pg_datapunk. */
export function builtin(name: string, args: Record<string, string> = {}): string {
  const given = Object.entries(args).filter(([, value]) => value !== "");
  return `pg_datapunk.${name}(${given.map(([key, value]) => `${key} => ${literal(value)}`).join(", ")})`;
}

/** A condition on pg_namespace n: the schemas of users that the role may use. */
export const userSchema = `n.nspname !~ '^(pg_|datapunk_|information_schema$)' AND n.oid <> 'pg_datapunk'::regnamespace
  AND has_schema_privilege(n.oid, 'USAGE')`;

/** Falsy entries are left out. */
export type Statements = (string | false | undefined)[];

/** Several statements become one transaction. */
export function script(statements: Statements): string {
  const given = statements.filter(Boolean);
  return (given.length > 1 ? ["BEGIN", ...given, "COMMIT"] : given).join(";\n");
}
