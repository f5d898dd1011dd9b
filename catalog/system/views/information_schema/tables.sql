-- Tables, views, sequences and schemas. A continuous aggregate, which is a materialized view with a bucket column, counts as a view.

CREATE VIEW information_schema_catalog_name AS
SELECT current_database();

CREATE VIEW tables AS
SELECT current_database(), n.nspname, c.relname,
       CASE WHEN n.oid = pg_my_temp_schema() THEN 'LOCAL TEMPORARY' WHEN c.relkind IN ('r', 'p') THEN 'BASE TABLE' WHEN c.relkind IN ('v', 'm') THEN 'VIEW'
            WHEN c.relkind = 'f' THEN 'FOREIGN' END,
       NULL, NULL, CASE WHEN t.typname IS NOT NULL THEN current_database() END, nt.nspname, t.typname,
       CASE WHEN c.relkind IN ('r', 'p') OR c.relkind IN ('v', 'f') AND pg_relation_is_updatable(c.oid, false) & 8 = 8 THEN 'YES' ELSE 'NO' END,
       CASE WHEN t.typname IS NOT NULL THEN 'YES' ELSE 'NO' END, NULL
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
     LEFT JOIN (pg_type t JOIN pg_namespace nt ON nt.oid = t.typnamespace) ON t.oid = c.reloftype
WHERE (c.relkind IN ('r', 'v', 'f', 'p') OR c.relkind = 'm' AND c.reloptions::text LIKE '%datapunk.bucket\_column=%') AND NOT pg_is_other_temp_schema(n.oid)
  AND (pg_has_role(c.relowner, 'USAGE') OR has_table_privilege(c.oid, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER')
       OR has_any_column_privilege(c.oid, 'SELECT, INSERT, UPDATE, REFERENCES'));

CREATE VIEW views AS
SELECT current_database(), n.nspname, c.relname, CASE WHEN pg_has_role(c.relowner, 'USAGE') THEN pg_get_viewdef(c.oid) END,
       CASE WHEN 'check_option=cascaded' = ANY (c.reloptions) THEN 'CASCADED' WHEN 'check_option=local' = ANY (c.reloptions) THEN 'LOCAL' ELSE 'NONE' END,
       CASE WHEN pg_relation_is_updatable(c.oid, false) & 20 = 20 THEN 'YES' ELSE 'NO' END,
       CASE WHEN pg_relation_is_updatable(c.oid, false) & 8 = 8 THEN 'YES' ELSE 'NO' END,
       CASE WHEN 81 = ANY (t.fires) THEN 'YES' ELSE 'NO' END, CASE WHEN 73 = ANY (t.fires) THEN 'YES' ELSE 'NO' END,
       CASE WHEN 69 = ANY (t.fires) THEN 'YES' ELSE 'NO' END
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
     CROSS JOIN LATERAL (SELECT ARRAY(SELECT tgtype & (65 + e) FROM pg_trigger, unnest(ARRAY[4, 8, 16]) AS e WHERE tgrelid = c.oid)) AS t (fires)
WHERE (c.relkind = 'v' OR c.relkind = 'm' AND c.reloptions::text LIKE '%datapunk.bucket\_column=%') AND NOT pg_is_other_temp_schema(n.oid)
  AND (pg_has_role(c.relowner, 'USAGE') OR has_table_privilege(c.oid, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER')
       OR has_any_column_privilege(c.oid, 'SELECT, INSERT, UPDATE, REFERENCES'));

CREATE VIEW view_table_usage AS
SELECT DISTINCT current_database(), nv.nspname, v.relname, current_database(), nt.nspname, t.relname
FROM pg_class v
     JOIN pg_namespace nv ON nv.oid = v.relnamespace
     JOIN pg_rewrite r ON r.ev_class = v.oid AND r.rulename = '_RETURN'
     JOIN pg_depend d ON d.classid = 2618 AND d.objid = r.oid AND d.refclassid = 1259 AND d.refobjid <> v.oid AND d.refobjid >= 12000 -- PostgreSQL notes no need of its own tables
     JOIN pg_class t ON t.oid = d.refobjid
     JOIN pg_namespace nt ON nt.oid = t.relnamespace
WHERE (v.relkind = 'v' OR v.relkind = 'm' AND v.reloptions::text LIKE '%datapunk.bucket\_column=%') AND t.relkind IN ('r', 'v', 'f', 'p') AND pg_has_role(t.relowner, 'USAGE');

CREATE VIEW view_column_usage AS
SELECT DISTINCT current_database(), nv.nspname, v.relname, current_database(), nt.nspname, t.relname, a.attname
FROM pg_class v
     JOIN pg_namespace nv ON nv.oid = v.relnamespace
     JOIN pg_rewrite r ON r.ev_class = v.oid AND r.rulename = '_RETURN'
     JOIN pg_depend d ON d.classid = 2618 AND d.objid = r.oid AND d.refclassid = 1259 AND d.refobjid <> v.oid AND d.refobjid >= 12000 -- PostgreSQL notes no need of its own tables
     JOIN pg_class t ON t.oid = d.refobjid
     JOIN pg_namespace nt ON nt.oid = t.relnamespace
     JOIN pg_attribute a ON a.attrelid = t.oid AND a.attnum = d.refobjsubid
WHERE (v.relkind = 'v' OR v.relkind = 'm' AND v.reloptions::text LIKE '%datapunk.bucket\_column=%') AND t.relkind IN ('r', 'v', 'f', 'p') AND pg_has_role(t.relowner, 'USAGE');

CREATE VIEW sequences AS
SELECT current_database(), n.nspname, c.relname, format_type(s.seqtypid, NULL), CASE s.seqtypid WHEN 21 THEN 16 WHEN 23 THEN 32 WHEN 20 THEN 64 END, 2, 0,
       s.seqstart, s.seqmin, s.seqmax, s.seqincrement, CASE WHEN s.seqcycle THEN 'YES' ELSE 'NO' END
FROM pg_sequence s JOIN pg_class c ON c.oid = s.seqrelid JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind = 'S' AND NOT EXISTS (SELECT 1 FROM pg_depend d WHERE d.classid = 1259 AND d.objid = c.oid AND d.deptype = 'i')
  AND NOT pg_is_other_temp_schema(n.oid) AND (pg_has_role(c.relowner, 'USAGE') OR has_sequence_privilege(c.oid, 'SELECT, UPDATE, USAGE'));

CREATE VIEW schemata AS
SELECT current_database(), n.nspname, r.rolname, NULL, NULL, NULL, NULL
FROM pg_namespace n JOIN pg_authid r ON r.oid = n.nspowner
WHERE pg_has_role(n.nspowner, 'USAGE') OR has_schema_privilege(n.oid, 'CREATE, USAGE');

CREATE VIEW character_sets AS
SELECT NULL, NULL, getdatabaseencoding(), CASE WHEN getdatabaseencoding() = 'UTF8' THEN 'UCS' ELSE getdatabaseencoding() END, getdatabaseencoding(),
       current_database(), n.nspname, c.collname
FROM pg_database d
     LEFT JOIN (pg_collation c JOIN pg_namespace n ON n.oid = c.collnamespace) ON c.collcollate = d.datcollate AND c.collctype = d.datctype
WHERE d.datname = current_database()
ORDER BY char_length(c.collname) DESC, c.collname ASC
LIMIT 1;

CREATE VIEW collations AS
SELECT current_database(), n.nspname, c.collname, 'NO PAD'
FROM pg_collation c JOIN pg_namespace n ON n.oid = c.collnamespace
WHERE c.collencoding IN (-1, 6);

CREATE VIEW collation_character_set_applicability AS
SELECT current_database(), n.nspname, c.collname, NULL, NULL, getdatabaseencoding()
FROM pg_collation c JOIN pg_namespace n ON n.oid = c.collnamespace
WHERE c.collencoding IN (-1, 6);
