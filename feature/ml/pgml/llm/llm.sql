
CREATE FUNCTION pgml.openai_validator(text[], oid) RETURNS void LANGUAGE c STRICT AS 'MODULE_PATHNAME';
CREATE FOREIGN DATA WRAPPER pgml_openai VALIDATOR pgml.openai_validator;

-- These are stable because the executor calls a volatile function with one row at a time.
CREATE FUNCTION pgml.embed(transformer text, "text" text, kwargs jsonb DEFAULT '{}') RETURNS real[] LANGUAGE c STABLE STRICT COST 100000 AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.embed(transformer text, inputs text[], kwargs jsonb DEFAULT '{}') RETURNS SETOF real[]
  LANGUAGE c STABLE STRICT COST 10000 AS 'MODULE_PATHNAME', 'embed_array';
CREATE FUNCTION pgml.complete(model text, prompt text, kwargs jsonb DEFAULT '{}') RETURNS text LANGUAGE c STABLE STRICT COST 10000 AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.transform(task text, args jsonb DEFAULT '{}', inputs text[] DEFAULT '{}') RETURNS jsonb LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.transform(task jsonb, args jsonb DEFAULT '{}', inputs text[] DEFAULT '{}') RETURNS jsonb LANGUAGE c AS 'MODULE_PATHNAME';

CREATE TABLE pgml.token_budgets (role regrole PRIMARY KEY, tokens_per_day bigint NOT NULL CHECK (tokens_per_day >= 0));
CREATE TABLE pgml.token_ledger (role regrole, day date, requests bigint NOT NULL DEFAULT 0, tokens bigint NOT NULL DEFAULT 0, PRIMARY KEY (role, day));
CREATE VIEW pgml.token_usage WITH (security_barrier) AS
  SELECT role, day, requests, tokens, coalesce(tokens_per_day, nullif(current_setting('pgml.daily_token_budget')::bigint, -1)) AS budget
  FROM pgml.token_ledger LEFT JOIN pgml.token_budgets USING (role) WHERE pg_has_role(role, 'USAGE') OR pg_has_role('pg_read_all_stats', 'USAGE');
SELECT pg_extension_config_dump('pgml.token_budgets', 'WHERE role IN (SELECT oid FROM pg_catalog.pg_roles)');

-- An embedding column is defined by a trigger, whose OID is its id here. It is paused without a job, and jobs are not dumped.
CREATE TABLE pgml.embedding_jobs (id oid PRIMARY KEY, installation text NOT NULL, error text);
CREATE TABLE pgml.embedding_errors (
  id oid,
  digest bytea,
  relation regclass NOT NULL,
  key text NOT NULL,
  error text NOT NULL,
  failed_at timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (id, digest)
);
ALTER TABLE pgml.embedding_errors ENABLE ROW LEVEL SECURITY;
CREATE POLICY visible ON pgml.embedding_errors FOR SELECT USING (pg_has_role((SELECT relowner FROM pg_class WHERE oid = relation), 'USAGE'));

CREATE FUNCTION pgml.embedding_trigger() RETURNS trigger LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.create_embedding(relation regclass, column_name text, source_columns text[], model text, kwargs jsonb DEFAULT '{}') RETURNS void
  LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.drop_embedding(relation regclass, column_name text) RETURNS void LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.pause_embedding(relation regclass, column_name text) RETURNS void LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.resume_embedding(relation regclass, column_name text) RETURNS void LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.list_embeddings()
  RETURNS TABLE (id oid, relation regclass, column_name text, model text, kwargs jsonb, backlog bigint, state text, failed bigint, error text)
  LANGUAGE c AS 'MODULE_PATHNAME';
CREATE VIEW pgml.embeddings AS SELECT * FROM pgml.list_embeddings();

GRANT SELECT ON pgml.token_usage, pgml.embeddings, pgml.embedding_errors TO PUBLIC;
