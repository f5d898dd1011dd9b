-- Hash indexes, joins and partitions.

CREATE FUNCTION hash_ltree(ltree) RETURNS int4 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION hash_ltree_extended(ltree, int8) RETURNS int8 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR CLASS hash_ltree_ops DEFAULT FOR TYPE ltree USING hash AS
  OPERATOR 1 =, FUNCTION 1 hash_ltree(ltree), FUNCTION 2 hash_ltree_extended(ltree, int8);
