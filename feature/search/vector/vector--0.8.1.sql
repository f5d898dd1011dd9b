-- Vectors for similarity search, under the names of pgvector 0.8.

CREATE FUNCTION hnswhandler(internal) RETURNS index_am_handler LANGUAGE C AS 'MODULE_PATHNAME', 'handler';
CREATE ACCESS METHOD hnsw TYPE INDEX HANDLER hnswhandler;
CREATE FUNCTION ivfflathandler(internal) RETURNS index_am_handler LANGUAGE C AS 'MODULE_PATHNAME', 'handler';
CREATE ACCESS METHOD ivfflat TYPE INDEX HANDLER ivfflathandler;

-- vector

CREATE TYPE vector;
CREATE FUNCTION vector_in(cstring, oid, int4) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION vector_out(vector) RETURNS cstring LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION vector_recv(internal, oid, int4) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION vector_send(vector) RETURNS bytea LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION vector_typmod_in(cstring[]) RETURNS int4 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE TYPE vector (INPUT = vector_in, OUTPUT = vector_out, RECEIVE = vector_recv, SEND = vector_send, TYPMOD_IN = vector_typmod_in, STORAGE = external);

CREATE FUNCTION vector(vector, int4, bool) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME', 'vector_enforce_typmod' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (vector AS vector) WITH FUNCTION vector(vector, int4, bool) AS IMPLICIT;
CREATE FUNCTION array_to_vector(int4[], int4, bool) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (int4[] AS vector) WITH FUNCTION array_to_vector(int4[], int4, bool) AS ASSIGNMENT;
CREATE FUNCTION array_to_vector(float4[], int4, bool) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (float4[] AS vector) WITH FUNCTION array_to_vector(float4[], int4, bool) AS ASSIGNMENT;
CREATE FUNCTION array_to_vector(float8[], int4, bool) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (float8[] AS vector) WITH FUNCTION array_to_vector(float8[], int4, bool) AS ASSIGNMENT;
CREATE FUNCTION array_to_vector(numeric[], int4, bool) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (numeric[] AS vector) WITH FUNCTION array_to_vector(numeric[], int4, bool) AS ASSIGNMENT;
CREATE FUNCTION vector_to_float4(vector, int4, bool) RETURNS float4[] LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (vector AS float4[]) WITH FUNCTION vector_to_float4(vector, int4, bool) AS IMPLICIT;

CREATE FUNCTION vector_lt(vector, vector) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR < (LEFTARG = vector, RIGHTARG = vector, FUNCTION = vector_lt, COMMUTATOR = >, NEGATOR = >=, RESTRICT = scalarltsel, JOIN = scalarltjoinsel);
CREATE FUNCTION vector_le(vector, vector) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR <= (LEFTARG = vector, RIGHTARG = vector, FUNCTION = vector_le, COMMUTATOR = >=, NEGATOR = >, RESTRICT = scalarlesel, JOIN = scalarlejoinsel);
CREATE FUNCTION vector_eq(vector, vector) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR = (LEFTARG = vector, RIGHTARG = vector, FUNCTION = vector_eq, COMMUTATOR = =, NEGATOR = <>, RESTRICT = eqsel, JOIN = eqjoinsel);
CREATE FUNCTION vector_ne(vector, vector) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR <> (LEFTARG = vector, RIGHTARG = vector, FUNCTION = vector_ne, COMMUTATOR = <>, NEGATOR = =, RESTRICT = neqsel, JOIN = neqjoinsel);
CREATE FUNCTION vector_ge(vector, vector) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR >= (LEFTARG = vector, RIGHTARG = vector, FUNCTION = vector_ge, COMMUTATOR = <=, NEGATOR = <, RESTRICT = scalargesel, JOIN = scalargejoinsel);
CREATE FUNCTION vector_gt(vector, vector) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR > (LEFTARG = vector, RIGHTARG = vector, FUNCTION = vector_gt, COMMUTATOR = <, NEGATOR = <=, RESTRICT = scalargtsel, JOIN = scalargtjoinsel);
CREATE FUNCTION vector_cmp(vector, vector) RETURNS int4 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR CLASS vector_ops DEFAULT FOR TYPE vector USING btree AS
  OPERATOR 1 <, OPERATOR 2 <=, OPERATOR 3 =, OPERATOR 4 >=, OPERATOR 5 >, FUNCTION 1 vector_cmp(vector, vector);

CREATE FUNCTION l2_distance(vector, vector) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'vector_l2_distance' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION inner_product(vector, vector) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'vector_inner_product' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION cosine_distance(vector, vector) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'vector_cosine_distance' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION l1_distance(vector, vector) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'vector_l1_distance' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION vector_l2_squared_distance(vector, vector) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION vector_negative_inner_product(vector, vector) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION vector_spherical_distance(vector, vector) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION vector_norm(vector) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION l2_normalize(vector) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME', 'vector_l2_normalize' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR <-> (LEFTARG = vector, RIGHTARG = vector, FUNCTION = l2_distance, COMMUTATOR = <->);
CREATE OPERATOR CLASS vector_l2_ops FOR TYPE vector USING hnsw AS OPERATOR 1 <-> FOR ORDER BY float_ops, FUNCTION 1 l2_distance(vector, vector);
CREATE OPERATOR CLASS vector_l2_ops DEFAULT FOR TYPE vector USING ivfflat AS OPERATOR 1 <-> FOR ORDER BY float_ops, FUNCTION 1 l2_distance(vector, vector);
CREATE OPERATOR <#> (LEFTARG = vector, RIGHTARG = vector, FUNCTION = vector_negative_inner_product, COMMUTATOR = <#>);
CREATE OPERATOR CLASS vector_ip_ops FOR TYPE vector USING hnsw AS OPERATOR 1 <#> FOR ORDER BY float_ops, FUNCTION 1 vector_negative_inner_product(vector, vector);
CREATE OPERATOR CLASS vector_ip_ops FOR TYPE vector USING ivfflat AS OPERATOR 1 <#> FOR ORDER BY float_ops, FUNCTION 1 vector_negative_inner_product(vector, vector);
CREATE OPERATOR <=> (LEFTARG = vector, RIGHTARG = vector, FUNCTION = cosine_distance, COMMUTATOR = <=>);
CREATE OPERATOR CLASS vector_cosine_ops FOR TYPE vector USING hnsw AS OPERATOR 1 <=> FOR ORDER BY float_ops, FUNCTION 1 cosine_distance(vector, vector);
CREATE OPERATOR CLASS vector_cosine_ops FOR TYPE vector USING ivfflat AS OPERATOR 1 <=> FOR ORDER BY float_ops, FUNCTION 1 cosine_distance(vector, vector);
CREATE OPERATOR <+> (LEFTARG = vector, RIGHTARG = vector, FUNCTION = l1_distance, COMMUTATOR = <+>);
CREATE OPERATOR CLASS vector_l1_ops FOR TYPE vector USING hnsw AS OPERATOR 1 <+> FOR ORDER BY float_ops, FUNCTION 1 l1_distance(vector, vector);

CREATE FUNCTION vector_dims(vector) RETURNS int4 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION binary_quantize(vector) RETURNS bit LANGUAGE C AS 'MODULE_PATHNAME', 'vector_binary_quantize' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION subvector(vector, int4, int4) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME', 'vector_subvector' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION vector_add(vector, vector) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR + (LEFTARG = vector, RIGHTARG = vector, FUNCTION = vector_add, COMMUTATOR = +);
CREATE FUNCTION vector_sub(vector, vector) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR - (LEFTARG = vector, RIGHTARG = vector, FUNCTION = vector_sub);
CREATE FUNCTION vector_mul(vector, vector) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR * (LEFTARG = vector, RIGHTARG = vector, FUNCTION = vector_mul, COMMUTATOR = *);
CREATE FUNCTION vector_concat(vector, vector) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR || (LEFTARG = vector, RIGHTARG = vector, FUNCTION = vector_concat);
CREATE FUNCTION vector_accum(float8[], vector) RETURNS float8[] LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION vector_combine(float8[], float8[]) RETURNS float8[] LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION vector_avg(float8[]) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE AGGREGATE avg(vector) (STYPE = float8[], INITCOND = '{0}', SFUNC = vector_accum, COMBINEFUNC = vector_combine, FINALFUNC = vector_avg, PARALLEL = SAFE);
CREATE AGGREGATE sum(vector) (STYPE = vector, SFUNC = vector_add, COMBINEFUNC = vector_add, PARALLEL = SAFE);

-- halfvec

CREATE TYPE halfvec;
CREATE FUNCTION halfvec_in(cstring, oid, int4) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION halfvec_out(halfvec) RETURNS cstring LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION halfvec_recv(internal, oid, int4) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION halfvec_send(halfvec) RETURNS bytea LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION halfvec_typmod_in(cstring[]) RETURNS int4 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE TYPE halfvec (INPUT = halfvec_in, OUTPUT = halfvec_out, RECEIVE = halfvec_recv, SEND = halfvec_send, TYPMOD_IN = halfvec_typmod_in, STORAGE = external);

CREATE FUNCTION halfvec(halfvec, int4, bool) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME', 'halfvec_enforce_typmod' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (halfvec AS halfvec) WITH FUNCTION halfvec(halfvec, int4, bool) AS IMPLICIT;
CREATE FUNCTION array_to_halfvec(int4[], int4, bool) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (int4[] AS halfvec) WITH FUNCTION array_to_halfvec(int4[], int4, bool) AS ASSIGNMENT;
CREATE FUNCTION array_to_halfvec(float4[], int4, bool) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (float4[] AS halfvec) WITH FUNCTION array_to_halfvec(float4[], int4, bool) AS ASSIGNMENT;
CREATE FUNCTION array_to_halfvec(float8[], int4, bool) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (float8[] AS halfvec) WITH FUNCTION array_to_halfvec(float8[], int4, bool) AS ASSIGNMENT;
CREATE FUNCTION array_to_halfvec(numeric[], int4, bool) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (numeric[] AS halfvec) WITH FUNCTION array_to_halfvec(numeric[], int4, bool) AS ASSIGNMENT;
CREATE FUNCTION vector_to_halfvec(vector, int4, bool) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (vector AS halfvec) WITH FUNCTION vector_to_halfvec(vector, int4, bool) AS IMPLICIT;
CREATE FUNCTION halfvec_to_vector(halfvec, int4, bool) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (halfvec AS vector) WITH FUNCTION halfvec_to_vector(halfvec, int4, bool) AS ASSIGNMENT;
CREATE FUNCTION halfvec_to_float4(halfvec, int4, bool) RETURNS float4[] LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (halfvec AS float4[]) WITH FUNCTION halfvec_to_float4(halfvec, int4, bool) AS ASSIGNMENT;

CREATE FUNCTION halfvec_lt(halfvec, halfvec) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR < (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = halfvec_lt, COMMUTATOR = >, NEGATOR = >=, RESTRICT = scalarltsel, JOIN = scalarltjoinsel);
CREATE FUNCTION halfvec_le(halfvec, halfvec) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR <= (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = halfvec_le, COMMUTATOR = >=, NEGATOR = >, RESTRICT = scalarlesel, JOIN = scalarlejoinsel);
CREATE FUNCTION halfvec_eq(halfvec, halfvec) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR = (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = halfvec_eq, COMMUTATOR = =, NEGATOR = <>, RESTRICT = eqsel, JOIN = eqjoinsel);
CREATE FUNCTION halfvec_ne(halfvec, halfvec) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR <> (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = halfvec_ne, COMMUTATOR = <>, NEGATOR = =, RESTRICT = neqsel, JOIN = neqjoinsel);
CREATE FUNCTION halfvec_ge(halfvec, halfvec) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR >= (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = halfvec_ge, COMMUTATOR = <=, NEGATOR = <, RESTRICT = scalargesel, JOIN = scalargejoinsel);
CREATE FUNCTION halfvec_gt(halfvec, halfvec) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR > (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = halfvec_gt, COMMUTATOR = <, NEGATOR = <=, RESTRICT = scalargtsel, JOIN = scalargtjoinsel);
CREATE FUNCTION halfvec_cmp(halfvec, halfvec) RETURNS int4 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR CLASS halfvec_ops DEFAULT FOR TYPE halfvec USING btree AS
  OPERATOR 1 <, OPERATOR 2 <=, OPERATOR 3 =, OPERATOR 4 >=, OPERATOR 5 >, FUNCTION 1 halfvec_cmp(halfvec, halfvec);

CREATE FUNCTION l2_distance(halfvec, halfvec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'halfvec_l2_distance' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION inner_product(halfvec, halfvec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'halfvec_inner_product' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION cosine_distance(halfvec, halfvec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'halfvec_cosine_distance' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION l1_distance(halfvec, halfvec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'halfvec_l1_distance' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION halfvec_l2_squared_distance(halfvec, halfvec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION halfvec_negative_inner_product(halfvec, halfvec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION halfvec_spherical_distance(halfvec, halfvec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION l2_norm(halfvec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'halfvec_norm' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION l2_normalize(halfvec) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME', 'halfvec_l2_normalize' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR <-> (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = l2_distance, COMMUTATOR = <->);
CREATE OPERATOR CLASS halfvec_l2_ops FOR TYPE halfvec USING hnsw AS OPERATOR 1 <-> FOR ORDER BY float_ops, FUNCTION 1 l2_distance(halfvec, halfvec);
CREATE OPERATOR CLASS halfvec_l2_ops FOR TYPE halfvec USING ivfflat AS OPERATOR 1 <-> FOR ORDER BY float_ops, FUNCTION 1 l2_distance(halfvec, halfvec);
CREATE OPERATOR <#> (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = halfvec_negative_inner_product, COMMUTATOR = <#>);
CREATE OPERATOR CLASS halfvec_ip_ops FOR TYPE halfvec USING hnsw AS OPERATOR 1 <#> FOR ORDER BY float_ops, FUNCTION 1 halfvec_negative_inner_product(halfvec, halfvec);
CREATE OPERATOR CLASS halfvec_ip_ops FOR TYPE halfvec USING ivfflat AS OPERATOR 1 <#> FOR ORDER BY float_ops, FUNCTION 1 halfvec_negative_inner_product(halfvec, halfvec);
CREATE OPERATOR <=> (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = cosine_distance, COMMUTATOR = <=>);
CREATE OPERATOR CLASS halfvec_cosine_ops FOR TYPE halfvec USING hnsw AS OPERATOR 1 <=> FOR ORDER BY float_ops, FUNCTION 1 cosine_distance(halfvec, halfvec);
CREATE OPERATOR CLASS halfvec_cosine_ops FOR TYPE halfvec USING ivfflat AS OPERATOR 1 <=> FOR ORDER BY float_ops, FUNCTION 1 cosine_distance(halfvec, halfvec);
CREATE OPERATOR <+> (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = l1_distance, COMMUTATOR = <+>);
CREATE OPERATOR CLASS halfvec_l1_ops FOR TYPE halfvec USING hnsw AS OPERATOR 1 <+> FOR ORDER BY float_ops, FUNCTION 1 l1_distance(halfvec, halfvec);

CREATE FUNCTION vector_dims(halfvec) RETURNS int4 LANGUAGE C AS 'MODULE_PATHNAME', 'halfvec_dims' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION binary_quantize(halfvec) RETURNS bit LANGUAGE C AS 'MODULE_PATHNAME', 'halfvec_binary_quantize' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION subvector(halfvec, int4, int4) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME', 'halfvec_subvector' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION halfvec_add(halfvec, halfvec) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR + (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = halfvec_add, COMMUTATOR = +);
CREATE FUNCTION halfvec_sub(halfvec, halfvec) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR - (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = halfvec_sub);
CREATE FUNCTION halfvec_mul(halfvec, halfvec) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR * (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = halfvec_mul, COMMUTATOR = *);
CREATE FUNCTION halfvec_concat(halfvec, halfvec) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR || (LEFTARG = halfvec, RIGHTARG = halfvec, FUNCTION = halfvec_concat);
CREATE FUNCTION halfvec_accum(float8[], halfvec) RETURNS float8[] LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION halfvec_combine(float8[], float8[]) RETURNS float8[] LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION halfvec_avg(float8[]) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE AGGREGATE avg(halfvec) (STYPE = float8[], INITCOND = '{0}', SFUNC = halfvec_accum, COMBINEFUNC = halfvec_combine, FINALFUNC = halfvec_avg, PARALLEL = SAFE);
CREATE AGGREGATE sum(halfvec) (STYPE = halfvec, SFUNC = halfvec_add, COMBINEFUNC = halfvec_add, PARALLEL = SAFE);

-- sparsevec

CREATE TYPE sparsevec;
CREATE FUNCTION sparsevec_in(cstring, oid, int4) RETURNS sparsevec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION sparsevec_out(sparsevec) RETURNS cstring LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION sparsevec_recv(internal, oid, int4) RETURNS sparsevec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION sparsevec_send(sparsevec) RETURNS bytea LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION sparsevec_typmod_in(cstring[]) RETURNS int4 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE TYPE sparsevec (INPUT = sparsevec_in, OUTPUT = sparsevec_out, RECEIVE = sparsevec_recv, SEND = sparsevec_send, TYPMOD_IN = sparsevec_typmod_in, STORAGE = external);

CREATE FUNCTION sparsevec(sparsevec, int4, bool) RETURNS sparsevec LANGUAGE C AS 'MODULE_PATHNAME', 'sparsevec_enforce_typmod' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (sparsevec AS sparsevec) WITH FUNCTION sparsevec(sparsevec, int4, bool) AS IMPLICIT;
CREATE FUNCTION array_to_sparsevec(int4[], int4, bool) RETURNS sparsevec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (int4[] AS sparsevec) WITH FUNCTION array_to_sparsevec(int4[], int4, bool) AS ASSIGNMENT;
CREATE FUNCTION array_to_sparsevec(float4[], int4, bool) RETURNS sparsevec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (float4[] AS sparsevec) WITH FUNCTION array_to_sparsevec(float4[], int4, bool) AS ASSIGNMENT;
CREATE FUNCTION array_to_sparsevec(float8[], int4, bool) RETURNS sparsevec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (float8[] AS sparsevec) WITH FUNCTION array_to_sparsevec(float8[], int4, bool) AS ASSIGNMENT;
CREATE FUNCTION array_to_sparsevec(numeric[], int4, bool) RETURNS sparsevec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (numeric[] AS sparsevec) WITH FUNCTION array_to_sparsevec(numeric[], int4, bool) AS ASSIGNMENT;
CREATE FUNCTION vector_to_sparsevec(vector, int4, bool) RETURNS sparsevec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (vector AS sparsevec) WITH FUNCTION vector_to_sparsevec(vector, int4, bool) AS IMPLICIT;
CREATE FUNCTION sparsevec_to_vector(sparsevec, int4, bool) RETURNS vector LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (sparsevec AS vector) WITH FUNCTION sparsevec_to_vector(sparsevec, int4, bool) AS ASSIGNMENT;
CREATE FUNCTION halfvec_to_sparsevec(halfvec, int4, bool) RETURNS sparsevec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (halfvec AS sparsevec) WITH FUNCTION halfvec_to_sparsevec(halfvec, int4, bool) AS IMPLICIT;
CREATE FUNCTION sparsevec_to_halfvec(sparsevec, int4, bool) RETURNS halfvec LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE CAST (sparsevec AS halfvec) WITH FUNCTION sparsevec_to_halfvec(sparsevec, int4, bool) AS ASSIGNMENT;

CREATE FUNCTION sparsevec_lt(sparsevec, sparsevec) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR < (LEFTARG = sparsevec, RIGHTARG = sparsevec, FUNCTION = sparsevec_lt, COMMUTATOR = >, NEGATOR = >=, RESTRICT = scalarltsel, JOIN = scalarltjoinsel);
CREATE FUNCTION sparsevec_le(sparsevec, sparsevec) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR <= (LEFTARG = sparsevec, RIGHTARG = sparsevec, FUNCTION = sparsevec_le, COMMUTATOR = >=, NEGATOR = >, RESTRICT = scalarlesel, JOIN = scalarlejoinsel);
CREATE FUNCTION sparsevec_eq(sparsevec, sparsevec) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR = (LEFTARG = sparsevec, RIGHTARG = sparsevec, FUNCTION = sparsevec_eq, COMMUTATOR = =, NEGATOR = <>, RESTRICT = eqsel, JOIN = eqjoinsel);
CREATE FUNCTION sparsevec_ne(sparsevec, sparsevec) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR <> (LEFTARG = sparsevec, RIGHTARG = sparsevec, FUNCTION = sparsevec_ne, COMMUTATOR = <>, NEGATOR = =, RESTRICT = neqsel, JOIN = neqjoinsel);
CREATE FUNCTION sparsevec_ge(sparsevec, sparsevec) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR >= (LEFTARG = sparsevec, RIGHTARG = sparsevec, FUNCTION = sparsevec_ge, COMMUTATOR = <=, NEGATOR = <, RESTRICT = scalargesel, JOIN = scalargejoinsel);
CREATE FUNCTION sparsevec_gt(sparsevec, sparsevec) RETURNS bool LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR > (LEFTARG = sparsevec, RIGHTARG = sparsevec, FUNCTION = sparsevec_gt, COMMUTATOR = <, NEGATOR = <=, RESTRICT = scalargtsel, JOIN = scalargtjoinsel);
CREATE FUNCTION sparsevec_cmp(sparsevec, sparsevec) RETURNS int4 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR CLASS sparsevec_ops DEFAULT FOR TYPE sparsevec USING btree AS
  OPERATOR 1 <, OPERATOR 2 <=, OPERATOR 3 =, OPERATOR 4 >=, OPERATOR 5 >, FUNCTION 1 sparsevec_cmp(sparsevec, sparsevec);

CREATE FUNCTION l2_distance(sparsevec, sparsevec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'sparsevec_l2_distance' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION inner_product(sparsevec, sparsevec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'sparsevec_inner_product' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION cosine_distance(sparsevec, sparsevec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'sparsevec_cosine_distance' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION l1_distance(sparsevec, sparsevec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'sparsevec_l1_distance' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION sparsevec_l2_squared_distance(sparsevec, sparsevec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION sparsevec_negative_inner_product(sparsevec, sparsevec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION l2_norm(sparsevec) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME', 'sparsevec_norm' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION l2_normalize(sparsevec) RETURNS sparsevec LANGUAGE C AS 'MODULE_PATHNAME', 'sparsevec_l2_normalize' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR <-> (LEFTARG = sparsevec, RIGHTARG = sparsevec, FUNCTION = l2_distance, COMMUTATOR = <->);
CREATE OPERATOR CLASS sparsevec_l2_ops FOR TYPE sparsevec USING hnsw AS OPERATOR 1 <-> FOR ORDER BY float_ops, FUNCTION 1 l2_distance(sparsevec, sparsevec);
CREATE OPERATOR <#> (LEFTARG = sparsevec, RIGHTARG = sparsevec, FUNCTION = sparsevec_negative_inner_product, COMMUTATOR = <#>);
CREATE OPERATOR CLASS sparsevec_ip_ops FOR TYPE sparsevec USING hnsw AS OPERATOR 1 <#> FOR ORDER BY float_ops, FUNCTION 1 sparsevec_negative_inner_product(sparsevec, sparsevec);
CREATE OPERATOR <=> (LEFTARG = sparsevec, RIGHTARG = sparsevec, FUNCTION = cosine_distance, COMMUTATOR = <=>);
CREATE OPERATOR CLASS sparsevec_cosine_ops FOR TYPE sparsevec USING hnsw AS OPERATOR 1 <=> FOR ORDER BY float_ops, FUNCTION 1 cosine_distance(sparsevec, sparsevec);
CREATE OPERATOR <+> (LEFTARG = sparsevec, RIGHTARG = sparsevec, FUNCTION = l1_distance, COMMUTATOR = <+>);
CREATE OPERATOR CLASS sparsevec_l1_ops FOR TYPE sparsevec USING hnsw AS OPERATOR 1 <+> FOR ORDER BY float_ops, FUNCTION 1 l1_distance(sparsevec, sparsevec);

-- bit

CREATE FUNCTION hamming_distance(bit, bit) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR <~> (LEFTARG = bit, RIGHTARG = bit, FUNCTION = hamming_distance, COMMUTATOR = <~>);
CREATE OPERATOR CLASS bit_hamming_ops FOR TYPE bit USING hnsw AS OPERATOR 1 <~> FOR ORDER BY float_ops, FUNCTION 1 hamming_distance(bit, bit);
CREATE OPERATOR CLASS bit_hamming_ops FOR TYPE bit USING ivfflat AS OPERATOR 1 <~> FOR ORDER BY float_ops, FUNCTION 1 hamming_distance(bit, bit);
CREATE FUNCTION jaccard_distance(bit, bit) RETURNS float8 LANGUAGE C AS 'MODULE_PATHNAME' IMMUTABLE STRICT PARALLEL SAFE;
CREATE OPERATOR <%> (LEFTARG = bit, RIGHTARG = bit, FUNCTION = jaccard_distance, COMMUTATOR = <%>);
CREATE OPERATOR CLASS bit_jaccard_ops FOR TYPE bit USING hnsw AS OPERATOR 1 <%> FOR ORDER BY float_ops, FUNCTION 1 jaccard_distance(bit, bit);
