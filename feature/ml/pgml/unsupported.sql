CREATE FUNCTION pgml.load_dataset(source text, subset text DEFAULT NULL, "limit" bigint DEFAULT NULL, kwargs jsonb DEFAULT '{}', OUT table_name text, OUT rows bigint)
  LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.train_joint(project_name text, task text DEFAULT NULL, relation_name text DEFAULT NULL, y_column_name text[] DEFAULT NULL,
  algorithm text DEFAULT 'linear', hyperparams jsonb DEFAULT '{}', search text DEFAULT NULL, search_params jsonb DEFAULT '{}', search_args jsonb DEFAULT '{}',
  test_size real DEFAULT 0.25, test_sampling text DEFAULT 'stratified', runtime text DEFAULT NULL,
  automatic_deploy boolean DEFAULT true, materialize_snapshot boolean DEFAULT false, preprocess jsonb DEFAULT '{}',
  OUT project text, OUT task text, OUT algorithm text, OUT deployed boolean)
  LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.tune(project_name text, task text DEFAULT NULL, relation_name text DEFAULT NULL, y_column_name text DEFAULT NULL,
  model_name text DEFAULT NULL, hyperparams jsonb DEFAULT '{}', test_size real DEFAULT 0.25, test_sampling text DEFAULT 'stratified',
  automatic_deploy boolean DEFAULT true, materialize_snapshot boolean DEFAULT false,
  OUT status text, OUT task text, OUT algorithm text, OUT deployed boolean)
  LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.snapshot(relation_name text, y_column_name text, test_size real DEFAULT 0.25, test_sampling text DEFAULT 'stratified',
  preprocess jsonb DEFAULT '{}', OUT relation text, OUT y_column_name text)
  LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.chunk(splitter text, "text" text, kwargs jsonb DEFAULT '{}', OUT chunk_index bigint, OUT chunk text)
  LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.rank(transformer text, query text, documents text[], kwargs jsonb DEFAULT '{}', OUT corpus_id bigint, OUT score float8, OUT "text" text)
  LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.generate(project_name text, inputs "any", config jsonb DEFAULT '{}') RETURNS text
  LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.transform_stream(task "any", args jsonb DEFAULT '{}', input text DEFAULT NULL, cache boolean DEFAULT false, inputs jsonb[] DEFAULT NULL) RETURNS jsonb
  LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.clear_gpu_cache(memory_usage real DEFAULT NULL) RETURNS boolean LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.dump_all(path text) RETURNS void LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.load_all(path text) RETURNS void LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.add("any", "any") RETURNS real[] LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.subtract("any", "any") RETURNS real[] LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.multiply("any", "any") RETURNS real[] LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.divide("any", "any") RETURNS real[] LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.cosine_similarity("any", "any") RETURNS real LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.dot_product("any", "any") RETURNS real LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.distance_l1("any", "any") RETURNS real LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.distance_l2("any", "any") RETURNS real LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.norm_l0("any") RETURNS real LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.norm_l1("any") RETURNS real LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.norm_l2("any") RETURNS real LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.norm_max("any") RETURNS real LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.normalize_l1("any") RETURNS real[] LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.normalize_l2("any") RETURNS real[] LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
CREATE FUNCTION pgml.normalize_max("any") RETURNS real[] LANGUAGE c AS 'MODULE_PATHNAME', 'unsupported';
