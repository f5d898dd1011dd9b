// What the pages of a table know about it. Names of relations and types are quoted and qualified; those of columns are not.
import type { Row } from "../api";
import { literal } from "../sql";

export const relationKind =
  "CASE relkind WHEN 'v' THEN 'VIEW' WHEN 'm' THEN 'MATERIALIZED VIEW' WHEN 'f' THEN 'FOREIGN TABLE' ELSE 'TABLE' END";

/** A condition on pg_class c: reading it runs another role's view or policy, which can call functions with the reader's privileges. */
const untrusted = `(relkind = 'v' OR row_security_active(c.oid)) AND EXISTS (SELECT FROM pg_roles r
  WHERE r.oid = relowner AND NOT rolsuper AND rolname <> current_user)`;

export type Relation = Row<
  "oid" | "name" | "bare" | "schema" | "kind" | "comment" | "inherited" | "restorable" | "untrusted" | "secured" | "forced" | "prepared"
>;

export const relationQuery = `SELECT oid, oid::regclass AS name, relname AS bare, relnamespace::regnamespace AS schema, ${relationKind} AS kind,
    obj_description(oid, 'pg_class') AS comment, relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE inhparent = $1) AS inherited,
    ${untrusted} AS untrusted, relrowsecurity AS secured, relforcerowsecurity AS forced,
    EXISTS (SELECT FROM pg_extension WHERE extname = 'datapunk_auth') AS prepared,
    EXISTS (SELECT FROM pg_settings WHERE name IN ('datapunk.history', 'datapunk.archive') AND setting NOT IN ('', '0')) AS restorable
  FROM pg_class c WHERE oid = $1`;

/** base is the OID of the type, or of a domain's base type. labels are those of an enum, in JSON. */
export type Attribute = Row<
  | "name"
  | "type"
  | "collation"
  | "base"
  | "labels"
  | "required"
  | "comment"
  | "key"
  | "initial"
  | "derived"
  | "generated"
  | "readable"
  | "textual"
>;

/** readable is for the role, by default the current one. */
export const attributesQuery = (oid: string, role?: string) => ({
  sql: `SELECT attname AS name, format_type(atttypid, atttypmod) AS type, attnotnull AS required, col_description($1, attnum) AS comment,
    (SELECT array_position(conkey, attnum) FROM pg_constraint WHERE conrelid = $1 AND contype = 'p') AS key,
    (SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = $1 AND adnum = attnum) AS initial,
    CASE WHEN attidentity <> '' THEN 'identity' WHEN attgenerated <> '' THEN 'generated' END AS derived,
    nullif(attcollation, typcollation)::regcollation AS collation,
    typcategory = 'S' AS textual, coalesce(nullif(typbasetype, 0), atttypid) AS base,
    (SELECT json_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid IN (atttypid, typbasetype)) AS labels,
    attgenerated <> '' OR attidentity = 'a' AS generated,
    has_column_privilege(${role ? literal(role) : "current_user"}, attrelid, attnum, 'SELECT') AS readable
  FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum`,
  params: [oid],
});

/** A foreign key from or to the table. own are its columns in this table, and other those in the table with the OID. */
export interface Reference {
  outgoing: boolean;
  oid: string;
  table: string;
  own: string[];
  other: string[];
  /** Whether values may be looked up there. */
  browsable: boolean;
  /** A text column there, which describes a row. */
  caption: string | null;
}

const columnNames = (table: string, numbers: string) => `ARRAY(SELECT attname FROM unnest(${numbers}) WITH ORDINALITY u (number, place)
  JOIN pg_attribute ON attrelid = ${table} AND attnum = number ORDER BY place)`;

/** Returns each Reference in JSON, without the copies that partitions have. */
export const referencesQuery = `SELECT json_build_object('outgoing', outgoing, 'oid', c.oid::text, 'table', c.oid::regclass::text,
    'own', ${columnNames("$1", "own")}, 'other', ${columnNames("c.oid", "other")},
    'browsable', has_table_privilege(c.oid, 'SELECT') AND NOT (${untrusted}),
    'caption', (SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attnum <> ALL (other)
      AND atttypid IN ('text'::regtype, 'varchar'::regtype) ORDER BY attname !~* 'name|title|email', attnum LIMIT 1)) AS reference
  FROM (SELECT true, confrelid, conkey, confkey, conparentid FROM pg_constraint WHERE contype = 'f' AND conrelid = $1
    UNION ALL SELECT false, conrelid, confkey, conkey, conparentid FROM pg_constraint WHERE contype = 'f' AND confrelid = $1
  ) k (outgoing, target, own, other, parent) JOIN pg_class c ON c.oid = target
  WHERE parent = 0 OR NOT relispartition ORDER BY NOT outgoing, relname`;

export interface TableProps {
  table: Relation;
  attributes: Attribute[];
}
