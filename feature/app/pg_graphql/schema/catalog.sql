-- The objects of the schemas $2 (a JSON array) with the privileges of the role $1, in the form of the Go type model.
-- $3 is a JSON array of the relations that it may see.
WITH spaces AS (
    SELECT n.oid, nspname AS name, place, obj_description(n.oid, 'pg_namespace') AS directive
    FROM pg_namespace n JOIN jsonb_array_elements_text($2::jsonb) WITH ORDINALITY p (name, place) ON p.name = nspname
    WHERE has_schema_privilege($1::oid, n.oid, 'USAGE')
), tables AS (
    SELECT c.oid, relname AS name, s.name AS schema, place, reltype AS rowtype, relrowsecurity AS secured,
        obj_description(c.oid, 'pg_class') AS directive, has_table_privilege($1::oid, c.oid, 'DELETE') AS deletable
    FROM pg_class c JOIN spaces s ON s.oid = relnamespace
    WHERE c.oid IN (SELECT value::oid FROM jsonb_array_elements_text($3::jsonb))
), columns AS (
    SELECT attrelid AS relation, attnum AS number, attname AS name, atttypid AS typeoid, atttypmod AS modifier, attnotnull AS required,
        col_description(attrelid, attnum) AS directive,
        attgenerated <> '' OR pg_get_serial_sequence(attrelid::regclass::text, attname) IS NOT NULL AS generated,
        has_column_privilege($1::oid, attrelid, attnum, 'SELECT') AS selectable,
        has_column_privilege($1::oid, attrelid, attnum, 'INSERT') AS insertable,
        has_column_privilege($1::oid, attrelid, attnum, 'UPDATE') AS updatable
    FROM pg_attribute JOIN tables t ON t.oid = attrelid WHERE attnum > 0 AND NOT attisdropped
), uniques AS (
    SELECT indrelid AS relation, indisprimary AS primary, (indkey::int2[])[0:indnkeyatts - 1] AS columns
    FROM pg_index JOIN tables t ON t.oid = indrelid WHERE indisunique AND indisvalid AND indpred IS NULL
), keys AS (
    SELECT c.oid, conrelid AS source, confrelid AS target, conkey AS sourcecolumns, confkey AS targetcolumns,
        obj_description(c.oid, 'pg_constraint') AS directive
    FROM pg_constraint c JOIN tables t ON t.oid = conrelid WHERE contype = 'f'
), functions AS (
    SELECT p.oid, proname AS name, s.name AS schema, prorettype AS result, proretset AND prorows <> 1 AS many,
        provolatile = 'v' AS volatile, provariadic <> 0 AS variadic, proargnames AS argnames, proargmodes AS argmodes,
        proargtypes::oid[] AS argtypes, obj_description(p.oid, 'pg_proc') AS directive,
        ARRAY(SELECT pg_get_function_arg_default(p.oid, i) FROM generate_series(1, cardinality(proargnames)) i ORDER BY i) AS defaults,
        has_function_privilege($1::oid, p.oid, 'EXECUTE') AS executable, count(*) OVER (PARTITION BY proname) > 1 AS overloaded
    FROM pg_proc p JOIN spaces s ON s.oid = pronamespace WHERE prokind = 'f'
), types AS (
    SELECT t.oid, typname AS name, nspname AS schema, format_type(t.oid, -1) AS sql, typtype AS kind, typbasetype AS base,
        CASE WHEN typcategory = 'A' AND typelem <> 0 THEN typelem END AS element, has_type_privilege($1::oid, t.oid, 'USAGE') AS usable,
        CASE WHEN typtype = 'e' THEN obj_description(t.oid, 'pg_type') END AS directive, labels
    FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace
    LEFT JOIN (SELECT enumtypid, array_agg(enumlabel ORDER BY enumsortorder) AS labels FROM pg_enum GROUP BY 1) e ON enumtypid = t.oid
    WHERE typtype <> 'c' AND has_schema_privilege($1::oid, n.oid, 'USAGE')
)
SELECT json_build_object(
    'spaces', (SELECT json_object_agg(name, x) FROM spaces x),
    'tables', (SELECT json_agg(x ORDER BY place, oid) FROM tables x),
    'columns', (SELECT json_agg(x ORDER BY number) FROM columns x),
    'uniques', (SELECT json_agg(x) FROM uniques x),
    'keys', (SELECT json_agg(x ORDER BY oid) FROM keys x),
    'functions', (SELECT json_agg(x ORDER BY oid) FROM functions x WHERE executable),
    'types', (SELECT json_object_agg(oid, x) FROM types x))
