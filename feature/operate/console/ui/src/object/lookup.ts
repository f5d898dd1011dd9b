// Suggestions for fields that name something in the database. Each query returns a few matches, however many there are.

import type { Field } from "../components/field";
import { ownRelation, ownSchema } from "../internal";

type Lookup = NonNullable<Field["lookup"]>;

const matching =
  (names: string): Lookup =>
  (text) => ({
    sql: `SELECT name FROM (${names}) n (name) WHERE strpos(lower(name COLLATE "default"), lower($1)) > 0 ORDER BY 1 LIMIT 30`,
    params: [text],
  });

/** The relation that the parameter $1 names. A name without a schema is one of public. */
export const namedRelation = "to_regclass(CASE cardinality(parse_ident($1)) WHEN 1 THEN 'public.' ELSE '' END || $1)";

export const relations = matching(`SELECT format('%I.%I', nspname, relname) FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND ${ownRelation}`);
export const schemas = matching(`SELECT nspname::text FROM pg_namespace n WHERE ${ownSchema}`);
export const roles = matching("SELECT rolname::text FROM pg_roles WHERE rolname !~ '^pg_'");
export const tablespaces = matching("SELECT spcname::text FROM pg_tablespace WHERE spcname <> 'pg_global'");
export const servers = matching("SELECT srvname::text FROM pg_foreign_server");
export const procedures = matching(`SELECT format('%I.%I', nspname, proname) FROM pg_proc JOIN pg_namespace n ON n.oid = pronamespace
  WHERE pronargs = 2 AND proargtypes[0] = 'int4'::regtype AND proargtypes[1] = 'jsonb'::regtype AND ${ownSchema}`);

export const columnsOf = (relation: string) => ({
  sql: `SELECT attname FROM pg_attribute WHERE attrelid = ${namedRelation} AND attnum > 0 AND NOT attisdropped ORDER BY attnum`,
  params: [relation],
});

export const stepsOf = (workflow: string) => ({
  sql: "SELECT jsonb_array_elements(steps)->>'name' FROM pg_datapunk.workflows WHERE name = $1",
  params: [workflow],
});
