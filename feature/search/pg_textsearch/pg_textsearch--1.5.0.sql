-- Full-text search with BM25 ranking, under the names of pg_textsearch.

CREATE TYPE bm25query;
CREATE FUNCTION bm25query_in(cstring) RETURNS bm25query LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION bm25query_out(bm25query) RETURNS cstring LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION bm25query_recv(internal) RETURNS bm25query LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION bm25query_send(bm25query) RETURNS bytea LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE TYPE bm25query (INPUT = bm25query_in, OUTPUT = bm25query_out, RECEIVE = bm25query_recv, SEND = bm25query_send, STORAGE = extended);
CREATE FUNCTION bm25query_eq(bm25query, bm25query) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME', 'equal' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR = (LEFTARG = bm25query, RIGHTARG = bm25query, FUNCTION = bm25query_eq, COMMUTATOR = =);

CREATE TYPE bm25vector;
CREATE FUNCTION bm25vector_in(cstring) RETURNS bm25vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION bm25vector_out(bm25vector) RETURNS cstring LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION bm25vector_recv(internal) RETURNS bm25vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION bm25vector_send(bm25vector) RETURNS bytea LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE TYPE bm25vector (INPUT = bm25vector_in, OUTPUT = bm25vector_out, RECEIVE = bm25vector_recv, SEND = bm25vector_send, STORAGE = extended);
CREATE FUNCTION bm25vector_eq(bm25vector, bm25vector) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME', 'equal' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR = (LEFTARG = bm25vector, RIGHTARG = bm25vector, FUNCTION = bm25vector_eq, COMMUTATOR = =);

CREATE FUNCTION to_bm25query(input_text text) RETURNS bm25query LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION to_bm25query(input_text text, index_name text) RETURNS bm25query LANGUAGE C AS 'MODULE_PATHNAME', 'to_bm25query_index' STABLE STRICT PARALLEL RESTRICTED;

-- The planner passes the right operand of operator n and the index to function 100 + n, and the result to operator 1.
CREATE FUNCTION bm25_bind(bm25query, regclass) RETURNS bm25query LANGUAGE C AS 'MODULE_PATHNAME', 'bind' STABLE STRICT PARALLEL RESTRICTED;
CREATE FUNCTION bm25_bind(text, regclass) RETURNS bm25query LANGUAGE C AS 'MODULE_PATHNAME', 'bind' STABLE STRICT PARALLEL RESTRICTED;
CREATE FUNCTION tp_handler(internal) RETURNS index_am_handler LANGUAGE C AS 'MODULE_PATHNAME', 'handler' VOLATILE;
CREATE ACCESS METHOD bm25 TYPE INDEX HANDLER tp_handler;

CREATE FUNCTION bm25_text_bm25query_score(text, bm25query) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'score' STABLE STRICT PARALLEL RESTRICTED COST 1000;
CREATE OPERATOR <@> (LEFTARG = text, RIGHTARG = bm25query, FUNCTION = bm25_text_bm25query_score);
CREATE FUNCTION bm25_text_text_score(text, text) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'score' STABLE STRICT PARALLEL RESTRICTED COST 1000;
CREATE OPERATOR <@> (LEFTARG = text, RIGHTARG = text, FUNCTION = bm25_text_text_score);
CREATE OPERATOR CLASS text_bm25_ops DEFAULT FOR TYPE text USING bm25 AS
  OPERATOR 1 <@> (text, bm25query) FOR ORDER BY float_ops, FUNCTION 101 bm25_bind(bm25query, regclass),
  OPERATOR 2 <@> (text, text) FOR ORDER BY float_ops, FUNCTION 102 bm25_bind(text, regclass);

CREATE FUNCTION bm25_textarray_bm25query_score(text[], bm25query) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'score' STABLE STRICT PARALLEL RESTRICTED COST 1000;
CREATE OPERATOR <@> (LEFTARG = text[], RIGHTARG = bm25query, FUNCTION = bm25_textarray_bm25query_score);
CREATE FUNCTION bm25_textarray_text_score(text[], text) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'score' STABLE STRICT PARALLEL RESTRICTED COST 1000;
CREATE OPERATOR <@> (LEFTARG = text[], RIGHTARG = text, FUNCTION = bm25_textarray_text_score);
CREATE OPERATOR CLASS text_array_bm25_ops DEFAULT FOR TYPE text[] USING bm25 AS
  OPERATOR 1 <@> (text[], bm25query) FOR ORDER BY float_ops, FUNCTION 101 bm25_bind(bm25query, regclass),
  OPERATOR 2 <@> (text[], text) FOR ORDER BY float_ops, FUNCTION 102 bm25_bind(text, regclass);

CREATE FUNCTION bm25_spill_index(index_name text) RETURNS int4 LANGUAGE C AS 'MODULE_PATHNAME' STRICT;
CREATE FUNCTION bm25_force_merge(index_name text) RETURNS void LANGUAGE plpgsql STRICT AS 'BEGIN PERFORM @extschema@.bm25_spill_index(index_name); END';
CREATE FUNCTION bm25_summarize_index(text) RETURNS text LANGUAGE C AS 'MODULE_PATHNAME' STABLE STRICT PARALLEL RESTRICTED;
REVOKE EXECUTE ON FUNCTION bm25_summarize_index FROM PUBLIC;

-- The rest is Datapunk's own.

CREATE FUNCTION bm25_config(index_name text) RETURNS regconfig LANGUAGE C AS 'MODULE_PATHNAME' STABLE STRICT PARALLEL RESTRICTED;
CREATE FUNCTION bm25_keywords(document text, index_name text, count int4 DEFAULT 5) RETURNS text[] LANGUAGE C AS 'MODULE_PATHNAME' STABLE STRICT PARALLEL RESTRICTED;
CREATE FUNCTION detect_language(document text, min_confidence float8 DEFAULT 0.1) RETURNS text LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;

CREATE FUNCTION bm25_snippet(document text, query text, index_name text, options text DEFAULT '') RETURNS text LANGUAGE sql STABLE STRICT PARALLEL RESTRICTED
  RETURN ts_headline(bm25_config(index_name), document, replace(plainto_tsquery(bm25_config(index_name), query)::text, $$' & '$$, $$' | '$$)::tsquery, options);

CREATE FUNCTION rank_fusion(a anyarray, b anyarray, k float8 DEFAULT 60, weight_a float8 DEFAULT 1, weight_b float8 DEFAULT 1)
  RETURNS TABLE (id anyelement, score float8) LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
  SELECT item, pg_catalog.sum(weight / (k + rank))
  FROM (SELECT *, weight_a FROM pg_catalog.unnest(a) WITH ORDINALITY UNION ALL SELECT *, weight_b FROM pg_catalog.unnest(b) WITH ORDINALITY) r (item, rank, weight)
  GROUP BY 1 ORDER BY 2 DESC, 1
$$;
