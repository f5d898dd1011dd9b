-- Tuple-level statistics.

CREATE FUNCTION pgstattuple(relname text, OUT table_len int8, OUT tuple_count int8, OUT tuple_len int8, OUT tuple_percent float8,
    OUT dead_tuple_count int8, OUT dead_tuple_len int8, OUT dead_tuple_percent float8, OUT free_space int8, OUT free_percent
    float8)
  RETURNS record LANGUAGE C AS 'MODULE_PATHNAME', 'pgstattuple_v1_5' STRICT PARALLEL SAFE;

CREATE FUNCTION pgstattuple(reloid regclass, OUT table_len int8, OUT tuple_count int8, OUT tuple_len int8, OUT tuple_percent
    float8, OUT dead_tuple_count int8, OUT dead_tuple_len int8, OUT dead_tuple_percent float8, OUT free_space int8, OUT
    free_percent float8)
  RETURNS record LANGUAGE C AS 'MODULE_PATHNAME', 'pgstattuplebyid_v1_5' STRICT PARALLEL SAFE;

CREATE FUNCTION pgstattuple_approx(reloid regclass, OUT table_len int8, OUT scanned_percent float8, OUT approx_tuple_count int8,
    OUT approx_tuple_len int8, OUT approx_tuple_percent float8, OUT dead_tuple_count int8, OUT dead_tuple_len int8, OUT
    dead_tuple_percent float8, OUT approx_free_space int8, OUT approx_free_percent float8)
  RETURNS record LANGUAGE C AS 'MODULE_PATHNAME', 'pgstattuple_approx_v1_5' STRICT PARALLEL SAFE;

CREATE FUNCTION pg_relpages(relname text)
  RETURNS int8 LANGUAGE C AS 'MODULE_PATHNAME', 'pg_relpages_v1_5' STRICT PARALLEL SAFE;

CREATE FUNCTION pg_relpages(relname regclass)
  RETURNS int8 LANGUAGE C AS 'MODULE_PATHNAME', 'pg_relpagesbyid_v1_5' STRICT PARALLEL SAFE;

CREATE FUNCTION pgstatindex(relname text, OUT version int4, OUT tree_level int4, OUT index_size int8, OUT root_block_no int8, OUT
    internal_pages int8, OUT leaf_pages int8, OUT empty_pages int8, OUT deleted_pages int8, OUT avg_leaf_density float8, OUT
    leaf_fragmentation float8)
  RETURNS record LANGUAGE C AS 'MODULE_PATHNAME', 'pgstatindex_v1_5' STRICT PARALLEL SAFE;

CREATE FUNCTION pgstatindex(relname regclass, OUT version int4, OUT tree_level int4, OUT index_size int8, OUT root_block_no int8,
    OUT internal_pages int8, OUT leaf_pages int8, OUT empty_pages int8, OUT deleted_pages int8, OUT avg_leaf_density float8, OUT
    leaf_fragmentation float8)
  RETURNS record LANGUAGE C AS 'MODULE_PATHNAME', 'pgstatindexbyid_v1_5' STRICT PARALLEL SAFE;

CREATE FUNCTION pgstatginindex(relname regclass, OUT version int4, OUT pending_pages int4, OUT pending_tuples int8)
  RETURNS record LANGUAGE C AS 'MODULE_PATHNAME', 'pgstatginindex_v1_5' STRICT PARALLEL SAFE;

CREATE FUNCTION pgstathashindex(relname regclass, OUT version int4, OUT bucket_pages int8, OUT overflow_pages int8, OUT
    bitmap_pages int8, OUT unused_pages int8, OUT live_items int8, OUT dead_items int8, OUT free_percent float8)
  RETURNS record LANGUAGE C AS 'MODULE_PATHNAME', 'pgstathashindex' STRICT PARALLEL SAFE;

REVOKE EXECUTE ON FUNCTION pgstattuple(text), pgstattuple(regclass), pgstattuple_approx(regclass), pg_relpages(text),
    pg_relpages(regclass), pgstatindex(text), pgstatindex(regclass), pgstatginindex(regclass), pgstathashindex(regclass) FROM
    PUBLIC;
GRANT EXECUTE ON FUNCTION pgstattuple(text), pgstattuple(regclass), pgstattuple_approx(regclass), pg_relpages(text),
    pg_relpages(regclass), pgstatindex(text), pgstatindex(regclass), pgstatginindex(regclass), pgstathashindex(regclass) TO
    pg_stat_scan_tables;
