GRANT USAGE ON SCHEMA ag_catalog TO PUBLIC;

CREATE TYPE graphid;
CREATE FUNCTION graphid_in(cstring) RETURNS graphid LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION graphid_out(graphid) RETURNS cstring LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE TYPE graphid (INPUT = graphid_in, OUTPUT = graphid_out, LIKE = pg_catalog.int8);
CREATE CAST (graphid AS int8) WITHOUT FUNCTION;
CREATE CAST (int8 AS graphid) WITHOUT FUNCTION;
CREATE FUNCTION graphid_eq(graphid, graphid) RETURNS bool LANGUAGE internal AS 'int8eq' LEAKPROOF IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION graphid_ne(graphid, graphid) RETURNS bool LANGUAGE internal AS 'int8ne' LEAKPROOF IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION graphid_lt(graphid, graphid) RETURNS bool LANGUAGE internal AS 'int8lt' LEAKPROOF IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION graphid_le(graphid, graphid) RETURNS bool LANGUAGE internal AS 'int8le' LEAKPROOF IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION graphid_gt(graphid, graphid) RETURNS bool LANGUAGE internal AS 'int8gt' LEAKPROOF IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION graphid_ge(graphid, graphid) RETURNS bool LANGUAGE internal AS 'int8ge' LEAKPROOF IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION graphid_btree_cmp(graphid, graphid) RETURNS int4 LANGUAGE internal AS 'btint8cmp' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION graphid_hash_cmp(graphid) RETURNS int4 LANGUAGE internal AS 'hashint8' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR = (LEFTARG = graphid, RIGHTARG = graphid, FUNCTION = graphid_eq, COMMUTATOR = =, NEGATOR = <>, RESTRICT = eqsel, JOIN = eqjoinsel, HASHES, MERGES);
CREATE OPERATOR <> (LEFTARG = graphid, RIGHTARG = graphid, FUNCTION = graphid_ne, COMMUTATOR = <>, NEGATOR = =, RESTRICT = neqsel, JOIN = neqjoinsel);
CREATE OPERATOR < (LEFTARG = graphid, RIGHTARG = graphid, FUNCTION = graphid_lt, COMMUTATOR = >, NEGATOR = >=, RESTRICT = scalarltsel, JOIN = scalarltjoinsel);
CREATE OPERATOR <= (LEFTARG = graphid, RIGHTARG = graphid, FUNCTION = graphid_le, COMMUTATOR = >=, NEGATOR = >, RESTRICT = scalarlesel, JOIN = scalarlejoinsel);
CREATE OPERATOR > (LEFTARG = graphid, RIGHTARG = graphid, FUNCTION = graphid_gt, COMMUTATOR = <, NEGATOR = <=, RESTRICT = scalargtsel, JOIN = scalargtjoinsel);
CREATE OPERATOR >= (LEFTARG = graphid, RIGHTARG = graphid, FUNCTION = graphid_ge, COMMUTATOR = <=, NEGATOR = <, RESTRICT = scalargesel, JOIN = scalargejoinsel);
CREATE OPERATOR CLASS graphid_ops DEFAULT FOR TYPE graphid USING btree AS
  OPERATOR 1 <, OPERATOR 2 <=, OPERATOR 3 =, OPERATOR 4 >=, OPERATOR 5 >, FUNCTION 1 graphid_btree_cmp(graphid, graphid);
CREATE OPERATOR CLASS graphid_ops_hash DEFAULT FOR TYPE graphid USING hash AS OPERATOR 1 =, FUNCTION 1 graphid_hash_cmp(graphid);

CREATE TYPE agtype;
CREATE FUNCTION agtype_in(cstring) RETURNS agtype LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION agtype_out(agtype) RETURNS cstring LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION agtype_recv(internal) RETURNS agtype LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION agtype_send(agtype) RETURNS bytea LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE TYPE agtype (INPUT = agtype_in, OUTPUT = agtype_out, RECEIVE = agtype_recv, SEND = agtype_send, INTERNALLENGTH = VARIABLE, STORAGE = extended);

-- The functions, operators and casts that the Go code declares replace the next line.
-- @library@

CREATE OPERATOR = (LEFTARG = agtype, RIGHTARG = agtype, FUNCTION = agtype_eq, COMMUTATOR = =, NEGATOR = <>, RESTRICT = eqsel, JOIN = eqjoinsel, HASHES, MERGES);
CREATE OPERATOR <> (LEFTARG = agtype, RIGHTARG = agtype, FUNCTION = agtype_ne, COMMUTATOR = <>, NEGATOR = =, RESTRICT = neqsel, JOIN = neqjoinsel);
CREATE OPERATOR < (LEFTARG = agtype, RIGHTARG = agtype, FUNCTION = agtype_lt, COMMUTATOR = >, NEGATOR = >=, RESTRICT = scalarltsel, JOIN = scalarltjoinsel);
CREATE OPERATOR <= (LEFTARG = agtype, RIGHTARG = agtype, FUNCTION = agtype_le, COMMUTATOR = >=, NEGATOR = >, RESTRICT = scalarlesel, JOIN = scalarlejoinsel);
CREATE OPERATOR > (LEFTARG = agtype, RIGHTARG = agtype, FUNCTION = agtype_gt, COMMUTATOR = <, NEGATOR = <=, RESTRICT = scalargtsel, JOIN = scalargtjoinsel);
CREATE OPERATOR >= (LEFTARG = agtype, RIGHTARG = agtype, FUNCTION = agtype_ge, COMMUTATOR = <=, NEGATOR = <, RESTRICT = scalargesel, JOIN = scalargejoinsel);
CREATE OPERATOR CLASS agtype_ops_btree DEFAULT FOR TYPE agtype USING btree AS
  OPERATOR 1 <, OPERATOR 2 <=, OPERATOR 3 =, OPERATOR 4 >=, OPERATOR 5 >, FUNCTION 1 agtype_btree_cmp(agtype, agtype);
CREATE OPERATOR CLASS agtype_ops_hash DEFAULT FOR TYPE agtype USING hash AS OPERATOR 1 =, FUNCTION 1 agtype_hash_cmp(agtype);

CREATE OPERATOR CLASS gin_agtype_ops DEFAULT FOR TYPE agtype USING gin AS
  OPERATOR 7 @>, OPERATOR 9 ? (agtype, agtype), OPERATOR 10 ?| (agtype, agtype), OPERATOR 11 ?& (agtype, agtype), OPERATOR 12 @>>,
  FUNCTION 1 bttextcmp(text, text),
  FUNCTION 2 gin_extract_agtype(agtype, internal),
  FUNCTION 3 gin_extract_agtype_query(agtype, internal, int2, internal, internal),
  FUNCTION 4 gin_consistent_agtype(internal, int2, agtype, int4, internal, internal),
  STORAGE text;

-- A graph is a schema, and a label is a table whose default id names its number. Nothing else is stored, so these views are right
-- after any DDL and after a restore.
CREATE VIEW ag_graph AS
  SELECT n.oid AS graphid, n.nspname AS name, n.oid::regnamespace AS namespace
  FROM pg_namespace n JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = '_ag_label_vertex';
CREATE VIEW ag_label AS
  SELECT c.relname AS name, c.relnamespace AS graph, substring(pg_get_expr(d.adbin, d.adrelid) FROM '_graphid\((\d+)')::int AS id,
    (CASE root.relname WHEN '_ag_label_vertex' THEN 'v' ELSE 'e' END)::"char" AS kind, c.oid::regclass AS relation, s.relname AS seq_name
  FROM pg_class c
  LEFT JOIN pg_inherits i ON i.inhrelid = c.oid
  JOIN pg_class root ON root.oid = coalesce(i.inhparent, c.oid) AND root.relname IN ('_ag_label_vertex', '_ag_label_edge')
  JOIN pg_attrdef d ON d.adrelid = c.oid AND d.adnum = 1
  JOIN pg_depend p ON p.classid = 'pg_class'::regclass AND p.refobjid = c.oid AND p.refobjsubid = 1
  JOIN pg_class s ON s.oid = p.objid AND s.relkind = 'S'
  ORDER BY 2, 3;
GRANT SELECT ON ag_graph, ag_label TO PUBLIC;

CREATE FUNCTION graph_exists(graph_name name) RETURNS agtype LANGUAGE sql STABLE STRICT
  AS 'SELECT ag_catalog.bool_to_agtype(EXISTS (SELECT FROM ag_catalog.ag_graph WHERE name = $1))';
CREATE FUNCTION _label_id(graph_name name, label_name name) RETURNS int LANGUAGE sql STABLE STRICT
  AS 'SELECT l.id FROM ag_catalog.ag_label l JOIN ag_catalog.ag_graph g ON g.graphid = l.graph WHERE g.name = $1 AND l.name = $2';
