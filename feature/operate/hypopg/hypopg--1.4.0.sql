CREATE FUNCTION hypopg_create_index(sql_order text, OUT indexrelid oid, OUT indexname text) RETURNS SETOF record
  LANGUAGE C STRICT COST 100 AS 'MODULE_PATHNAME';
CREATE FUNCTION hypopg_drop_index(indexid oid) RETURNS boolean LANGUAGE C STRICT COST 100 AS 'MODULE_PATHNAME';
CREATE FUNCTION hypopg_reset() RETURNS void LANGUAGE C COST 100 AS 'MODULE_PATHNAME';
CREATE FUNCTION hypopg_reset_index() RETURNS void LANGUAGE C COST 100 AS 'MODULE_PATHNAME';

CREATE FUNCTION hypopg(OUT indexname text, OUT indexrelid oid, OUT indrelid oid, OUT innatts integer, OUT indisunique boolean,
  OUT indkey int2vector, OUT indcollation oidvector, OUT indclass oidvector, OUT indoption oidvector, OUT indexprs pg_node_tree,
  OUT indpred pg_node_tree, OUT amid oid) RETURNS SETOF record LANGUAGE C COST 100 AS 'MODULE_PATHNAME';
CREATE FUNCTION hypopg_get_indexdef(indexid oid) RETURNS text LANGUAGE C STRICT COST 100 AS 'MODULE_PATHNAME';
CREATE FUNCTION hypopg_relation_size(indexid oid) RETURNS bigint LANGUAGE C STRICT COST 100 AS 'MODULE_PATHNAME';

CREATE FUNCTION hypopg_hide_index(indexid oid) RETURNS boolean LANGUAGE C STRICT COST 100 AS 'MODULE_PATHNAME';
CREATE FUNCTION hypopg_unhide_index(indexid oid) RETURNS boolean LANGUAGE C STRICT COST 100 AS 'MODULE_PATHNAME';
CREATE FUNCTION hypopg_unhide_all_indexes() RETURNS void LANGUAGE C COST 100 AS 'MODULE_PATHNAME';
CREATE FUNCTION hypopg_hidden_indexes() RETURNS TABLE (indexid oid) LANGUAGE C STRICT AS 'MODULE_PATHNAME';

CREATE VIEW hypopg_list_indexes (indexrelid, index_name, schema_name, table_name, am_name) AS
  SELECT indexrelid, indexname, nspname, coalesce(relname, '<dropped>'), (SELECT amname FROM pg_am WHERE oid = amid)
  FROM hypopg() LEFT JOIN (pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace) ON pg_class.oid = indrelid;

CREATE VIEW hypopg_hidden_indexes (indexrelid, index_name, schema_name, table_name, am_name, is_hypo) AS
  SELECT * FROM (
    SELECT indexrelid, relname, nspname, (SELECT t.relname FROM pg_class t WHERE t.oid = indrelid) AS table_name, amname, false
    FROM pg_index, pg_class, pg_namespace, pg_am WHERE (pg_class.oid, pg_namespace.oid, pg_am.oid) = (indexrelid, relnamespace, relam)
    UNION ALL SELECT *, true FROM hypopg_list_indexes) indexes
  WHERE indexrelid IN (SELECT hypopg_hidden_indexes()) ORDER BY 2;
