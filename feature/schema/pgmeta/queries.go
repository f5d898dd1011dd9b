package pgmeta

// The queries of the resources. Their columns are the fields of postgres-meta's objects. Like information_schema, they show a role the
// relations that it owns or has a privilege on.

// relations joins pg_class c with its schema n, and starts the WHERE clause.
const relations = ` pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE NOT pg_is_other_temp_schema(n.oid) AND (pg_has_role(c.relowner, 'USAGE')
	OR has_table_privilege(c.oid, 'DELETE, TRUNCATE, TRIGGER') OR has_any_column_privilege(c.oid, 'SELECT, INSERT, UPDATE, REFERENCES')) `

const selectRelation = `SELECT c.oid::bigint AS id, n.nspname AS schema, c.relname AS name, obj_description(c.oid, 'pg_class') AS comment`

const schemasQuery = `SELECT oid::bigint AS id, nspname AS name, pg_get_userbyid(nspowner) AS owner FROM pg_namespace
	WHERE nspname !~ '^pg_(toast_)?temp_' AND (pg_has_role(nspowner, 'USAGE') OR has_schema_privilege(oid, 'USAGE, CREATE'))`

const tablesQuery = `SELECT t.*, coalesce(p.list, '[]') AS primary_keys, coalesce(f.list, '[]') AS relationships
	FROM (` + selectRelation + `, c.relrowsecurity AS rls_enabled, c.relforcerowsecurity AS rls_forced,
		CASE c.relreplident WHEN 'd' THEN 'DEFAULT' WHEN 'i' THEN 'INDEX' WHEN 'f' THEN 'FULL' ELSE 'NOTHING' END AS replica_identity,
		pg_total_relation_size(c.oid) AS bytes, pg_size_pretty(pg_total_relation_size(c.oid)) AS size,
		pg_stat_get_live_tuples(c.oid) AS live_rows_estimate, pg_stat_get_dead_tuples(c.oid) AS dead_rows_estimate
		FROM` + relations + `AND c.relkind IN ('r', 'p')) t
	LEFT JOIN (SELECT conrelid, json_agg(json_build_object('schema', nspname, 'table_name', relname, 'name', attname, 'table_id', conrelid::bigint) ORDER BY place) list
		FROM pg_constraint CROSS JOIN unnest(conkey) WITH ORDINALITY k(number, place) JOIN pg_attribute ON attrelid = conrelid AND attnum = number
		JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = relnamespace WHERE contype = 'p' GROUP BY 1) p ON p.conrelid::bigint = t.id
	LEFT JOIN (SELECT side, json_agg(json_build_object('id', k.oid::bigint, 'constraint_name', conname,
			'source_schema', sn.nspname, 'source_table_name', s.relname, 'source_column_name', sa.attname,
			'target_table_schema', tn.nspname, 'target_table_name', t.relname, 'target_column_name', ta.attname) ORDER BY k.oid, place) list
		FROM pg_constraint k CROSS JOIN unnest(conkey, confkey) WITH ORDINALITY pair(source, target, place)
		CROSS JOIN unnest(ARRAY[conrelid, nullif(confrelid, conrelid)]) side
		JOIN pg_class s ON s.oid = conrelid JOIN pg_namespace sn ON sn.oid = s.relnamespace JOIN pg_attribute sa ON sa.attrelid = conrelid AND sa.attnum = source
		JOIN pg_class t ON t.oid = confrelid JOIN pg_namespace tn ON tn.oid = t.relnamespace JOIN pg_attribute ta ON ta.attrelid = confrelid AND ta.attnum = target
		WHERE contype = 'f' GROUP BY 1) f ON f.side::bigint = t.id`

const viewsQuery = selectRelation + `, pg_relation_is_updatable(c.oid, false) & 20 = 20 AS is_updatable FROM` + relations + `AND c.relkind = 'v'`

const materializedViewsQuery = selectRelation + `, c.relispopulated AS is_populated FROM` + relations + `AND c.relkind = 'm'`

const foreignTablesQuery = selectRelation + ` FROM` + relations + `AND c.relkind = 'f'`

// enumLabels has the labels of each enum.
const enumLabels = `(SELECT enumtypid, json_agg(enumlabel ORDER BY enumsortorder) labels FROM pg_enum GROUP BY 1) e`

const columnsQuery = `SELECT c.oid::bigint AS table_id, n.nspname AS schema, c.relname AS "table", c.oid || '.' || attnum AS id, attnum AS ordinal_position,
		attname AS name, pg_get_expr(adbin, adrelid) AS default_value,
		CASE WHEN t.typcategory = 'A' THEN 'ARRAY' WHEN t.typnamespace = 'pg_catalog'::regnamespace THEN format_type(t.oid, NULL) ELSE 'USER-DEFINED' END AS data_type,
		t.typname AS format, attidentity <> '' AS is_identity, CASE attidentity WHEN 'a' THEN 'ALWAYS' WHEN 'd' THEN 'BY DEFAULT' END AS identity_generation,
		attgenerated <> '' AS is_generated, NOT (attnotnull OR declared.typnotnull) AS is_nullable,
		CASE c.relkind WHEN 'm' THEN false WHEN 'r' THEN true WHEN 'p' THEN true ELSE pg_column_is_updatable(c.oid, attnum, false) END AS is_updatable,
		coalesce(k.is_unique, false) AS is_unique, k.condition AS "check", coalesce(labels, '[]') AS enums, col_description(c.oid, attnum) AS comment
	FROM pg_attribute JOIN pg_type declared ON declared.oid = atttypid JOIN pg_type t ON t.oid = coalesce(nullif(declared.typbasetype, 0), atttypid)
	LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum LEFT JOIN ` + enumLabels + ` ON enumtypid = coalesce(nullif(t.typelem, 0), t.oid)
	LEFT JOIN (SELECT conrelid, conkey[1] number, bool_or(contype = 'u') is_unique, min(pg_get_expr(conbin, conrelid, true)) condition
		FROM pg_constraint WHERE cardinality(conkey) = 1 GROUP BY 1, 2) k ON conrelid = attrelid AND number = attnum,` + relations + `
	AND c.oid = attrelid AND c.relkind IN ('r', 'p', 'v', 'm', 'f') AND attnum > 0 AND NOT attisdropped
	AND (pg_has_role(c.relowner, 'USAGE') OR has_column_privilege(attrelid, attnum, 'SELECT, INSERT, UPDATE, REFERENCES'))`

const indexesQuery = `SELECT indexrelid::bigint AS id, indrelid::bigint AS table_id, n.nspname AS schema, indnatts AS number_of_attributes,
		indnkeyatts AS number_of_key_attributes, indisunique AS is_unique, indisprimary AS is_primary, indisexclusion AS is_exclusion,
		indimmediate AS is_immediate, indisclustered AS is_clustered, indisvalid AS is_valid, indcheckxmin AS check_xmin, indisready AS is_ready,
		indislive AS is_live, indisreplident AS is_replica_identity, indkey::int2[] AS key_attributes, indcollation::oid[]::bigint[] AS "collation",
		indclass::oid[]::bigint[] AS class, indoption::int2[] AS options, pg_get_expr(indpred, indrelid) AS index_predicate,
		obj_description(indexrelid, 'pg_class') AS comment, pg_get_indexdef(indexrelid) AS index_definition, amname AS access_method, a.list AS index_attributes
	FROM pg_index JOIN pg_class i ON i.oid = indexrelid JOIN pg_am m ON m.oid = i.relam
	JOIN (SELECT attrelid, json_agg(json_build_object('attribute_number', attnum, 'attribute_name', attname, 'data_type', format_type(atttypid, atttypmod))
		ORDER BY attnum) list FROM pg_attribute WHERE attnum > 0 GROUP BY 1) a ON attrelid = indexrelid,` + relations + `AND c.oid = indrelid`

const typesQuery = `SELECT t.oid::bigint AS id, typname AS name, nspname AS schema, format_type(t.oid, NULL) AS format, coalesce(labels, '[]') AS enums,
		coalesce(a.list, '[]') AS attributes, obj_description(t.oid, 'pg_type') AS comment, nullif(typrelid, 0)::bigint AS type_relation_id
	FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace LEFT JOIN pg_class c ON c.oid = typrelid LEFT JOIN ` + enumLabels + ` ON enumtypid = t.oid
	LEFT JOIN (SELECT attrelid, json_agg(json_build_object('name', attname, 'type_id', atttypid::bigint) ORDER BY attnum) list
		FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped GROUP BY 1) a ON attrelid = typrelid
	WHERE (typrelid = 0 OR relkind = 'c') AND has_schema_privilege(n.oid, 'USAGE')`

// settingsObject turns the array config, of name=value, into an object.
const settingsObject = `(SELECT json_object_agg(split_part(s, '=', 1), substr(s, strpos(s, '=') + 1)) FROM unnest(config) s)`

const functionsQuery = `SELECT p.oid::bigint AS id, nspname AS schema, proname AS name, lanname AS language,
		CASE WHEN lanname = 'internal' THEN '' ELSE prosrc END AS definition, pg_get_functiondef(p.oid) AS complete_statement,
		(SELECT coalesce(json_agg(json_build_object('mode', CASE mode WHEN 'o' THEN 'out' WHEN 'b' THEN 'inout' WHEN 'v' THEN 'variadic' WHEN 't' THEN 'table' ELSE 'in' END,
			'name', coalesce(name, ''), 'type_id', type::bigint, 'has_default', pg_get_function_arg_default(p.oid, place::int) IS NOT NULL) ORDER BY place), '[]')
			FROM unnest(coalesce(proallargtypes, proargtypes::oid[]), proargmodes, proargnames) WITH ORDINALITY a(type, mode, name, place)) AS args,
		pg_get_function_arguments(p.oid) AS argument_types, pg_get_function_identity_arguments(p.oid) AS identity_argument_types,
		prorettype::bigint AS return_type_id, pg_get_function_result(p.oid) AS return_type, nullif(typrelid, 0)::bigint AS return_type_relation_id,
		proretset AS is_set_returning_function, CASE WHEN proretset THEN prorows END AS prorows,
		CASE provolatile WHEN 'i' THEN 'IMMUTABLE' WHEN 's' THEN 'STABLE' ELSE 'VOLATILE' END AS behavior, prosecdef AS security_definer,
		` + settingsObject + ` AS config_params
	FROM (SELECT *, proconfig AS config FROM pg_proc) p JOIN pg_namespace n ON n.oid = pronamespace JOIN pg_language l ON l.oid = prolang JOIN pg_type t ON t.oid = prorettype
	WHERE prokind = 'f' AND has_schema_privilege(n.oid, 'USAGE')`

const triggersQuery = `SELECT g.oid::bigint AS id, tgrelid::bigint AS table_id, tgname AS name, c.relname AS "table", n.nspname AS schema,
		CASE tgenabled WHEN 'O' THEN 'ORIGIN' WHEN 'R' THEN 'REPLICA' WHEN 'A' THEN 'ALWAYS' ELSE 'DISABLED' END AS enabled_mode,
		CASE WHEN tgqual IS NOT NULL THEN substring(pg_get_triggerdef(g.oid) FROM ' FOR EACH \w+ WHEN \((.*)\) EXECUTE FUNCTION ') END AS condition,
		CASE tgtype & 1 WHEN 1 THEN 'ROW' ELSE 'STATEMENT' END AS orientation,
		CASE tgtype & 66 WHEN 2 THEN 'BEFORE' WHEN 64 THEN 'INSTEAD OF' ELSE 'AFTER' END AS activation,
		ARRAY(SELECT event FROM (VALUES (4, 'INSERT'), (8, 'DELETE'), (16, 'UPDATE'), (32, 'TRUNCATE')) e(flag, event) WHERE tgtype & flag <> 0) AS events,
		pn.nspname AS function_schema, proname AS function_name,
		ARRAY(SELECT convert_from(decode(m[1], 'hex'), 'UTF8') FROM regexp_matches(encode(tgargs, 'hex'), '((?:[^0].|0[^0])*)00', 'g') m) AS function_args
	FROM pg_trigger g JOIN pg_proc p ON p.oid = tgfoid JOIN pg_namespace pn ON pn.oid = pronamespace,` + relations + `AND c.oid = tgrelid AND NOT tgisinternal`

// roleName is the name of the role with the OID grantee.
const roleName = `CASE grantee WHEN 0 THEN 'PUBLIC' ELSE pg_get_userbyid(grantee)::text END`

const policiesQuery = `SELECT p.oid::bigint AS id, n.nspname AS schema, c.relname AS "table", polrelid::bigint AS table_id, polname AS name,
		CASE WHEN polpermissive THEN 'PERMISSIVE' ELSE 'RESTRICTIVE' END AS action,
		ARRAY(SELECT CASE r WHEN 0 THEN 'public' ELSE pg_get_userbyid(r)::text END FROM unnest(polroles) r ORDER BY 1) AS roles,
		CASE polcmd WHEN 'r' THEN 'SELECT' WHEN 'a' THEN 'INSERT' WHEN 'w' THEN 'UPDATE' WHEN 'd' THEN 'DELETE' ELSE 'ALL' END AS command,
		pg_get_expr(polqual, polrelid) AS definition, pg_get_expr(polwithcheck, polrelid) AS "check"
	FROM pg_policy p,` + relations + `AND c.oid = polrelid`

const rolesQuery = `SELECT oid::bigint AS id, rolname AS name, rolsuper AS is_superuser, rolcreatedb AS can_create_db, rolcreaterole AS can_create_role,
		rolinherit AS inherit_role, rolcanlogin AS can_login, rolreplication AS is_replication_role, rolbypassrls AS can_bypass_rls,
		coalesce(sessions, 0) AS active_connections, coalesce(nullif(rolconnlimit, -1), current_setting('max_connections')::int) AS connection_limit,
		rolpassword AS password, rolvaliduntil AS valid_until, ` + settingsObject + ` AS config
	FROM (SELECT *, rolconfig AS config FROM pg_roles) r LEFT JOIN (SELECT usesysid, count(*) sessions FROM pg_stat_activity GROUP BY 1) a ON usesysid = oid`

const publicationsQuery = `SELECT p.oid::bigint AS id, pubname AS name, pg_get_userbyid(pubowner) AS owner, pubinsert AS publish_insert,
		pubupdate AS publish_update, pubdelete AS publish_delete, pubtruncate AS publish_truncate,
		CASE WHEN NOT puballtables THEN (SELECT coalesce(json_agg(json_build_object('id', c.oid::bigint, 'name', relname, 'schema', nspname) ORDER BY c.oid), '[]')
			FROM pg_publication_rel JOIN pg_class c ON c.oid = prrelid JOIN pg_namespace n ON n.oid = relnamespace WHERE prpubid = p.oid) END AS tables
	FROM pg_publication p`

const extensionsQuery = `SELECT a.name, nspname AS schema, default_version, installed_version, comment
	FROM pg_available_extensions a LEFT JOIN pg_extension ON extname = a.name LEFT JOIN pg_namespace n ON n.oid = extnamespace`

const configQuery = `SELECT *, split_part(category, ' / ', 1) AS "group", split_part(category, ' / ', 2) AS subgroup FROM pg_settings`

const versionQuery = `SELECT version(), current_setting('server_version_num')::int AS version_number,
	(SELECT count(*) FROM pg_stat_activity) AS active_connections, current_setting('max_connections')::int AS max_connections`

const privilegeList = `(SELECT coalesce(json_agg(json_build_object('grantor', pg_get_userbyid(grantor), 'grantee', ` + roleName + `,
	'privilege_type', privilege_type, 'is_grantable', is_grantable)), '[]') FROM `

const relationGrants = `aclexplode(coalesce(c.relacl, acldefault('r', c.relowner)))`

const tablePrivilegesQuery = `SELECT c.oid::bigint AS relation_id, n.nspname AS schema, c.relname AS name,
		CASE c.relkind WHEN 'r' THEN 'table' WHEN 'p' THEN 'partitioned_table' WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized_view' ELSE 'foreign_table' END AS kind,
		` + privilegeList + relationGrants + `) AS privileges
	FROM` + relations + `AND c.relkind IN ('r', 'p', 'v', 'm', 'f')`

const columnPrivilegesQuery = `SELECT c.oid || '.' || attnum AS column_id, n.nspname AS relation_schema, c.relname AS relation_name, attname AS column_name,
		` + privilegeList + `(SELECT * FROM ` + relationGrants + ` UNION SELECT * FROM aclexplode(attacl)) g
			WHERE privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'REFERENCES')) AS privileges
	FROM pg_attribute,` + relations + `AND c.oid = attrelid AND c.relkind IN ('r', 'p', 'v', 'm', 'f') AND attnum > 0 AND NOT attisdropped`
